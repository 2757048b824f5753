"""A node that leaves or is evicted learns of it, stops syncing for good, and keeps its files."""
import json
import os
import shutil
import subprocess

import e2e_case
from farm import manual


class Membership(e2e_case.ClusterTest):
    links_can_be_cut = True

    def members(self, node):
        return {
            member["name"]: member["state"] for member in node.json("cluster", "members")["members"]
        }

    def wait_members(self, node, expected):
        e2e_case.wait_until(
            lambda: self.members(node) == expected,
            lambda: f"{node.name} lists {expected}; it lists {self.members(node)}",
            self.deadline(20),
        )

    def wait_out(self, node, word):
        def is_out():
            status = node.status()
            return status["state"] == "stopped" and word in status["reason"]

        e2e_case.wait_until(
            is_out,
            lambda: f"{node.name} says {word}; it says {node.http('/readyz')}",
            self.deadline(20),
        )
        self.assertEqual(503, node.http("/readyz")[0])
        self.assertEqual(503, node.http("/healthz")[0])

    def assert_apart(self, gone, first):
        """Nothing passes between them any more, while two others are together."""
        (gone.folder / "late").write_text("of nobody")
        (first.folder / "still two").write_text("x")
        self.assertEqual(0, first.cli("wait", "still two", "--nodes", "2").returncode)
        self.assertFalse((gone.folder / "still two").exists())
        self.assertFalse((first.folder / "late").exists())

    def assert_calls_nobody_down(self, former):
        e2e_case.wait_until(
            lambda: not any(
                m["linked"] and not m["self"] for m in former.json("members")["members"]
            ),
            "the former member has closed its connections",
            self.deadline(30),
        )
        self.assertNotRegex(former.command("status"), r"\bdown\b|no connection|invite")
        self.assertNotIn("nothing behind", former.command("status"), "it may still take uploads")
        self.assertNotIn("DOWN", former.command("members"))

    def test_leave(self):
        first, second, third = self.farm.nodes
        for i in range(30):
            (third.folder / f"upload-{i}").write_bytes(os.urandom(3000 * i))
        done = third.cli("cluster", "leave", "--timeout", "30s", "--json")
        self.assertEqual(0, done.returncode, done.stderr)
        answer = json.loads(done.stdout)
        self.assertEqual((True, "stopped"), (answer["done"], answer["state"]))
        for node in (first, second):
            self.wait_members(node, {"web1": "joined", "web2": "joined", "web3": "left"})
        holder = next(node for node in self.farm.nodes if node.name in answer["have"])
        for i in range(30):
            self.assertEqual(
                (third.folder / f"upload-{i}").read_bytes(),
                (holder.folder / f"upload-{i}").read_bytes(),
            )
        self.wait_out(third, "left")
        self.assert_calls_nobody_down(third)
        self.assert_refused(third.cli("cluster", "leave"), 1, "no longer in the cluster")
        self.assert_refused(third.cli("wait", "upload-1"), 1, "left")
        third.stop()
        third.start()
        e2e_case.wait_until(
            lambda: third.cli("status").returncode == 0, "it runs again", self.deadline(20)
        )
        self.wait_out(third, "left")
        self.assert_apart(third, first)
        self.assertEqual(["web2"], [peer["name"] for peer in first.status()["peers"]])
        self.say("a new node of the same name joins")
        fourth = self.farm.new_node()
        fourth.name = "web3"
        fourth.join(second.invite())
        fourth.start()
        fourth.wait_ready(self.deadline(30))
        self.assertEqual("x", (fourth.folder / "still two").read_text())
        self.assertRegex(second.command("history", "upload-1"), r" web3 \([0-9a-f]{16}\) ")

    def test_leave_and_evict_warn_of_the_load_balancer(self):
        first, _, third = self.farm.nodes
        third.command("drain")  # as the manual advises
        warning = "The load balancer must send no more requests to "
        self.assertIn(warning + "this server", third.cli("cluster", "leave").stderr)
        self.assertIn(warning + "web2", first.cli("cluster", "evict", "web2", "--yes").stderr)

    def test_the_manuals_command_lists_what_only_the_old_folder_has(self):
        first, _, third = self.farm.nodes
        for name in ("same.jpg", "changed here.jpg", "changed there.jpg"):
            (first.folder / name).write_text("old")
        first.command("wait", ".", "--strict")
        third.command("cluster", "leave")
        (third.folder / "2026").mkdir()
        (third.folder / "2026/late.jpg").write_text("new")
        (first.folder / "theirs.jpg").write_text("new")
        for file in (third.folder / "changed here.jpg", first.folder / "changed there.jpg"):
            file.write_text("new")
            os.utime(file, (0, file.stat().st_mtime + 60))
        ((_, command, _),) = manual.steps("cli/manual/servers.md", "Reset a server")
        command = command.replace("/srv/uploads.old", str(third.folder))
        command = command.replace("/srv/uploads", str(first.folder))
        listed = subprocess.check_output(command, shell=True, text=True).splitlines()
        self.assertEqual(
            {"2026/", "2026/late.jpg", "changed here.jpg", "changed there.jpg"},
            {line.split(" ", 1)[1] for line in listed},
        )
        self.assertFalse((first.folder / "2026").exists())

    def test_evict_one_that_runs(self):
        first, second, third = self.farm.nodes
        self.assert_refused(first.cli("cluster", "evict", "web9"), 1, "web9", "cluster members")
        self.assert_refused(first.cli("cluster", "evict", "web1"), 1, "leave")
        self.assert_refused(
            first.cli("cluster", "evict", "web3"), 1, "nothing was changed", "--yes"
        )
        self.assertEqual("web3", first.json("cluster", "evict", "web3", "--yes")["name"])
        self.assert_refused(
            first.cli("cluster", "evict", "web3", "--yes"), 1, "no longer in the cluster"
        )
        self.wait_members(second, {"web1": "joined", "web2": "joined", "web3": "evicted"})
        self.wait_out(third, "evicted")
        self.assert_calls_nobody_down(third)
        self.assert_refused(third.cli("cluster", "invite"), 1, "no longer in the cluster")
        self.assert_apart(third, first)
        self.say("it comes back with a new home, and with what it had")
        third.stop()
        shutil.rmtree(third.folder / ".syncline")
        again = self.farm.new_node()
        again.name, again.folder = "web3", third.folder
        again.join(second.invite())
        again.start()
        again.wait_ready(self.deadline(30))
        self.assertEqual("x", (again.folder / "still two").read_text())
        e2e_case.wait_until(
            (first.folder / "late").exists,
            "what it wrote meanwhile is a member's now",
            self.deadline(30),
        )

    def test_evict_one_that_is_down(self):
        first, second, third = self.farm.nodes
        third.kill9()
        second.kill9()
        e2e_case.wait_until(
            lambda: first.http("/readyz")[0] == 503,
            "one of three is no majority",
            self.deadline(30),
        )
        identity = next(
            m["id"] for m in first.json("cluster", "members")["members"] if m["name"] == "web3"
        )
        first.command("cluster", "evict", identity[:12], "--yes")
        first.wait_ready(self.deadline(20))
        self.say("one of two is enough")
        third.start()  # knows nothing of it
        e2e_case.wait_until(
            lambda: third.cli("status").returncode == 0, "it runs again", self.deadline(20)
        )
        self.wait_out(third, "evicted")
        second.start()
        second.wait_ready(self.deadline(30))
        self.wait_members(second, {"web1": "joined", "web2": "joined", "web3": "evicted"})

    def test_leave_that_cannot_end(self):
        first, second, third = self.farm.nodes
        self.farm.isolate(third)
        (third.folder / "only here").write_text("x")
        self.assert_refused(third.cli("cluster", "leave", "--timeout", "500ms"), 3, "web1", "web2")
        self.assertEqual("joined", self.members(third)["web3"])
        self.farm.reunite(third)
        third.command("resume")
        third.wait_ready(self.deadline(30))
        e2e_case.wait_until(
            (first.folder / "only here").exists, "it is a member still", self.deadline(30)
        )


class MixedUp(e2e_case.ClusterTest):
    """Servers that the others cannot tell apart."""

    nodes = 2

    def wait_problem(self, node, *words):
        def told():
            return any(
                all(word in p["problem"] for word in words) for p in node.status()["problems"]
            )

        e2e_case.wait_until(
            told,
            lambda: f"{node.name} names {words}; it names {node.status()['problems']}",
            self.deadline(20),
        )

    def change_config(self, node, changes):
        config = node.home / "config.toml"
        text = config.read_text()
        for old, new in changes.items():
            self.assertIn(str(old), text)
            text = text.replace(str(old), str(new))
        config.write_text(text)

    def start_copy_of(self, second):
        second.stop()
        copy = self.farm.new_node()
        for source, target in ((second.home, copy.home), (second.folder, copy.folder)):
            shutil.copytree(source, target, dirs_exist_ok=True)
        self.change_config(
            copy,
            {second.folder: copy.folder, second.port: copy.port, second.http_port: copy.http_port},
        )
        second.start()
        self.farm.wait_linked()
        copy.start()
        return copy

    def wait_refused(self, copy):
        e2e_case.wait_until(
            lambda: "--not-a-clone" in copy.http("/readyz")[1],
            lambda: f"the copy is refused; it says {copy.http('/readyz')}",
            self.deadline(30),
        )

    def test_a_refused_copy_stays_out_until_an_administrator_decides(self):
        first, second = self.farm.nodes
        (first.folder / "photo").write_text("real")
        self.wait_equal()
        copy = self.start_copy_of(second)
        self.wait_refused(copy)
        (copy.folder / "photo").unlink()
        (copy.folder / "test").write_text("by a tester")

        self.say(
            "everything that could have remembered the refusal restarts, "
            "and the original stays down"
        )
        for node in (second, copy, first):
            node.stop()
        port = self.farm.new_node().port
        self.change_config(copy, {copy.port: port})
        copy.start()
        self.wait_refused(copy)
        self.assertEqual(1, copy.cli("resume").returncode)
        first.start()
        first.wait_answering()
        self.wait_problem(first, "web2's keys", f"127.0.0.1:{port} is refused")
        self.assertEqual([False], [peer["linked"] for peer in first.status()["peers"]])
        self.assertEqual(503, copy.http("/readyz")[0])

        self.say("the original comes back at a new address, and needs no command")
        port = self.farm.new_node().port
        self.change_config(second, {second.port: port})
        second.start()
        second.wait_ready(self.deadline(30))
        (second.folder / "upload").write_text("real")
        second.command("wait", "upload", "--timeout", "30s")
        self.assertEqual({"photo", "upload"}, set(e2e_case.tree.contents(first.folder)))

        self.say("the administrator decides for the copy")
        second.stop()
        copy.command("resume", "--not-a-clone")
        e2e_case.wait_until(
            lambda: set(e2e_case.tree.contents(first.folder)) == {"test", "upload"},
            "its changes are replicated",
            self.deadline(30),
        )
        copy.stop()
        copy.start()
        copy.wait_ready(self.deadline(30))

    def test_a_server_is_copied(self):
        first, second = self.farm.nodes
        copy = self.start_copy_of(second)
        self.wait_problem(first, "web2's keys", f"127.0.0.1:{copy.port}")
        (first.folder / "large").write_bytes(os.urandom(30_000_000))
        first.command("wait", "large", "--timeout", "20s")
        self.assertEqual(
            (first.folder / "large").read_bytes(), (second.folder / "large").read_bytes()
        )
        e2e_case.wait_until(
            lambda: "a second server with this server's keys" in copy.http("/readyz")[1],
            lambda: f"the copy knows; it says {copy.http('/readyz')}",
            self.deadline(20),
        )
        self.assertEqual(503, copy.http("/readyz")[0])
        (copy.folder / "upload").write_text("reaches nobody")
        self.assert_refused(copy.cli("wait", "upload"), 1, "stop the clone")
        self.assertEqual([True, True], [first.ready(), second.ready()])
        self.assertLess(first.log.read_text().count("connection to web2 is down"), 10)

    def test_two_have_one_name(self):
        first, second = self.farm.nodes
        second.stop()
        self.change_config(second, {'name = "web2"': 'name = "web1"'})
        second.start()
        for node in (first, second):
            self.wait_problem(node, "named web1")


if __name__ == "__main__":
    e2e_case.main()
