// The list of conflicts. An opened one shows both versions.

const MAX_DISCARDED = 1000;  // in one action
const COMPARE_AGAIN_MS = 3000;

// The IDs of the ticked conflicts, on all pages.
const tickedConflicts = new Set();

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
  const {hunks, note} = await ask("diff", {id: conflict.id, brief: true});
  const pictures = await Promise.all(["winner", "loser"].map((s) => sidePicture(conflict, s)));
  return [
    pictures.some(Boolean) &&
      el("div.sides", pictures.map((each) => el("div.preview.quiet", each || "No picture"))),
    hunks && diffView(hunks),
    note && noteBox("calm", note),
  ];
}

// Tries again while the card is open, because a pause ends and missing contents arrive.
async function showComparison(frame, conflict) {
  clearTimeout(frame.timer);
  if (!frame.isConnected || !frame.closest("details").open) return;
  try {
    fill(frame, await comparison(conflict));
  } catch (error) {
    fill(frame, [noteBox("warn", `The versions were not compared: ${error.message}`)]);
    clearTimeout(frame.timer);
    frame.timer = setTimeout(showComparison, COMPARE_AGAIN_MS, frame, conflict);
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

const namesOfConflicts = (ids) => [...ids].map((id) => ({id}));
const openConflicts = async (query) => (await ask("conflicts", query)).conflicts;
const placeOfRestored = ({conflict: {folder}, path, path_hex}) => ({folder, path, path_hex});

// A closed conflict alone proves nothing, because somebody else may have discarded it.
async function recoverRestore(plan) {
  const {id, loser} = plan.conflict;
  if ((await openConflicts({names: [{id}]})).length > 0) return false;
  const {versions} = await ask("history", exactPlace(placeOfRestored(plan)));
  const isCopy = (each) => each.id !== id && each.kind === loser.kind && each.hash === loser.hash;
  return versions.some(isCopy) && interruptedVerdict({...plan, losses: {}});
}

async function checkRestore(plan, _, earlier) {
  const restored = earlier ?? await recoverRestore(plan);
  if (!restored) return false;
  const {folder, path, path_hex} = exactPlace(placeOfRestored(restored));
  const {complete, servers, left} =
    await ask("restore", {id: plan.conflict.id, check: true, folder, as: path, as_hex: path_hex});
  return {...restored, complete, servers, left};
}

const keepBothOffer = (conflict, error) => el("div.stack",
  noteBox("bad", error.message),
  el("p", "The losing file can be restored beside the directory, under a new name."),
  el("div.buttons", actionButton("button.primary", restoreAction(conflict, true))));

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
    recipe: ["restore", conflict, keepsBoth],
    run: (fields) => ask("restore", {id, keep_both: keepsBoth, ...fields}),
    check: checkRestore,
    explain: (error) => !keepsBoth && conflict.loser.kind === "file" &&
      conflict.winner.kind === "directory" && error.status && keepBothOffer(conflict, error),
    describe: (reply) => [
      ...(reply.dry_run ? plannedSides(reply.conflict, conflict) : []),
      el("p", reply.dry_run ? "To be restored as " : "Restored as ", el("code", nameOf(reply))),
      reply.losses.copies > 0 &&
        el("p", "The replaced file was copied to ", el("code", reply.losses.directory)),
    ],
  };
}

// The plan keeps its conflicts in `chosen`, so that the confirmation is about the same ones.
async function planDiscard(query) {
  const chosen = (await openConflicts(query)).map(({id, folder, path, path_hex, loser: {node}}) =>
    ({id, folder, path, path_hex, node}));
  if (chosen.length === 0) throw new Error("no such conflict is open any more");
  const names = namesOfConflicts(chosen.map(({id}) => id));
  return {...await ask("drop", {names, dry_run: true}), chosen, names};
}

// `query` lists the conflicts. `compared` is the only one, as its card has shown it.
function discardAction(label, title, query, compared) {
  const planned = ({dropped, examples, chosen}) => (chosen.length === 1 && examples.length === 1
    ? [el("p", el("code", placeName(chosen[0]))), ...plannedSides(examples[0], compared ?? {})]
    : [facts({Folder: [...new Set(chosen.map(({folder}) => folder))].join(", ")}),
       lineGroup("Losing versions to discard", dropped,
                 chosen.map((each) => lineRow(placeName(each), `from ${each.node}`)))]);
  return {
    label, title,
    consequence: "The current versions stay, and the conflicts end on all servers.",
    recipe: ["discard", label, title, query, compared],
    run: async (fields, _, {chosen, names} = {}) => (fields.dry_run
      ? planDiscard(query) : {...await ask("drop", {names, ...fields}), chosen, names}),
    isDecision: true,
    check: async (plan) =>
      (await openConflicts({names: plan.names})).length === 0 && interruptedVerdict(plan),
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
      `Discard the losing version of ${placeName(conflict)}`, {names: [{id: conflict.id}]},
      conflict)),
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
  body.onshown = () => showComparison(versions, conflict);
  return body;
}

function showTicks() {
  for (const box of $("conflicts").querySelectorAll("input"))
    box.checked = tickedConflicts.has(box.value);
  for (const button of $("conflicts").querySelectorAll(".for-selection"))
    button.disabled = tickedConflicts.size === 0;
  const count = $("ticked");
  if (count) count.textContent = `${number(tickedConflicts.size)} selected`;
}

function onTick({target: {value, checked}}) {
  if (!checked) tickedConflicts.delete(value);
  else if (tickedConflicts.size < MAX_DISCARDED) tickedConflicts.add(value);
  showTicks();
}

async function untickClosedConflicts() {
  const ids = [...tickedConflicts];
  if (ids.length === 0) return;
  const open = new Set((await openConflicts({names: namesOfConflicts(ids)})).map(({id}) => id));
  for (const id of ids) if (!open.has(id)) tickedConflicts.delete(id);
  showTicks();
}

// The row stays while the conflict is open, so that it stays unfolded.
function conflictRow(conflict) {
  const {id} = conflict, checked = tickedConflicts.has(id);
  const ontoggle = ({target}) => target.lastChild.onshown();
  return el("li.conflict", {identity: id, follows: true},
    el("input", {type: "checkbox", ariaLabel: `Select conflict ${id}`, value: id, checked,
                 onchange: onTick}),
    el("details", {identity: "details", follows: true, ontoggle},
      el("summary", el("div.grow", el("code", placeName(conflict)),
                       el("p.quiet", `${conflict.origin} · ${moment(conflict.detected)}`))),
      conflictBody(conflict)));
}

function discardButtons(query, matching) {
  const selected = () => propose(discardAction("Discard",
    `Discard ${counted(tickedConflicts.size, "losing version")}`,
    {names: namesOfConflicts(tickedConflicts)}));
  const clear = () => {
    tickedConflicts.clear();
    showTicks();
  };
  const limit = Math.min(matching, MAX_DISCARDED);
  const which = `${limit < matching ? "the newest" : "all"} ${number(limit)}`;
  const all = () =>
    propose(discardAction("Discard", `Discard ${which} losing versions`, {...query, limit}));
  return el("li.buttons", {identity: JSON.stringify([query.search, which]), onshown: showTicks},
    el("span.grow.quiet", {id: "ticked"}),
    el("button.for-selection", {onclick: clear}, "Clear selection"),
    el("button.action.for-selection", {onclick: selected}, "Discard selected"),
    matching > 1 && el("button.action", {onclick: all}, `Discard ${which}`));
}

const conflictQuery = (search) => ({newest_first: true, search, ...searchTerms(search)});

const conflictList = new PagedList("conflicts", async (offset) => {
  await untickClosedConflicts();
  if (latestStatus.totals.conflicts === 0) return {rows: [], total: 0};
  const query = conflictQuery($("conflict-search").value.trim());
  const {conflicts, matching, total} =
    await ask("conflicts", {...query, offset, limit: ROWS_PER_PAGE});
  return {
    rows: conflicts.map(conflictRow), total: matching,
    below: [
      matching === 0 && total > 0 && noteRow(`None of the ${counted(total, "conflict")} matches.`),
      total > 1 && matching + tickedConflicts.size > 0 && discardButtons(query, matching),
    ],
  };
});
conflictList.searchWith($("conflict-form"));
