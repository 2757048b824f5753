"""Watches the status of all servers, as the site's monitoring would."""
import collections
import json
import threading

from farm.cluster import wait_until

PAUSE_S = 0.5


def _needs_administrator(status):
    """Yields what a server's status shows that does not pass without a command."""
    for folder in status["folders"]:
        if folder["held"] or folder["unapplied"] or folder["unpublished"]:
            yield "holds changes", folder["held"]
        if alarms := [
            alarm for alarm in folder["alarms"] if alarm.get("over_quota", True) or alarm["holding"]
        ]:
            yield "has an alarm that needs a command", alarms
        if folder["state"] == "stopped":
            yield "has stopped its folder", folder["reason"]
    for entry in status["problems"]:
        if entry["kind"] in ("backlog", "missing_folder"):
            yield "warns without a reason", entry["problem"]


def _is_well(status):
    """The warning of a mass change may stand: it ends by itself, unless _needs_administrator().
    So may the minute's notice of refused uploads, which the visitors have judged.
    """
    problems = [entry["problem"] for entry in status["problems"]]
    return status["ready"] and all(
        problem.startswith("mass change: ") or " in the last minute: " in problem
        for problem in problems
    )


class Watch:
    """Runs from start() to stop(). `fail(text)` is called once for each server and trouble."""

    def __init__(self, farm, fail):
        self.unready_s = collections.Counter()  # by server, while it was in service
        self._farm, self._fail = farm, fail
        self._told = set()
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self._thread.start()

    def stop(self):
        self._stopped.set()
        self._thread.join()

    def check_all_is_well(self):
        """Raises AssertionError unless every server becomes ready and has no problem."""
        for server in self._farm.nodes:
            wait_until(
                lambda: _is_well(server.status()),
                lambda: f"all is well on {server.name}; it says: {server.cli('status').stdout}",
                self._farm.patience,
                PAUSE_S,
            )

    def check_verify_passes(self):
        """Raises AssertionError unless `verify` finds that the servers agree."""
        self._farm.nodes[0].command("verify", timeout=2 * self._farm.patience)

    def _run(self):
        try:
            while not self._stopped.wait(PAUSE_S):
                for server in self._farm.nodes:
                    self._look(server)
        except Exception as error:  # silence must not pass for good news
            self._fail(f"the monitoring has ended: {error!r}")

    def _look(self, server):
        if not server.in_service:
            return
        code, text = server.http("/v1/status", timeout=self._farm.patience)
        if code != 200:
            if server.in_service:
                self._tell(server, "gives no status", text)
            return
        status = json.loads(text)
        if not status["ready"]:
            self.unready_s[server.name] += PAUSE_S
            if server.in_service:
                self._tell(server, "is not ready", status["reason"])
        for trouble, details in _needs_administrator(status):
            self._tell(server, trouble, details)

    def _tell(self, server, trouble, details):
        if (server.name, trouble) not in self._told:
            self._told.add((server.name, trouble))
            self._fail(f"{server.name} {trouble}: {details}")
