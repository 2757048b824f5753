"""The node selects conflicts, plans what `drop` and `restore` do to them, and gives the verdict."""
import json
import pathlib

import e2e_case
from terminal import Terminal


class ConflictsTest(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(120))

    def paths(self, node, *words):
        return [conflict["path"] for conflict in node.json("conflicts", "list", *words)]

    def write(self, node, paths, text):
        for path in paths:
            (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / path).write_text(f"{text} {path}")
        node.command("wait", node.folder, "--nodes", "1", "--timeout", "50s")

    def make_conflicts(self, paths):
        """web2 writes the losers, and web1 the winners."""
        count = self.one.ask("conflicts", limit=1)["total"] + len(paths)
        self.one.stop()
        self.write(self.two, paths, "loser")
        self.two.stop()
        self.one.start()
        self.one.wait_answering()
        self.write(self.one, paths, "winner")
        self.two.start()
        self.farm.wait_linked(self.deadline(60))
        for node in self.farm.nodes:
            self.until(lambda: node.ask("conflicts", limit=1)["total"] == count, "the conflicts")

    def await_loser(self, path):
        """Returns the conflict's ID."""
        self.until(lambda: self.one.json("conflicts", "show", path)["loser_file"], "the loser")
        return self.one.json("conflicts", "show", path)["conflict"]["id"]

    def turn_history_off(self):
        self.one.command("config", "set", "days", "0", "--yes")


class Selection(ConflictsTest):
    def test_ids_paths_directories_and_patterns(self):
        self.make_conflicts(["a", "b", "c [1]", "d/1.jpg", "d/e/2.log", "dd/3.jpg", "x.log", "z"])
        ids = {conflict["path"]: conflict["id"] for conflict in self.one.conflicts()}
        for words, expected in (
            (["a", ids["b"], ids["a"][:8]], ["a", "b"]),
            (["c [1]"], ["c [1]"]),
            (["./d"], ["d/1.jpg", "d/e/2.log"]),
            ([self.one.folder / "d/e", "z"], ["d/e/2.log", "z"]),
            (["*.log"], ["d/e/2.log", "x.log"]),
            (["uploads/d/*.jpg", "nothing"], ["d/1.jpg"]),
        ):
            self.assertEqual(expected, self.paths(self.one, *words), words)
        here = self.one.cli("conflicts", "list", ".", "--json", cwd=self.one.folder / "dd")
        self.assertEqual(["dd/3.jpg"], [each["path"] for each in json.loads(here.stdout)])
        self.assertEqual(
            "no open conflict matches *.png in the folder uploads\n",
            self.one.command("conflicts", "list", "*.png"),
        )

        self.say("what cannot be meant closes nothing")
        (self.one.folder / "up").symlink_to(self.one.folder)
        for words, directory, why in (
            (["a", "*.png"], "/", "no open conflict matches *.png in the folder uploads"),
            (["."], "/", "--all"),
            (["."], self.one.folder / "up", "--all"),
            (["[a"], "/", "bad pattern"),
        ):
            done = self.one.cli("conflicts", "drop", *words, "--yes", cwd=directory)
            self.assert_refused(done, 1, why)
        self.assert_refused(self.one.cli("conflicts", "restore", "dd"), 1, "no open conflict")
        for words in ([], ["a", "--all"]):
            self.assert_refused(self.one.cli("conflicts", "drop", *words), 2, "--all")
        self.assertEqual(len(ids), len(self.one.conflicts()))

        self.say("each server has closed them when the command ends")
        self.assertEqual(
            "dropped 4 conflicts\n", self.one.command("conflicts", "drop", "d", "*.log", ids["a"])
        )
        self.assertEqual(["b", "c [1]", "dd/3.jpg", "z"], self.paths(self.two))
        dropped = self.two.json("conflicts", "drop", "--all")
        self.assertEqual((4, True), (dropped["dropped"], dropped["complete"]))
        self.assertEqual([], self.one.conflicts())
        self.assertEqual("winner b", (self.two.folder / "b").read_text())

    def test_more_than_a_page_is_listed_and_dropped_after_a_restart(self):
        paths = [f"{number // 100:02}/{number:04}" for number in range(1100)]
        self.make_conflicts(paths)
        self.one.stop()
        self.one.start()
        self.farm.wait_linked(self.deadline(60))
        self.assertEqual(paths, self.paths(self.one))
        self.assertEqual(1000, len(self.one.ask("conflicts", paged=True)["conflicts"]))
        ids = [conflict["id"] for conflict in self.one.conflicts()]
        self.assertEqual(paths[50:], self.paths(self.one, *ids[50:]))
        kept = self.one.store() / "versions"
        self.until(lambda: len(list(kept.iterdir())) == len(paths), "web1 has the losers")
        self.assertEqual("", self.one.command("conflicts", "drop", ids[-1]))
        self.assertEqual(
            "dropped 1,099 conflicts\n", self.one.command("conflicts", "drop", "--all")
        )
        self.until(lambda: not self.two.conflicts(), "web2 has closed them")
        self.until(lambda: not any(kept.iterdir()), "the losers have moved into the history")

    def test_a_path_in_two_folders_is_listed_but_not_dropped(self):
        self.make_conflicts(["a.log"])
        uploads = [node.folder for node in self.farm.nodes]
        for node in self.farm.nodes:
            node.folder = node.folder.with_name("media")
            node.folder.mkdir()
            node.command("folder", "add", node.folder, "--yes")
            node.wait_ready(self.deadline(30))
        self.make_conflicts(["a.log"])
        self.assertEqual(["a.log", "a.log"], self.paths(self.one, "*.log"))
        self.assertEqual(["a.log"], self.paths(self.one, "media/*.log"))
        self.assert_refused(self.one.cli("conflicts", "drop", "a.log"), 1, "media", "--folder")
        self.one.command("conflicts", "drop", uploads[0])
        self.assertEqual(["media"], [conflict["folder"] for conflict in self.one.conflicts()])


class Plans(ConflictsTest):
    def test_a_confirmation_changes_nothing_after_an_unseen_edit(self):
        self.make_conflicts(["a"])
        conflict = self.await_loser("a")
        plans = {
            name: self.one.ask(name, id=conflict, dry_run=True) for name in ("restore", "drop")
        }
        self.assertEqual([False, False], [plan["asks"] for plan in plans.values()])
        self.write(self.two, ["a"], "unseen")
        self.one.command("wait", "a")
        for name, plan in plans.items():
            again = self.one.ask(name, id=conflict, plan=plan["plan"])
            self.assertTrue(again["dry_run"])
            self.assertEqual(["plan_changed"], [each["code"] for each in again["warnings"]])
            plans[name] = again
        self.assertEqual(["a"], self.paths(self.one))
        self.assertEqual("unseen a", (self.one.folder / "a").read_text())
        verdict = self.one.ask("restore", id=conflict, plan=plans["restore"]["plan"])
        self.assertEqual((True, []), (verdict["complete"], verdict["servers"]))
        self.assertEqual("loser a", (self.two.folder / "a").read_text())

    def test_yes_leaves_a_conflict_that_the_question_did_not_count(self):
        self.turn_history_off()
        self.make_conflicts(["a", "b"])
        drop = Terminal(self, self.one, "conflicts", "drop", "--all")
        self.assertIn("2 losing versions in the folder uploads", drop.await_question())
        self.two.stop()
        (self.two.folder / "late").write_text("one")
        self.write(self.one, ["late"], "another")
        self.two.start()
        self.until(lambda: len(self.one.conflicts()) == 3, "a third conflict")
        self.assertIn("dropped 2 conflicts", drop.answer("y").stdout)
        self.assertEqual(["late"], self.paths(self.one))

    def test_without_a_history_the_node_copies_the_file_that_it_replaces(self):
        self.turn_history_off()
        self.make_conflicts(["a"])
        conflict = self.await_loser("a")
        plan = self.one.ask("restore", id=conflict, dry_run=True)
        self.assertEqual(["history_off"], [each["code"] for each in plan["warnings"]])
        self.assertEqual(0, plan["losses"]["copies"])
        copies = self.one.ask("restore", id=conflict, plan=plan["plan"])["losses"]["directory"]
        self.assertEqual("winner a", pathlib.Path(copies, "a").read_text())
        self.assertEqual("loser a", (self.one.folder / "a").read_text())

    def test_the_plan_and_the_verdict_name_a_server_that_lacks_the_result(self):
        def states(reply):
            return reply["complete"], [(each["name"], each["state"]) for each in reply["servers"]]

        self.make_conflicts(["a", "b", "c"])
        conflict = self.await_loser("a")
        self.two.command("folder", "pause")
        paused = (False, [("web2", "paused")])
        self.until(
            lambda: states(self.one.ask("restore", id=conflict, dry_run=True)) == paused,
            "the plan names web2",
        )
        done = self.one.cli("conflicts", "restore", "a", "--json")
        self.assertEqual((1, paused), (done.returncode, states(json.loads(done.stdout))))
        self.say("a paused server closes conflicts all the same")
        self.assertEqual((True, []), states(self.one.json("conflicts", "drop", "b")))
        self.two.stop()
        self.until(lambda: not self.one.status()["peers"][0]["linked"], "web2 is missed")
        done = self.one.cli("conflicts", "drop", "c", "--json")
        down = (False, [("web2", "down")])
        self.assertEqual((1, down), (done.returncode, states(json.loads(done.stdout))))
        self.say("a drop of nothing leaves nothing")
        self.assertEqual((True, []), states(self.one.json("conflicts", "drop", "--all")))


if __name__ == "__main__":
    e2e_case.main()
