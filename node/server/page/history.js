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

// Like followRewind(), but throws if a file could not be brought back.
async function rewind(fields) {
  const reply = await followRewind(fields);
  const [first] = reply.failures;
  if (first)
    throw new Error(`${counted(reply.failed, "file")} not restored. ${first.path}: ${first.what}`);
  return reply;
}

function versionRow(place, version) {
  const restore = () => action("button", "Restore", {
    question: `Restore ${place.path} as of ${moment(version.time)}?`,
    consequence: "This version replaces the current one on all servers.",
    act: async () => {
      await rewind({...place, action: "restore", version: version.id});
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

async function rejectChanges(alarm) {
  const {spared, spared_paths: [first]} = await rewind({...alarm, action: "reject"});
  if (first)
    throw new Error(`${counted(spared, "file")} skipped, the rest is restored. ${first.path}: ${first.what}`);
  return "The files are back";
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
      action("button", "Approve the changes", {
        question: `Were the changes of ${server} in ${folder} intended?`,
        consequence: "The alarm ends, and the previous versions may be deleted when space is needed.",
        act: () => ask("approve", {folder, server}).then(() => "Approved"),
      }),
      action("button.primary", "Bring the files back", {
        question: `Undo the changes of ${server} in ${folder}?`,
        consequence: "The files come back on all servers. First stop the program that made the changes.",
        act: () => rejectChanges({folder, server, to: since}),
      })));
}

const showAlarms = (folders) =>
  show("alarms", folders.flatMap(({name, alarms}) => alarms.map((each) => alarmCard(name, each))));
