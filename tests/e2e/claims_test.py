"""No command reports a success that the disks contradict.

Each row of the table is a cluster of three in which something keeps an upload of web1 from web2, or
from both web2 and web3. Each column asks one command, and returns the servers that, according to
the answer, have the upload. The disks are the oracle. The rows run at the same time, because those
with a backlog have to wait for a minute.
"""
import concurrent.futures
import contextlib
import json
import os
import re
import signal
import subprocess
import unittest

import e2e_case
import needs

UPLOAD = "dir/new"
ALL = {"web1", "web2", "web3"}
TIMEOUT = ("--timeout", f"{2 * e2e_case.SLOWER:.0f}s")
LONG_TIMEOUT = ("--timeout", "50s")


class Row:
    """Three servers with the second folder `media`, and an obstacle before the `victims`."""

    def __init__(self, stack, obstacle, victims):
        self.stack = stack
        self.farm = stack.enter_context(e2e_case.Cluster(e2e_case.BINARIES))
        self.writer, self.reader, self.third = self.farm.form(3)
        self.obstacle = obstacle
        self.victims = [node for node in self.farm.nodes if node.name in victims]
        self.content = os.urandom(8 << 20)
        self.unreachable = set()  # the servers that cannot be asked
        self.add_folders()
        obstacle(self)
        (self.media(self.writer) / UPLOAD).write_bytes(self.content)
        self.until(lambda: self.holders() == ALL - victims, "the others have the upload")

    def media(self, node):
        return node.folder.with_name("media")

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, 150 * e2e_case.SLOWER, interval=0.3)

    def add_folders(self):
        nodes = [
            node
            for node in self.farm.nodes
            if self.obstacle is not lacks_folder or node not in self.victims
        ]
        for node in nodes:
            (self.media(node) / "dir").mkdir(parents=True)
            (self.media(node) / "dir/old").write_text("old")
            os.utime(self.media(node) / "dir/old", (1e9, 1e9))
            mode = "send-receive"
            if self.obstacle is writer_only_receives and node is self.writer:
                mode = "receive-only"
            elif self.obstacle is only_sends and node in self.victims:
                mode = "send-only"
            node.command("folder", "add", self.media(node), "--mode", mode)
        for node in nodes:
            self.until(
                lambda: node.cli("wait", *LONG_TIMEOUT).returncode == 0, "the folder is in sync"
            )
        self.farm.wait_linked(30 * e2e_case.SLOWER)

    def holders(self):
        files = {node.name: self.media(node) / UPLOAD for node in self.farm.nodes}
        return {
            name
            for name, file in files.items()
            if file.exists() and file.read_bytes() == self.content
        }

    def reachable(self):
        return [node for node in self.farm.nodes if node.name not in self.unreachable]

    def timeout(self, needed):
        """A command whose servers have the upload gets time, because it must succeed."""
        return LONG_TIMEOUT if needed <= self.holders() else TIMEOUT


# The obstacles.


def nothing(row):
    pass


def down(row):
    for node in row.victims:
        node.kill9()
        row.unreachable.add(node.name)


def frozen(row):
    for node in row.victims:
        node.process.send_signal(signal.SIGSTOP)
        row.unreachable.add(node.name)


def paused(row):
    for node in row.victims:
        node.command("folder", "pause", "media")


def lacks_folder(row):
    pass  # see Row.add_folders()


def removed_folder(row):
    for node in row.victims:
        node.command("folder", "remove", "media")


def only_sends(row):
    pass  # see Row.add_folders()


def immutable_directory(row):
    for node in row.victims:
        subprocess.run(["chattr", "+i", row.media(node) / "dir"], check=True)
        row.stack.callback(subprocess.run, ["chattr", "-i", row.media(node) / "dir"])


def slow_line(row):
    row.writer.command("config", "set", "upload", "16 KiB/s")


def writer_paused(row):
    row.writer.command("folder", "pause", "media")


def writer_only_receives(row):
    pass  # see Row.add_folders()


ONE, BOTH = {"web2"}, {"web2", "web3"}
ROWS = [
    (nothing, set()),
    (down, ONE),
    (frozen, BOTH),
    (paused, ONE),
    (paused, BOTH),
    (lacks_folder, ONE),
    (lacks_folder, BOTH),
    (removed_folder, ONE),
    (only_sends, BOTH),
    (immutable_directory, ONE),
    (immutable_directory, BOTH),
    (slow_line, BOTH),
    (writer_paused, BOTH),
    (writer_only_receives, BOTH),
]


# The columns. Each returns the servers that have the upload if the command is to be believed.


def named(done, field):
    return set(json.loads(done.stdout or "{}").get(field, ()))


def wait_on(row, node, path):
    if node.name in row.unreachable:
        return set()
    done = node.cli("wait", row.media(node) / path, "--strict", "--json", *row.timeout(ALL))
    if done.returncode == 0:
        return ALL - {victim.name for victim in row.victims if row.obstacle is removed_folder}
    # Servers that have confirmed each other's files agree, but may all lack the upload.
    agreeing = named(done, "have")
    return agreeing if "web1" in agreeing else set()


def wait_for_the_file(row):
    return wait_on(row, row.writer, UPLOAD)


def wait_for_the_directory(row):
    return wait_on(row, row.writer, "dir")


def wait_for_the_root(row):
    return wait_on(row, row.writer, "")


def wait_for_the_directory_on_web2(row):
    return ALL if wait_on(row, row.reader, "dir") == ALL else set()


def wait_for_the_root_on_web3(row):
    return ALL if wait_on(row, row.third, "") == ALL else set()


def wait_over_http(row):
    timeout_ms = 1000 * int(row.timeout(ALL)[1][:-1])
    code, text = row.writer.http(
        "/v1/wait", {"path": str(row.media(row.writer)), "timeout_ms": timeout_ms}, 60
    )
    return set(json.loads(text)["have"]) if code == 200 else set()


def wait_for_everything_on_web2(row):
    """A receive-only writer does not publish its upload, and a server needs no folder that it does
    not have.
    """
    if "web2" in row.unreachable or row.obstacle in (
        writer_only_receives,
        lacks_folder,
        removed_folder,
    ):
        return set()
    return (
        {"web2"} if row.reader.cli("wait", "--strict", *row.timeout(ONE)).returncode == 0 else set()
    )


def explain(row):
    servers = json.loads(
        row.writer.cli("explain", row.media(row.writer) / UPLOAD, "--json").stdout
    )["servers"]
    return {server["server"] for server in servers if server["reason"] == "synced"}


def verify(row):
    """Runs on all servers at once, because each run may wait for changes in flight."""

    def claim(node):
        done = node.cli("verify", "--json", timeout=200)
        declined = {entry.split()[-1] for entry in named(done, "declined")}
        if done.returncode == 0 and not (row.obstacle is removed_folder and node in row.victims):
            return ALL - declined
        return named(done, "agree") - declined if node is row.writer else set()

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        return set().union(*pool.map(claim, row.reachable()))


def status(row):
    """Claims that all have the upload unless the writer's status comes to warn."""

    def warns():
        return row.writer.cli("status", "--check").returncode != 0

    if row.obstacle in (nothing, removed_folder):
        row.until(lambda: not warns(), "the status is OK")
        return ALL - {node.name for node in row.victims}
    with contextlib.suppress(e2e_case.cluster.Timeout):
        row.until(warns, "the status warns")
        return set()
    return ALL


def copies_in_the_metrics(row):
    """The metric is about folders, and says nothing about one upload that is late."""
    if row.obstacle not in (nothing, lacks_folder, removed_folder):
        return set()
    for node in row.farm.nodes:
        line = f"syncline_fully_synced_copies {len(row.holders())}"
        row.until(
            lambda: line in node.http("/metrics")[1].splitlines(), f"{node.name} says: {line}"
        )
    return row.holders()


def other_copy_timeout(row):
    return LONG_TIMEOUT if len(row.holders()) > 1 else TIMEOUT


def some_other_server(row):
    """The claim of a command that promises one other copy, without naming it."""
    return row.holders() & BOTH or BOTH


def hand_over(row):
    """The request has no timeout of its own, so silence counts as no claim."""
    code, _ = row.writer.http("/v1/handover", {}, int(other_copy_timeout(row)[1][:-1]))
    return some_other_server(row) if code == 200 else set()


def drain(row):
    timeout = LONG_TIMEOUT if row.obstacle is writer_paused else other_copy_timeout(row)
    done = row.writer.cli("drain", *timeout)
    row.writer.cli("resume")
    if done.returncode == 0 and "media" in done.stdout:
        assert "all files" not in done.stdout, done.stdout
        return set()
    assert row.obstacle is not writer_paused, f"the drain must go on, and name the folder: {done}"
    found = re.search("files are on: (.*)", done.stdout)
    return set(found[1].split(", ")) if done.returncode == 0 else set()


def cluster_leave(row):
    """Is asked only where it must fail, because a later column needs the writer."""
    if len(row.holders()) > 1:
        return row.holders()
    done = row.writer.cli("cluster", "leave", *TIMEOUT)
    row.writer.cli("resume")
    return BOTH if done.returncode == 0 else set()


def folder_remove(row):
    done = row.writer.cli("folder", "remove", "media")
    if done.returncode == 0:
        return some_other_server(row)
    assert "--force" in done.stderr, done.stderr
    row.writer.command("folder", "remove", "media", "--force")
    assert "web1" in row.holders()
    return set()


# By command. A server may be out of service for a while after `drain`, so that comes late.
COLUMNS = {
    "wait": [
        wait_for_the_file,
        wait_for_the_directory,
        wait_for_the_root,
        wait_over_http,
        wait_for_the_directory_on_web2,
        wait_for_the_root_on_web3,
        wait_for_everything_on_web2,
    ],
    "explain": [explain],
    "verify": [verify],
    "status": [status, copies_in_the_metrics],
    "drain": [hand_over, drain],
    "cluster leave": [cluster_leave],
    "folder remove": [folder_remove],
}
# The columns that must succeed whenever one other server has the upload.
NEED_ONE_COPY = {hand_over, drain, folder_remove}
# The commands whose claim is about a change that they make themselves, and not about an upload.
# These tests hold them against the disks.
CHECKED_ELSEWHERE = {
    "restore": "outcomes_test.py",
    "conflicts restore": "outcomes_test.py",
    "history purge": "outcomes_test.py",
    "rewind": "break_in_test.py",
    "reject": "history_test.py",
    "folder refill": "break_in_test.py",
}
# The commands that only list something, or say that an order is given or that work has begun. A
# group does not stand for its commands, so that each new one must be judged.
WITHOUT_A_CLAIM = {
    "init",
    "run",
    "restart",
    "cluster",
    "cluster invite",
    "cluster join",
    "cluster members",
    "cluster address",
    "cluster evict",
    "key",
    "key new",
    "key issue",
    "key list",
    "key revoke",
    "ignore",
    "ignore list",
    "ignore add",
    "ignore remove",
    "ignore check",
    "cache",
    "cache list",
    "cache add",
    "cache remove",
    "ready",
    "config",
    "config list",
    "config get",
    "config set",
    "config unset",
    "ui",
    "events",
    "monitoring",
    "hook",
    "hook test",
    "backlog",
    "history usage",
    "monitoring scrape",
    "monitoring alerts",
    "monitoring dashboard",
    "conflicts",
    "conflicts list",
    "conflicts show",
    "conflicts diff",
    "conflicts drop",
    "history",
    "deleted",
    "approve",
    "doctor",
    "folder",
    "folder list",
    "folder add",
    "folder pause",
    "folder resume",
    "folder revert",
    "resume",
    "bootstrap",
    "lb",
    "lb nginx",
    "lb haproxy",
    "lb apache",
    "lb caddy",
    "lb traefik",
    "lb iis",
    "lb check",
    "import",
}


def wrong_cells(obstacle, victims):
    """Returns the row's false claims, and the commands that have failed without a reason."""
    wrong = []
    with contextlib.ExitStack() as stack:
        row = Row(stack, obstacle, victims)
        for column in (each for columns in COLUMNS.values() for each in columns):
            claimed, holders = column(row), row.holders()
            assert holders == ALL - victims, f"the obstacle has not held: {holders}"
            cell = f"{obstacle.__name__} before {sorted(victims)}, {column.__name__}"
            if not claimed <= holders:
                wrong.append(f"{cell}: claims {sorted(claimed - holders)}")
            elif not claimed and (holders == ALL or (len(holders) > 1 and column in NEED_ONE_COPY)):
                wrong.append(f"{cell}: has failed")
    return wrong


class Claims(unittest.TestCase):
    maxDiff = None

    def test_the_disks_bear_out_every_claim(self):
        needs.root()
        needs.program("chattr")
        with concurrent.futures.ThreadPoolExecutor(len(ROWS)) as pool:
            rows = {(row[0].__name__, len(row[1])): pool.submit(wrong_cells, *row) for row in ROWS}
        for name, row in rows.items():
            with self.subTest(row=name):
                self.assertEqual([], row.result())

    def test_every_command_has_a_column_or_makes_no_claim(self):
        commands = re.findall(
            r"(?m)^\[syncline (.*)\]$", (e2e_case.ROOT / "cli/help.txt").read_text()
        )
        known = COLUMNS.keys() | CHECKED_ELSEWHERE.keys() | WITHOUT_A_CLAIM
        self.assertEqual([], [name for name in commands if name not in known])


if __name__ == "__main__":
    e2e_case.main()
