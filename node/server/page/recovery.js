// The ways back for those who know no path: alarms, recently deleted files, and a rewind.

const DELETED_PER_FOLDER = 100;  // the node lists no more
const MAX_SEARCHED_PAGES = 200;  // of the other servers' histories, with 1,000 versions each

const hasAlarm = (status, folder, server) =>
  status.folders.some(({name, alarms}) => name === folder && alarms.some((a) => a.node === server));

const approveAction = (folder, server) => ({
  label: "Approve the changes",
  title: `Approve the changes of ${server} in ${folder}`,
  consequence: "The alarm ends, and the previous versions may be deleted when space is needed.",
  recipe: ["approve", folder, server],
  run: (fields) => ask("approve", {folder, server, ...fields}),
  isDecision: true,
  check: async (plan) =>
    !hasAlarm(await ask("status"), folder, server) && interruptedVerdict(plan),
  describe: (reply) =>
    [facts({Folder: reply.folder, Files: number(reply.files), Since: exactMoment(reply.since)})],
});

function alarmButtons(folder, server, hasHistory) {
  const approve = approveAction(folder, server);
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

const deletedSearch = () => $("deleted-search").value.trim();

// Returns the deletions that only other servers know, such as those while this one was down. They
// come by path, so all pages have to be read, which only a search is worth.
async function missedDeletions(folder, search) {
  const request = {folder, missed: true, ...searchTerms(search)}, files = [];
  for (let page = {}, count = 1; ; ++count) {
    page = await ask("deleted", {...request, after: page.next, after_hex: page.next_hex});
    files.push(...page.files);
    if (!page.next || files.length >= DELETED_PER_FOLDER || count === MAX_SEARCHED_PAGES ||
        search !== deletedSearch())
      return {...page, files};
  }
}

async function deletionsIn(folder, search) {
  const own = await ask("deleted", {folder, recent: true, ...searchTerms(search)});
  const missed = search ? await missedDeletions(folder, search) : {files: [], absent: []};
  const isOutdated = (file) => !file.id && missed.files.some(({path}) => path === file.path);
  return {
    files: [...own.files.filter((file) => !isOutdated(file)), ...missed.files],
    since: own.since ?? missed.since, absent: missed.absent,
    isCut: own.files.length >= DELETED_PER_FOLDER || Boolean(missed.next),
  };
}

function noDeletionText(search, since) {
  if (!since) return "The history is off, so deleted files are not kept.";
  return search ? `No such file was deleted since ${moment(since)}.`
    : `This server has seen no deletion since ${moment(since)}. A search also asks the others.`;
}

const deletedList = new PagedList("deleted", async (offset) => {
  const search = deletedSearch(), pages = [];
  for (const {name} of latestStatus.folders) pages.push(await deletionsIn(name, search));
  const files = pages.flatMap((page) => page.files).sort((a, b) => b.time.localeCompare(a.time));
  const since = pages.map((page) => page.since).filter(Boolean).sort().at(-1);
  const absent = [...new Set(pages.flatMap((page) => page.absent))];
  const isLastPage = offset + ROWS_PER_PAGE >= files.length;
  return {
    rows: files.slice(offset, offset + ROWS_PER_PAGE).map(deletedRow), total: files.length,
    below: [
      files.length === 0 && noteRow(noDeletionText(search, since)),
      absent.length > 0 && noteRow(`No answer from ${absent.join(", ")}, which may know more.`),
      isLastPage && pages.some((page) => page.isCut) &&
        noteRow("For more deletions, search by name, or run `syncline deleted`."),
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

function previewRewindOf({folder, path}) {
  $("rewind-folder").value = folder;
  $("rewind-path").value = path;
  $("rewind").requestSubmit();
}

$("rewind").onsubmit = (event) => {
  event.preventDefault();
  showRewindReadings();
  const folder = $("rewind-folder").value, path = $("rewind-path").value;
  const to = new Date(Number($("rewind-repeat").value)).toISOString();
  const what = path ? `${nameOf({path})} in ${folder}` : `the whole folder ${folder}`;
  const action = rewindAction({
    label: "Rewind now",
    title: `Rewind ${what} to ${exactMoment(to)}`,
    consequence: "This happens on all servers. First stop the program that made the changes.",
  }, {action: "rewind", folder, path: path || "./", to});
  const explain = (error) => path && error.status === 404 &&
    suggestionNote("bad", {folder, path}, previewRewindOf).catch(() => false);
  propose({...action, explain});
};

$("rewind-time").defaultValue = fieldTime(Math.floor(Date.now() / 60000 - 60) * 60000);
showRewindReadings();
