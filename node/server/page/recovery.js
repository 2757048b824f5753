// The ways back for those who know no path: recently deleted files, and a rewind.

const DELETED_SHOWN = 8;

function deletedRow({folder, path, path_hex, id, size: bytes, time, server}, namesFolder) {
  return el("li.line", {identity: id},
    el("div.grow", el("code", namesFolder ? `${folder}/${path}` : path),
       el("p.quiet", `${size(bytes)} · deleted on ${server} at ${moment(time)}`)),
    plannedAction("button", "Undelete", {
      question: `Bring back ${path}?`,
      consequence: "The file is restored on all servers.",
      run: (fields) => followRewind({folder, path, path_hex, action: "restore", version: id, ...fields}),
      planned: (plan) => (plan.reverted > 0 ? "It replaces a newer file of that name." : ""),
      done: () => `Restored ${path}`,
    }));
}

let deletedAsOf;
async function showDeleted(folders) {
  const asOf = JSON.stringify(folders.map((f) => [f.name, f.files, f.history.versions]));
  if (asOf === deletedAsOf || $("deleted").querySelector("button:hover")) return;
  const pages = await Promise.all(folders.map(({name}) => ask("deleted", {folder: name, recent: true})));
  const files = pages.flatMap((page) => page.files).filter((file) => !file.replaced)
    .sort((a, b) => b.time.localeCompare(a.time));
  const note = (text) => el("li.quiet", withCommands(text));
  show("deleted", [
    ...files.slice(0, DELETED_SHOWN).map((file) => deletedRow(file, folders.length > 1)),
    files.length === 0 &&
      note("No file was deleted recently. `syncline deleted` lists older deletions."),
    files.length > DELETED_SHOWN && note("There are more: `syncline deleted` lists all."),
  ]);
  deletedAsOf = asOf;
}

function rewindPreview(order, reply) {
  const {restored, reverted, kept, directories, failed, changes, failures, absent} = reply;
  const what = `${order.path === "." ? order.folder : order.path} to ${moment(order.to)}`;
  const unlisted = restored + reverted + failed - changes.length - failures.length;
  const line = (mood) => ({path, what}) =>
    el("li.line", el("code.grow", path), pill(mood, what));
  const button = plannedAction("button.primary", "Rewind now", {
    question: `Rewind ${what}?`,
    consequence: "This happens on all servers. Newer files stay. First stop the program that made the changes.",
    shown: reply,
    run: (fields) => {
      show("preview", [el("p.quiet", `Rewinding ${what}…`)]);
      return followRewind({...order, ...fields})
        .finally(() => show("preview", [el("p.quiet", "The preview changes nothing.")]));
    },
    planned: rewindPlan,
    done: rewindCounts,
  });
  button.identity = JSON.stringify([order, reply.plan]);
  return [
    facts({
      "To restore": number(restored), "To revert": number(reverted),
      "Newer files that stay": number(kept), "Cannot be restored": failed > 0 && number(failed),
    }),
    absent.length > 0 &&
      el("p.note.warn", `No answer from ${absent.join(", ")}, which may have more versions.`),
    ...(reply.space ?? []).filter((disk) => disk.needed_bytes > disk.free_bytes).map((disk) =>
      el("p.note.warn", `${disk.server} may run out of disk space: it needs up to ${size(disk.needed_bytes)}, ` +
                        `and has ${size(disk.free_bytes)} free.`)),
    changes.length + failures.length > 0 &&
      el("ul.rows.lines", {tabIndex: 0}, failures.map(line("bad")), changes.map(line("info")),
         unlisted > 0 && el("li.quiet", withCommands(
           `And ${number(unlisted)} more: \`syncline rewind --dry-run\` lists all.`))),
    restored + reverted + directories > 0 ? el("div.buttons", button)
                                          : el("p.quiet", "There is nothing to restore."),
  ];
}

// A preview is only shown while it is about what the form says.
let previewedOrder;
$("rewind").oninput = () => {
  previewedOrder = undefined;
  show("preview", [el("p.quiet", "The preview changes nothing.")]);
};
$("rewind").onsubmit = async (event) => {
  event.preventDefault();
  const order = previewedOrder = {
    action: "rewind", folder: $("rewind-folder").value, path: $("rewind-path").value || ".",
    to: new Date($("rewind-time").value).toISOString(),
  };
  show("preview", [el("p.quiet", "Comparing…")]);
  const parts = await followRewind({...order, dry_run: true}).then(
    (reply) => rewindPreview(order, reply),
    (error) => [el("p.note.bad", withCommands(error.message))]);
  if (previewedOrder === order) show("preview", parts);
};

// Suggests an hour ago. The field takes local time.
$("rewind-time").value =
  new Date(Date.now() - (60 + new Date().getTimezoneOffset()) * 60000).toISOString().slice(0, 16);
