// What the actions share that send the request `rewind`: restore, undelete, rewind and reject.

/**
 * @param {string} name
 * @param {string} what
 */
const lineRow = (name, what) =>
  el("li.line", el("code.grow", name), el("span.quiet", withCommands(what)));

/**
 * Lists the first of `count` paths under a heading. Returns false if there are none.
 * @param {string} heading
 * @param {number} count
 * @param {Element[]} rows
 */
const lineGroup = (heading, count, rows) => count + rows.length > 0 &&
  el("div", el("p", withCommands(heading), `: ${number(Math.max(count, rows.length))}`),
    rows.length > 0 && el("ul.rows.lines", {tabIndex: 0}, rows,
      count > rows.length && el("li.quiet", `and ${number(count - rows.length)} more`)));

/** @param {Reply} reply */
const changedFiles = ({restored, reverted, removed}) => restored + reverted + removed;

/**
 * Returns the counts and the paths of a plan or a verdict.
 * @param {Reply} reply
 */
function describeRewind(reply) {
  /** @param {Reply[]} lines */
  const rows = (lines) => lines.map((line) => lineRow(nameOf(line), line.what));
  const surprises = new Set(reply.surprises.map(nameOf));
  const others = reply.changes.filter((/** @type {Reply} */ line) => !surprises.has(nameOf(line)));
  const restoreOne = `see \`syncline restore PATH --at ${reply.since}\``;
  const [back, reverted] = reply.dry_run ? ["To restore", "To revert"] : ["Restored", "Reverted"];
  return [
    facts({
      Folder: reply.folder, [back]: counted(reply.restored, "file"),
      [reverted]: counted(reply.reverted, "file"),
      Directories: reply.directories > 0 && number(reply.directories),
    }),
    reply.dry_run
      ? lineGroup("Changes", changedFiles(reply), rows([...reply.surprises, ...others]))
      : lineGroup("Changes to check", 0, rows(reply.surprises)),
    lineGroup("Cannot be restored", reply.failed, rows(reply.failures)),
    lineGroup("Cannot be verified", reply.unverified, rows(reply.unverified_paths)),
    lineGroup(`Skipped, and possibly still damaged (${restoreOne})`, reply.spared,
              rows(reply.spared_paths)),
    lineGroup("Newer files that stay", reply.kept, rows(reply.kept_paths)),
    lineGroup(`Changed after the mass change, and left alone (${restoreOne})`, reply.later,
              rows(reply.later_paths)),
    ...reply.space.map((/** @type {Reply} */ {server, needed_bytes, free_bytes}) =>
      needed_bytes > free_bytes && noteBox("warn",
        `${server} needs up to ${size(needed_bytes)}, and has ${size(free_bytes)} free`)),
    reply.absent.length > 0 &&
      noteBox("warn", `no answer from ${reply.absent.join(", ")}, which may have more versions`),
    !reply.dry_run && reply.writers.length > 0 && el("p.quiet", withCommands(
      `Not checked: files that an attacker may have hidden on ${reply.writers.join(", ")}. ` +
      `After a break-in, run there: \`syncline folder refill ${reply.folder}\``)),
  ];
}

/**
 * Sends the request until its run has ended. A confirmed plan gets that run's ID in `started`.
 * @param {Reply} request
 * @param {OnProgress} onProgress
 * @param {Reply} [plan]
 */
async function followRewind(request, onProgress, plan) {
  for (let run = request.run ?? 0; ;) {
    const reply = await ask("rewind", {...request, run, timeout_ms: run ? 500 : 0});
    if (reply.done) return reply;
    run = reply.run;
    if (plan) plan.started = run;
    const done = changedFiles(reply), total = plan ? changedFiles(plan) : 0;
    if (reply.phase === "writing")
      onProgress(`Restoring: ${number(done)} of ${counted(total, "file")}`, done, total);
    else if (reply.phase === "planning")
      onProgress(`Reading the history: ${counted(reply.examined, "version")}`);
    else
      onProgress("Waiting for the other servers…");
  }
}

/**
 * A node that no longer knows the run still tells what is left of its plan, but counts no changes.
 * @param {object} order
 * @param {Reply} plan
 * @param {OnProgress} onProgress
 * @param {Reply} [earlier]
 */
async function checkRewind(order, plan, onProgress, earlier) {
  const reply =
    await followRewind({...order, plan: plan.plan, run: plan.started, check: true}, onProgress);
  if (reply.run === plan.started) return !reply.dry_run && reply;
  const {restored, reverted, directories, kept, kept_paths, later, later_paths, writers, advice,
         surprises, runnable, interrupted} = earlier ?? interruptedVerdict(plan);
  return (earlier || reply.failed === 0) && {...reply, restored, reverted, directories, kept,
    kept_paths, later, later_paths, writers, advice, surprises, runnable, interrupted};
}

/**
 * Makes an action of the request `rewind`.
 * @param {{label: string, title: string, consequence: string}} wording
 * @param {Reply} order The request's fields.
 * @returns {Action}
 */
const rewindAction = (wording, order) => ({
  ...wording,
  recipe: ["rewind", wording, order],
  sparesLaterEdits: order.action === "reject",
  describe: describeRewind,
  run: (fields, onProgress, plan) => followRewind({...order, ...fields}, onProgress, plan),
  check: (...args) => checkRewind(order, ...args),
});

/**
 * @param {{label: string, title: string, consequence: string}} wording
 * @param {Place} place
 * @param {string} version "" for the last version of a deleted file.
 */
const versionAction = (wording, place, version) =>
  rewindAction(wording, {...exactPlace(place), action: version ? "restore" : "undelete", version});
