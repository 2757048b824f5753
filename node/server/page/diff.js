// Two texts side by side.

const MAX_DIFF_CELLS = 4e6, MAX_DIFF_ROWS = 2000, MAX_LINE_LENGTH = 2000, CONTEXT_LINES = 3;

// Returns the pairs [i, j] of a longest common subsequence of two lists. If the changed middle is
// too large, it counts as replaced whole.
function commonLines(a, b) {
  let start = 0, end = 0;
  const shorter = Math.min(a.length, b.length);
  while (start < shorter && a[start] === b[start]) start++;
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++;
  const n = a.length - start - end, m = b.length - start - end;
  const pairs = Array.from({length: start}, (_, i) => [i, i]);
  if ((n + 1) * (m + 1) <= MAX_DIFF_CELLS) {
    const lengths = new Uint16Array((n + 1) * (m + 1));
    const from = (i, j) => lengths[i * (m + 1) + j];
    const same = (i, j) => a[start + i] === b[start + j];
    for (let i = n - 1; i >= 0; i--) {
      for (let j = m - 1; j >= 0; j--) {
        lengths[i * (m + 1) + j] =
          same(i, j) ? from(i + 1, j + 1) + 1 : Math.max(from(i + 1, j), from(i, j + 1));
      }
    }
    for (let i = 0, j = 0; i < n && j < m;) {
      if (same(i, j)) pairs.push([start + i++, start + j++]);
      else if (from(i + 1, j) >= from(i, j + 1)) i++;
      else j++;
    }
  }
  for (; end > 0; end--) pairs.push([a.length - end, b.length - end]);
  return pairs;
}

// Returns rows of {left, right, changed}. A side is the index of a line, or null.
function alignLines(a, b) {
  const rows = [];
  let i = 0, j = 0;
  for (const [nextI, nextJ] of [...commonLines(a, b), [a.length, b.length]]) {
    while (i < nextI || j < nextJ)
      rows.push({left: i < nextI ? i++ : null, right: j < nextJ ? j++ : null, changed: true});
    if (i < a.length) rows.push({left: i++, right: j++, changed: false});
  }
  return rows;
}

function diffCell(kind, lines, index) {
  if (index === null) return el("span");
  const line = lines[index];
  const cell = el(kind, line.slice(0, MAX_LINE_LENGTH), line.length > MAX_LINE_LENGTH && " …");
  cell.dataset.line = index + 1;
  return cell;
}

function textDiff(...texts) {
  const [a, b] = texts.map((text) => (text ? text.replace(/\r?\n$/, "").split(/\r?\n/) : []));
  const rows = alignLines(a, b);
  if (!rows.some((row) => row.changed))
    return el("p.preview.quiet", "The lines are the same. Line ends or attributes differ.");
  const view = el("div.diff", {tabIndex: 0});
  let skipped = 0, shown = 0;
  const endSkip = () =>
    skipped && view.append(el("p.quiet", `${counted(skipped, "line")} not shown`));
  rows.forEach(({left, right, changed}, at) => {
    const around = rows.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1);
    if (!around.some((row) => row.changed) || ++shown > MAX_DIFF_ROWS) return skipped++;
    endSkip();
    skipped = 0;
    view.append(el("div.sides", diffCell(changed ? "del.good" : "span", a, left),
                   diffCell(changed ? "ins.warn" : "span", b, right)));
  });
  endSkip();
  return view;
}
