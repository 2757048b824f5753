"""Two nodes edit one file while the link is cut: one wins everywhere, the other is listed
everywhere and restorable.
"""
import os
import re
import shlex

import e2e_case
from farm import tree


class Conflicts(e2e_case.ClusterTest):
    links_can_be_cut = True

    def edit_apart(self, path, first_text, third_text):
        """Node 1 and then node 3 write `path` while node 1 is cut off. None deletes."""
        first, second, third = self.farm.nodes
        self.farm.isolate(first)
        for node, text in ((first, first_text), (third, third_text)):
            if text is None:
                os.unlink(node.folder / path)
            else:
                (node.folder / path).write_text(text)
            self.noticed(node, path, text)
        e2e_case.wait_until(
            lambda: self.read(second, path) == third_text,
            "node 2 follows node 3",
            self.deadline(20),
        )
        self.farm.reunite(first)

    def noticed(self, node, path, text):
        """`wait` is about what is on the disk when it is called: when it returns, the node knows of
        the write.
        """
        if text is not None:
            node.command("wait", path, "--nodes", "1")

    def read(self, node, path):
        try:
            return (node.folder / path).read_text()
        except FileNotFoundError:
            return None

    def wait_conflicts(self, count):
        def all_have():
            return all(len(node.conflicts()) == count for node in self.farm.nodes)

        e2e_case.wait_until(
            all_have,
            lambda: f"{count} conflicts on each: {[n.conflicts() for n in self.farm.nodes]}",
            self.deadline(30),
        )
        self.wait_equal(30)
        self.assertEqual(
            1,
            len({tuple(c["id"] for c in node.conflicts()) for node in self.farm.nodes}),
            "the same ids",
        )
        return self.farm.nodes[1].conflicts()

    def test_listed_everywhere_and_restored(self):
        first, second, third = self.farm.nodes
        (first.folder / "page.html").write_text("old\n")
        self.wait_equal(30)
        self.edit_apart("page.html", "by node 1\n", "by node 3, later\n")
        (conflict,) = self.wait_conflicts(1)
        self.assertEqual("page.html", conflict["path"])
        self.assertEqual(("web3", "web1"), (conflict["winner"]["node"], conflict["loser"]["node"]))
        self.assertEqual(len("by node 1\n"), conflict["loser"]["size"])
        self.assertEqual("by node 3, later\n", self.read(first, "page.html"))

        shown = second.command("conflicts", "show", conflict["id"])
        self.assertIn("page.html", shown)
        second.command("conflicts", "restore", conflict["id"], "--as", "page-1.html")
        e2e_case.wait_until(
            lambda: not any(node.conflicts() for node in self.farm.nodes),
            "resolved everywhere",
            self.deadline(20),
        )
        self.wait_equal(30)
        for node in self.farm.nodes:
            self.assertEqual("by node 1\n", self.read(node, "page-1.html"))
            self.assertEqual("by node 3, later\n", self.read(node, "page.html"))

    def test_a_bare_name_stays_beside_the_original(self):
        first, second, _ = self.farm.nodes
        (first.folder / "private").mkdir(0o700)
        e2e_case.cluster.give_to_site(first.folder / "private")
        self.wait_equal(30)
        for number, (directory, typed, expected) in enumerate(
            (
                ("/", "a.txt", "private/a.txt"),
                (second.folder, "b.txt", "private/b.txt"),
                (second.folder, "./c.txt", "c.txt"),
            )
        ):
            self.edit_apart("private/offer.txt", f"loses {number}", f"wins {number}")
            (conflict,) = self.wait_conflicts(1)
            consent, warning = [], ""
            if not expected.startswith("private/"):
                consent = ["--yes"]
                warning = (
                    "private files may become public: "
                    "private/ has mode 700, which does not protect the copy\n"
                )
            self.assertEqual(
                f"{warning}restored {expected}\n",
                second.command(
                    "conflicts", "restore", conflict["id"], "--as", typed, *consent, cwd=directory
                ),
            )
            self.wait_conflicts(0)
            self.assertEqual(f"loses {number}", self.read(first, expected))
        version = second.json("history", "private/offer.txt")["versions"][0]["id"]
        second.command(
            "restore", "private/offer.txt", "--version", version, "--as", "d.txt", cwd=second.folder
        )
        self.wait_equal(30, also=(first.folder / "private/d.txt").exists)
        self.assertEqual([".syncline", "c.txt", "private"], sorted(os.listdir(first.folder)))

    def test_restored_in_place(self):
        first, second, third = self.farm.nodes
        (first.folder / "a").write_text("old")
        self.wait_equal(30)
        self.edit_apart("a", "first", "third")
        (conflict,) = self.wait_conflicts(1)
        third.command("conflicts", "restore", conflict["id"])
        e2e_case.wait_until(
            lambda: all(self.read(node, "a") == "first" for node in self.farm.nodes),
            "the loser is live everywhere",
            self.deadline(20),
        )
        e2e_case.wait_until(
            lambda: not any(node.conflicts() for node in self.farm.nodes),
            "no conflict is left",
            self.deadline(20),
        )

    def test_named_by_its_path(self):
        first, second, third = self.farm.nodes
        self.edit_apart("page.html", "first\n", "third\n")
        (conflict,) = self.wait_conflicts(1)
        e2e_case.wait_until(
            lambda: second.json("conflicts", "show", conflict["id"])["loser_file"],
            "web2 has the loser",
            self.deadline(20),
        )
        for path in (
            "page.html",
            "uploads/page.html",
            second.folder / "page.html",
            conflict["id"][:6],
        ):
            self.assertIn("+first\n", second.command("conflicts", "diff", path))
        self.assertIn(
            "+first\n", second.cli("conflicts", "diff", "./page.html", cwd=second.folder).stdout
        )
        for path in ("age.html", self.farm.directory / "page.html"):
            self.assert_refused(second.cli("conflicts", "restore", path), 1, "no open conflict")
        # A path without a conflict is not taken for the first digits of an ID.
        lookalike = second.folder / conflict["id"][:2]
        lookalike.mkdir()
        self.assert_refused(second.cli("conflicts", "drop", lookalike.name), 1, "no open conflict")
        lookalike.rmdir()

        self.edit_apart("page.html", "first again\n", "third again\n")
        ids = [each["id"] for each in self.wait_conflicts(2)]
        self.assert_refused(second.cli("conflicts", "restore", "page.html"), 1, *ids)
        second.command("conflicts", "drop", next(each for each in ids if each != conflict["id"]))
        second.command("conflicts", "restore", "page.html")
        self.wait_conflicts(0)
        self.assertEqual("first\n", self.read(third, "page.html"))

    def test_a_whole_id_counts_only_in_the_named_folder(self):
        second = self.farm.nodes[1]
        self.edit_apart("page.html", "first\n", "third\n")
        (conflict,) = self.wait_conflicts(1)
        media = self.farm.directory / "media"
        media.mkdir()
        second.command("folder", "add", media)
        self.assert_refused(
            second.cli("conflicts", "drop", conflict["id"], "--folder", "media"),
            1,
            "no open conflict",
        )
        self.assertEqual([conflict["id"]], [each["id"] for each in second.conflicts()])
        second.command("conflicts", "drop", conflict["id"], "--folder", conflict["folder"])
        self.assertEqual([], second.conflicts())

    def test_the_advice_about_a_shared_log_ends_its_conflicts(self):
        first, second, _ = self.farm.nodes
        log = "php [1].log"
        self.edit_apart("page.html", "first", "third")
        self.wait_conflicts(1)
        for count in range(1, 5):
            self.assertNotIn("syncline ignore", second.cli("status").stdout)
            self.edit_apart(log, f"first {count}", f"third {count}")
            self.wait_conflicts(1 + min(count, 3))
        advice = e2e_case.wait_until(
            lambda: re.search(
                r"on [^:]*web2[^:]*: .*run `syncline (ignore add .*?)`, "
                r"and then `syncline (.*?)`",
                second.cli("status").stdout,
            ),
            lambda: "status names the log: " + second.cli("status").stdout,
            self.deadline(20),
        )
        second.command(*shlex.split(advice[1]))
        self.assertEqual("dropped 3 conflicts\n", second.command(*shlex.split(advice[2])))
        self.assertEqual(["page.html"], [conflict["path"] for conflict in self.wait_conflicts(1)])
        e2e_case.wait_until(
            lambda: "ignore" in first.cli("explain", log).stdout and not first.status()["problems"],
            "the log is ignored, and no problem is left",
            self.deadline(20),
        )

    def test_survives_restart_and_is_dropped(self):
        first, second, third = self.farm.nodes
        self.edit_apart("b", "first", "third")
        (conflict,) = self.wait_conflicts(1)
        for node in self.farm.nodes:
            node.kill9()
        for node in self.farm.nodes:
            node.start()
        self.farm.wait_linked(self.deadline(30))
        self.assertEqual([conflict["id"]], [c["id"] for c in first.conflicts()])
        self.assert_refused(first.cli("conflicts", "show", "ffff0000ffff"), 1, "ffff0000ffff")
        first.command("conflicts", "drop", conflict["id"])
        self.wait_conflicts(0)
        self.assertEqual("third", self.read(second, "b"))

    def test_an_edit_that_loses_to_a_delete(self):
        first, second, third = self.farm.nodes
        (first.folder / "c").write_text("old")
        self.wait_equal(30)
        self.edit_apart("c", "edited", None)
        (conflict,) = self.wait_conflicts(1)
        self.assertIsNone(self.read(first, "c"))
        second.command("conflicts", "restore", conflict["id"])
        e2e_case.wait_until(
            lambda: all(self.read(node, "c") == "edited" for node in self.farm.nodes),
            "the edit is live again",
            self.deadline(20),
        )

    def test_equal_edits_are_no_conflict(self):
        first, second, third = self.farm.nodes
        self.farm.isolate(first)
        for node in (first, third):
            (node.folder / "same").write_text("same bytes")
            os.utime(node.folder / "same", ns=(0, 10**18))
            node.folder.joinpath("same").chmod(0o644)
            node.command("wait", "same", "--nodes", "1")
        self.farm.reunite(first)
        (first.folder / "mark").write_text("x")
        self.wait_equal(30, also=lambda: (third.folder / "mark").exists())
        self.assertEqual([[], [], []], [node.conflicts() for node in self.farm.nodes])


if __name__ == "__main__":
    e2e_case.main()
