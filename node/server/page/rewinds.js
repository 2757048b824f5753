// What the actions share that send the request `rewind`: restore, undelete, rewind and reject.

/**
 * @param {string} name
 * @param {string} what
 */
const lineRow = (name, what) => el("li.line", el("code.grow", name), el("span.quiet", what));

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
    reply.dry_run &&
      lineGroup("Changes", changedFiles(reply), rows([...reply.surprises, ...others])),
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
 * Tells whether a path has got other contents since the plan was confirmed. A new version alone is
 * no proof, because a server that cannot get the restored contents publishes its own again.
 * @param {Named} line
 * @param {Reply} plan
 */
async function isEditedSince(line, {folder, confirmed}) {
  const {versions} = await ask("history", exactPlace({...line, folder}));
  const before = versions.find((/** @type {Reply} */ {time}) => time < confirmed);
  return before && (versions[0].kind !== before.kind || versions[0].hash !== before.hash);
}

/**
 * Returns the lines of a new plan that are not about later edits, and counts them together with
 * those that the plan does not list.
 * @param {Reply[]} lines
 * @param {number} count
 * @param {Reply} plan The one that was confirmed.
 */
async function withoutLaterEdits(lines, count, plan) {
  const left = [];
  for (const line of lines) if (!await isEditedSince(line, plan)) left.push(line);
  return {lines: left, count: left.length + Math.max(0, count - lines.length)};
}

/**
 * Compares the folder with what a confirmed plan was to achieve. The dry run is never offered.
 * @param {object} order
 * @param {Reply} plan
 * @param {OnProgress} onProgress
 */
async function remainsOfRewind(order, plan, onProgress) {
  const fresh = await followRewind({...order, dry_run: true}, onProgress);
  const directories = plan.directories > 0 ? fresh.directories : 0;
  return {
    fresh,
    changes: await withoutLaterEdits(fresh.changes, changedFiles(fresh) || directories, plan),
    failures: await withoutLaterEdits(fresh.failures, fresh.failed, plan),
  };
}

/**
 * @param {object} order
 * @param {Reply} plan
 * @param {OnProgress} onProgress
 */
async function recoverRewind(order, plan, onProgress) {
  if (plan.started) {
    try {
      const reply = await followRewind({...order, run: plan.started}, onProgress, plan);
      return !reply.dry_run && reply;
    } catch (/** @type {any} */ error) {
      if (!error.status || error.status === 401) throw error;
      plan.started = 0;  // the node forgets a run once it has sent the verdict
    }
  }
  const {changes} = await remainsOfRewind(order, plan, onProgress);
  return changes.count === 0 && interruptedVerdict({...plan, space: []});
}

/**
 * Keeps the run's counts, and finds out anew what is left.
 * @param {object} order
 * @param {Reply} verdict
 * @param {Reply} plan
 * @param {OnProgress} onProgress
 */
async function recheckRewind(order, verdict, plan, onProgress) {
  const servers = await serversWithout(verdict, verdict.servers);
  if (servers.length > 0) return {...verdict, servers};
  const {fresh, changes, failures} = await remainsOfRewind(order, plan, onProgress);
  const {unverified, unverified_paths, absent, advice} = fresh;
  const failed = changes.count + failures.count;
  return {
    ...verdict, servers: fresh.servers, unverified, unverified_paths, absent, advice, failed,
    failures: [...failures.lines, ...changes.lines.map((l) => ({...l, what: "not restored"}))],
    complete: failed + verdict.spared + unverified + fresh.servers.length === 0,
  };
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
  recover: (plan, onProgress) => recoverRewind(order, plan, onProgress),
  recheck: (...args) => recheckRewind(order, ...args),
});

/**
 * @param {{label: string, title: string, consequence: string}} wording
 * @param {Place} place
 * @param {string} version
 */
const versionAction = (wording, place, version) =>
  rewindAction(wording, {...exactPlace(place), action: "restore", version});
