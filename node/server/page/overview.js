// The parts of the page that show the status.

const MAX_ROWS = 50;
const MOODS = new Map([
  ["ready", "good"], ["ok", "good"], ["draining", "calm"], ["drained", "calm"], ["paused", "calm"],
  ["down", "bad"], ["stopped", "bad"], ["cut off", "bad"],
]);
const moodOf = (state) => MOODS.get(state) ?? "warn";
const fileName = (file) => (file.path ? el("code", nameOf(file)) : el("span.quiet", "a file"));

// Returns this server and its peers in one form, by name.
function serversOf(status) {
  const self = {
    ...status, self: true, name: status.node,
    lacks: Math.max(status.progress.left, status.totals.pending),
    since_seconds: status.uptime_seconds, problem_count: status.totals.problems,
  };
  const peers =
    status.peers.map((p) => ({...p, lacks: p.behind === null ? null : p.behind + p.pending}));
  return [self, ...peers].sort((a, b) => a.name.localeCompare(b.name, "en", {numeric: true}));
}

function judge(status, servers) {
  if (status.folders.some((f) => f.alarms.length)) return ["bad", "Many files changed at once"];
  for (const mood of ["bad", "warn", "calm"]) {
    const [first, ...more] = servers.filter((server) => moodOf(server.state) === mood);
    if (more.length) return [mood, `${more.length + 1} servers need attention`];
    if (first) return [mood, `${first.name} is ${first.state}`];
  }
  if (servers.some((server) => server.problem_count)) return ["warn", "Something needs attention"];
  const hasRecentConflicts = status.totals.conflicts > status.totals.old_conflicts;
  return hasRecentConflicts ? ["warn", "There are conflicts to resolve"] : ["good", "All is well"];
}

function showVerdict(mood, headline, detail) {
  const SVG = "http://www.w3.org/2000/svg";
  const sign = document.createElementNS(SVG, "svg");
  sign.setAttribute("viewBox", "0 0 24 24");
  sign.setAttribute("aria-hidden", "true");
  sign.appendChild(document.createElementNS(SVG, "path"))
    .setAttribute("d", mood === "good" ? "m7 12.5 3.5 3.5 6.5-7" : "M12 6.5v6.5m0 4v.1");
  $("verdict").className = `verdict ${mood}`;
  show("verdict", [sign, el("div", el("h1", headline), el("p", detail))]);
  document.title = `${headline} · Syncline`;
  const colour = getComputedStyle(sign).backgroundColor;
  const icon = `data:image/svg+xml,${encodeURIComponent(
    `<svg xmlns="${SVG}" viewBox="-1 -1 2 2"><circle r=".8" fill="${colour}"/></svg>`)}`;
  if ($("icon").href !== icon) $("icon").href = icon;
}

function diskGauge({free, total}) {
  const mood = free < total * 0.05 ? "bad" : free < total * 0.15 ? "warn" : "calm";
  return el(`div.disk.${mood}`,
    el("progress", {max: total, value: total - free, ariaLabel: "Disk in use"}),
    el("p.quiet", el("b", size(free)), ` free of ${size(total)}`));
}

function serverCard(server) {
  const mood = moodOf(server.state);
  return el(`article.card.stack.server.${mood}`,
    el("div",
      el("div.line", el("h3.grow", server.name), pill(mood, server.state)),
      el("p.quiet", server.address, server.ephemeral && " · ephemeral",
         server.archive && " · archive",
         server.self && " · this server")),
    facts({
      Backlog: server.lacks === null ? "?" : server.lacks ? number(server.lacks) : "none",
      [server.state === "down" ? "Down" : "Up"]: duration(server.since_seconds),
      Ping: server.linked && latency(server.rtt_us),
    }),
    server.disk.total > 0 && diskGauge(server.disk),
    server.reason && el("p.note", withCommands(server.reason)));
}

// A problem that several servers have gets one row.
function problemRows(servers) {
  const rows = new Map();
  const add = (name, place, text) => {
    const key = JSON.stringify([place, text]);
    if (!rows.has(key)) rows.set(key, {names: [], place, text});
    rows.get(key).names.push(name);
  };
  for (const {name, problems, problem_count} of servers) {
    const listed = hasToken() ? problems.slice(0, MAX_ROWS) : [];
    for (const p of listed) add(name, [p.folder, nameOf(p)].filter(Boolean).join("/"), p.problem);
    const rest = problem_count - listed.length;
    if (rest > 0) add(name, "", `${counted(rest, "problem")} not shown: see \`syncline status\``);
  }
  return [...rows.values()].map(({names, place, text}) =>
    el("li.line", pill("warn", names.length > 2 ? `${names.length} servers` : names.join(", ")),
       el("div.grow", {title: names.join(", ")}, el("b", place), el("p", withCommands(text)))));
}

function progressRow(title, done, total, detail, seconds) {
  return el("li",
    el("div.line", el("span.grow", title), el("b", `${Math.floor(100 * done / total)} %`)),
    el("progress", {max: total, value: done, ariaLabel: "Progress"}),
    el("p.quiet", detail, seconds > 0 && ` · about ${duration(seconds)} left`));
}

function catchingUpRow({name, progress: {done, left, bytes_done, bytes_left, seconds_left}}) {
  const title = `${name} is catching up`, bytes = bytes_done + bytes_left;
  const changes = `${number(done)} of ${counted(done + left, "change")}`;
  if (bytes_left === 0) return progressRow(title, done, done + left, changes, seconds_left);
  return progressRow(title, bytes_done, bytes, `${size(bytes_done)} of ${size(bytes)} · ${changes}`,
                     seconds_left);
}

function transferRows(status, servers) {
  // An ordinary upload is on its way for a moment. That must not make the page jump.
  const catchingUp = servers.filter(({progress, ready, self}) =>
    progress.left > (self ? status.transfers.length : 0) && (!ready || progress.seconds_left > 2));
  return [
    ...catchingUp.map(catchingUpRow),
    ...status.transfers.slice(0, MAX_ROWS).map((t) =>
      progressRow(fileName(t), t.done, t.size,
                  `${size(t.done)} of ${size(t.size)}${t.peer && " from " + t.peer} · ` +
                    `${size(t.rate_bytes_s)}/s`,
                  t.rate_bytes_s && (t.size - t.done) / t.rate_bytes_s)),
    status.transfers.length > MAX_ROWS && noteRow(`Only the first ${MAX_ROWS} are shown.`),
  ];
}

// Draws a bar for each minute: the field `solid` in front of the field `pale`. `period` says since
// when the figures count.
function chart({title, mood, figures, minutes, period, solid, pale, format}) {
  const top = Math.max(...minutes.map((m) => m[pale]));
  const bar = (kind, value) => {
    const element = el(`i.${kind}`);
    element.style.height = `${top && 100 * value / top}%`;
    return element;
  };
  const range = (m) => [...new Set([m[solid], m[pale]])].map(format).join(" to ");
  const column = (m) => (m.uncounted
    ? el("div.uncounted", {title: `${moment(m.start)}: not counted`})
    : el("div", {title: `${moment(m.start)}: ${range(m)}`},
         bar("pale", m[pale]), m[solid] > 0 && bar("solid", m[solid])));
  return el(`figure.card.stack.${mood}`,
    el("div", el("h3", title), el("p.quiet", period)), facts(figures),
    el("div", {ariaHidden: "true"},
      el("p.quiet", top ? format(top) : "none"),
      el("div.bars", minutes.map(column)),
      el("p.axis.quiet", ["60 min ago", "30 min", "now"].map((text) => el("span", text)))));
}

function charts(status) {
  const MINUTE = 60000;
  const present = Math.floor(Date.parse(status.now) / MINUTE) * MINUTE;
  // The uptime has whole seconds, so the start is only shown to the minute.
  const started = Date.parse(status.now) - status.uptime_seconds * 1000;
  const period = status.uptime_seconds >= 3600 ? "In the last 60 minutes"
    : `Since ${clockMinute(started)}, when Syncline started on ${status.node}`;
  const minutes = Array.from({length: 60}, (_, i) => present - (59 - i) * MINUTE).map((start) =>
    status.minutes.find((m) => Date.parse(m.start) === start) ??
      {start, uploads: 0, bytes: 0, median_us: 0, slowest_us: 0,
       uncounted: start + MINUTE <= started});
  const sum = (field) => minutes.reduce((total, m) => total + m[field], 0);
  const measured = (us) => (us ? latency(us) : "–");
  return [
    chart({
      title: "Uploads per minute", mood: "info", minutes, solid: "uploads", pale: "uploads",
      format: number, period,
      figures: {
        "This minute": number(minutes.at(-1).uploads),
        Total: number(sum("uploads")),
        Size: size(sum("bytes")),
      },
    }),
    chart({
      title: "Time to reach every server", mood: "good", minutes, solid: "median_us",
      pale: "slowest_us", format: measured, period,
      figures: {
        Typical: measured(status.median_us),
        Slowest: measured(Math.max(...minutes.map((m) => m.slowest_us))),
      },
    }),
  ];
}

function folderRow(folder) {
  return el("li.line.folder",
    el("div.grow",
      el("div.line", el("h3", folder.name), pill(moodOf(folder.state), folder.state),
         folder.mode !== "send-receive" && pill("calm", folder.mode)),
      el("p.quiet", [folder.path, folder.reason].filter(Boolean).join(" · "))),
    facts({
      Files: number(folder.files),
      Size: size(folder.bytes),
      "History since": folder.history.since && moment(folder.history.since),
      "Short-lived files since": folder.history.since && moment(folder.history.short_lived_since),
    }));
}

// Returns nothing while no web server asks this node.
function barrierRow({current, stale, refused, waited_ms, last_failure, last_delay}) {
  const all = current + stale + refused;
  return all > 0 && el("li.line.folder",
    el("div.grow",
      el("h3", `${counted(all, "request")} since this server started`),
      last_failure && el("p.quiet", `Last failure: ${last_failure}`),
      last_delay && el("p.quiet", `Last slow request: ${last_delay}`)),
    facts({
      "Up to date": number(current),
      "Possibly stale": number(stale),
      "Refused with 503": number(refused),
      "Average wait": latency(waited_ms * 1000 / all),
    }));
}

function showOverview(status) {
  const servers = serversOf(status);
  $("about").textContent = `on ${status.node} · version ${status.version}`;
  $("zone").textContent = `Times are in this browser's time zone, ${zoneName()}.`;
  const absent = status.absent.length ? `: ${status.absent.slice(0, MAX_ROWS).join(", ")}` : "";
  showVerdict(...judge(status, servers), status.summary + absent);
  show("servers", servers.map(serverCard));
  show("problems", problemRows(servers));
  show("transfers", transferRows(status, servers));
  show("barriers", [barrierRow(status.barriers)]);
  show("charts", charts(status));
  show("folders", status.folders.map(folderRow));
}
