"""Types the manual's recipe for PHP sessions, and lets the real PHP use the folder."""
import os
import pwd
import shlex
import subprocess
import time

import e2e_case
import needs
from farm import manual

RECIPE = manual.section("cli/manual/barrier.md", "Replicate PHP sessions")
USER = "www-data"
EXPIRED = 1000  # well above the 200 files of a mass change, and the 100 that stop a folder


class Sessions(e2e_case.ClusterTest):
    nodes = 2
    links_can_be_cut = True
    many_files = True

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def sessions(self, node):
        return node.folder.with_name("sessions")

    def type(self, node, lines):
        for line in lines.strip().splitlines():
            words = shlex.split(line.replace("/srv/sessions", str(self.sessions(node))))
            if words[0] == "syncline":
                node.command(*words[1:])
            else:
                subprocess.run(words, check=True)

    def follow_the_page(self):
        on_each, once, self.ini = RECIPE.split("```")[1::2]
        self.farm.directory.chmod(0o755)
        for node in self.farm.nodes:
            self.type(node, on_each)
        # Else no file would be old enough for an alarm.
        self.farm.nodes[0].command("config", "set", "protect_after_seconds", "0")
        self.type(self.farm.nodes[0], once)
        self.until(
            lambda: self.farm.nodes[1]
            .command("config", "get", "disposable", "--folder", "sessions")
            .strip()
            == "true",
            "the settings",
        )
        self.visitor = self.php(
            self.farm.nodes[0], "session_id('chosen'); session_start(); echo session_id();"
        )
        self.assertNotEqual("chosen", self.visitor, "PHP takes no id that a stranger has made up")

    def php(self, node, code):
        ini = self.ini.replace("/srv/sessions", str(self.sessions(node))).splitlines()[1:]
        options = [word for line in ini for word in ("-d", line.replace(" ", ""))]
        done = subprocess.run(
            ["php", "-n", *options, "-r", code],
            user=USER,
            group=USER,
            cwd="/",
            capture_output=True,
            text=True,
            check=True,
        )
        return done.stdout

    def request(self, node, code):
        return self.php(node, f"session_id('{self.visitor}'); session_start(); {code}")

    def files(self, node):
        found = {}
        for path in self.sessions(node).glob("sess_*"):
            try:
                found[path.name] = (path.read_bytes(), path.stat().st_mtime_ns)
            except FileNotFoundError:
                pass
        return found

    def wait_same(self, count):
        def same():
            first, second = map(self.files, self.farm.nodes)
            return first == second and len(first) == count

        self.until(same, f"both servers have the same {count} sessions")

    def leave_expired_sessions(self, node):
        long_ago = time.time() - 86400
        for number in range(EXPIRED):
            draft = node.folder.with_name("draft")
            draft.write_text(f"n|i:{number};")
            os.chown(draft, pwd.getpwnam(USER).pw_uid, -1)
            os.utime(draft, (long_ago, long_ago))
            draft.rename(self.sessions(node) / f"sess_old{number}")
        self.wait_same(EXPIRED + 1)

    def test_nothing_tells_a_sessions_name(self):
        needs.root()
        needs.program("php")
        first, second = self.farm.nodes
        self.follow_the_page()
        first.command("config", "set", "log", "debug")
        self.wait_same(1)
        os.mkfifo(self.sessions(second) / f"{self.visitor}.pipe")
        with open(self.sessions(second) / f"sess_{self.visitor}", "r+"):
            self.request(first, "$_SESSION['n'] = 1;")
            for node in (first, second):
                node.http("/v1/barrier")
            self.until(lambda: "(hidden)" in first.cli("status").stdout, "status has the problem")
            for node in (first, second):
                commands = (
                    "status",
                    "doctor",
                    "deleted",
                    "conflicts",
                    "events --since 0",
                    f"explain {self.sessions(node)}",
                )
                said = [node.cli(*command.split()).stdout for command in commands]
                for text in (*said, node.http("/v1/status")[1], node.log.read_text()):
                    self.assertNotIn(self.visitor, str(text))
        self.assert_refused(first.cli("lb", "nginx", "--uri", "sessions=/s/"), 1, "secret")

    def test_the_recipe_leaves_no_history_no_alarm_and_no_conflict(self):
        needs.root()
        needs.program("php")
        first, second = self.farm.nodes
        self.follow_the_page()

        self.say("requests alternate; the last only reads, and so only sets the time")
        for step, node in enumerate((first, second, first), 1):
            self.assertEqual(
                str(step), self.request(node, "echo $_SESSION['n'] = ($_SESSION['n'] ?? 0) + 1;")
            )
            self.wait_same(1)
        before = self.files(first)
        self.assertEqual("3", self.request(second, "echo $_SESSION['n'];"))
        self.wait_same(1)
        self.assertNotEqual(before, self.files(first))

        self.say("two requests overlap")
        self.farm.isolate(second)
        for node in (first, second):
            self.request(node, f"$_SESSION['by'] = '{node.name}';")
        self.farm.reunite(second)
        self.wait_same(1)

        self.say("PHP collects on one server, and cron on the other, whose node is down")
        self.leave_expired_sessions(first)
        second.stop()
        # Else one session_start() in 100 collects, and leaves nothing for session_gc() to count.
        collect = (
            f"session_id('{self.visitor}'); session_start(['gc_probability' => 0]); "
            "echo session_gc();"
        )
        self.assertEqual(str(EXPIRED), self.php(first, collect))
        subprocess.run(
            ["find", self.sessions(second), "-name", "sess_*", "-mmin", "+24", "-delete"],
            check=True,
        )
        second.start()
        self.farm.wait_linked(self.deadline(60))
        self.request(second, "$_SESSION['n'] = 4;")
        self.wait_same(1)
        self.assertEqual("4", self.request(first, "echo $_SESSION['n'];"))

        for node in self.farm.nodes:
            self.until(lambda: node.cli("status").returncode == 0, f"all is well on {node.name}")
            self.assertEqual([], node.conflicts())
            (folder,) = (f for f in node.status()["folders"] if f["name"] == "sessions")
            self.assertEqual(0, folder["history"]["versions"])


if __name__ == "__main__":
    e2e_case.main()
