// Takes the token from the address, and refreshes the page.

const REFRESH_MS = 1000, HIDDEN_REFRESH_MS = 10000, SILENCE_MS = 5000;

/** @type {Reply} */
let latestStatus;

function takeToken() {
  const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (!token) return;
  sessionStorage.token = token;
  history.replaceState(null, "", location.pathname);
  showResults();
}

// Leaves no name or content on the page, because somebody else may be at the screen by now.
function dropToken() {
  delete sessionStorage.token;
  closeDialog();
  for (const {plan} of results) plan.started = 0;  // a restart ends the runs with the tokens
  tickedConflicts.clear();
  showResults();
  for (const form of document.forms) form.reset();
  showVersions();
  for (const list of [conflictList, deletedList]) list.clear();
  for (const id of shownIds) if ($("content").contains($(id))) show(id, []);
  for (const select of document.querySelectorAll("select")) select.replaceChildren();
}

async function showPrivateParts(status) {
  for (const id of ["folder", "rewind-folder"]) {
    fill($(id), status.folders.map(({name}) => el("option", {value: name}, name)));
    $(id).hidden = status.folders.length < 2;
  }
  checkUnknownOutcomes();
  // Nearly every change of a list comes with an event.
  const asOf = JSON.stringify([await showEvents(), status.totals.conflicts, status.totals.files]);
  for (const list of [conflictList, deletedList, versionList]) list.follow(asOf);
}

function showSilence() {
  document.body.classList.add("stale");
  showVerdict("bad", "This server does not answer", "What you see is out of date. Trying again…");
}

async function refresh() {
  const silence = setTimeout(showSilence, SILENCE_MS);
  try {
    const status = hasToken() ? await ask("status") : await call("v1/status");
    latestStatus = status;
    showOverview(status);
    showAlarms(status.folders);
    if (hasToken()) await showPrivateParts(status);
    document.body.classList.remove("stale");
    $("content").hidden = false;
  } catch (error) {
    if (error.status === 401) {
      $("content").hidden = true;
      showVerdict("calm", "This page needs a token", "");
    } else {
      if (error.status === undefined) console.error(error);  // a fault of the page itself
      showSilence();
    }
  }
  clearTimeout(silence);
  $("locked").hidden = !document.body.classList.toggle("locked", !hasToken());
  await new Promise((resolve) => {
    setTimeout(resolve, document.hidden ? HIDDEN_REFRESH_MS : REFRESH_MS);
    document.onvisibilitychange = window.onhashchange = resolve;
  });
  refresh();
}

addEventListener("hashchange", takeToken);
loadResults({
  rewind: rewindAction, restore: restoreAction, discard: discardAction, approve: approveAction,
});
takeToken();
refresh();
