// The list of conflicts. An opened one shows both versions.

const MAX_DISCARDED = 1000;  // in one action

// The hash makes sure that the bytes are those of the version that the card describes.
const sideContents = (conflict, side) => ({
  address: `ui/conflict?id=${conflict.id}&side=${side}&hash=${conflict[side].hash}`,
  size: conflict[side].size,
});

async function sidePicture(conflict, side) {
  const alt = side === "loser" ? "The losing picture" : "The current picture";
  return conflict[side].kind === "file" && loadPicture(sideContents(conflict, side), alt);
}

async function comparison(conflict) {
  try {
    const {hunks, note} = await ask("diff", {id: conflict.id, brief: true});
    const pictures = await Promise.all(["winner", "loser"].map((s) => sidePicture(conflict, s)));
    return [
      pictures.some(Boolean) &&
        el("div.sides", pictures.map((each) => el("div.preview.quiet", each || "No picture"))),
      hunks && diffView(hunks),
      note && noteBox("calm", note),
    ];
  } catch (error) {
    return [noteBox("warn", `The versions were not compared: ${error.message}`)];
  }
}

const describeVersion = (version) =>
  `${moment(version.time)} · ${version.kind === "file" ? size(version.size) : version.kind}`;

// Describes a conflict as the node's plan has it, which may be newer than the card.
function plannedSides(planned, compared) {
  const describe = (side) => `${side.node} · ${describeVersion(side)}`;
  return [
    compared.winner && JSON.stringify(planned.winner) !== JSON.stringify(compared.winner) &&
      noteBox("warn", "The file has changed since it was compared. Cancel to compare it again."),
    facts({
      Folder: planned.folder, Current: describe(planned.winner), Losing: describe(planned.loser),
    }),
  ];
}

function restoreAction(conflict, keepsBoth) {
  const {id} = conflict;
  const wording = keepsBoth ? {
    label: "Keep both",
    title: `Keep both versions of ${placeName(conflict)}`,
    consequence: "The losing version is restored beside the current one, under a new name. If " +
      "your application keeps a record of that upload, enter the new name there.",
  } : {
    label: "Restore losing version",
    title: `Restore the losing version of ${placeName(conflict)}`,
    consequence: "It replaces the current version on all servers.",
  };
  return {
    ...wording,
    run: (fields) => ask("restore", {id, keep_both: keepsBoth, ...fields}),
    describe: (reply) => [
      ...(reply.dry_run ? plannedSides(reply.conflict, conflict) : []),
      el("p", reply.dry_run ? "To be restored as " : "Restored as ", el("code", nameOf(reply))),
      reply.losses.copies > 0 &&
        el("p", "The replaced file was copied to ", el("code", reply.losses.directory)),
    ],
  };
}

// `find` returns the conflicts. It is called once, so that the plan and its confirmation agree.
function discardAction(label, title, find) {
  let conflicts;
  const planned = ({dropped, examples}) => (conflicts.length === 1 && examples.length === 1
    ? plannedSides(examples[0], conflicts[0])
    : [facts({Folder: [...new Set(conflicts.map(({folder}) => folder))].join(", ")}),
       lineGroup("Losing versions to discard", dropped, examples.map((each) =>
         lineRow(placeName(each), `from ${each.loser.node}`)))]);
  return {
    label, title,
    consequence: "The current versions stay, and the conflicts end on all servers.",
    run: async (fields) => {
      conflicts ??= await find();
      return ask("drop", {names: conflicts.map(({id}) => ({id})), ...fields});
    },
    describe: (reply) => (reply.dry_run
      ? planned(reply)
      : [el("p", `Discarded ${counted(reply.dropped, "losing version")}.`)]),
  };
}

function conflictButtons(conflict) {
  // The files may be two users' uploads, so the choice that loses neither is the highlighted one.
  const canKeepBoth = conflict.loser.kind === "file" && conflict.winner.kind !== "deleted";
  return el("div.buttons",
    actionButton("button", discardAction("Discard losing version",
      `Discard the losing version of ${placeName(conflict)}`, () => [conflict])),
    canKeepBoth && actionButton("button.primary", restoreAction(conflict, true)),
    actionButton(canKeepBoth ? "button" : "button.primary", restoreAction(conflict, false)));
}

function conflictBody(conflict) {
  const head = (mood, label, side) => {
    const version = conflict[side], target = {path: version.target, path_hex: version.target_hex};
    return el("div", el("div.line", pill(mood, label), el("b", version.node)),
      el("p.quiet", describeVersion(version)),
      version.target && el("p.quiet", "to ", el("code", nameOf(target))),
      version.kind === "file" && downloadButton(sideContents(conflict, side), conflict, label));
  };
  const versions = el("div.stack", el("p.preview.quiet", "Comparing…"));
  const body = el("div.stack", {identity: JSON.stringify(conflict)},
    el("div.sides", head("good", "current", "winner"), head("warn", "losing", "loser")),
    versions, conflictButtons(conflict));
  body.onshown = async () => body.parentElement.open && fill(versions, await comparison(conflict));
  return body;
}

// The row stays while the conflict is open, so that it keeps its tick and stays unfolded.
function conflictRow(conflict) {
  const {id, folder} = conflict;
  const ontoggle = ({target}) => target.lastChild.onshown();
  return el("li.conflict", {identity: id, follows: true},
    el("input", {type: "checkbox", ariaLabel: `Select conflict ${id}`, conflict: {id, folder}}),
    el("details", {identity: "details", follows: true, ontoggle},
      el("summary", el("div.grow", el("code", placeName(conflict)),
                       el("p.quiet", `${conflict.origin} · ${moment(conflict.detected)}`))),
      conflictBody(conflict)));
}

const findConflicts = (search, offset, limit) =>
  ask("conflicts", {newest_first: true, search, offset, limit});

function discardButtons(search, matching) {
  const selected = () => {
    const conflicts = [...$("conflicts").querySelectorAll(":checked")].map((box) => box.conflict);
    const title = `Discard ${counted(conflicts.length, "losing version")}`;
    if (conflicts.length > 0) propose(discardAction("Discard", title, () => conflicts));
  };
  const count = Math.min(matching, MAX_DISCARDED);
  const which = `${count < matching ? "the newest" : "all"} ${number(count)}`;
  const all = () => propose(discardAction("Discard", `Discard ${which} losing versions`,
    async () => (await findConflicts(search, 0, count)).conflicts));
  return el("li.buttons", {identity: JSON.stringify([search, which])},
    el("button.action.for-selection", {onclick: selected}, "Discard selected"),
    el("button.action", {onclick: all}, `Discard ${which}`));
}

const conflictList = new PagedList("conflicts", async (offset) => {
  const search = $("conflict-search").value.trim();
  if (latestStatus.totals.conflicts === 0) return {rows: [], total: 0};
  const {conflicts, matching, total} = await findConflicts(search, offset, ROWS_PER_PAGE);
  return {
    rows: conflicts.map(conflictRow), total: matching,
    below: [
      matching > 1 && discardButtons(search, matching),
      matching === 0 && total > 0 && noteRow(`None of the ${counted(total, "conflict")} matches.`),
    ],
  };
});
conflictList.searchWith($("conflict-form"));
