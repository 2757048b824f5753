#!/usr/bin/env python3
"""history, restore, rewind, purge and the mass-change alarm, on real nodes."""
import datetime
import json
import os
import re
import shlex
import shutil
import sys

import e2e_case
import needs
from e2e_case import tree, wait_until
from farm.clock import mark
from terminal import Terminal, confirmed

sys.path.insert(0, str(e2e_case.ROOT / "tests" / "bench"))
import history_drills as drills  # noqa: E402  (the path is set above)
from history_drills import alarms, configure  # noqa: E402


def kept_files(node):
    return list((node.store() / "history").glob("*/*"))


class HistoryTest(e2e_case.ClusterTest):
    many_files = True

    def write(self, node, files):
        for path, text in files.items():
            (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / path).write_text(text)
        self.wait_equal()

    def expect(self, files):
        wanted = {path: tree.digest(text.encode()) for path, text in files.items()}
        self.wait_equal(also=lambda: tree.contents(self.farm.nodes[0].folder) == wanted)

    def until(self, condition, what):
        wait_until(condition, what, self.deadline(30))

    def test_one_file_comes_back_and_is_purged(self):
        one, two, three = self.farm.nodes
        (one.folder / "private").mkdir(0o700)
        e2e_case.cluster.give_to_site(one.folder / "private")  # one of root's would not be synced
        self.write(one, {"private/a.txt": "first", "b.jpg": "image"})
        then = mark()
        self.write(two, {"private/a.txt": "second"})
        shutil.rmtree(one.folder / "private")
        (one.folder / "b.jpg").unlink()
        self.expect({})
        second, first = one.json("history", "private/a.txt")["versions"]
        facts = ("node", "size", "replaced_on", "replaced_by", "kept_on")
        self.assertEqual(["web1", 5, "web2", "file", ["web1", "web3"]], [first[f] for f in facts])
        self.assertEqual(
            ["web2", 6, "web1", "deleted", ["web2", "web3"]], [second[f] for f in facts]
        )
        self.assertIn(first["id"], three.command("history", three.folder / "private/a.txt"))
        self.assertIn("history since", one.command("status", "--verbose"))
        self.until(lambda: len(kept_files(three)) == 3, "the files are in history/")
        self.assertEqual({0o100600}, {path.stat().st_mode for path in kept_files(three)})

        self.assertIn("would do: 2 files restored", one.command("restore", "*", "--dry-run"))
        one.command("restore", "*.txt")
        self.expect({"private/a.txt": "second"})
        self.assertEqual(0o40700, (two.folder / "private").stat().st_mode)
        two.command("restore", "private/a.txt", "--at", then, "--as", "old/a.txt", "--yes")
        three.command("restore", "private/a.txt", "--version", first["id"][:8])
        self.expect({"private/a.txt": "first", "old/a.txt": "first"})
        self.assert_refused(one.cli("restore", "b.jpg", "--version", "zz"), 1, "syncline history")
        self.assert_refused(one.cli("restore", "b.jpg", "--as", "c.jpg"), 2, "--at")
        self.assert_refused(one.cli("history"), 2, "PATH")

        three.stop()
        shutil.rmtree(one.folder / "private")
        self.until(lambda: not (two.folder / "private").exists(), "the deletion has arrived")
        self.assert_refused(one.cli("history", "purge", "private"), 1, "--yes")
        self.until(
            lambda: sum(peer["linked"] for peer in one.status()["peers"]) == 1, "web3 is missed"
        )
        self.assert_refused(
            one.cli("history", "purge", "private", "--yes"), 1, "not erased yet on web3"
        )
        three.start()
        self.expect({"old/a.txt": "first"})
        self.until(
            lambda: [len(kept_files(node)) for node in self.farm.nodes] == [0, 1, 1],
            "only b.jpg is kept",
        )
        self.assertEqual([], three.json("history", "private/a.txt")["versions"])

    def test_what_a_scan_has_found_is_listed_with_the_time_of_that_scan(self):
        """Its own date may be anything. After a power loss it is in 1970."""
        one, two, _ = self.farm.nodes
        one.stop()
        (one.folder / "a").write_text("a")
        then = datetime.datetime.fromisoformat(mark())
        one.start()
        self.expect({"a": "a"})
        (version,) = two.json("history", "a")["versions"]
        self.assertGreater(datetime.datetime.fromisoformat(version["time"]), then)

    def test_deleted_leaves_out_the_copy_of_a_joining_server(self):
        one = self.farm.nodes[0]
        self.write(one, {"a.jpg": "photo"})
        newcomer = self.farm.new_node()
        (newcomer.folder / "a.jpg").write_text("photo")
        newcomer.join(one.invite())
        for node in self.farm.nodes[:-1]:  # so that it publishes its copy before it hears of ours
            node.kill9()
        newcomer.start()
        self.until(lambda: newcomer.cli("bootstrap").returncode == 0, "it waits for nobody")
        self.until(
            lambda: newcomer.cli("wait", "a.jpg", "--nodes", "1").returncode == 0,
            "it has read its copy",
        )
        for node in self.farm.nodes[:-1]:
            node.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal(also=lambda: len(one.json("history", "a.jpg")["versions"]) > 1)
        (one.folder / "a.jpg").unlink()
        self.expect({})
        self.assertEqual(
            [("a.jpg", False)], [(e["path"], e["replaced"]) for e in one.json("deleted")]
        )

    def test_all_commands_take_the_same_paths(self):
        one = self.farm.nodes[0]
        self.write(one, {"d/a": "a"})
        then = mark()
        (one.folder / "d/a").unlink()
        self.expect({})
        for path in ("d/a", "./d/a", "uploads/d/a", one.folder / "d/a"):
            self.assertEqual(1, len(one.json("history", path)["versions"]), path)
            self.assertEqual(["d/a"], [e["path"] for e in one.json("deleted", path)], path)
            for command in (["restore"], ["restore", "--at", then], ["rewind", "--to", then]):
                self.assertEqual(
                    1, one.json(*command, path, "--dry-run")["restored"], (command, path)
                )
        for pattern in (".", "uploads", "uploads/d/*", one.folder):
            self.assertEqual(1, one.json("restore", pattern, "--dry-run")["restored"], pattern)
        one.command("restore", "d/a", "--at", then, "--as", "uploads/uploads/d/a")
        self.expect({"uploads/d/a": "a"})
        self.assert_refused(one.cli("history", "purge", "uploads/d/a", "--yes"), 1, "is ambiguous")
        self.assertTrue(one.json("history", "./uploads/d/a")["versions"][0]["live"])

    def test_deleted_and_previews_list_everything(self):
        one, two, _ = self.farm.nodes
        pictures = [f"2026/{n:04}.jpg" for n in range(2100)]
        self.write(one, {**dict.fromkeys(pictures, ""), "a.pdf": "first", "b.pdf": "b"})
        then = mark()
        (one.folder / "b.pdf").chmod(0o600)
        self.write(two, {"a.pdf": "second"})
        later = mark()
        shutil.rmtree(one.folder / "2026")
        self.expect({"a.pdf": "second", "b.pdf": "b"})
        self.assertEqual(pictures, sorted(e["path"] for e in two.json("deleted", "--since", later)))
        (replaced,) = one.json("deleted", "*.pdf")
        self.assertIn(
            f"web2  replaced   5 B  {replaced['id']}  a.pdf",
            one.command("deleted", "--since", then),
        )
        self.assert_refused(one.cli("deleted", "[a"), 1, "pattern")

        rewind = ("rewind", "uploads", "--to", then)
        self.assertEqual(
            [*pictures, "a.pdf", "b.pdf"],
            [c["path"] for c in one.json(*rewind, "--dry-run")["changes"]],
        )
        self.assertEqual(2100, one.command(*rewind, "--dry-run").count(".jpg: back\n"))
        self.assertIn("and 2,092 more; --dry-run lists all", one.cli(*rewind).stdout)
        one.command("restore", "a.pdf", "--version", replaced["id"])
        self.assertEqual([len("second")], [e["size"] for e in one.json("deleted", "*.pdf")])

    def test_rewind_asks_keeps_uploads_and_can_be_rewound(self):
        one, two, _ = self.farm.nodes
        good = {"a": "a", "d/b": "b", "d/c": "c"}
        self.write(one, good)
        then = mark()
        shutil.rmtree(one.folder / "d")
        bad = {"a": "encrypted", "new": "upload"}
        self.write(one, bad)
        later = mark()
        self.assert_refused(one.cli("rewind", "uploads", "--to", "1d ago"), 1, "earliest")
        self.assert_refused(one.cli("rewind", "uploads", "--to", "noon"), 2, "5 minutes ago")
        unconfirmed = one.cli("rewind", "uploads", "--to", then)
        self.assert_refused(unconfirmed, 1, "--yes")
        self.assertIn("2 files restored, 1 reverted, 0 removed", unconfirmed.stdout)
        self.expect(bad)

        # A time of today, in a zone where it is about noon.
        utc = datetime.datetime.fromisoformat(then)
        confirmed(
            self,
            one,
            "rewind",
            "uploads/d",
            "--to",
            utc.strftime("12:%M:%S.%f"),
            env={**os.environ, "TZ": f"ZONE{utc.hour - 12}"},
        )
        self.expect({**good, **bad})
        newcomer = self.farm.new_node()  # has no history of its own
        newcomer.join(one.invite())
        newcomer.start()
        self.farm.wait_linked()
        self.assertEqual(["a"], [e["path"] for e in newcomer.json("deleted")])
        self.assertEqual(1, newcomer.json("rewind", newcomer.folder, "--to", then, "--yes")["kept"])
        self.expect({**good, "new": "upload"})
        two.command("rewind", "uploads", "--to", later, "--remove-new", "--yes")
        self.expect(bad)
        self.assertEqual([], one.conflicts())

    def test_a_rewind_during_an_import_undoes_the_deletions_of_the_last_seconds(self):
        one, two, _ = self.farm.nodes
        old = {f"old/{n}": f"file {n}" for n in range(60)}
        self.write(one, old)
        one.command("config", "set", "upload", "1 MiB/s")
        (one.folder / "import").mkdir()
        for number in range(100):
            (one.folder / f"import/{number}").write_bytes(os.urandom(50_000))
        self.until(lambda: any(two.folder.glob("import/*")), "the import is on its way")
        then = mark()
        for path in old:
            (one.folder / path).unlink()
        rewind = ("rewind", "uploads/old", "--to", then, "--yes")
        self.until(lambda: two.cli(*rewind).returncode == 0, "a rewind says that it is done")
        self.assertEqual(old, {path: (two.folder / path).read_text() for path in old})
        self.wait_equal()
        self.assertEqual(old, {path: (one.folder / path).read_text() for path in old})

    def test_modes_of_directories_come_back_but_not_those_of_a_new_members_copy(self):
        needs.root()  # see "The permissions of a directory arrive late" in tests/sim/KNOWN.md
        one = self.farm.nodes[0]
        # Made outside the folder, because a chown inside could be recorded after the mark.
        draft = self.farm.directory / "d"
        draft.mkdir()
        e2e_case.cluster.give_to_site(draft)  # with mode 700, one of root's would not be synced
        draft.rename(one.folder / "d")
        self.write(one, {"d/a": "a"})
        then = mark()
        self.write(one, {"b": "b", "d/b": "b"})  # new versions of both directories
        newcomer = self.farm.new_node()
        (newcomer.folder / "d").mkdir(0o711)
        newcomer.folder.chmod(0o711)
        newcomer.join(one.invite())
        newcomer.start()
        self.farm.wait_linked()
        self.wait_equal()
        self.assertEqual([], one.json("rewind", "uploads", "--to", then, "--dry-run")["changes"])

        def have_mode(mode):
            return all(
                (node.folder / path).stat().st_mode & 0o777 == mode
                for node in self.farm.nodes
                for path in (".", "d")
            )

        for path in (".", "d"):
            (one.folder / path).chmod(0o700)
        self.until(lambda: have_mode(0o700), "the new modes have arrived")
        output = one.command("rewind", "uploads", "--to", then, "--yes")
        self.assertIn("d/: mode 700 reverted to 755", output)
        self.until(lambda: have_mode(0o755), "the old modes are back")

    def test_a_copy_needs_a_free_name_and_an_original(self):
        one = self.farm.nodes[0]
        self.write(one, {"private/secret": "s", "public/a": "a"})
        then = mark()
        self.write(one, {"new": "n"})
        self.assert_refused(
            one.cli("restore", "private", "--at", then, "--as", "public"), 1, "already exists"
        )
        missing = one.cli("restore", "new", "--at", then, "--as", "old")
        self.assertEqual(1, missing.returncode)
        self.assertIn("did not exist at that time", missing.stdout)
        self.expect({"private/secret": "s", "public/a": "a", "new": "n"})

    def test_restore_takes_paths_directories_and_patterns(self):
        one = self.farm.nodes[0]
        files = {
            "a.jpg": "a",
            "d/b.jpg": "b",
            "d/c.pdf": "c",
            "e/f.pdf": "f",
            "g.txt": "g",
            "h.css": "h",
        }
        self.write(one, files)
        then = mark()
        for path in ("a.jpg", "e/f.pdf", "g.txt"):
            (one.folder / path).unlink()
        shutil.rmtree(one.folder / "d")
        self.write(one, {"h.css": "changed"})
        self.assertEqual(6, len(one.json("deleted", "--since", "5 minutes ago")))

        self.say("arguments that overlap")
        for options in (["--dry-run"], []):
            self.assertEqual(3, one.json("restore", "d", "*.pdf", "d/b.jpg", *options)["restored"])
        self.say("one that fails stops no other")
        done = one.cli("restore", "h.css", "a.jpg", "--json")
        self.assert_refused(done, 1, "h.css", "--at")
        reply = json.loads(done.stdout)
        self.assertEqual((1, False), (reply["restored"], reply["complete"]))
        self.assertIn("h.css", reply["left"][0]["cause"])
        del files["g.txt"]
        self.write(one, {"new.css": "new"})
        self.expect({**files, "h.css": "changed", "new.css": "new"})
        self.say("a pattern and a time")
        self.assertEqual(1, one.json("restore", "*.css", "--at", then)["reverted"])
        self.expect({**files, "new.css": "new"})
        self.assert_refused(one.cli("restore", "*.png", "--at", then), 1, "*.png")
        self.assert_refused(one.cli("restore", "new.css", "--at", then), 1, "nothing to restore")
        self.assert_refused(
            one.cli("restore", "*.txt", "--at", then, "--as", "x"), 1, "not a pattern"
        )
        self.assert_refused(
            one.cli("restore", "a.jpg", "g.txt", "--version", "abcd"), 2, "one path"
        )

    def test_restore_takes_known_paths_literally(self):
        one = self.farm.nodes[0]
        files = {"v": "1", "x\nv": "2", "d/v": "3"}
        self.write(one, files)
        for path in files:
            (one.folder / path).unlink()
        self.expect({})
        for path in ("v", "x\nv", "./d/v"):
            self.assertEqual(1, one.json("restore", path)["restored"], path)
        self.expect(files)

    def test_rewind_survives_kill_9_of_two_nodes(self):
        self.say(drills.rewind(self.farm, files=2500, size=500, kill=True))

    def test_the_alarm_holds_until_a_verdict(self):
        one, two, three = self.farm.nodes
        configure(self.farm, mass_change='"hold"', mass_change_files=10)
        files = {f"d/{n}": f"file {n:03}" * 20 for n in range(60)}
        self.write(one, files)

        def delete_all():
            shutil.rmtree(one.folder / "d")
            self.until(lambda: all(map(alarms, self.farm.nodes)), "every node shows the alarm")
            self.until(
                lambda: all(drills.folder(n)["files"] == 0 for n in self.farm.nodes),
                "every node knows of all deletions",
            )

        self.assert_refused(two.cli("approve"), 1, "no mass change")
        delete_all()
        self.assertIn("mass change: web1", two.command("status"))
        self.assertIn('syncline_folder_mass_changes{folder="uploads"} 1', two.http("/metrics")[1])
        self.until(lambda: "mass change: web1" in two.log.read_text(), "the alarm is logged")
        self.until(lambda: "mass_change" in two.command("events"), "the alarm is an event")
        two.kill9()
        two.start()
        self.farm.wait_linked()
        self.assertGreater(len(tree.contents(two.folder)), 40)
        self.assertEqual(60, one.json("reject", "--yes")["restored"])
        self.expect(files)
        self.until(lambda: not any(map(alarms, self.farm.nodes)), "the alarm is over")

        self.say("a rewind to its start ends the alarm, too")
        delete_all()
        two.command("rewind", "uploads", "--to", alarms(two)[0]["since"], "--yes")
        self.expect(files)
        self.until(lambda: not any(map(alarms, self.farm.nodes)), "the alarm is over")

        delete_all()
        three.command("approve")
        self.expect({})

    def test_over_the_quota_is_one_problem_and_reject_removes_new_files(self):
        one, two, _ = self.farm.nodes
        files = {f"{n}.jpg": f"image {n}" for n in range(5)}
        self.write(one, files)
        configure(
            self.farm, max_disk_percent=0, mass_change='"off"'
        )  # a restart makes all files old
        for path in files:
            (one.folder / f"{path}.locked").write_text(f"noise {path}")
            (one.folder / path).unlink()
        self.until(
            lambda: all(
                [(a["files"], a["over_quota"]) for a in alarms(each)] == [(5, True)]
                for each in self.farm.nodes
            ),
            "every node counts all files",
        )
        self.assertEqual(1, two.command("status").count("mass change"))
        self.assertIn("has enough disk space", two.command("reject", "--dry-run"))
        self.write(two, {"upload": "honest"})
        self.assertIn("5 files restored", two.command("reject", "--remove-new", "--yes"))
        self.expect({**files, "upload": "honest"})
        self.until(lambda: not any(map(alarms, self.farm.nodes)), "the alarm is over")

    def test_the_alarm_names_the_directory_of_rotated_backups_and_its_ignore_line(self):
        one, two, _ = self.farm.nodes
        backups = "plugin/[nightly] backups"
        self.write(one, {"2026/a.jpg": "photo", f"{backups}/monday/site.zip": "backup" * 1000})
        configure(self.farm, max_disk_percent=0)  # a restart makes all files old
        self.write(one, {"2026/a.jpg": "cropped", f"{backups}/tuesday/site.zip": "newer" * 1000})
        shutil.rmtree(one.folder / backups / "monday")
        for node in (one, two):
            self.until(
                lambda: f"are from {backups}/. If" in node.cli("status").stdout, "status names it"
            )
        doctor = " ".join(two.cli("doctor").stdout.split())
        two.command(*shlex.split(re.search("`syncline (ignore add .*?)`", doctor)[1]))
        self.until(
            lambda: all(node.status()["folders"][0]["rules"] == 1 for node in self.farm.nodes),
            "the rule counts",
        )
        two.command("approve")
        (one.folder / backups / "wednesday.zip").write_text("newest")
        (one.folder / "plugin/upload").write_text("synced")
        one.command("wait", "plugin/upload")
        self.assertFalse((two.folder / backups / "wednesday.zip").exists())
        self.until(lambda: not any(map(alarms, self.farm.nodes)), "the alarm is over")

    def test_paths_are_not_mistaken(self):
        one = self.farm.nodes[0]
        self.write(one, {"p[1].jpg": "meant", "p1.jpg": "other"})
        for path in one.folder.glob("*.jpg"):
            path.unlink()
        self.expect({})
        self.assert_refused(one.cli("history", "purge", "media/p1.jpg", "--yes"), 1, "knows no")
        one.command("restore", one.folder / "p[1].jpg")
        self.expect({"p[1].jpg": "meant"})
        one.command("restore", "p[0-9].jpg")
        self.expect({"p[1].jpg": "meant", "p1.jpg": "other"})

    def damage(self, node, paths):
        """Overwrites the files, and waits until every node has every report of the alarm."""
        self.write(node, {path: f"bad {path}".ljust(100) for path in paths})
        self.until(
            lambda: all(
                node.name in [alarm["node"] for alarm in alarms(each)] for each in self.farm.nodes
            ),
            "every node shows the alarm",
        )
        for each in self.farm.nodes:
            self.write(each, {"barrier": each.name})

    def test_no_chmod_hides_damage(self):
        one, two, _ = self.farm.nodes
        configure(self.farm, mass_change_files=10)
        files = {f"f{n}": str(n).ljust(100) for n in range(20)}
        self.write(one, files)

        def chmod(node, mode):
            for path in files:
                (node.folder / path).chmod(mode)
            self.wait_equal(
                also=lambda: all(
                    (each.folder / path).stat().st_mode & 0o777 == mode
                    for each in self.farm.nodes
                    for path in files
                )
            )

        chmod(one, 0o640)
        self.damage(one, files)
        chmod(two, 0o664)
        self.write(two, {"f0": "fixed"})
        done = two.cli("reject", "--yes")
        self.assert_refused(done, 1, "may not have been restored")
        self.assertRegex(done.stdout, "(?s)19 reverted.*still damaged: 1 .*f0: another server")
        self.expect({**files, "f0": "fixed", "barrier": "web3"})

    def test_a_verdict_is_about_one_alarm(self):
        one, two, three = self.farm.nodes
        configure(self.farm, mass_change_files=10)
        first, second = ({f"{d}{n}": f"{d}{n}".ljust(100) for n in range(12)} for d in "ab")
        self.write(three, {**first, **second})
        self.damage(one, first)
        asking = Terminal(self, three, "reject")
        self.assertIn("changes of web1 in uploads", asking.await_question())
        self.damage(two, second)
        self.assert_refused(three.cli("approve"), 1, "--server web1", "--server web2")
        self.assert_refused(three.cli("reject", "--yes"), 1, "--server")
        three.command("approve", "--server", "web1")
        self.until(lambda: [a["node"] for a in alarms(three)] == ["web2"], "one alarm stays")
        self.assertIn("no mass change of web1", asking.answer("y").stderr)
        done = Terminal(self, three, "reject", "--server", "web2").answer("y")
        self.assert_refused(done, 1, "may not have been restored")
        self.assertRegex(done.stdout, r"(?s)INCOMPLETE.*still damaged: 1 .*barrier: another server")
        self.assertNotIn("cannot", done.stdout)
        self.assertEqual(second, {path: (three.folder / path).read_text() for path in second})


if __name__ == "__main__":
    e2e_case.main()
