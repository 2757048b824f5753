// The ways back for those who know no path: alarms, recently deleted files, and a rewind.

const DELETED_PER_FOLDER = 100;  // the node lists no more

function alarmButtons(folder, server, hasHistory) {
  const approve = {
    label: "Approve the changes",
    title: `Approve the changes of ${server} in ${folder}`,
    consequence: "The alarm ends, and the previous versions may be deleted when space is needed.",
    run: (fields) => ask("approve", {folder, server, ...fields}),
    describe: (reply) =>
      [facts({Folder: reply.folder, Files: number(reply.files), Since: exactMoment(reply.since)})],
  };
  const reject = rewindAction({
    label: "Bring the files back",
    title: `Undo the changes of ${server} in ${folder}`,
    consequence: "This happens on all servers. First stop the program that made the changes.",
  }, {action: "reject", folder, server});
  return el("div.buttons.private",
    actionButton("button", approve), hasHistory && actionButton("button.primary", reject));
}

function alarmCard({name, history}, {node: server, since, files, bytes, over_quota, held_on}) {
  const identity = JSON.stringify([name, server]);
  return el("article.card.stack.alarm.bad", {identity, follows: true},
    el("div",
      el("h3", `${server} has deleted or rewritten ${counted(files, "file")} in ${name}`),
      el("p", `${size(bytes)} since ${moment(since)}. `,
         held_on.length ? `Its changes are held on ${held_on.join(", ")} until you decide. ` : "",
         over_quota ? "The history is over its quota. " : "",
         !history.since && withCommands(
           "The history is off, so this server cannot undo the changes. " +
           "`syncline reject --dry-run` tells whether another server has the previous versions."))),
    alarmButtons(name, server, history.since));
}

const showAlarms = (folders) =>
  show("alarms", folders.flatMap((folder) => folder.alarms.map((each) => alarmCard(folder, each))));

function deletedRow(file) {
  const {id, size: bytes, time, server, directory, files} = file;
  const name = placeName(file) + (directory ? "/" : "");
  return el("li.line", {identity: JSON.stringify(file)},
    el("div.grow", el("code", name),
       el("p.quiet", directory && `${counted(files, "file")} · `,
          `${size(bytes)} · deleted on ${server} at ${moment(time)}`)),
    actionButton("button", versionAction(
      {label: "Undelete", title: `Bring back ${name}`, consequence: "This happens on all servers."},
      file, id)));
}

// The node's patterns are case-sensitive, but people do not remember IMG_1234.JPG that exactly.
const inAnyCase = (text) =>
  text.replace(/[[\\]/g, "\\$&")
    .replace(/[a-z]/gi, (c) => `[${c.toLowerCase()}${c.toUpperCase()}]`);

// A search without wildcards or slashes is for a part of a name. A path, or a pattern with sets or
// escapes of its own, is taken as it is.
function deletedPattern(search) {
  if (/^$|\//.test(search)) return search;
  if (!/[*?]/.test(search)) return `*${inAnyCase(search)}*`;
  return /[[\\]/.test(search) ? search : inAnyCase(search);
}

const deletedList = new PagedList("deleted", async (offset) => {
  const pattern = deletedPattern($("deleted-search").value.trim());
  // The first reply names the folders in which the pattern has a meaning, and is for the first one.
  const first = await ask("deleted", {pattern, recent: true});
  const others =
    first.folders.slice(1).map((folder) => ask("deleted", {folder, pattern, recent: true}));
  const pages = [first, ...await Promise.all(others)];
  const files = pages.flatMap((page) => page.files).sort((a, b) => b.time.localeCompare(a.time));
  const since = pages.map((page) => page.since).filter(Boolean).sort().at(-1);
  const nothing = since ? `No ${pattern ? "such " : ""}file was deleted since ${moment(since)}.`
                        : "The history is off, so deleted files are not kept.";
  const isLastPage = offset + ROWS_PER_PAGE >= files.length;
  return {
    rows: files.slice(offset, offset + ROWS_PER_PAGE).map(deletedRow), total: files.length,
    below: [
      files.length === 0 && noteRow(nothing),
      isLastPage && pages.some((page) => page.files.length >= DELETED_PER_FOLDER) &&
        noteRow("For older deletions, search by name, or run `syncline deleted`."),
    ],
  };
});
deletedList.searchWith($("deleted-form"));

// When daylight saving time ends, the user has to say which of two times they mean.
function showRewindReadings() {
  const readings = $("rewind-time").value ? readingsOf($("rewind-time").value) : [];
  fill($("rewind-repeat"), readings.map((ms, i) =>
    el("option", {value: ms}, `${i ? "After" : "Before"} the clock change (${offsetName(ms)})`)));
  $("rewind-repeat").hidden = readings.length < 2;
}
$("rewind-time").oninput = showRewindReadings;

$("rewind").onsubmit = (event) => {
  event.preventDefault();
  showRewindReadings();
  const folder = $("rewind-folder").value, path = $("rewind-path").value;
  const to = new Date(Number($("rewind-repeat").value)).toISOString();
  const what = path ? `${nameOf({path})} in ${folder}` : `the whole folder ${folder}`;
  propose(rewindAction({
    label: "Rewind now",
    title: `Rewind ${what} to ${exactMoment(to)}`,
    consequence: "This happens on all servers. First stop the program that made the changes.",
  }, {action: "rewind", folder, path: path || "./", to}));
};

$("rewind-time").defaultValue = fieldTime(Math.floor(Date.now() / 60000 - 60) * 60000);
showRewindReadings();
