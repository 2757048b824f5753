// The list of conflicts. An opened one shows both versions.

const MAX_TEXT_BYTES = 1 << 20;
const PICTURE = /\.(png|jpe?g|gif|webp|avif|bmp|ico|svg)$/i;

// A picture runs no script inside <img>. A data: address has no origin, so it is also harmless if
// somebody opens it in a tab; a blob: address would have the origin of this page.
function pictureAddress(bytes, extension) {
  const type = extension.toLowerCase() === "svg" ? "image/svg+xml" : "image/png";  // or sniffed
  return new Promise((resolve) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result);
    reader.readAsDataURL(new Blob([bytes], {type}));
  });
}

function asText(bytes) {
  if (bytes.length > MAX_TEXT_BYTES || bytes.includes(0)) return undefined;
  return new TextDecoder().decode(bytes);
}

// Returns {picture}, or {note} with perhaps a `text` to compare.
async function loadSide(conflict, side) {
  const {kind, target} = conflict[side];
  if (kind !== "file") return {note: kind, text: target && `symlink to ${target}`};
  try {
    const response = await call(`ui/conflict?id=${conflict.id}&side=${side}`);
    const bytes = new Uint8Array(await response.arrayBuffer());
    const extension = PICTURE.exec(conflict.path)?.[1];
    if (extension) return {picture: await pictureAddress(bytes, extension)};
    return {note: "No preview", text: asText(bytes)};
  } catch (error) {
    return {note: `No preview: ${error.message}`};
  }
}

async function comparison(conflict) {
  const sides = await Promise.all(["winner", "loser"].map((side) => loadSide(conflict, side)));
  if (sides.every((side) => side.text !== undefined)) return textDiff(sides[0].text, sides[1].text);
  return el("div.sides", sides.map(({picture, note}, i) => el("div.preview.quiet",
    picture ? el("img", {src: picture, alt: i ? "The losing picture" : "The current picture"}) : note)));
}

function conflictButtons({id, path, winner, loser}) {
  // The files may be two users' uploads, so the choice that loses neither is the highlighted one.
  const canKeepBoth = loser.kind === "file" && winner.kind !== "deleted";
  return el("div.buttons",
    plannedAction("button", "Discard losing version", {
      question: `Discard the version of ${path} from ${loser.node}?`,
      consequence: "The current version stays, and the conflict ends on all servers.",
      run: (fields) => ask("drop", {id, ...fields}),
      done: () => `Discarded the losing version of ${path}`,
    }),
    canKeepBoth && plannedAction("button.primary", "Keep both", {
      question: `Keep both versions of ${path}?`,
      consequence: `The version from ${loser.node} is restored beside the current one, with ` +
        `"-${id}" added to its name. If your application keeps a record of that upload, ` +
        "enter the new name there.",
      run: (fields) => ask("restore", {id, keep_both: true, ...fields}),
      done: (kept) => `Restored as ${kept.path}`,
    }),
    plannedAction(canKeepBoth ? "button" : "button.primary", "Restore losing version", {
      question: `Restore the version of ${path} from ${loser.node}?`,
      consequence: `It replaces the version from ${winner.node} on all servers.`,
      run: (fields) => ask("restore", {id, ...fields}),
      done: ({losses}) => `Restored ${path}` +
        (losses.copies ? `. The replaced file was copied to ${losses.directory}` : ""),
    }));
}

const describeVersion = (version) =>
  `${moment(version.time)} · ${version.kind === "file" ? size(version.size) : version.kind}`;

function conflictCard(conflict) {
  const {winner, loser} = conflict;
  const head = (mood, label, side) =>
    el("div", el("div.line", pill(mood, label), el("b", side.node)),
       el("p.quiet", describeVersion(side)));
  const versions = el("div", el("p.preview.quiet", "Loading…"));
  const ontoggle = async ({target}) =>
    target.open && versions.replaceChildren(await comparison(conflict));
  return el("details.card", {ontoggle, identity: JSON.stringify(conflict)},
    el("summary", el("div.grow", el("code", `${conflict.folder}/${conflict.path}`),
                     el("p.quiet", `changed on both ${winner.node} and ${loser.node}`))),
    el("div.stack", el("div.sides", head("good", "current", winner), head("warn", "losing", loser)),
       versions, conflictButtons(conflict)));
}

async function showConflicts(count) {
  const {conflicts = [], total = 0} = count ? await ask("conflicts", {limit: MAX_ROWS}) : {};
  show("conflicts", [
    ...conflicts.map(conflictCard),
    total > MAX_ROWS &&
      el("p.quiet", `${number(total - MAX_ROWS)} more: see `, el("code", "syncline conflicts")),
  ]);
}
