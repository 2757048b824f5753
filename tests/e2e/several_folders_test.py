"""On a server with several folders, searches cover all of them, each folder has a health check of
its own, and every printed command works as it is printed.
"""
import http.client
import os
import re
import shlex
import shutil
import signal

import e2e_case
from farm.cluster import give_to_site

NAMES = ("forum", "my gallery")
ADVICE = re.compile(r"`syncline ([^`]+)`|syncline ((?:folder|approve|reject) [^`;\n]*)$", re.M)


def folder_of(node, name):
    return node.folder.with_name(name)


class Sites(e2e_case.ClusterTest):
    """All servers have the folder `uploads` and those in NAMES."""

    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes[:2]
        for name in NAMES:
            for node in self.farm.nodes:
                folder_of(node, name).mkdir()
                give_to_site(folder_of(node, name))
                node.command("folder", "add", folder_of(node, name))
        for node in self.farm.nodes:
            self.until(lambda: len(node.status()["folders"]) == 3 and node.ready(), "it is ready")

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(60), interval=0.1)

    def upload(self, name, path, text="text"):
        (folder_of(self.one, name) / path).write_text(text)
        self.one.command("wait", folder_of(self.one, name) / path, "--timeout", "60s")

    def lose_disk(self, node, name):
        """Leaves an empty mount point."""
        folder = folder_of(node, name)
        folder.rename(folder.with_name(name + " lost"))
        folder.mkdir()
        give_to_site(folder)


class PrintedCommands(Sites):
    def advice(self, node, command, words):
        """Waits until `command` advises a command that begins with `words`, and returns that."""

        def find():
            text = node.cli(*command.split()).stdout
            found = ("".join(match) for match in ADVICE.findall(text))
            return next((shlex.split(line) for line in found if line.startswith(words)), None)

        return self.until(find, lambda: f"{words}: {node.cli(*command.split()).stdout}")

    def states(self, node):
        return {folder["name"]: folder["state"] for folder in node.status()["folders"]}

    def test_two_folders_that_have_lost_their_disk_are_filled_again(self):
        for name in NAMES:
            self.upload(name, "a.jpg")
        self.two.stop()
        for name in NAMES:
            self.lose_disk(self.two, name)
        self.two.start()
        self.until(lambda: self.two.cli("status").stdout.count("--restored") == 2, "both stop")
        for line in self.two.command("status").splitlines():
            if "--restored" in line:
                (words,) = re.findall(r"`syncline ([^`]*--restored[^`]*)`", line)
                self.two.command(*shlex.split(words))
        for name in NAMES:
            self.until((folder_of(self.two, name) / "a.jpg").exists, f"{name} is filled")

    def test_paused_folders_are_resumed(self):
        self.upload("my gallery", "a.jpg")
        for command in ("status", "doctor", "status --check", "explain a.jpg"):
            with self.subTest(command):
                self.two.command("folder", "pause", "my gallery")
                self.two.command(*self.advice(self.two, command, "folder resume"))
                self.two.wait_ready(self.deadline(60))

    def test_local_changes_of_a_receive_only_folder_are_reverted(self):
        self.one.command("folder", "add", folder_of(self.one, "copy"))
        self.two.command("folder", "add", folder_of(self.two, "copy"), "--mode", "receive-only")
        self.two.wait_ready(self.deadline(60))
        stray = folder_of(self.two, "copy") / "stray.txt"
        stray.write_text("stray")
        words = self.advice(self.two, "status", "folder revert")
        self.assertIn("copy/stray.txt", self.two.command("folder", "list"))
        self.two.command(*words, "--yes")
        self.until(lambda: not stray.exists(), "the file is gone")

    def test_one_alarm_is_approved_and_another_is_rejected(self):
        self.one.command("config", "set", "mass_change", "hold")
        self.one.command("config", "set", "mass_change_files", "10")
        for name in NAMES:
            (folder_of(self.one, name) / "d").mkdir()
            for number in range(40):
                (folder_of(self.one, name) / f"d/{number}").write_text(f"{name} {number}")
                os.utime(folder_of(self.one, name) / f"d/{number}", (1e9, 1e9))
            self.one.command("wait", folder_of(self.one, name), "--timeout", "60s")
        for name in NAMES:
            shutil.rmtree(folder_of(self.one, name) / "d")
        self.until(lambda: self.two.command("status").count("syncline approve") == 2, "two alarms")
        self.two.command(*self.advice(self.two, "status", "reject --folder forum"), "--yes")
        self.two.command(*self.advice(self.two, "status", "approve --folder 'my gallery'"))
        self.until((folder_of(self.one, "forum") / "d/7").exists, "the forum's files are back")
        self.until(
            lambda: not (folder_of(self.two, "my gallery") / "d/7").exists(), "the others are gone"
        )

    def test_invite_and_join_name_the_paths_of_the_other_folders(self):
        self.two.command("folder", "add", folder_of(self.two, "wiki"))
        places = [(folder_of(self.one, name), name) for name in NAMES]
        places.append((folder_of(self.two, "wiki"), "wiki"))
        wanted = [["folder", "add", str(path), "--name", name] for path, name in places]
        self.assertEqual(wanted[-1], self.advice(self.one, "status", "folder add"))

        def commands(text):
            return [shlex.split(line) for line in re.findall(r"(?m)^  syncline (folder .*)", text)]

        invited = self.one.cli("invite")
        self.assertEqual(wanted, commands(invited.stderr))
        new = self.farm.new_node()
        joined = new.command("join", "-", new.folder, *new._addresses(), input=invited.stdout)
        self.assertIn("This server still lacks the cluster's other folders", joined)
        self.assertEqual([words + ["--home", str(new.home)] for words in wanted], commands(joined))
        new.start()
        new.wait_ready(self.deadline(60))
        self.assertEqual(["uploads"], list(self.states(new)))
        for words in commands(joined):
            # All servers of the test share one disk.
            words[2] = re.sub(r"/web\d/", "/web3/", words[2])
            done = self.farm.syncline(*words)
            self.assertEqual(0, done.returncode, done.stderr)
        self.until(lambda: list(self.states(new).values()) == 4 * ["ok"], "it has all folders")


class Searches(Sites):
    def test_history_and_explain_look_in_every_folder(self):
        self.upload("my gallery", "only.jpg")
        for name in NAMES:
            self.upload(name, "index.html")
        for command, found in (("history", "live"), ("explain", "web2  has the latest version")):
            with self.subTest(command):
                self.assertRegex(
                    self.one.command(command, "only.jpg"),
                    f"(?s)^only.jpg in the folder my gallery:\n.*{found}",
                )
                self.assertEqual("my gallery", self.one.json(command, "only.jpg")["folder"])
                both = self.one.command(command, "index.html")
                self.assertEqual(list(NAMES), re.findall("in the folder (.*):", both))
                self.assertEqual(2, both.count(found))
                one = self.one.command(command, "index.html", "--folder", "forum")
                self.assertEqual(1, one.count(found))

    def test_config_list_tells_defaults_from_settings(self):
        self.one.command("config", "set", "days", "9", "--folder", "forum")
        self.one.stop()
        self.one.variables["SYNCLINE_LOG"] = "debug"
        self.one.start()
        self.one.wait_ready(self.deadline(60))
        rows = self.one.command("config", "list").splitlines()[1:]
        self.assertEqual(
            ["days forum 9 the cluster, for this folder", "log debug this server"],
            [" ".join(row.split()) for row in rows if not row.endswith("  default")],
        )
        sources = {entry["source"] for entry in self.one.json("config", "list")["settings"]}
        self.assertEqual({"server", "folder"}, sources)


class HealthChecks(Sites):
    def setUp(self):
        super().setUp()
        self.one.command("config", "set", "health_port", "open")

    def check(self, target):
        """Returns web2's status if both its HTTP port and its health port give the same."""
        connection = http.client.HTTPConnection("127.0.0.1", self.two.port, timeout=10)
        try:
            connection.request("GET", target)
            status = connection.getresponse().status
            return status if status == self.two.http(target)[0] else None
        except OSError:
            return None
        finally:
            connection.close()

    def expect(self, status, *targets):
        for target in targets:
            self.until(lambda: self.check(target) == status, f"{target} gives {status}")

    def test_a_stopped_folder_fails_only_the_checks_that_name_it(self):
        self.two.stop()
        self.lose_disk(self.two, "forum")
        for number in range(50):
            for name in NAMES:
                (folder_of(self.one, name) / f"{number}.jpg").write_text(f"{name} {number}")
        self.one.command("wait", folder_of(self.one, "my gallery"), "--timeout", "60s")
        self.two.start()
        self.expect(200, "/readyz?folder=my%20gallery")
        self.assertEqual(50, len(list(folder_of(self.two, "my gallery").glob("*.jpg"))))
        for path in ("/readyz", "/healthz"):
            self.expect(200, path + "?folder=uploads,my%20gallery", path + "?a&?folder=uploads")
            self.expect(503, path, path + "?folder=forum", path + "?folder=uploads&folder=forum")
            self.expect(404, path + "?folder=uploads,nothing", path + "?folder=")
            self.expect(503, path + "?folder=" + 100 * "uploads," + "forum")
        for command in (["ready"], ["status", "--check"]):
            self.assertNotIn(self.two.cli(*command, "--folder", "forum").returncode, (0, 3))
            self.assertEqual(0, self.two.cli(*command, "--folder", "uploads").returncode)

    def test_a_pause_or_a_new_folder_never_interrupts_another_check(self):
        self.expect(200, "/readyz?folder=uploads")
        for words in (("pause", "forum"), ("resume", "forum"), ("add", self.two.home / "../new")):
            self.two.command("folder", *words)
            for _ in range(20):
                self.assertEqual(200, self.check("/readyz?folder=uploads"), words)

    def test_a_wait_covers_a_server_that_serves_only_some_folders(self):
        self.two.command("folder", "pause", "forum")
        self.expect(200, "/readyz?folder=uploads")
        self.upload("forum", "post")  # returns when the load balancer has noticed the pause
        self.two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.two.process.send_signal, signal.SIGCONT)
        (self.one.folder / "photo").write_text("photo")
        done = self.one.cli("wait", self.one.folder / "photo", "--timeout", "400ms")
        self.assertIn("not confirmed by web2", done.stderr)

    def test_a_retired_folder_does_not_fail_the_check_of_its_site(self):
        self.two.command("folder", "remove", "forum")
        self.assertEqual(404, self.two.http("/readyz?folder=uploads,forum")[0])
        self.one.command("folder", "remove", "forum", "--force")
        self.expect(200, "/readyz?folder=uploads,forum")
        self.expect(404, "/readyz?folder=forum")
        self.two.stop()
        self.two.start()
        self.expect(200, "/readyz?folder=uploads,forum")
        self.two.command("folder", "pause", "uploads")
        self.expect(503, "/readyz?folder=uploads,forum")

    def test_what_concerns_the_whole_server_fails_every_check(self):
        self.two.command("folder", "pause", "forum")
        self.two.command("drain")
        self.expect(503, "/readyz?folder=uploads")
        self.two.cli("resume")
        self.expect(200, "/readyz?folder=uploads")
        self.expect(503, "/readyz?folder=forum")
        self.one.command("cluster", "evict", "web2", "--yes")
        self.expect(503, "/readyz?folder=uploads", "/healthz?folder=uploads")


class StopsAndDrains(Sites):
    """web1 goes out of service while the forum's folder is in trouble somewhere."""

    def check(self, folders):
        return self.one.http("/readyz?folder=" + folders)[0]

    def stop_forum(self, node):
        folder_of(node, "forum").rename(folder_of(node, "lost"))
        self.until(lambda: node.http("/healthz")[0] == 503, "the folder is stopped")

    def pause_forum_on_web2(self):
        self.two.command("folder", "pause", "forum")
        self.until(lambda: not self.one.status()["peers"][0]["ready"], "web1 has heard of it")

    def start_slow_upload(self):
        self.one.command("config", "set", "upload", "512 KiB/s")
        (self.one.folder / "new.jpg").write_bytes(os.urandom(2 << 20))

    def drain_without_the_forum(self):
        """The healthy sites leave at once, and the printed advice ends the drain."""
        self.start_slow_upload()
        self.assertEqual(3, self.one.cli("drain", "--timeout", "1s").returncode)
        self.until(lambda: self.check("uploads,my%20gallery") == 503, "the healthy sites are out")
        self.assertTrue((self.two.folder / "new.jpg").exists())
        done = self.one.cli("drain", "--timeout", "1s")
        self.assertEqual(3, done.returncode)
        self.assertIn("the drain waits for the folder forum,", done.stderr)
        forum_checks = [self.check("forum"), self.check("forum,uploads")]
        self.one.command(*shlex.split(re.search("`syncline (folder .*?)`", done.stderr)[1]))
        self.assertRegex(self.one.command("drain"), "only on this server: .*forum is paused")
        self.one.cli("resume")
        self.until(lambda: self.check("uploads") == 200, "it is back in service")
        return forum_checks

    def test_a_stop_waits_for_a_server_that_serves_only_one_site(self):
        self.pause_forum_on_web2()
        self.start_slow_upload()
        self.assertEqual(0, self.one.stop())
        self.assertTrue((self.two.folder / "new.jpg").exists())

    def test_a_stop_does_not_wait_for_a_server_that_serves_no_site(self):
        self.two.command("drain")
        self.one.command("config", "set", "upload", "16 KiB/s")
        (self.one.folder / "new.jpg").write_bytes(os.urandom(8 << 20))
        self.one.command("drain", "--for-shutdown")
        self.assertFalse((self.two.folder / "new.jpg").exists())

    def test_a_drain_with_a_stopped_folder_of_its_own(self):
        self.stop_forum(self.one)
        self.assertEqual([503, 503], self.drain_without_the_forum())

    def test_a_drain_with_a_folder_that_is_stopped_everywhere(self):
        self.stop_forum(self.one)
        self.stop_forum(self.two)
        self.assertEqual([503, 503], self.drain_without_the_forum())

    def test_a_drain_keeps_serving_the_site_that_no_other_server_can_take(self):
        self.pause_forum_on_web2()
        self.assertEqual([200, 200], self.drain_without_the_forum())

    def test_a_resume_brings_back_a_site_that_was_drained_alone(self):
        self.pause_forum_on_web2()
        self.one.cli("drain", "--timeout", "1s")
        self.until(lambda: self.check("uploads") == 503, "the site is out")
        self.one.command("resume")
        self.assertEqual(200, self.check("uploads"))


class ThreeServers(Sites):
    nodes = 3

    def test_a_server_that_is_cut_off_fails_every_check(self):
        self.two.command("folder", "pause", "forum")
        self.assertEqual(0, self.two.cli("ready", "--folder", "uploads").returncode)
        for node in (self.one, self.farm.nodes[2]):
            node.kill9()
        self.until(lambda: "cut off" in self.two.cli("ready", "--folder=uploads").stdout, "cut off")
        self.one.start()
        self.until(lambda: self.two.http("/readyz?folder=uploads")[0] == 200, "it is back")


class OneServer(e2e_case.ClusterTest):
    nodes = 1

    def test_a_token_may_be_in_quotes(self):
        for form in ('"{}" \r\n', "'{}'\n"):
            new = self.farm.new_node()
            token = form.format(self.farm.nodes[0].invite())
            new.command("join", "-", new.folder, *new._addresses(), input=token)

    def test_long_lists_say_that_they_are_cut(self):
        node = self.farm.nodes[0]
        node.stop()
        for number in range(1003):
            os.mkfifo(node.folder / f"{number}.fifo")
        node.start()
        e2e_case.wait_until(
            lambda: "there may be more" in node.cli("status").stdout,
            lambda: node.cli("status").stdout[-500:],
            self.deadline(60),
            interval=0.5,
        )


if __name__ == "__main__":
    e2e_case.main()
