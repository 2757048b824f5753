"""The real rsync is the oracle of `syncline import`.

Each job runs on small trees. Then the printed commands run on the same trees, as they were before.
Both must leave the same files on both servers. The servers are two directories of this machine.
"""
import json
import os
import re
import shlex
import shutil
import socket
import subprocess

import e2e_case
from farm import ports
from farm.cluster import die_with_parent

FILES = (
    "wp-config.php",
    "media/m.mp4",
    "up/a.jpg",
    "up/.htaccess",
    "up/b.tmp",
    "up/keep.tmp",
    "up/cache/c",
    "up/2026/d.jpg",
    "up/2026/cache/e",
    "up/2026/up/cache/f",
    "up/my dir/g.jpg",
    "up/tmp/h",
)
SSH = '#!/bin/sh\nshift\nexec sh -c "$*"\n'  # ignores the host

# {a} and {b} are the document roots of the two servers.
# Each item: the lines of the module, the job.
PAIRS = {
    "slashes": ("", "rsync -az --delete {a}/up/ web2:{b}/up/"),
    "no slash at the source": ("", "rsync -a {a}/up web2:{b}/"),
    "no slash at all": ("", "rsync -a web1:{a}//up {b}/other"),
    "a dot": ("", "rsync -a web1:{a}/./up/. {b}/up"),
    "below a module": ("path = {a}", "rsync -a --port={port} 127.0.0.1::www/up/ {b}/up/"),
    "below a module, no slash": ("path = {a}", "rsync -a rsync://127.0.0.1:{port}/www/up {b}"),
    "a module by its name": ("path = {a}/up", "rsync -a --port {port} 127.0.0.1::www {b}/up"),
    "into a module": (
        "path = {b}\nread only = no\nexclude = /up/cache",
        "rsync -a --port={port} {a}/up 127.0.0.1::www",
    ),
    "two jobs": (
        "",
        "rsync -a {a}/up/ web2:{b}/up/ && rsync -a {a}/media web2:{b} >/dev/null 2>&1",
    ),
}
WORDS_AND_RULES = {
    "flock -c": (
        "",
        "flock -n {lock} -c \"nice -n 5 rsync -a --exclude 'my dir' web1:{a}/up/ {b}/up/\"",
    ),
    "continued lines": (
        "",
        "rsync -a \\\n  --exclude cache \\\n  --exclude=my\\ dir {a}/up/ web2:{b}/up/  # hourly",
    ),
    "the first rule decides": (
        "",
        "rsync -a --include=keep.tmp --exclude=*.tmp -f '- /cache/' {a}/up/ web2:{b}/up/",
    ),
    "only pictures": (
        "",
        "rsync -a --exclude=a.jpg --exclude='!' --include='*/' --include='*.jpg' --exclude='*' "
        "{a}/up/ web2:{b}/up/",
    ),
    "rules from above": (
        "",
        "rsync -a --exclude=/up/tmp --exclude=/a.jpg --exclude=up/cache --exclude='*.tmp' "
        "{a}/up web2:{b}",
    ),
    "a list": ("", "rsync -a --exclude-from={list} {a}/up/ web2:{b}/up/"),
    "the order of a module's rules": (
        "path = {a}/up\nexclude = *.tmp /cache/\ninclude = keep.tmp",
        "rsync -a --port={port} 127.0.0.1::www/ {b}/up/",
    ),
    "rules of a module and a client": (
        "path = {a}\nexclude = /up/tmp 2026/cache /a.jpg",
        "rsync -a --port={port} --include=tmp --exclude=/cache 127.0.0.1::www/up/ {b}/up/",
    ),
}
PULL = "rsync -a --port={port} 127.0.0.1::www/ {b}/up/"
SPELLINGS = {
    "comments end with a backslash": (
        "path = {a}/up\n# D:\\site\\\nexclude = cache/\n# \udca6\udca8\udca5\\\ninclude = tmp",
        PULL,
    ),
    "blanks behind a backslash": ("path = {a}/up\nexclude = tmp/ \\  \r\n  cache/", PULL),
    "a global section": ("path = {a}/up\n[ Global ]\nexclude = cache/", PULL),
    "a module keeps the global value of its moment": (
        "[global]\nexclude = tmp/\n[late]\npath = {a}/up\n[global]\nexclude = cache/",
        "rsync -a --port={port} 127.0.0.1::late/ {b}/up/",
    ),
    "a module in two sections": ("path = {a}/up\n[x]\npath = /x\n[WWW]\nexclude = cache/", PULL),
}


def files_below(root):
    """Returns {path: content or target} of the files and symlinks that are not the node's own."""
    paths = (path for path in root.rglob("*") if ".syncline" not in str(path.relative_to(root)))
    return {
        str(path.relative_to(root)): os.readlink(path) if path.is_symlink() else path.read_text()
        for path in paths
        if path.is_symlink() or path.is_file()
    }


def is_level(node):
    status = node.status()
    return all(folder["state"] == "ok" for folder in status["folders"]) and all(
        peer["linked"] and peer["behind"] == 0 for peer in status["peers"]
    )


class Oracle(e2e_case.ClusterTest):
    nodes = 0

    def write_trees(self):
        for root in (self.a, self.b):
            shutil.rmtree(root, ignore_errors=True)
        for name in FILES:
            (self.a / name).parent.mkdir(parents=True, exist_ok=True)
            (self.a / name).write_text(name)
        (self.a / "up/link").symlink_to("a.jpg")
        self.b.mkdir()
        (self.b / "wp-config.php").write_text("the other server's secret")

    def run_job(self, line):
        done = subprocess.run(
            ["sh", "-c", line],
            capture_output=True,
            text=True,
            env={**os.environ, "RSYNC_RSH": str(self.ssh)},
        )
        self.assertIn(
            done.returncode, (0, 23), done.stderr
        )  # 23: a module has refused what it excludes

    def start_daemon(self):
        """It reads its file again for each client."""
        port = ports.free_port()
        self.conf.write_text("")
        daemon = subprocess.Popen(
            [
                "rsync",
                "--daemon",
                "--no-detach",
                "--address=127.0.0.1",
                f"--port={port}",
                f"--config={self.conf}",
                "--log-file=/dev/null",
            ],
            stdin=subprocess.DEVNULL,
            preexec_fn=die_with_parent,
        )
        self.addCleanup(daemon.wait)
        self.addCleanup(daemon.kill)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        e2e_case.wait_until(listens, "the rsync daemon listens", self.deadline(30))
        return port

    def follow(self, commands, job=None):
        """Types the commands on two new servers, and returns these. `job` runs between the two."""
        source, copy = self.farm.new_node(), self.farm.new_node()
        for command in commands:
            words = shlex.split(command, comments=True)
            if not words:
                node = (
                    source
                    if "has the files" in command
                    else copy
                    if "has its copy" in command
                    else node
                )
                if " has its copy in " in command:
                    os.makedirs(command.split(" has its copy in ")[1], exist_ok=True)
                    if job:
                        self.run_job(job)
            elif words[1] == "ignore":  # no option can follow its rules
                done = self.farm.syncline(*words[1:3], "--home", node.home, *words[3:])
                self.assertEqual(0, done.returncode, done.stderr)
            elif words[1] == "folder":
                node.command(*words[1:])
            else:
                node.folder = words[-1]
                node.found() if words[1] == "init" else node.join(source.invite())
                node.start()
                node.wait_ready(self.deadline(30))
        return source, copy

    def check(self, module, line, omitted_rules):
        self.conf.write_text(
            f"use chroot = no\nmunge symlinks = no\n{self.daemon_user}[www]\n{module}\n",
            errors="surrogateescape",
        )
        self.write_trees()
        self.run_job(line)
        expected = files_below(self.a), files_below(self.b)
        self.assertGreater(len(expected[1]), 3, "the job has copied something")
        for rule in omitted_rules:
            self.assertNotIn(rule, expected[1], "rsync leaves the access rule out")
            expected[1][rule] = expected[0][rule]

        self.write_trees()
        done = self.farm.syncline(
            "import", *([self.conf] if module else []), "--client", line, "--json"
        )
        self.assertEqual(0, done.returncode, done.stdout)
        nodes = self.follow(json.loads(done.stdout)["commands"])
        e2e_case.wait_until(
            lambda: expected[1].keys() <= files_below(self.b).keys(),
            lambda: f"{sorted(files_below(self.b))} has {sorted(expected[1])}",
            self.deadline(30),
        )
        e2e_case.wait_until(
            lambda: all(map(is_level, nodes)), "all that will come has come", self.deadline(30)
        )
        for node in nodes:
            self.assertEqual([], node.conflicts())
            node.stop()
        self.assertEqual(expected, (files_below(self.a), files_below(self.b)))

    def check_all(self, forms):
        place = self.farm.directory
        self.a, self.b, self.conf, self.ssh = (
            place / "a",
            place / "b",
            place / "rsyncd.conf",
            place / "ssh",
        )
        self.daemon_user = "uid = 0\ngid = 0\n" if os.geteuid() == 0 else ""
        self.ssh.write_text(SSH)
        self.ssh.chmod(0o755)
        (place / "list").write_text(
            "# made anew\r\n/cache/\r\n\r\n+ keep.tmp\r\n; as well\r\n*.tmp"
        )
        values = {
            "a": self.a,
            "b": self.b,
            "port": self.start_daemon(),
            "lock": place / "rsync",
            "list": place / "list",
        }
        for name, (module, line) in forms.items():
            self.say(name)
            omitted_rules = ["up/.htaccess"] if name == "only pictures" else []
            self.check(module.format(**values), line.format(**values), omitted_rules)

    def test_the_two_directories(self):
        self.check_all(PAIRS)

    def test_the_old_job_runs_between_the_commands(self):
        self.check_all({})
        self.write_trees()
        job = f"rsync -a --exclude=cache/ --exclude='*.tmp' {self.a}/up/ web2:{self.b}/up/"
        commands = json.loads(self.farm.syncline("import", "--client", job, "--json").stdout)[
            "commands"
        ]
        nodes = self.follow(commands, job + " --exclude=/.syncline/")
        e2e_case.wait_until(
            lambda: all(map(is_level, nodes)), "both have caught up", self.deadline(30)
        )
        for node, root in zip(nodes, (self.a, self.b)):
            self.assertEqual("- cache/\n- *.tmp\n", (root / "up/.synclineignore").read_text())
            self.assertEqual([], node.conflicts())

    def test_words_and_rules(self):
        self.check_all(WORDS_AND_RULES)

    def test_spellings_of_a_configuration(self):
        self.check_all(SPELLINGS)

    def imported(self, *words):
        done = self.farm.syncline("import", *words, "--json")
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        return [(each["path"], each["rules"]) for each in json.loads(done.stdout)["folders"]]

    def test_files_as_editors_save_them(self):
        conf, rules, batch = (self.farm.directory / name for name in ("c", "rules", "my job.BAT"))
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            for path, text in {
                conf: f"[up]\npath = /srv/bücher\nexclude from = {rules}",
                rules: "müll/\n*.tmp",
                batch: "set X=--exclude=größe\nRSYNC.EXE -a %X% app1::up/ /cygdrive/d/up/",
            }.items():
                path.write_text(text, encoding=encoding, newline="\r\n")
            self.assertEqual(
                [("/srv/bücher", ["- müll/", "- *.tmp", "- größe"])],
                self.imported(conf, "--client", batch),
            )

    def test_nightly_backups_are_left_out_and_named(self):
        table = self.farm.directory / "table"
        backups = "0 3 * * * rsync -a /srv/up/ vault:/backup/\n@weekly rsync -a /etc/ vault:/etc/\n"
        table.write_text(backups + "0 * * * * rsync -a /srv/up/ web2:/srv/up/\n")
        said = self.farm.syncline("import", "--client", table).stdout
        self.assertRegex(said, "(?s)table:1 was left out.*table:2 was left out")
        self.assertNotIn("/backup", said)
        self.assertEqual([("/srv/up", [])], self.imported("--client", table))
        table.write_text(backups)
        refusal = self.farm.syncline("import", "--client", table).stderr
        self.assertRegex(refusal, "backup.*table:1, .*table:2")
        rare = ("0 */24 * * *", "0 */12 * * 0", "0 1,2 1 * *", "0,30 3 * * *", "@reboot")
        often = ("0 8-18 * * *", "*/5 8,9 * * *", "7 */1 * * *", "@hourly")
        for schedule in rare + often:
            table.write_text(f"{schedule} rsync -a /srv/up/ web2:/srv/up/\n")
            done = self.farm.syncline("import", "--client", table)
            self.assertEqual(int(schedule in rare), done.returncode, schedule)

    def test_a_file_from_cron_d(self):
        table = self.farm.directory / "cron.d/uploads"
        table.parent.mkdir()
        table.write_text(
            "# don't rsync C:\\old\nMAILTO = root\n\n0 3 * * * root logrotate -f /etc/x\n"
            "* * * * * root rsync -a --exclude='*.exe' /srv/up/ web2:/srv/up/ # uploads\n"
        )
        for words in ([table], ["--client", table]):
            self.assertEqual([("/srv/up", ["- *.exe"])], self.imported(*words))
        self.assertIn("uploads:4 was left out", self.farm.syncline("import", table).stdout)
        with table.open("a") as file:
            file.write("* * * * * root $RSYNC -a /srv/more/ web2:/srv/more/\n")
        self.assertEqual(1, self.farm.syncline("import", table).returncode)
        table.write_text("#!/bin/sh\nrsync -a /srv/up/ web2:/srv/up/\n")
        self.assertIn(
            "uploads:2 is no line of a crontab", self.farm.syncline("import", table).stderr
        )


class Input(e2e_case.ClusterTest):
    nodes = 0
    JOB = "rsync -a /srv/up/ web2:/srv/up/"

    def named_lines(self, name, lines):
        file = self.farm.directory / name
        file.write_text("\n".join(lines))
        done = self.farm.syncline("import", "--client", file)
        self.assertIn("syncline init /srv/up", done.stdout, done.stderr)
        return {int(number) for number in re.findall(rf"{name}:(\d+)[^\n]* left out", done.stdout)}

    def test_every_line_with_rsync_is_translated_or_named(self):
        table = [f"#* * * * * {self.JOB}", "RSYNC=/bin/rsync", "# other", "MAILTO=root"]
        table.append(f"* * * * * {self.JOB}; $RSYNC -a /srv/more/ web2:/srv/more/")
        self.assertEqual({1, 2, 5}, self.named_lines("table", table))
        batch = ["rem rsync -a a b", "call rsync-more.bat", "cd up", self.JOB, "rsync-last ^"]
        self.assertEqual({1, 2, 5}, self.named_lines("pull.bat", batch))
        many = 70 * ["* * * * * true"] + [f"* * * * * {self.JOB}"]
        self.assertEqual(set(range(1, 71)), self.named_lines("many", many))

    def test_a_crontab_from_a_pipe(self):
        for name in ("-", "/dev/stdin"):
            done = self.farm.syncline("import", "--client", name, input=f"* * * * * {self.JOB}\n")
            self.assertIn("syncline init /srv/up", done.stdout)
        self.assert_refused(self.farm.syncline("import", "-", "--client", "-", input=""), 2, "once")

    def test_a_missing_file_is_called_missing(self):
        for name in ("jobs", "my jobs/pull.bat"):
            done = self.farm.syncline("import", "--client", self.farm.directory / name)
            self.assert_refused(done, 1, name, "no such file")


class Limits(e2e_case.ClusterTest):
    nodes = 0

    def assert_too_large(self, why, *words):
        capped = ["sh", "-c", 'ulimit -v 1000000; exec "$@"', "sh", e2e_case.BINARIES / "syncline"]
        done = subprocess.run([*capped, "import", *words], capture_output=True, text=True)
        self.assertEqual(1, done.returncode, done.stderr)
        self.assertIn(why, done.stdout + done.stderr)

    def test_large_input_is_refused_within_a_gigabyte(self):
        conf, rules = self.farm.directory / "conf", self.farm.directory / "rules"
        rules.write_text(9000 * f"{100 * 'x'}\n")
        modules = "".join(f"[m{n}]\n" for n in range(9000))
        for why, text in {
            "inherit more than": f"path = /a\nexclude = {30000 * 'a '}\n{modules}",
            "together larger than": f"path = /a\nexclude from = {rules}\n{modules}",
            "more than 10000 rules": f"[m]\npath = /a\nexclude = {30000 * 'a '}\n",
            "longer than 64 KiB": f"[m]\npath = /a\nhosts allow = {400000 * 'a '}\n",
            "write a section as": f"[{60000 * 'm'}]\n" + 9000 * "x\n",
            "10000 lines": 400000 * "x\n",
        }.items():
            with self.subTest(why):
                conf.write_text(text)
                self.assert_too_large(why, conf)
        self.assert_too_large("larger than 1048576 bytes", "--client", "/dev/zero")

    def test_more_rules_than_fit_an_ignore_file(self):
        rules = self.farm.directory / "rules"
        rules.write_text("".join(f"{n}{300 * 'x'}\n" for n in range(900)))
        job = f"rsync -a --exclude-from={rules} web1:/srv/u/ /srv/u/"
        done = self.farm.syncline("import", "--client", job)
        self.assertEqual(1, done.returncode, done.stderr)
        self.assertIn("the list of rules: longer than", done.stdout + done.stderr)


if __name__ == "__main__":
    e2e_case.main()
