// The past: events, and the versions of a path.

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

// Returns nothing unless this server has the version's bytes.
function versionContents(place, {id, kind, size: bytes, live, kept_on}) {
  if (kind !== "file" || !(live || bytes === 0 || kept_on.includes(latestStatus.node))) return;
  const query = `folder=${encodeURIComponent(place.folder)}&path=./${encodedName(place)}&id=${id}`;
  return {address: `ui/version?${query}`, size: bytes};
}

function versionRow(place, version) {
  const restore = versionAction({
    label: "Restore",
    title: `Restore ${placeName(place)} as of ${exactMoment(version.time)}`,
    consequence: "This version becomes the current one on all servers.",
  }, place, version.id);
  const end = version.replaced_by === "deleted" ? "deleted" : "replaced";
  const contents = versionContents(place, version);
  const thumbnail = el("div.thumbnail");
  const onshown = () => contents && loadThumbnail(thumbnail, contents);
  return el("li.line.wraps", {identity: JSON.stringify([place, version]), onshown},
    thumbnail,
    el("div.grow", el("b", describeVersion(version)),
       el("p.quiet", `on ${version.node}`,
          version.replaced && `; ${end} on ${version.replaced_on} at ${moment(version.replaced)}`),
       contents ? downloadButton(contents, place, version.id) : version.kept_on.length > 0 &&
         el("p.quiet", `To download it, open this page on ${version.kept_on.join(" or ")}.`)),
    version.conflict && pill("warn", "conflict"),
    version.live ? pill("good", "current") : version.kind !== "deleted" &&
      (version.restorable ? actionButton("button", restore) : pill("calm", "not kept")));
}

function explanationRow({server, reason, text, advice, since}) {
  const settled = ["synced", "deleted", "unknown"].includes(reason);
  return el("li.line.explanation", pill(settled ? "calm" : "warn", server),
    el("div.grow", withCommands(text), since && `, since ${moment(since)}`,
       advice && !settled && el("p.quiet", withCommands(advice))));
}

const MAX_SPELLINGS = 24, MAX_SUGGESTIONS = 5;

// Returns the known paths that are an end of a reading of `typed`: the longest one of the chosen
// folder, or else of any folder.
async function knownSpellings({folder, path: typed}) {
  const ends = readingsOfPasted(typed)
    .flatMap((text) => [text, text.normalize("NFC"), text.normalize("NFD")])
    .map((text) => text.split("/").filter((name) => !/^\.{0,2}$/.test(name)))
    .flatMap((names) => names.map((_, i) => names.slice(i)))
    .sort((a, b) => b.length - a.length).map((names) => names.join("/"));
  const elsewhere = [];
  for (const path of [...new Set(ends)].slice(0, MAX_SPELLINGS)) {
    const {known_in} = await ask("locate", {path: `./${path}`}).catch(() => ({known_in: []}));
    if (known_in.includes(folder)) return [{folder, path}];
    elsewhere.push(...known_in.map((other) => ({folder: other, path})));
  }
  return elsewhere.slice(0, 1);
}

// Returns the question "did you mean ...?" with links that call `choose`, or false. After the
// spellings it tries the search of the other lists, which ignores case.
async function suggestionNote(mood, typed, choose) {
  const {folder, path} = typed;
  const found = await knownSpellings(typed);
  if (found.length === 0) {
    found.push(...await openConflicts({...conflictQuery(path), folder, limit: MAX_SUGGESTIONS}),
               ...(await ask("deleted", {folder, recent: true, ...searchTerms(path)})).files);
  }
  const places = new Map(found.map((place) => [placeName(place), place]));
  places.delete(placeName(typed));
  const links = [...places.values()].slice(0, MAX_SUGGESTIONS).flatMap((place) => [", or ",
    el("button.link", {onclick: () => choose(place)},
       `${nameOf(place)} in the folder ${place.folder}`)]);
  return links.length > 0 && el(`p.note.${mood}`, "did you mean ", links.slice(1), "?");
}

function lookUp(place) {
  $("folder").value = place.folder;
  $("path").value = place.path;
  $("lookup").querySelector("button").focus();
  showVersions(exactPlace(place));
}

async function unknownPathRow(asked, place) {
  const suggestion = await suggestionNote("info", asked, lookUp);
  const {hint} = suggestion ? {} : await ask("locate", asked);
  return el("li", "No server has a version of ", el("code", placeName(place)), ".",
            suggestion, hint && noteBox("info", hint));
}

// The node refuses a URL, and an absolute path outside its folders.
async function refusedPathPage(asked, error) {
  const isMiss = [400, 404].includes(error.status);
  const suggestion = isMiss && await suggestionNote("info", asked, lookUp);
  if (!suggestion) throw error;
  return {rows: [el("li", "That is no path in this folder.", suggestion)], total: 0};
}

// The path whose versions are shown, as the request names it.
let askedPlace;

async function versionPage(asked, offset) {
  const [{folder, path, path_hex, versions, absent, more}, {servers}] =
    await Promise.all([ask("history", asked), ask("explain", asked).catch(() => ({servers: []}))]);
  const place = {folder, path, path_hex};
  return {
    above: [
      versions.length > 0 ? el("li", el("code", placeName(place)))
                          : await unknownPathRow(asked, place),
      ...servers.map(explanationRow),
    ],
    rows: versions.slice(offset, offset + ROWS_PER_PAGE).map((each) => versionRow(place, each)),
    total: versions.length,
    below: [
      more && noteRow("Older versions are not listed."),
      absent.length > 0 &&
        noteRow(`No answer from ${absent.join(", ")}, which may have more versions.`),
    ],
  };
}

const versionList = new PagedList("versions", async (offset) => {
  const asked = askedPlace;
  const invitation = "Enter the path of an existing or deleted file, or select an event.";
  if (!asked) return {rows: [noteRow(invitation)], total: 0};
  return versionPage(asked, offset).catch((error) => refusedPathPage(asked, error));
});

// Without a place, it clears the list.
function showVersions(place) {
  askedPlace = place;
  show("versions", [noteRow("Loading…")]);  // no button of another file may stay meanwhile
  versionList.load(0);
}

$("folder").onchange = () => showVersions();
$("lookup").onsubmit = (event) => {
  event.preventDefault();
  showVersions({folder: $("folder").value, path: $("path").value});
};

function eventRow(event) {
  const {cursor, time, type, folder, path, server, text} = event;
  const onclick = () => lookUp(event);
  return el("li.line", {identity: cursor},
    pill(EVENT_MOODS.get(type) ?? "calm", EVENT_LABELS.get(type) ?? type),
    el("div.grow",
       path ? el("button.link", {onclick}, el("code", placeName(event)))
            : [server, folder].filter(Boolean).join(" · "),
       el("p.quiet", path ? `${type === "arrived" ? "from" : "on"} ${server}`
                          : withCommands(text))),
    el("time.quiet", moment(time)));
}

// Returns the cursor of the latest event.
async function showEvents() {
  const {events, cursor} = await ask("events", {tail: FETCHED_EVENTS});
  const latest = events.filter(({path}) => !PROBE.test(path)).slice(-LATEST_EVENTS);
  show("events", latest.reverse().map(eventRow));
  return cursor;
}
