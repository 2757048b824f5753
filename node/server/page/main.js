// Takes the token from the address, and refreshes the page.

const REFRESH_MS = 1000, HIDDEN_REFRESH_MS = 10000, SILENCE_MS = 5000;

function takeToken() {
  const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (!token) return;
  sessionStorage.token = token;
  history.replaceState(null, "", location.pathname);
}

function showSilence() {
  document.body.classList.add("stale");
  showVerdict("bad", "This server does not answer", "What you see is out of date. Trying again…");
}

async function refresh() {
  const silence = setTimeout(showSilence, SILENCE_MS);
  try {
    const status = hasToken() ? await ask("status") : await (await call("v1/status")).json();
    showOverview(status);
    showAlarms(status.folders);
    if (hasToken())
      await Promise.all([showConflicts(status.totals.conflicts), showEvents(status.folders),
                         showDeleted(status.folders)]);
    document.body.classList.remove("stale");
    $("content").hidden = false;
  } catch (error) {
    if (error.status === 401) {
      $("content").hidden = true;
      showVerdict("calm", "This page needs a token", "");
    } else {
      console.error(error);
      showSilence();
    }
  }
  clearTimeout(silence);
  $("locked").hidden = !document.body.classList.toggle("locked", !hasToken());
  await new Promise((resolve) => {
    setTimeout(resolve, document.hidden ? HIDDEN_REFRESH_MS : REFRESH_MS);
    document.onvisibilitychange = resolve;
  });
  refresh();
}

addEventListener("hashchange", takeToken);
takeToken();
refresh();
