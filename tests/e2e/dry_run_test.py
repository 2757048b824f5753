"""`--dry-run` of `join` and `folder add` changes nothing, and the real command does as foretold."""
import os
import shutil
import time

import e2e_case
from farm import tree


def write(path, text, hours_ago):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    os.utime(path, (time.time() - 3600 * hours_ago,) * 2)


class DryRun(e2e_case.ClusterTest):
    nodes = 1
    many_files = True

    def drift_apart(self, synced, copy):
        first = self.farm.nodes[0]
        for name in ("a/equal", "older", "newer", "deleted"):
            write(synced / name, "before", 5)
            first.command("wait", synced / name)
        shutil.copytree(
            synced, copy, ignore=shutil.ignore_patterns(".syncline"), dirs_exist_ok=True
        )
        (synced / "deleted").unlink()
        for name in ("older", "incoming"):
            write(synced / name, "cluster", 0)
            first.command("wait", synced / name)
        e2e_case.wait_until(
            lambda: first.status()["totals"]["files"] == 4,
            "the deletion is seen",
            self.deadline(20),
        )
        write(copy / "a/added", "copy", 9)
        write(copy / "newer", "copy", -1)

    def assert_foretold(self, preview):
        self.assertEqual(
            {
                "equal": ["a/equal"],
                "added": ["a/added"],
                "newer": ["newer"],
                "older": ["older"],
                "deleted": ["deleted"],
                "held": [],
                "incoming": [],
                "maybe_deleted": [],
            },
            {outcome: group["paths"] for outcome, group in preview.items()},
        )
        self.assertEqual((1, 7), (preview["incoming"]["files"], preview["incoming"]["bytes"]))

    def assert_came_true(self, *folders):
        texts = {
            "a/equal": b"before",
            "a/added": b"copy",
            "newer": b"copy",
            "older": b"cluster",
            "incoming": b"cluster",
        }
        expected = {path: tree.digest(text) for path, text in texts.items()}
        first = self.farm.nodes[0]
        e2e_case.wait_until(
            lambda: all(tree.snapshot(folder) == tree.snapshot(folders[0]) for folder in folders)
            and {conflict["path"] for conflict in first.conflicts()}
            == {"older", "newer", "deleted"},
            lambda: f"the folders are equal, with three conflicts: {first.conflicts()}",
            self.deadline(30),
        )
        self.assertEqual(expected, tree.contents(folders[0]))

    def assert_asks(self, done, path):
        self.assertEqual(1, done.returncode)
        self.assertRegex(
            done.stdout + done.stderr,
            f"(?s)has 1 file that would replace .*:\n  {path}\n.*add --yes",
        )

    def test_a_copy_joins_at_once_unless_it_would_bring_back_a_deleted_file(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        self.drift_apart(first.folder, second.folder)
        (second.folder / "newer").unlink()
        join = ("join", first.invite(), second.folder, *second._addresses())
        write(second.folder / "deleted", "from a fresh checkout", -1)
        self.assert_asks(second.cli(*join), "deleted")
        (second.folder / "deleted").unlink()
        (second.folder / "newer").mkdir()
        self.assert_asks(second.cli(*join), "newer")
        (second.folder / "newer").rmdir()
        second.command(*join)

    def test_join(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        self.drift_apart(first.folder, second.folder)
        token, before = first.invite(), tree.snapshot(second.folder)
        dry_run = ("join", token, second.folder, "--dry-run")
        self.assert_foretold(second.json(*dry_run, *second._addresses()))
        self.assertIn(
            "1 file (4 B) would be copied to all servers: only here\n  a/added\n",
            second.command(*dry_run, *second._addresses()),
        )
        self.assert_refused(second.cli(*dry_run, "--name", "web1"), 1, "already exists")
        self.assert_asks(
            second.cli("join", "-", second.folder, *second._addresses(), input=token), "newer"
        )
        self.assertEqual(before, tree.snapshot(second.folder))
        self.assertFalse(second.home.exists() or (second.folder / ".syncline").exists())
        self.assertEqual([], first.status()["peers"])
        second.join(token)
        second.start()
        self.assert_came_true(first.folder, second.folder)

    def test_folder_add(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        synced, copy = (node.folder.with_name("media") for node in self.farm.nodes)
        synced.mkdir()
        first.command("folder", "add", synced)
        self.drift_apart(synced, copy)
        second.join(first.invite())
        second.start()
        self.farm.wait_linked(self.deadline(30))
        dry_run = ("folder", "add", copy, "--dry-run")
        self.assert_foretold(second.json(*dry_run))
        self.assertEqual(
            ["deleted", "older"], second.json(*dry_run, "--mode", "send-only")["held"]["paths"]
        )
        self.assertEqual(4, second.json(*dry_run, "--mode", "receive-only")["held"]["files"])
        self.assert_asks(second.cli("folder", "add", copy), "newer")
        self.assertFalse((copy / ".syncline").exists())
        second.command("folder", "add", copy, "--yes")
        self.assert_came_true(synced, copy)

    def check_out(self, folder, hours_ago):
        """Writes what a checkout of the application puts into the folder. Returns the paths."""
        files = {
            ".gitkeep": "",
            "a/index.php": "<?php",
            "large": "0123456789" * 7_000_000,
            "logo": "same size",
        }
        for name, text in files.items():
            write(folder / name, text, hours_ago)
        (folder / "link").symlink_to("large")
        os.utime(folder / "link", (time.time() - 3600 * hours_ago,) * 2, follow_symlinks=False)
        return sorted([*files, "link"])

    def assert_stops_only_for_other_bytes(self, node, synced, copy, command):
        self.check_out(synced, 5)
        self.farm.nodes[0].command("wait", synced, "--nodes", "1", "--timeout", "50s")
        paths = self.check_out(copy, -1)
        write(copy / "logo", "SAME SIZE", -1)
        e2e_case.wait_until(
            lambda: not node.json(*command, "--dry-run")["added"]["files"],
            "the cluster's versions are known",
            self.deadline(30),
        )
        self.assert_asks(node.cli(*command), "logo")
        write(copy / "logo", "same size", 9)
        (synced / "a/index.php").chmod(0o600)
        self.farm.nodes[0].command("wait", synced / "a/index.php", "--nodes", "1")
        self.assertEqual(paths, node.json(*command, "--dry-run")["equal"]["paths"])
        self.assertGreater(
            (copy / "a/index.php").stat().st_mtime, time.time(), "nothing was changed so far"
        )
        node.command(*command)
        if not node.running():
            node.start()
        e2e_case.wait_until(
            lambda: tree.snapshot(copy) == tree.snapshot(synced),
            "the folders are equal",
            self.deadline(60),
        )
        self.assertEqual(
            0o600, (copy / "a/index.php").stat().st_mode & 0o777, "the cluster's mode wins"
        )

    def test_join_stops_only_for_other_bytes(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        self.assert_stops_only_for_other_bytes(
            second,
            first.folder,
            second.folder,
            ("join", first.invite(), second.folder, *second._addresses()),
        )

    def test_folder_add_stops_only_for_other_bytes(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        synced, copy = (node.folder.with_name("media") for node in self.farm.nodes)
        synced.mkdir()
        first.command("folder", "add", synced)
        second.join(first.invite())
        second.start()
        self.farm.wait_linked(self.deadline(30))
        self.assert_stops_only_for_other_bytes(second, synced, copy, ("folder", "add", copy))

    def test_more_files_than_fit_one_query(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        for i in range(6000):
            (second.folder / f"{i:0200}").touch()
        (second.folder / ".synclineignore").write_text("*7\n")
        for preview in (
            second.json("join", first.invite(), second.folder, "--dry-run", "--name", "x"),
            first.json("folder", "add", second.folder, "--dry-run", "--name", "x"),
        ):
            self.assertEqual(5401, preview["added"]["files"])


if __name__ == "__main__":
    e2e_case.main()
