"""Ignore rules that the cluster shares, and nodes that only send or only receive."""
import json
import subprocess

import e2e_case
from farm import manual, tree


def status(node):
    code, text = node.http("/v1/status")
    return (
        json.loads(text)
        if code == 200
        else {"folders": [{"state": "starting", "rules": -1, "held": []}], "problems": []}
    )


class Ignore(e2e_case.ClusterTest):
    def write(self, node, path, content=b"x"):
        file = node.folder / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)

    def names(self, node):
        found = subprocess.run(
            ["find", ".", "-path", "./.syncline", "-prune", "-o", "-type", "f", "-printf", "%P\n"],
            cwd=node.folder,
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        return set(found.splitlines())

    def wait_names(self, node, expected):
        e2e_case.wait_until(
            lambda: self.names(node) == expected,
            lambda: f"{node.name} has {sorted(expected)}; it has {sorted(self.names(node))}",
            self.deadline(30),
        )

    def wait_rules(self, count):
        for node in self.farm.nodes:
            e2e_case.wait_until(
                lambda: (status(node)["folders"][0]["rules"], status(node)["folders"][0]["state"])
                == (count, "ok"),
                lambda: f"{node.name} has {count} rules: {status(node)['folders']}",
                self.deadline(30),
            )

    def test_the_wordpress_page_leaves_out_backups_and_logs(self):
        a, b, _ = self.farm.nodes
        (rules,) = manual.blocks("cli/manual/applications.md", "Leave out backups and logs")
        self.write(a, ".synclineignore", rules.encode())
        self.wait_rules(sum(line[:1] not in ("", "#") for line in rules.splitlines()))
        ignored = (
            "backups/1.zip",
            "backwpup-1a2b3c-backups/site.tar.gz",
            "backwpup/1a2b3c/backups/site.zip",
            "backupbuddy_backups/full.zip",
            "ai1wm-backups/site.wpress",
            "wc-logs/fatal-errors.log",
            "forms/debug.log",
            "forms/debug.log.1",
            "forms/debug.log.12.gz",
            "forms/debug.log-20270109",
            "forms/debug.log-2027-01-09.gz",
            "forms/debug.log.gz",
            "forms/debug.log.old",
            "2026/error_log",
            "2026/error_log.1",
            "2026/error_log-20270109.gz",
        )
        synced = {
            "cache/page/index.html",
            "2026/12/backup.zip",
            "2026/12/cache.jpg",
            "2026/12/catalog.pdf",
            "2026/12/shop.logo.png",
            "2026/12/travel.log.mp4",
            "2026/12/travel.log-2048x1365.jpg",
            "2026/12/error_log.png",
            "2026/12/error_log-200x200.png",
            "elementor/css/post-1.css",
            "woocommerce_uploads/book.zip",
            "sites/2/2026/12/blog.png",
        }
        for path in (*ignored, *synced):
            self.write(a, path)
        a.command("wait")
        self.wait_names(b, {".synclineignore", *synced})

    def test_a_list_of_allowed_files_includes_their_directories(self):
        a, b, _ = self.farm.nodes
        self.write(a, ".synclineignore", b"+ */\n+ *.jpg\n*\n")
        self.wait_rules(3)
        self.write(a, "album/a.jpg")
        self.write(a, "notes.txt")
        self.wait_names(b, {".synclineignore", "album/a.jpg"})
        a.command("wait", "album")
        self.assertNotIn("ignored", a.cli("explain", a.folder / "album").stdout)
        self.assertIn("is ignored", a.cli("wait", a.folder / "notes.txt").stderr)

        (a.folder / "album/a.jpg").unlink()
        (a.folder / "album").rmdir()
        b.command("wait")
        self.assertFalse((b.folder / "album").exists())

    def test_the_rules_outlast_the_replacement_of_their_file(self):
        a, b, _ = self.farm.nodes
        rules = a.folder / ".synclineignore"
        rules.write_text("/local.php\n")
        self.wait_rules(1)
        for node in a, b:
            self.write(node, "local.php", node.name.encode())

        def assert_still_ignored():
            self.write(a, "later", self.random.randbytes(9))
            a.command("wait", "later")
            self.assertEqual([1, 1], [status(node)["folders"][0]["rules"] for node in (a, b)])
            self.assertEqual(
                ["web1", "web2"], [(node.folder / "local.php").read_text() for node in (a, b)]
            )

        rules.unlink()
        e2e_case.wait_until(
            lambda: not (b.folder / rules.name).exists(), "it is gone", self.deadline(20)
        )
        assert_still_ignored()
        rules.touch()
        assert_still_ignored()
        rules.unlink()
        rules.symlink_to("/etc/rules")
        e2e_case.wait_until(
            lambda: "symlink" in b.cli("status").stdout, "status says so", self.deadline(20)
        )
        b.stop()
        b.start()
        self.farm.wait_linked(self.deadline(30))
        assert_still_ignored()

    def test_the_cluster_shares_the_rules(self):
        a, b, c = self.farm.nodes
        for path in ("cache/old", "keep/a.jpg", "top.tmp"):
            self.write(a, path)
        everything = {"cache/old", "keep/a.jpg", "top.tmp"}
        for node in (b, c):
            self.wait_names(node, everything)
        self.say("written: the rules")
        self.write(
            b,
            ".synclineignore",
            b"# what the site makes anew\n/cache/\n+ keep*.tmp\n*.tmp\n[broken\n",
        )
        self.wait_rules(3)
        everything |= {".synclineignore"}
        for node in (a, b, c):
            self.assertEqual(
                everything,
                self.names(node),
                "what is ignored from now on stays, and is no deletion",
            )
            self.assertEqual(
                [(".synclineignore", True)],
                [(p["path"], "line 5" in p["problem"]) for p in status(node)["problems"]],
            )
        self.write(a, "cache/new")
        self.write(a, "new.tmp")
        (a.folder / "top.tmp").unlink()
        self.write(a, "keep.tmp")
        self.write(a, "last.jpg")
        shared = {"keep.tmp", "last.jpg"}
        for node in (b, c):
            self.wait_names(node, everything | shared)
        self.assertEqual(1, a.cli("wait", "new.tmp").returncode)
        self.assertIn("ignored", a.cli("wait", "new.tmp").stderr)
        rsync = subprocess.run(
            [
                "rsync",
                "-anic",
                "--delete",
                "--exclude=/.syncline/",
                "--no-owner",
                "--no-group",
                "--omit-dir-times",
                f"--exclude-from={a.folder}/.synclineignore",
                f"{a.folder}/",
                f"{c.folder}/",
            ],
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        self.assertEqual("", rsync, "rsync with the same rules sees no difference")

        self.say("restarted: the rules hold from the first moment on")
        b.stop()
        self.write(b, "cache/while-down")
        (b.folder / "cache/old").unlink()
        b.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_rules(3)
        self.assertEqual(
            {"cache/while-down"}, {name for name in self.names(b) if name.startswith("cache/")}
        )
        self.assertEqual(
            {"cache/old"}, {name for name in self.names(c) if name.startswith("cache/")}
        )

        self.say("taken back: everything is synced again, and nothing is lost")
        (c.folder / ".synclineignore").unlink()
        self.wait_rules(0)
        union = {
            "cache/old",
            "cache/new",
            "cache/while-down",
            "keep/a.jpg",
            "top.tmp",
            "new.tmp",
        } | shared
        for node in (a, b, c):
            self.wait_names(node, union)
        self.wait_equal(30)
        self.assertEqual([], a.conflicts())


class Modes(e2e_case.ClusterTest):
    nodes = 0

    def form(self, mode):
        a, b = self.farm.new_node(), self.farm.new_node()
        a.found()
        a.start()
        a.wait_ready(self.deadline(30))
        b.join(a.invite())
        self.set_mode(b, mode)
        b.start()
        self.farm.wait_linked(self.deadline(30))
        return a, b

    def set_mode(self, node, mode):
        config = node.home / "config.toml"
        before, text = "", config.read_text()
        for known in ("send-receive", "receive-only", "send-only"):
            before = before or (f'mode = "{known}"' if f'mode = "{known}"' in text else "")
        self.assertTrue(before, "init and join write the key")
        config.write_text(text.replace(before, f'mode = "{mode}"'))

    def restart(self, node, mode):
        node.stop()
        self.set_mode(node, mode)
        node.start()
        self.farm.wait_linked(self.deadline(30))

    def held(self, node):
        return {(h["path"], h["changed_here"]) for h in status(node)["folders"][0]["held"]}

    def wait_held(self, node, expected):
        e2e_case.wait_until(
            lambda: self.held(node) == expected,
            lambda: f"kept back: {expected}; {self.held(node)}",
            self.deadline(30),
        )

    def wait_told(self, node, words):
        """The status of `node` names a problem with these words, or with None no problem."""

        def is_so():
            text = node.cli("status").stdout
            return words in text if words else "problem" not in text

        e2e_case.wait_until(is_so, lambda: node.cli("status").stdout, self.deadline(20))

    def test_receive_only(self):
        a, b = self.form("receive-only")
        for path in ("one", "two"):
            (a.folder / path).write_text("theirs")
            a.command("wait", path)
        (b.folder / "one").write_text("mine")
        (b.folder / "two").unlink()
        (b.folder / "new").mkdir()
        (b.folder / "new" / "file").write_text("mine")
        changed = {("one", True), ("two", True), ("new", True), ("new/file", True)}
        self.wait_held(b, changed)
        self.assertIn("receive-only", b.command("status"))
        self.wait_told(
            a,
            "! on web2: receive-only, and paths that were changed on this server differ from the "
            "other servers: 4",
        )
        self.assertEqual(
            changed, {(h["path"], h["changed_here"]) for h in b.json("folder", "list")[0]["held"]}
        )
        (a.folder / "three").write_text("theirs")
        a.command("wait", "three")
        self.assertEqual("theirs", (b.folder / "three").read_text())
        self.assertEqual(
            {"one", "two", "three"}, set(tree.contents(a.folder)), "nothing was published"
        )
        refused = b.cli("wait", "one")
        self.assert_refused(refused, 1, "is receive-only")
        self.restart(b, "receive-only")
        self.assertEqual(changed, self.held(b))
        self.assertEqual({"paths": 1}, b.json("folder", "revert", "one"))
        self.wait_held(b, changed - {("one", True)})
        e2e_case.wait_until(
            lambda: (b.folder / "one").read_text() == "theirs",
            "the others' version is there",
            self.deadline(30),
        )
        self.assertIn("not replicated", b.cli("verify").stderr)
        self.assertIn("1 file (4 B) will be removed on this server", b.command("folder", "revert"))
        copies = [path for path in b.store().glob("replaced-*/files/**/*") if path.is_file()]
        self.assertEqual(
            {"one": "mine", "file": "mine"}, {path.name: path.read_text() for path in copies}
        )
        self.wait_held(b, set())
        self.wait_told(a, None)
        self.wait_equal(30)
        self.assert_refused(b.cli("folder", "revert"), 1, "nothing was changed")

        self.say("a change here, and then a mode that publishes it")
        (b.folder / "one").write_text("mine")
        (b.folder / "two").unlink()
        self.wait_held(b, {("one", True), ("two", True)})
        self.restart(b, "send-receive")
        self.wait_equal(30)
        self.assertEqual({"one", "three"}, set(tree.contents(a.folder)))
        self.assertEqual("mine", (a.folder / "one").read_text())
        self.assertEqual([], a.conflicts(), "the versions that were changed had been seen")

    def test_send_only(self):
        a, b = self.form("send-only")
        (b.folder / "one").write_text("mine")
        b.command("wait", "one")
        self.assertEqual("mine", (a.folder / "one").read_text())
        (a.folder / "two").write_text("theirs")
        (a.folder / "one").write_text("theirs")
        self.wait_held(b, {("one", False), ("two", False)})
        self.wait_told(
            a, "! on web2: send-only, and paths that were changed on other servers differ"
        )
        a.command("wait", "two")  # b is not waited for
        self.assertEqual({"one": tree.digest(b"mine")}, tree.contents(b.folder))
        self.restart(b, "send-receive")
        self.wait_equal(30)
        self.assertEqual("theirs", (b.folder / "one").read_text())


if __name__ == "__main__":
    e2e_case.main()
