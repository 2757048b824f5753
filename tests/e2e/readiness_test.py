"""Readiness, lag and health as balancers see them; `syncline drain` and `syncline resume`."""
import contextlib
import errno
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import time

import e2e_case
import needs
from watching import configure


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Readiness(e2e_case.ClusterTest):
    links_can_be_cut = True

    def state(self, node):
        done = node.cli("status", "--json")
        return json.loads(done.stdout)["state"] if done.returncode == 0 else "not running yet"

    def wait_state(self, node, state):
        e2e_case.wait_until(
            lambda: self.state(node) == state,
            lambda: f"{node.name} is {state}; it is {self.state(node)}: {node.http('/readyz')}",
            self.deadline(30),
        )

    def test_drain_and_resume(self):
        first, second, third = self.farm.nodes
        first.wait_ready(self.deadline(30))
        for i in range(40):
            (first.folder / f"upload-{i}").write_bytes(os.urandom(2000 * i))
        done = first.cli("drain", "--timeout", "30s", "--json")
        self.assertEqual(0, done.returncode, done.stderr)
        answer = json.loads(done.stdout)
        self.assertEqual((True, "drained"), (answer["done"], answer["state"]))
        holder = next(node for node in self.farm.nodes if node.name in answer["have"])
        for i in range(40):
            self.assertEqual(
                (first.folder / f"upload-{i}").read_bytes(),
                (holder.folder / f"upload-{i}").read_bytes(),
            )
        self.assert_out_of_service(first)
        check = first.cli("ready")
        self.assertEqual(1, check.returncode)
        self.assertIn("NOT READY: drained", check.stdout)
        self.assertEqual("ready\n", second.command("ready"))
        first.stop()
        self.assertEqual(1, first.cli("ready").returncode)
        first.start()
        self.wait_state(first, "drained")
        self.assert_out_of_service(first)
        self.say("out of service over a restart")
        (first.folder / "written here all the same").write_text("x")
        e2e_case.wait_until(
            (second.folder / "written here all the same").exists,
            "it still syncs",
            self.deadline(30),
        )
        self.assertEqual(0, second.cli("wait", "written here all the same").returncode)
        self.assertIn("ready", first.command("resume"))
        first.wait_ready(self.deadline(30))
        first.command("folder", "pause")
        self.assertEqual(1, first.cli("resume").returncode)
        first.command("folder", "resume")
        first.stop()
        first.start()
        first.wait_ready(self.deadline(30))

    def assert_out_of_service(self, node):
        status, text = node.http("/readyz")
        self.assertEqual(503, status)
        self.assertIn("drained", text)
        self.assertEqual(200, node.http("/healthz")[0])

    def test_drain_that_cannot_end(self):
        first, second, third = self.farm.nodes
        self.farm.isolate(first)
        (first.folder / "only here").write_text("x")
        refused = first.cli("drain", "--timeout", "500ms")
        self.assert_refused(refused, 3, "web2", "web3")
        self.assertEqual(3, first.cli("drain", "--timeout", "500ms", "--json").returncode)
        self.farm.reunite(first)
        self.wait_state(first, "drained")
        self.assertTrue(
            (second.folder / "only here").exists() or (third.folder / "only here").exists()
        )
        second.stop()
        third.stop()
        self.assertEqual(
            3,
            first.cli("drain", "--timeout", "4s").returncode,
            "asked again, somebody must have it now",
        )

    def test_catching_up_is_told(self):
        first, second, third = self.farm.nodes
        for sender in (first, second):  # so that it lasts long enough to be seen
            sender.stop()
            configure(sender, upload="40 MiB/s")
            sender.start()
        self.farm.wait_linked(self.deadline(30))
        third.wait_ready(self.deadline(30))
        third.stop()
        film = first.folder / "film"
        film.write_bytes(os.urandom(20 << 20))
        for i in range(300):
            (first.folder / f"picture-{i}").write_bytes(os.urandom(300_000))
        first.command("wait", "picture-299", "--timeout", "60s")
        third.start()
        seen = set()

        def ready():
            status, text = third.http("/readyz")
            behind = re.search(r"uploads: (\d+) changes?, \d+ s behind", text)
            seen.add((status, "catching up" in text and behind is not None and int(behind[1]) > 5))
            return status == 200

        e2e_case.wait_until(ready, "it catches up", self.deadline(60), interval=0.005)
        self.assertIn((503, True), seen)
        self.assertEqual(film.read_bytes(), (third.folder / "film").read_bytes())
        self.assertEqual(
            301, sum(path.is_file() for path in third.folder.iterdir()), "ready with every file"
        )


class Stop(e2e_case.ClusterTest):
    nodes = 2

    def test_what_was_applied_last_is_on_disk_when_the_node_has_stopped(self):
        needs.program("strace")
        first, second = self.farm.nodes
        calls = self.farm.directory / "calls"
        tracer = subprocess.Popen(
            [
                "strace",
                "-f",
                "-e",
                "trace=renameat,renameat2,linkat,syncfs",
                "-o",
                str(calls),
                "-p",
                str(first.process.pid),
            ],
            stderr=subprocess.PIPE,
            text=True,
        )
        needs.that("attached" in tracer.stderr.readline(), "the right to trace a process")
        for i in range(3):  # the end of a group before the first, none between the last and the end
            (second.folder / f"upload-{i}").write_text("x")
            e2e_case.wait_until(
                (first.folder / f"upload-{i}").exists,
                "it is applied",
                self.deadline(30),
                interval=0.001,
            )
        first.stop()
        tracer.wait(timeout=self.deadline(30))
        lines = calls.read_text().splitlines()
        applied = max(i for i, line in enumerate(lines) if "upload-2" in line)
        self.assertTrue(any("syncfs(" in line for line in lines[applied:]), "\n".join(lines))


class Health(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        needs.user_namespaces()
        super().setUp()

    def run_in_namespace(self, node, script):
        """The node runs again where this shell command was run before."""
        node.stop()
        with open(node.log, "ab") as log:
            node.process = node.host.popen(
                [
                    *needs.NAMESPACES,
                    "sh",
                    "-c",
                    f"{script} && exec {self.farm.binaries / 'syncline'} run --home {node.home}",
                ],
                stdout=log,
                stderr=log,
            )

    def unhealthy(self, node, word):
        status, text = node.http("/healthz")
        return status == 503 and word in text and node.http("/readyz")[0] == 503

    def give_a_small_disk(self, node):
        before = node.folder.with_name("before")
        node.stop()
        os.rename(node.folder, before)
        node.folder.mkdir()
        node.start()
        self.run_in_namespace(
            node,
            f"mount -t tmpfs -o size=1m,nr_inodes=500 tmpfs {node.folder} && "
            f"cp -a {before}/. {node.folder}",
        )
        node.wait_ready(self.deadline(30))

    @e2e_case.own_folders
    def test_a_disk_that_has_turned_read_only(self):
        first, second = self.farm.nodes
        self.give_a_small_disk(second)

        def remount(how):
            subprocess.run(
                [
                    "nsenter",
                    "--target",
                    str(second.process.pid),
                    "--user",
                    "--mount",
                    "--preserve-credentials",
                    "mount",
                    "--options-mode=ignore",
                    "-o",
                    f"remount,{how}",
                    second.folder,
                ],
                check=True,
            )

        remount("ro")
        (first.folder / "upload").write_bytes(os.urandom(1000))
        e2e_case.wait_until(
            lambda: self.unhealthy(second, "Read-only file system"),
            lambda: f"it says so: {second.http('/healthz')}",
            self.deadline(30),
        )
        remount("rw")
        e2e_case.wait_until(
            lambda: second.http("/healthz")[0] == 200 and second.ready(),
            "it can be written to again",
            self.deadline(30),
        )
        self.assertEqual(0, first.cli("wait", "upload").returncode)

    @e2e_case.own_folders
    def test_a_full_disk(self):
        first, second = self.farm.nodes
        self.give_a_small_disk(second)
        (first.folder / "fits").write_bytes(os.urandom(200_000))
        self.assertEqual(0, first.cli("wait", "fits").returncode)
        self.assertEqual(200, second.http("/healthz")[0])
        (first.folder / "does not").write_bytes(os.urandom(2_000_000))
        e2e_case.wait_until(
            lambda: self.unhealthy(second, "no space left"),
            lambda: f"it says that the disk is full: {second.http('/healthz')}",
            self.deadline(30),
        )
        self.assertEqual(200, first.http("/healthz")[0])
        os.remove(first.folder / "does not")
        e2e_case.wait_until(
            lambda: second.http("/healthz")[0] == 200 and second.ready(),
            "it fits again",
            self.deadline(30),
        )

    @e2e_case.own_folders
    def test_a_full_disk_names_the_history_and_a_command_that_frees_it(self):
        first, second = self.farm.nodes
        self.give_a_small_disk(second)
        first.command("config", "set", "max_disk_percent", "100", "--yes")
        first.command("config", "set", "min_free_percent", "0", "--yes")
        first.command("config", "set", "mass_change", "off", "--yes")
        first.stop()  # what a scan finds is protected at once
        (first.folder / "old film").write_bytes(os.urandom(600_000))
        (first.folder / "small").write_bytes(b"stays in the history")
        first.start()
        first.wait_ready(self.deadline(30))
        disk = pathlib.Path(f"/proc/{second.process.pid}/root{second.folder}")
        for name in ("old film", "small"):
            e2e_case.wait_until((disk / name).exists, f"{name} has arrived", self.deadline(30))
            (first.folder / name).unlink()
            e2e_case.wait_until(
                lambda: not (disk / name).exists(), f"{name} has gone", self.deadline(30)
            )
        (first.folder / "upload").write_bytes(os.urandom(600_000))

        def advice():
            problems = " ".join(problem["problem"] for problem in second.status()["problems"])
            return re.findall(r"`syncline (history purge [^`]*)`", problems)

        e2e_case.wait_until(
            advice,
            lambda: f"it names the history: {second.status()['problems']}",
            self.deadline(30),
        )
        second.command(*shlex.split(advice()[0]), "--yes")
        e2e_case.wait_until(
            lambda: (disk / "upload").exists() and second.ready(),
            "the upload fits",
            self.deadline(30),
        )
        first.command("restore", "small")

    def wait_for_problems(self, node, observer, kinds):
        """Waits until the node lists exactly these kinds, and its only peer has heard of them."""

        def listed():
            reports = (node.status(), *observer.status()["peers"])
            return [[problem["kind"] for problem in report["problems"]] for report in reports]

        e2e_case.wait_until(
            lambda: listed() == [kinds, kinds],
            lambda: f"{kinds}, not {listed()}",
            self.deadline(30),
        )

    @e2e_case.own_folders
    def test_a_disk_that_others_have_filled_is_a_problem_before_a_file_arrives(self):
        first, second = self.farm.nodes
        self.give_a_small_disk(second)
        disk = f"/proc/{second.process.pid}/root{second.folder}"
        for what, data in (("bytes", bytes(100_000)), ("inodes", b"")):
            self.say(f"files without a name take all {what}")
            with contextlib.ExitStack() as files:
                with self.assertRaises(OSError) as refusal:
                    for _ in range(500):
                        file = os.open(disk, os.O_TMPFILE | os.O_WRONLY)
                        files.callback(os.close, file)
                        os.write(file, data)
                self.assertEqual(errno.ENOSPC, refusal.exception.errno)
                self.wait_for_problems(second, first, ["disk_full"])
                self.assertIn("the disk is full", first.command("status"))
                self.assertTrue(second.ready(), "readers need no space")
            self.wait_for_problems(second, first, [])

    @e2e_case.own_folders
    def test_a_flood_leaves_room_for_the_index(self):
        first, second = self.farm.nodes
        disk, before = second.home.parent, self.farm.directory / "before"
        second.stop()
        subprocess.run(["cp", "-a", disk, before], check=True)
        self.run_in_namespace(
            second, f"mount -t tmpfs -o size=24m,mode=755 tmpfs {disk} && cp -a {before}/. {disk}"
        )
        second.wait_ready(self.deadline(30))
        inside = pathlib.Path(f"/proc/{second.process.pid}/root{disk}")
        flood = [first.folder / str(i) for i in range(100)]
        for i, path in enumerate(flood):
            path.write_bytes(os.urandom(1_000_000 if i < 20 else 50_000))
        e2e_case.wait_until(
            lambda: self.unhealthy(second, "no space left on this server"),
            lambda: f"it says that the disk is full: {second.http('/healthz')}",
            self.deadline(30),
        )
        e2e_case.wait_until(
            lambda: json.loads(second.http("/v1/status")[1])["totals"]["files"] == len(flood),
            "its index has all of the flood",
            self.deadline(30),
        )
        self.assertGreater(shutil.disk_usage(inside).free, 500_000)
        for path in flood:
            path.unlink()
        e2e_case.wait_until(
            lambda: second.http("/healthz")[0] == 200 and second.ready(),
            "it has followed",
            self.deadline(30),
        )

    @e2e_case.own_folders
    def test_a_warning_before_the_disk_of_the_index_is_full(self):
        first, second = self.farm.nodes
        before = second.home.with_name("before")
        second.stop()
        os.rename(second.home, before)
        second.home.mkdir(mode=0o700)
        self.run_in_namespace(
            second,
            f"mount -t tmpfs -o size=64m,nr_inodes=1000,mode=700 tmpfs {second.home} && "
            f"cp -a {before}/. {second.home}",
        )
        second.wait_ready(self.deadline(30))
        inside = pathlib.Path(f"/proc/{second.process.pid}/root{second.home}")
        e2e_case.wait_until(
            (inside / "index/reserve-3").exists, "it has a reserve", self.deadline(30)
        )

        def until_told(kinds):
            def told():
                return [problem["kind"] for problem in first.status()["peers"][0]["problems"]]

            e2e_case.wait_until(
                lambda: told() == kinds, lambda: f"{kinds}, not {told()}", self.deadline(30)
            )

        def leave_free(mebibytes):
            (inside / "ballast").unlink(missing_ok=True)
            (inside / "ballast").write_bytes(
                bytes(shutil.disk_usage(inside).free - (mebibytes << 20))
            )

        leave_free(4)
        until_told(["index_space"])
        self.assertRegex(
            first.cli("status", "--check").stdout,
            "WARNING.*on web2: the disk of the state directory",
        )
        self.assertTrue(second.ready())
        leave_free(12)
        until_told([])
        for number in range(os.statvfs(inside).f_ffree - 50):
            (inside / f"empty-{number}").touch()
        until_told(["index_space"])

    def stop_the_second_index(self):
        """Fills the disk of the second node's state directory. Returns the file that fills it."""
        first, second = self.farm.nodes
        before = second.home.with_name("before")
        second.stop()
        os.rename(second.home, before)
        second.home.mkdir(mode=0o700)
        self.run_in_namespace(
            second,
            f"mount -t tmpfs -o size=16m,mode=700 tmpfs {second.home} && "
            f"cp -a {before}/. {second.home}",
        )
        second.wait_ready(self.deadline(30))
        ballast = pathlib.Path(f"/proc/{second.process.pid}/root{second.home}/ballast")

        def fill_and_upload(name):
            with open(ballast, "ab", buffering=0) as file, contextlib.suppress(OSError):
                while file.write(bytes(4096)):
                    pass
            for i in range(300):
                (first.folder / f"{name}-{i}").write_bytes(os.urandom(100))

        reserve = ballast.with_name("index")
        e2e_case.wait_until((reserve / "reserve-3").exists, "it has a reserve", self.deadline(30))
        fill_and_upload("early")
        self.wait_equal(30)
        self.say("it has lived on its reserve")
        first.command("wait", "early-299", "--durable")
        for path in reserve.glob("reserve-*"):
            path.unlink()
        fill_and_upload("upload")
        e2e_case.wait_until(
            lambda: self.unhealthy(second, "no space left for the index"),
            lambda: f"it says so: {second.http('/healthz')}",
            self.deadline(30),
        )
        return ballast

    @e2e_case.own_folders
    def test_no_space_for_the_index(self):
        first, second = self.farm.nodes
        ballast = self.stop_the_second_index()
        used, begun = cpu_seconds(second.process.pid), time.monotonic()
        e2e_case.wait_until(
            lambda: not any(peer["linked"] for peer in first.status()["peers"]),
            "the other node misses it",
            self.deadline(30),
        )
        self.assertLess(
            cpu_seconds(second.process.pid) - used,
            (time.monotonic() - begun) / 2,
            "it waits for space",
        )
        ballast.unlink()
        self.wait_equal(30)
        e2e_case.wait_until(
            lambda: second.http("/healthz")[0] == 200, "there is space again", self.deadline(30)
        )

    @e2e_case.own_folders
    def test_a_resume_that_finds_no_space_for_the_index_says_how_to_go_on(self):
        second = self.farm.nodes[1]
        ballast = self.stop_the_second_index()
        second.home = ballast.parent  # as the node sees it
        with self.assertRaisesRegex(e2e_case.cluster.CommandFailed, "is paused until you run"):
            second.ask("folder_resume", refill=True)
        ballast.unlink()
        e2e_case.wait_until(
            lambda: second.http("/healthz")[0] == 200, "there is space again", self.deadline(30)
        )
        second.ask("folder_resume", refill=True)
        second.wait_ready(self.deadline(30))
        self.wait_equal(30)

    @e2e_case.own_folders
    def test_both_sides_of_a_conflict_survive_an_index_without_space(self):
        first, second = self.farm.nodes
        (first.folder / "page").write_text("original")
        self.wait_equal(30)
        ballast = self.stop_the_second_index()
        (second.folder / "page").write_text("earlier")
        (first.folder / "page").write_text("later")
        e2e_case.wait_until(
            lambda: not any(peer["linked"] for peer in first.status()["peers"]),
            "the other node misses it",
            self.deadline(30),
        )
        ballast.unlink()
        self.wait_equal(30, also=first.conflicts)
        first.command("conflicts", "restore", first.conflicts()[0]["id"], "--as", "loser")
        self.wait_equal(30, also=(second.folder / "loser").exists)
        self.assertCountEqual(
            ["earlier", "later"], [(second.folder / name).read_text() for name in ("page", "loser")]
        )

    @e2e_case.own_folders
    def test_a_file_that_is_emptied_beside_a_full_index_loses_to_later_changes(self):
        first, second = self.farm.nodes
        for name in ("page", "old"):
            (first.folder / name).write_text("original")
        self.wait_equal(30)
        ballast = self.stop_the_second_index()
        for name in ("page", "old"):
            (second.folder / name).write_text("")
        e2e_case.wait_until(
            lambda: not any(peer["linked"] for peer in first.status()["peers"]),
            "the other node misses it",
            self.deadline(30),
        )
        (first.folder / "old").unlink()
        (first.folder / "page").write_text("later")
        e2e_case.wait_until(
            lambda: first.json("history", "page")["versions"][0]["size"] == len("later"),
            "the later write is published",
            self.deadline(30),
        )
        ballast.unlink()
        self.wait_equal(30)
        self.assertEqual("later", (first.folder / "page").read_text())
        self.assertFalse((first.folder / "old").exists())

    def test_an_index_that_cannot_be_written(self):
        first = self.farm.nodes[0]
        index, aside = first.home / "index", first.home / "aside"
        os.rename(index, aside)

        def says_why():
            # The open file of the log is still at hand, the next one is not.
            (first.folder / "upload").write_bytes(os.urandom(100))
            return self.unhealthy(first, "No such file")

        e2e_case.wait_until(
            says_why, lambda: f"it says why: {first.http('/healthz')}", self.deadline(30)
        )
        os.rename(aside, index)
        e2e_case.wait_until(
            lambda: first.http("/healthz")[0] == 200, "it goes on", self.deadline(30)
        )

    def test_a_folder_beyond_the_limit_of_watches(self):
        self.serves_without_watching("max_inotify_watches", 4, "cannot be watched")

    def test_a_folder_beyond_the_limit_of_instances(self):
        self.serves_without_watching("max_inotify_instances", 0, "only by periodic scans")

    def serves_without_watching(self, name, value, warning):
        first, second = self.farm.nodes
        for i in range(10):
            (first.folder / f"directory-{i}").mkdir()
        self.wait_equal(30)
        limit = f"/proc/sys/user/{name}"
        self.run_in_namespace(second, f"echo {value} > {limit}")
        second.wait_ready(self.deadline(30))
        self.assertIn(warning, second.cli("status").stdout)
        for i in range(10):
            (second.folder / f"directory-{i}" / "upload").write_text("found by a scan")
        self.wait_equal(15)
        for i in range(10):
            (second.folder / f"directory-{i}" / "last").write_text("found by the drain")
        second.command("drain")
        self.assertEqual(10, len(list(first.folder.glob("*/last"))))
        subprocess.run(
            [
                "nsenter",
                "--target",
                str(second.process.pid),
                "--user",
                "--mount",
                "--preserve-credentials",
                "sh",
                "-c",
                f"echo 99 > {limit}",
            ],
            check=True,
        )
        e2e_case.wait_until(
            lambda: not second.status()["problems"], "the new limit is noticed", self.deadline(30)
        )
        (second.folder / "upload").write_text("noticed")
        e2e_case.wait_until((first.folder / "upload").exists, "it is noticed", self.deadline(10))


if __name__ == "__main__":
    e2e_case.main()
