"""`syncline ignore`, and the rules that can never match."""
import concurrent.futures
import os
import pwd
import re
import shlex
import shutil
import subprocess
import threading

import e2e_case
import needs
import terminal

FILE = ".synclineignore"
SITE = "www-data"


def write(folder, *paths):
    for path in paths:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text("12345")


def rules_of(node):
    return [rule["text"] for rule in node.ask("ignore_list")["folders"][0]["rules"]]


class IgnoreTest(e2e_case.ClusterTest):
    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(30))

    def save(self, node, content, rules):
        (node.folder / FILE).write_bytes(content)
        self.until(lambda: rules_of(node) == rules, lambda: f"{rules}, not {rules_of(node)}")


class Cluster(IgnoreTest):
    nodes = 2

    def test_a_rule_is_added_checked_and_removed(self):
        a, b = self.farm.nodes
        write(a.folder, "cache/1", "cache/2/3", "a.jpg")
        self.save(a, b"*.sql", ["*.sql"])
        a.command("wait", a.folder)
        said = a.command("ignore", "add", "/cache/", "[Tt]emp[0-9,]", "list", "*.sql")
        self.assertIn("added `/cache/` as line 2; it matches 2 replicated files (10 B)", said)
        self.assertIn("`*.sql` is line 1 already", said)
        self.assertIn("stay", said)
        self.assertEqual("*.sql\n/cache/\n[Tt]emp[0-9,]\nlist\n", (b.folder / FILE).read_text())
        b.command("ignore", "add", "+ schema.sql")
        self.assertIn("    1  + schema.sql\n", b.command("ignore", "list"))
        self.until(lambda: rules_of(a) == rules_of(b), "both have the rules")

        write(a.folder, "cache/new", "dump.sql", "schema.sql")
        a.command("wait", "schema.sql")
        self.assertEqual(["1", "2"], sorted(os.listdir(b.folder / "cache")))
        self.assertFalse((b.folder / "dump.sql").exists())
        for path, verdict in (
            ("cache/2/3", "is ignored, because line 3 `/cache/` excludes cache/"),
            (a.folder / "cache", "is ignored, because line 3 `/cache/` excludes it"),
            ("schema.sql", "is not ignored, because line 1 `+ schema.sql` includes it"),
            ("absent.jpg", "is not ignored, because no rule matches it"),
        ):
            self.assertIn(verdict, a.command("ignore", "check", path))

        self.assertEqual(3, a.json("ignore", "remove", "- /cache/")["rules"][0]["line"])
        self.until(lambda: (b.folder / "cache/new").exists(), "the file is replicated")
        a.command("ignore", "remove", "--line", "4")
        self.assertNotIn("list", rules_of(a), "a shortened file takes effect at once")
        self.assert_refused(a.cli("ignore", "remove", "list"), 1, "no rule `list`")
        b.stop()
        self.assertEqual(["web2"], a.json("ignore", "add", "*.bak")["lacking"])
        self.assertEqual([], a.conflicts())

    def test_edits_on_two_servers_at_once_both_count(self):
        a, b = self.farm.nodes
        self.save(a, b"old\n", ["old"])
        a.command("wait", FILE)
        expected = {"old"}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for n in range(5):
                rules = {node: f"{node.name}-{n}" for node in (a, b)}
                ends = pool.map(
                    lambda node, rule: node.cli("ignore", "add", rule), (a, b), rules.values()
                )
                for rule, done in zip(rules.values(), ends):
                    if done.returncode == 0:
                        expected.add(rule)
                    else:
                        self.assertRegex(done.stderr, "try again|was not changed")
        self.assertGreater(len(expected), 5)
        self.until(
            lambda: set(rules_of(a)) == set(rules_of(b)) == expected,
            lambda: f"{expected}, not {rules_of(a)}",
        )

    def test_a_pattern_with_a_line_break_selects_nothing(self):
        a, _ = self.farm.nodes
        self.assert_refused(a.cli("history", "purge", "x\r*", "--dry-run"), 1, "line break")

    def test_several_folders(self):
        a, b = self.farm.nodes
        media = a.folder.parent / "media"
        write(media, "tmp/x")
        (media / FILE).write_text("tmp\\\n")
        refused = a.cli("folder", "add", media)
        self.assertEqual(1, refused.returncode)
        self.assertRegex(refused.stderr, "(?s)line 1 .*write `tmp/`.*add --yes")
        self.assertEqual(1, len(a.status()["folders"]))
        a.command("folder", "add", media, "--yes")
        self.assert_refused(a.cli("ignore", "add", "x"), 1, "uploads, media", "--folder")
        self.assert_refused(a.cli("ignore", "add", "--folder", media / "tmp", "x"), 1, "inside")
        self.assertEqual("media", a.json("ignore", "add", "--folder", media, "*.tmp")["folder"])
        listed = a.json("ignore", "list")["folders"]
        self.assertEqual([(0, 0), (2, 1)], [(len(f["rules"]), len(f["problems"])) for f in listed])
        self.assertEqual(
            [("uploads", False), ("media", True)],
            [(p["folder"], p["ignored"]) for p in a.json("ignore", "check", "a.tmp")["paths"]],
        )

        os.mkfifo(media / "a pipe")
        advice = self.until(
            lambda: re.search("leave it out: syncline (.*)", a.cli("doctor").stdout), "advice"
        )
        a.command(*shlex.split(advice[1]))
        a.command("ignore", "remove", "--folder", "media", "--line", "1")
        self.until(
            lambda: not [p for p in a.status()["problems"] if p["path"]],
            lambda: a.cli("status").stdout,
        )

        b.command("folder", "add", b.folder.parent / "media", "--mode", "receive-only")
        self.assert_refused(b.cli("ignore", "add", "--folder", "media", "x"), 1, "receive-only")
        a.command("folder", "pause", "media")
        self.assert_refused(a.cli("ignore", "add", "--folder", "media", "x"), 1, "paused")
        self.assertIn("paused", a.command("ignore", "list"))


class OneServer(IgnoreTest):
    nodes = 1

    def test_a_rule_that_can_never_match_is_refused_or_named(self):
        (node,) = self.farm.nodes
        wrong = [b"\\a\\", b'"/a/"', bytes(node.folder / "a"), b"(?d)/a", b"*.{a,b}", b"/a # b"]
        wrong.append(b"/Vertr\xe4ge/")
        for rule in wrong:
            self.assert_refused(node.cli("ignore", "add", "good", os.fsdecode(rule)), 1, "write")
        self.assertFalse((node.folder / FILE).exists())
        (node.folder / FILE).write_bytes(b"\n".join(wrong))

        def names_every_line():
            status = node.cli("status", "--json").stdout
            return all(f"line {n + 1} may have no effect" in status for n in range(len(wrong)))

        self.until(names_every_line, "status names them")
        node.stop()
        node.start()
        node.wait_ready(self.deadline(30))
        self.until(names_every_line, "status names them after a restart")
        write(node.folder, f"{node.folder.relative_to('/')}/a")
        node.command("ignore", "add", node.folder / "b")

    def test_a_path_through_the_sites_symlink_or_the_folders_name_is_no_rule(self):
        (node,) = self.farm.nodes
        link = self.farm.directory / "html/files"
        link.parent.mkdir()
        link.symlink_to(node.folder)
        for rule in (f"{link}/backups/", "uploads/backups/"):
            self.assert_refused(node.cli("ignore", "add", rule), 1, "write `/backups/`")
        node.command("ignore", "add", "/backups/", "other/backups/", "uploads/")
        node.command("ignore", "remove", "uploads/")
        write(node.folder, "uploads/a")
        node.command("wait", node.folder)
        node.command("ignore", "add", "uploads/backups/")

    def test_the_file_is_read_as_editors_save_it(self):
        (node,) = self.farm.nodes
        for n, (encoding, end) in enumerate(
            (("utf-8-sig", "\r\n"), ("utf-8", "\r"), ("utf-16-be", "\n"), ("utf-16", "\r\n"))
        ):
            mark = "\ufeff" if encoding == "utf-16-be" else ""
            rules = ["/Verträge/", f"*.{n}"]
            self.save(node, (mark + end.join(rules)).encode(encoding), rules)
        self.assertTrue(node.json("ignore", "add", "x")["converted"])
        self.assertEqual(
            "/Verträge/\r\n*.3\r\nx\r\n".encode("utf-8-sig"), (node.folder / FILE).read_bytes()
        )

    def test_the_site_cannot_steer_the_edit(self):
        needs.root()
        (node,) = self.farm.nodes
        file, outside = node.folder / FILE, self.farm.directory / "outside"
        shutil.chown(node.folder, SITE, SITE)
        node.command("ignore", "add", "first")
        site = pwd.getpwnam(SITE).pw_uid
        self.assertEqual((site, 0o100644), (file.stat().st_uid, file.stat().st_mode))
        os.chown(file, 0, 0)
        file.chmod(0o600)
        node.command("ignore", "add", "second")
        self.assertEqual((0, 0o100600), (file.stat().st_uid, file.stat().st_mode))

        outside.write_text("secret\n")
        outside.chmod(0o600)
        plants = (
            (lambda at: at.symlink_to(outside), "symlink"),
            (lambda at: os.link(outside, at), "hard link"),
            (os.mkfifo, "not a regular file"),
        )
        for plant, word in plants:
            file.unlink()
            plant(file)
            self.assert_refused(node.cli("ignore", "add", "x"), 1, word, "not changed")

        ended = threading.Event()

        def swap():
            spare = node.folder.parent / "spare"
            while not ended.is_set():
                for plant in (plants[0][0], lambda at: at.write_text("a\n")):
                    plant(spare)
                    spare.replace(file)

        thread = threading.Thread(target=swap)
        thread.start()
        for n in range(20):
            node.cli("ignore", "add", f"race{n}")
        ended.set()
        thread.join()
        stat = outside.stat()
        self.assertEqual(
            ("secret\n", 0, 0o100600), (outside.read_text(), stat.st_uid, stat.st_mode)
        )
        self.assertEqual([], list(node.folder.glob("*.tmp")))

        outside.chmod(0o644)
        file.unlink()
        os.link(outside, file)
        node.command("ignore", "add", "x")
        self.assertEqual(("secret\n", "secret\nx\n"), (outside.read_text(), file.read_text()))


class BeforeTheFirstScan(IgnoreTest):
    nodes = 0

    def test_init_asks_and_rules_can_be_added_before_it(self):
        a, b = self.farm.new_node(), self.farm.new_node()
        write(a.folder, "private/id.pdf", "a.jpg")
        (a.folder / FILE).write_text('"/private/"', encoding="utf-16")
        done = terminal.Terminal(self, a, "init", a.folder).answer("n")
        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, "line 1 .*write `/private/`")
        self.assertFalse((a.home / "config.toml").exists())

        words = [
            "ignore",
            "add",
            "--home",
            a.home,
            "--folder",
            a.folder,
            "--",
            "- /private/",
            "[ab]",
        ]
        subprocess.run([e2e_case.BINARIES / "syncline", *words], check=True, capture_output=True)
        self.assert_refused(a.cli("ignore", "add", "--folder", a.folder, "a\\b"), 1, "`a/b`")
        a.found()
        a.start()
        a.wait_ready(self.deadline(30))
        self.assertEqual(['"/private/"', "- /private/", "[ab]"], rules_of(a))
        current = self.farm.directory / "current"
        current.symlink_to(a.folder)
        for inside in (a.folder / "private", current / "private"):
            self.assert_refused(a.cli("ignore", "add", "--folder", inside, "x"), 1, "is inside")

        self.say("a joining server gets rules in UTF-16 before any file")
        self.save(a, "/private/\r\n".encode("utf-16"), ["/private/"])
        a.command("wait", FILE)
        write(b.folder, "private/other.pdf")
        b.join(a.invite())
        b.start()
        b.wait_ready(self.deadline(30))
        a.command("wait")
        self.assertEqual(
            [["id.pdf"], ["other.pdf"]], [os.listdir(n.folder / "private") for n in (a, b)]
        )
        self.assertTrue((b.folder / "a.jpg").exists())

    def test_completion(self):
        offers = subprocess.check_output(
            [e2e_case.BINARIES / "syncline", "__complete", "ignore", ""], text=True
        )
        self.assertEqual(["add", "check", "list", "remove"], re.findall(r"(?m)^\w+", offers))


if __name__ == "__main__":
    e2e_case.main()
