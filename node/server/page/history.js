// The past: events, the versions of a path, and mass-change alarms.

const LATEST_EVENTS = 6;
// `syncline lb check` writes and deletes dozens of test files, which would hide the real events.
// Only this page leaves them out: a hook must see every file, whatever an uploader calls it.
const PROBE = /(^|\/)syncline-check-[0-9a-f]{8}(-\d+)?\.bin$/;
const FETCHED_EVENTS = 300;
const EVENT_LABELS = new Map([["mass_change", "alarm"]]);
const EVENT_MOODS = new Map([
  ["arrived", "info"], ["written", "info"], ["conflict", "warn"], ["healthy", "good"],
  ["unhealthy", "bad"], ["mass_change", "bad"],
]);

// Runs a rewind request to its end.
async function followRewind(fields) {
  let reply = {run: 0};
  while (!reply.done) reply = await ask("rewind", {...fields, run: reply.run, timeout_ms: 5000});
  return reply;
}

// Returns the node's lines about a plan or a verdict.
const remarks = ({warnings = [], servers = [], advice = []}) => [
  ...warnings.map(({text}) => text), ...servers.map(({name, reason}) => `${name}: ${reason}`),
  ...advice,
].map((text) => `${text}.`);

function rewindCounts({restored, reverted, kept_paths: [added], kept, later_paths: [late], later}) {
  return [`${counted(restored, "file")} restored, ${number(reverted)} reverted.`,
          added && `${counted(kept, "added file")} left in place, such as ${added.path}.`,
          late && `${counted(later, "later change")} left alone, such as ${late.path}.`]
    .filter(Boolean).join(" ");
}

function rewindPlan(reply) {
  const first = reply.surprises.slice(0, 3).map(({path, what}) => `${path}: ${what}.`);
  return ["Planned:", rewindCounts(reply), ...first].join(" ");
}

function showOutcome(reply, success) {
  const [doubt] = [reply.failures, reply.spared_paths, reply.unverified_paths].flat().filter(Boolean);
  const head = reply.complete ? success : `Incomplete.${doubt ? ` ${doubt.path}: ${doubt.what}.` : ""}`;
  toast(reply.complete ? "good" : "bad", [head, ...remarks(reply)].join(" "));
}

// Makes a button that shows the node's plan, confirms just that plan, and shows the node's verdict.
// `run` sends the request with further fields. `done` and `planned` put a reply into words.
// `shown` is a plan that the page shows already.
function plannedAction(kind, label, {question, consequence, run, done, planned = () => "", shown}) {
  const fail = (error) => toast("bad", error.message);
  const propose = (plan) => {
    $("question").textContent = visible(question);
    $("consequence").textContent = visible([consequence, planned(plan), ...remarks(plan)].join(" "));
    $("yes").textContent = label;
    $("yes").onclick = () => run({plan: plan.plan})
      .then(async (reply) => (reply.dry_run ? propose(reply) : showOutcome(reply, await done(reply))))
      .catch(fail);
    $("dialog").showModal();
  };
  const onclick = () => (shown ? propose(shown) : run({dry_run: true}).then(propose, fail));
  return el(kind, {onclick}, label);
}

function versionRow(place, version) {
  const restore = () => plannedAction("button", "Restore", {
    question: `Restore ${place.path} as of ${moment(version.time)}?`,
    consequence: "This version replaces the current one on all servers.",
    run: (fields) => followRewind({...place, action: "restore", version: version.id, ...fields}),
    done: async () => {
      await showVersions(place);
      return `Restored ${place.path}`;
    },
  });
  const end = version.replaced_by === "deleted" ? "deleted" : "replaced";
  return el("li.line", {identity: JSON.stringify([place, version])},
    el("div.grow", el("b", describeVersion(version)),
       el("p.quiet", `on ${version.node}`,
          version.replaced && `; ${end} on ${version.replaced_on} at ${moment(version.replaced)}`)),
    version.conflict && pill("warn", "conflict"),
    version.live ? pill("good", "current")
      : version.kind !== "deleted" && (version.restorable ? restore() : pill("calm", "not kept")));
}

function explanationRow({server, reason, text, advice, since}) {
  const settled = ["synced", "deleted", "unknown"].includes(reason);
  return el("li.line.explanation", pill(settled ? "calm" : "warn", server),
    el("div.grow", text, since && `, since ${moment(since)}`,
       advice && !settled && el("p.quiet", advice)));
}

async function showExplanation(place) {
  const rows = await ask("explain", place).then(({servers}) => servers.map(explanationRow), () => []);
  if (shownPlace === place) show("explanation", rows);
}

// `place` is {folder, path}, and `path_hex` for a name that is not UTF-8.
let shownPlace;
async function showVersions(place) {
  shownPlace = place;
  showExplanation(place);
  const note = (text) => el("li.quiet", text);
  const rows = await ask("history", place).then(({versions, absent, more}) => [
    ...versions.map((version) => versionRow(place, version)),
    versions.length === 0 && note("No server has a version of this path."),
    more && note("Older versions are not listed."),
    absent.length > 0 && note(`No answer from ${absent.join(", ")}, which may have more versions.`),
  ], (error) => [note(error.message)]);
  if (shownPlace === place) show("versions", rows);
}

$("lookup").onsubmit = (event) => {
  event.preventDefault();
  showVersions({folder: $("folder").value, path: $("path").value});
};

function eventRow({cursor, time, type, folder, path, path_hex, server, text}) {
  const onclick = () => {
    $("folder").value = folder;
    $("path").value = path;
    $("lookup").querySelector("button").focus();
    showVersions({folder, path, path_hex});
  };
  return el("li.line", {identity: cursor},
    pill(EVENT_MOODS.get(type) ?? "calm", EVENT_LABELS.get(type) ?? type),
    el("div.grow", path ? el("button.link", {onclick}, el("code", path)) : server,
       el("p.quiet", path ? `${type === "arrived" ? "from" : "on"} ${server}` : text)),
    el("time.quiet", moment(time)));
}

async function showEvents(folders) {
  for (const id of ["folder", "rewind-folder"]) {
    show(id, folders.map(({name}) => el("option", {value: name}, name)));
    $(id).hidden = folders.length < 2;
  }
  if ($("events").querySelector("button:hover, button:focus")) return;  // somebody is choosing
  const {events} = await ask("events", {tail: FETCHED_EVENTS});
  const latest = events.filter(({path}) => !PROBE.test(path)).slice(-LATEST_EVENTS);
  show("events", latest.reverse().map(eventRow));
}

function alarmCard(folder, {node: server, since, files, bytes, over_quota, held_on}) {
  return el("article.card.stack.alarm.bad", {identity: JSON.stringify([folder, server, since])},
    el("div",
      el("h3", `${server} has deleted or rewritten ${counted(files, "file")} in ${folder}`),
      el("p", `${size(bytes)} since ${moment(since)}. `,
         held_on.length ? `Its changes are held on ${held_on.join(", ")} until you decide. ` : "",
         over_quota ? "The history is over its quota. " : "",
         "The other servers still have the previous versions, so you can undo this.")),
    el("div.buttons.private",
      plannedAction("button", "Approve the changes", {
        question: `Were the changes of ${server} in ${folder} intended?`,
        consequence: "The alarm ends, and the previous versions may be deleted when space is needed.",
        run: (fields) => ask("approve", {folder, server, ...fields}),
        planned: (plan) => `It covers ${counted(plan.files, "file")}.`,
        done: () => "Approved",
      }),
      plannedAction("button.primary", "Bring the files back", {
        question: `Undo the changes of ${server} in ${folder}?`,
        consequence: "The files come back on all servers. First stop the program that made the changes.",
        run: (fields) => followRewind({action: "reject", folder, server, ...fields}),
        planned: rewindPlan,
        done: (reply) => `The files are back: ${rewindCounts(reply)}`,
      })));
}

const showAlarms = (folders) =>
  show("alarms", folders.flatMap(({name, alarms}) => alarms.map((each) => alarmCard(name, each))));
