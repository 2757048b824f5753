// The contents of versions: downloads, pictures, and the node's diff. Strangers have written them,
// so they never become a document.

/**
 * A file's contents on the node. `address` is the request that returns them, without a range.
 * @typedef {{address: string, size: number}} Contents
 */

const PIECE_BYTES = 4 << 20, SNIFFED_BYTES = 64 << 10, MAX_PICTURE_BYTES = 16 << 20;
// How PNG, JPEG, GIF, WebP, AVIF, BMP and icon files begin. The browser tells them apart.
const RASTER_START =
  // eslint-disable-next-line no-control-regex
  /^(\x89PNG|\xff\xd8\xff|GIF8|RIFF.{4}WEBP|.{4}ftypavi|BM.{4}\0{4}|\0\0\x01\0)/s;
const SVG_START = /^(\xef\xbb\xbf)?\s*(<[?!][^>]*>\s*)*<svg\b/;

/**
 * @param {Contents} contents
 * @param {number} offset
 * @param {number} length
 * @returns {Promise<Blob>}
 */
const readPiece = ({address}, offset, length) =>
  call(`${address}&offset=${offset}&length=${length}`, {}, "blob");

/**
 * @param {Contents} contents
 * @param {Blob} start What has been read already.
 * @param {(bytes: number) => void} [onProgress]
 */
async function readRest(contents, start, onProgress) {
  const pieces = [start];
  for (let offset = start.size; offset < contents.size; offset += PIECE_BYTES) {
    onProgress?.(offset);
    pieces.push(await readPiece(contents, offset, PIECE_BYTES));
  }
  return new Blob(pieces);
}

/**
 * Returns an image, or undefined if the contents are no picture. The file's name does not matter.
 * @param {Contents} contents
 * @param {string} alt
 */
async function loadPicture(contents, alt) {
  if (contents.size === 0 || contents.size > MAX_PICTURE_BYTES) return undefined;
  const start = await readPiece(contents, 0, SNIFFED_BYTES);
  const text = String.fromCharCode(...new Uint8Array(await start.slice(0, 2048).arrayBuffer()));
  const type = RASTER_START.test(text) ? "image/png" : SVG_START.test(text) ? "image/svg+xml" : "";
  if (!type) return undefined;
  // A picture runs no script inside <img>. A data: address has no origin, so it is also harmless if
  // somebody opens it in a tab; a blob: address would have the origin of this page.
  const reader = new FileReader();
  reader.readAsDataURL(new Blob([await readRest(contents, start)], {type}));
  await new Promise((resolve) => reader.addEventListener("loadend", resolve));
  const image = Object.assign(new Image(), {alt, src: String(reader.result)});
  return new Promise((resolve) => {
    image.onload = () => resolve(image);
    image.onerror = () => resolve(undefined);
  });
}

/** Loads thumbnails one by one, so that the page's other requests find a free connection. */
let thumbnailQueue = Promise.resolve();

/**
 * @param {Element} frame
 * @param {Contents} contents
 */
function loadThumbnail(frame, contents) {
  thumbnailQueue = thumbnailQueue.then(async () => {
    if (frame.isConnected) fill(frame, [await loadPicture(contents, "This version")]);
  }).catch(() => {});  // "Download" tells what is wrong
}

/**
 * Makes a button that saves the contents under the file's name, with `tag` before its extensions.
 * @param {Contents} contents
 * @param {Named} file
 * @param {string} tag
 */
function downloadButton(contents, {path}, tag) {
  const download = path.slice(path.lastIndexOf("/") + 1).replace(/^.[^.]*/s, `$&-${tag}`);
  const button = el("button.link", "Download"), note = el("span.quiet");
  button.onclick = async () => {
    Object.assign(button, {disabled: true});
    try {
      const bytes = await readRest(contents, new Blob(), (done) => {
        note.textContent = ` ${Math.floor(100 * done / contents.size)} %`;
      });
      // With this type, the browser saves the bytes, and never shows or runs them.
      const href = URL.createObjectURL(new Blob([bytes], {type: "application/octet-stream"}));
      el("a", {href, download}).click();
      URL.revokeObjectURL(href);
      note.textContent = "";
    } catch (/** @type {any} */ error) {
      note.textContent = visible(` failed: ${error.message}`);
    }
    Object.assign(button, {disabled: false});
  };
  return el("p", button, note);
}

/**
 * Marks the part of each of two lines that lies between their common start and their common end.
 * @param {Element[]} cells
 */
function markChange(cells) {
  const spans = cells.map((cell) => cell.children[0]);
  const [a, b] = spans.map((span) => [...span.textContent ?? ""]);
  const most = Math.min(a.length, b.length);
  let start = 0, end = 0;
  while (start < most && a[start] === b[start]) ++start;
  while (end < most - start && a.at(-1 - end) === b.at(-1 - end)) ++end;
  if (start + end === 0) return;
  [a, b].forEach((line, i) => {
    const part = (/** @type {number[]} */ ...range) => line.slice(...range).join("");
    const to = line.length - end;
    spans[i].replaceChildren(part(0, start), el("mark", part(start, to)), part(to));
  });
}

/**
 * Lays out a unified diff in two columns. The node has escaped and shortened its lines.
 * @param {string} hunks
 */
function diffView(hunks) {
  /** @type {Element[]} */
  const rows = [];
  /**
   * The changed lines that have no row yet, for each column.
   * @type {Element[][]}
   */
  const changed = [[], []];
  let lineNumbers = [0, 0];
  /** @type {(kind: string, column: number, text: string) => Element} */
  const cell = (kind, column, text) => {
    const element = el(kind, el("span", text));
    element.dataset.line = lineNumbers[column]++;
    return element;
  };
  const endChange = () => {
    while (changed[0].length + changed[1].length > 0) {
      if (changed.every((cells) => cells.length > 0)) markChange(changed.map(([first]) => first));
      rows.push(el("div.sides", changed.map((cells) => cells.shift() ?? el("div"))));
    }
  };
  let column = -1;  // of the line before, if that was a changed one
  for (const line of hunks.split("\n")) {
    const text = line.slice(1);
    if (line[0] === "\\") {
      changed[column]?.at(-1)?.append(el("i.quiet", text));
      continue;
    }
    column = ["-", "+"].indexOf(line[0]);
    if (column >= 0) changed[column].push(cell(["del.good", "ins.warn"][column], column, text));
    else endChange();
    if (line[0] === " ") rows.push(el("div.sides", cell("div", 0, text), cell("div", 1, text)));
    if (line[0] !== "@") continue;
    lineNumbers = [/-(\d+)/, /\+(\d+)/].map((start) => Number(start.exec(line)?.[1]));
    if (rows.length > 0) rows.push(el("p.quiet", "⋯"));
  }
  endChange();
  return el("div.diff", {tabIndex: 0}, rows);
}
