"""No file overtakes the .htaccess, web.config or .synclineignore that covers it."""
import json
import os

import e2e_case
from farm import cluster

RULES = (".htaccess", "web.config")


class RulesFirst(e2e_case.ClusterTest):
    nodes = 2

    def fill(self, directory, rule, documents):
        """Half of the documents sort before each rule, and half are in a subdirectory."""
        (directory / "-sub").mkdir(parents=True)
        (directory / rule).write_text("deny")
        for n in range(documents):
            (directory / ("-sub" if n % 2 else "") / f"{n}.pdf").write_bytes(os.urandom(3000))

    def assert_rules_came_first(self, node, count):
        """A file gets its ctime when it is renamed into the folder."""
        rules = [path for name in RULES for path in node.folder.rglob(name)]
        self.assertEqual(count, len(rules))
        early = [
            str(document.relative_to(node.folder))
            for rule in rules
            for document in rule.parent.rglob("*.pdf")
            if document.stat().st_ctime_ns < rule.stat().st_ctime_ns
        ]
        self.assertEqual([], early[:10], f"{len(early)} documents came before their rule")

    def test_documents_that_are_written_after_their_rule(self):
        first, second = self.farm.nodes
        for n in range(20):
            self.fill(first.folder / f"customers/{n}", RULES[n % 2], 20)
        self.wait_equal()
        self.assert_rules_came_first(second, 20)

    def test_directories_that_are_moved_into_the_folder(self):
        first, second = self.farm.nodes
        outside = first.folder.with_name("export")
        for rule in RULES:
            self.fill(outside / f"for{rule}", rule, 600)
        outside.rename(first.folder / "export")
        self.wait_equal()
        self.assert_rules_came_first(second, 2)

    def test_documents_that_a_scan_finds(self):
        first, second = self.farm.nodes
        first.command("folder", "pause")
        self.fill(first.folder / "export", "web.config", 2500)
        first.command("folder", "resume")
        self.wait_equal(120)
        self.assert_rules_came_first(second, 1)

    def test_a_server_that_catches_up(self):
        first, second = self.farm.nodes
        second.stop()
        self.fill(first.folder / "export", "web.config", 2500)
        first.command("wait", first.folder / "export", "--timeout", "60s")
        (first.folder / "export/web.config").write_text("deny all")
        first.command("wait", "export/web.config", "--timeout", "60s")
        second.start()
        self.wait_equal(120)
        self.assert_rules_came_first(second, 1)

    def test_a_returning_server_whose_own_rule_is_in_conflict(self):
        first, second = self.farm.nodes
        names = [".htaccess"] + [f"m{n}.txt" for n in range(600)]
        second.stop()
        for node in (second, first):
            for name in names:
                (node.folder / name).write_text(f"{name} of {node.name}")
        first.command("wait", first.folder, "--nodes", "1")
        second.start()
        self.wait_equal()
        e2e_case.wait_until(second.ready, "its first scan ends", self.deadline(60))

    def exclude(self, node, folder):
        (folder / ".synclineignore").write_text("/local.config\n/private/\n")
        node.command("wait", folder / ".synclineignore", "--timeout", "60s")

    def bring_files(self, folder):
        (folder / "private").mkdir(parents=True)
        for path in ("local.config", "private/1.pdf", "shared.jpg"):
            (folder / path).write_text("of the new server")
        cluster.give_to_site(folder)

    def assert_only_the_shared_file_left(self, node, folder):
        e2e_case.wait_until((folder / "shared.jpg").exists, "it arrives", self.deadline(60))
        self.farm.wait_linked(self.deadline(60))
        for path in ("local.config", "private", "private/1.pdf"):
            self.assertIsNone(self.record_of(node, folder / path), path)

    def record_of(self, node, path):
        done = node.cli("history", path, "--json")
        return done.stdout if '"size"' in done.stdout else None

    def test_a_joining_server_publishes_no_excluded_file(self):
        first = self.farm.nodes[0]
        self.exclude(first, first.folder)
        new = self.farm.new_node()
        self.bring_files(new.folder)
        new.join(first.invite())
        new.start()
        self.assert_only_the_shared_file_left(first, first.folder)

    def test_an_added_folder_publishes_no_excluded_file(self):
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        (here / ".synclineignore").write_text("/local.config\n/private/\n")
        e2e_case.wait_until(
            lambda: self.record_of(first, here / ".synclineignore"), "it is read", self.deadline(60)
        )
        self.bring_files(there)
        second.command("folder", "add", there, "--yes")
        self.assert_only_the_shared_file_left(first, here)

    def test_a_folder_is_added_again_from_a_copy_with_fewer_rules(self):
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        second.command("folder", "add", there, "--yes")
        self.exclude(first, here)
        self.wait_ignored(second, there / "private/1.pdf")
        second.command("folder", "remove", "media", "--force")
        self.bring_files(there)
        (there / ".synclineignore").write_text("/local.config\n")
        earlier = (here / ".synclineignore").stat().st_mtime - 3600
        os.utime(there / ".synclineignore", (earlier, earlier))
        second.command("folder", "add", there, "--yes")
        self.assert_only_the_shared_file_left(first, here)

    def test_a_folder_that_is_added_again_has_forgotten_its_rules(self):
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        second.command("folder", "add", there, "--yes")
        self.exclude(first, here)
        self.wait_ignored(second, there / "local.config")
        second.command("folder", "remove", "media", "--force")
        for folder in (here, there):
            (folder / ".synclineignore").unlink()
        e2e_case.wait_until(lambda: first.json("deleted"), "it has noticed", self.deadline(30))
        (first.folder / "later").write_text("its log has the deletion before this file")
        self.wait_equal()
        self.bring_files(there)
        second.command("folder", "add", there, "--yes")
        second.command("wait", there / "local.config", "--timeout", "60s")

    def add_sender(self, own_rules=""):
        """Returns the first server's folder with its rules, and the second's send-only one."""
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        (here / ".synclineignore").write_text("/local.config\n/private/\n")
        e2e_case.wait_until(
            lambda: self.record_of(first, here / ".synclineignore"), "it is read", self.deadline(60)
        )
        self.bring_files(there)
        if own_rules:
            (there / ".synclineignore").write_text(own_rules)
        added = second.command("folder", "add", there, "--yes", "--mode", "send-only")
        self.assertNotIn("will replace", added)
        self.assert_only_the_shared_file_left(first, here)
        return here, there

    def wait_ignored(self, node, path):
        e2e_case.wait_until(
            lambda: "is ignored" in node.cli("ignore", "check", path).stdout,
            "the rule is in effect",
            self.deadline(60),
        )

    def test_a_send_only_folder_obeys_the_rules_without_their_file(self):
        first, second = self.farm.nodes
        here, there = self.add_sender()
        self.assertFalse((there / ".synclineignore").exists())
        self.assertIn("are the cluster's", second.command("ignore", "list", "--folder", "media"))
        done = second.cli("ignore", "add", "/own", "--folder", "media")
        self.assertIn("would replace the rules of all servers", done.stderr)

        self.say("it keeps them while it is alone after a restart")
        for node in self.farm.nodes:
            node.stop()
        second.start()
        second.wait_answering(self.deadline(30))
        self.wait_ignored(second, there / "local.config")
        self.assertNotIn("shortened", second.command("ignore", "list", "--folder", "media"))
        first.start()
        first.wait_answering(self.deadline(30))

        self.say("it follows their changes")
        (here / ".synclineignore").write_text("/later\n/local.config\n")
        self.wait_ignored(second, there / "later")
        e2e_case.wait_until((here / "private/1.pdf").exists, "it arrives", self.deadline(60))
        self.assertIsNone(self.record_of(first, here / "local.config"))
        (here / ".synclineignore").unlink()
        e2e_case.wait_until((here / "local.config").exists, "it arrives", self.deadline(60))

    def test_a_send_only_folder_adds_its_own_rules_and_replaces_none(self):
        here, there = self.add_sender("/own\n")
        self.assertEqual("/local.config\n/private/\n", (here / ".synclineignore").read_text())
        self.assertEqual("/own\n", (there / ".synclineignore").read_text())
        self.wait_ignored(self.farm.nodes[1], there / "own")

    def would_be_copied(self, done):
        return sorted(json.loads(done.stdout)["added"]["paths"])

    def test_the_preview_of_an_added_folder_leaves_out_excluded_files(self):
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        (here / ".synclineignore").write_text("/local.config\n/private/\n")
        first.command("wait", here / ".synclineignore", "--nodes", "1")
        (first.folder / "later").write_text("its log has the rules before this file")
        self.wait_equal()
        self.bring_files(there)

        def preview(mode):
            done = second.cli("folder", "add", there, "--mode", mode, "--dry-run", "--json")
            return self.would_be_copied(done)

        self.assertEqual(["shared.jpg"], preview("send-only"))
        self.assertEqual(["shared.jpg"], preview("send-receive"))
        self.say("the folder's own rules can let such a file through")
        (there / ".synclineignore").write_text("+ /local.config\n/shared.jpg\n")
        earlier = (here / ".synclineignore").stat().st_mtime - 3600
        os.utime(there / ".synclineignore", (earlier, earlier))
        self.assertEqual(["local.config"], preview("send-only"))
        self.say("but they end if the cluster's file replaces them")
        self.assertEqual(["shared.jpg"], preview("send-receive"))

    def test_the_preview_of_a_join_leaves_out_excluded_files(self):
        first = self.farm.nodes[0]
        self.exclude(first, first.folder)
        self.wait_ignored(first, first.folder / "local.config")
        new = self.farm.new_node()
        self.bring_files(new.folder)
        done = new.cli("join", first.invite(), new.folder, "--dry-run", "--json", *new._addresses())
        self.assertEqual(["shared.jpg"], self.would_be_copied(done))

    def test_a_send_only_server_cannot_give_the_rules_to_an_added_folder(self):
        first = self.farm.nodes[0]
        self.add_sender()
        third = self.farm.new_node()
        third.join(first.invite())
        third.start()
        self.farm.wait_linked(self.deadline(30))
        (first.folder / "later").write_text("its log has the rules before this file")
        self.wait_equal()
        first.stop()
        e2e_case.wait_until(
            lambda: sum(peer["linked"] for peer in third.status()["peers"]) == 1,
            "it has noticed",
            self.deadline(30),
        )
        done = third.cli("folder", "add", third.folder.with_name("media"), "--yes")
        self.assert_refused(done, 1, f"start or evict {first.name}")

    def test_an_added_folder_waits_for_the_server_that_has_the_rules(self):
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        (here / ".synclineignore").write_text("/local.config\n/private/\n")
        first.command("wait", here / ".synclineignore", "--nodes", "1")
        (first.folder / "later").write_text("its log has the rules before this file")
        self.wait_equal()
        first.stop()
        self.bring_files(there)
        e2e_case.wait_until(
            lambda: not second.status()["peers"][0]["linked"], "it has noticed", self.deadline(30)
        )
        done = second.cli("folder", "add", there, "--yes")
        self.assertEqual(1, done.returncode)
        self.assertIn(f"start or evict {first.name}", done.stderr)
        self.assertTrue(second.ready())
        (there / ".synclineignore").write_bytes((here / ".synclineignore").read_bytes())
        done = second.cli("folder", "add", there, "--dry-run")
        self.assertNotIn("no connected server can send", done.stderr)
        (there / ".synclineignore").unlink()

        self.say("a folder that is added at a start cannot be refused, and waits")
        second.stop()
        second.variables["SYNCLINE_MORE_FOLDERS"] = str(there)
        second.start()
        second.wait_answering(self.deadline(30))
        self.assertEqual(
            3, second.cli("wait", there / "local.config", "--timeout", "12s").returncode
        )
        first.start()
        first.wait_answering(self.deadline(30))
        self.assert_only_the_shared_file_left(first, here)


if __name__ == "__main__":
    e2e_case.main()
