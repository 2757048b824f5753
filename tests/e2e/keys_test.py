"""Servers that have only a key and a name, and invitations that every member honours."""
import json
import os
import re
import shutil
import subprocess
import tempfile

import e2e_case
from farm import ports


def files_below(directory):
    return {
        path: (path.stat().st_mtime_ns, path.read_bytes())
        for path in directory.rglob("*")
        if path.is_file() and path.suffix != ".log"
    }


class KeyTest(e2e_case.ClusterTest):
    nodes = 0

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(60))

    def key_file(self, name, key=None):
        path = self.farm.directory / name
        path.touch(0o600)
        path.write_text(key or self.farm.syncline("key", "new").stdout)
        return path

    def start(self, node, key_file, found, **variables):
        node.use_key(key_file, [f"localhost:{other.port}" for other in found])
        node.variables |= {"SYNCLINE_GRACE_S": "0"} | variables
        node.start()

    def wait_log(self, node, words):
        self.until(lambda: words in node.log.read_text(), f"{node.name} says: {words}")

    def wait_together(self, *nodes):
        def linked(node):
            done = node.cli("members", "--json")
            members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
            return {member["name"] for member in members if member["linked"]}

        names = {node.name for node in nodes}
        for node in nodes:
            self.until(lambda: linked(node) == names, lambda: f"{node.name} has {linked(node)}")

    def wait_files(self, node, *names):
        self.until(
            lambda: all((node.folder / name).exists() for name in names), f"{node.name} has {names}"
        )


class OneKey(KeyTest):
    def test_three_at_once_and_a_fourth_when_two_are_gone(self):
        key = self.key_file("key")
        *three, fourth = (self.farm.new_node() for _ in range(4))
        for node in three:
            (node.folder / node.name).write_text("x")
            self.start(node, key, three)
        self.wait_together(*three)
        early = three[0].cli("wait", three[0].folder / "web1", "--timeout", "1s", timeout=20)
        self.assertEqual(3, early.returncode, early.stderr)
        three[2].command("bootstrap")
        for node in three:
            self.wait_files(node, "web1", "web2", "web3")
        (listed,) = three[0].json("key", "list")["keys"]
        self.assertEqual(("key", "open", 3), (listed["kind"], listed["state"], listed["admitted"]))
        three[0].kill9()
        three[1].kill9()
        self.start(fourth, key, three)
        self.wait_files(fourth, "web1", "web2", "web3")
        for node in self.farm.nodes:
            self.assertNotIn(key.read_text()[40:80], node.log.read_text())

    def test_groups_merge_move_and_keep_their_copy(self):
        key = self.key_file("key")
        a, b, c, d = (self.farm.new_node() for _ in range(4))
        (a.folder / "left").write_text("x")
        (d.folder / "right").write_text("x")
        for node, found in ((a, [a]), (b, [a]), (c, [c]), (d, [c])):
            self.start(node, key, found)
        for group in ((a, b), (c, d)):
            self.wait_together(*group)
            group[0].command("bootstrap")
        self.wait_files(b, "left")
        self.wait_files(c, "right")
        self.say("one loses its home, and then sees both groups")
        b.kill9()
        shutil.rmtree(b.home)
        inode = (b.folder / "left").stat().st_ino
        self.start(b, key, [a, c])
        self.wait_together(a, b, c, d)
        self.wait_files(a, "right")
        self.wait_files(b, "right")
        self.assertEqual(inode, (b.folder / "left").stat().st_ino)
        self.say("all move at once")
        for node in self.farm.nodes:
            node.kill9()
            node.port = ports.free_port()
        for node in (a, d):
            self.start(node, key, [a, d])
        self.wait_together(a, d)

    def test_revoking_and_evicting(self):
        (founder,) = self.farm.form(1)
        old = founder.json("key", "issue")
        file = self.key_file("key", old["key"])
        pod, late = self.farm.new_node(), self.farm.new_node()
        self.start(pod, file, [founder])
        self.wait_together(founder, pod)
        done = founder.cli("cluster", "evict", "web2", "--yes")
        self.assertIn(old["id"], done.stderr)
        self.until(lambda: "evicted" in pod.status()["reason"], "it knows")
        pod.kill9()
        pod.start()
        self.until(lambda: "evicted" in pod.http("/readyz")[1], "it stays out")

        self.assert_refused(founder.cli("key", "revoke", "0"), 1, "key list")
        self.assertIn("revoked", founder.command("key", "revoke", old["id"][:8]))
        founder.kill9()
        shutil.rmtree(founder.home / "index")
        founder.start()
        self.start(late, file, [founder])
        self.wait_log(late, f"the key {old['id']} was revoked")
        self.assertNotIn("web3", founder.command("members"))
        self.say("a new key needs no restart")
        file.write_text(founder.command("key", "issue"))
        self.wait_together(founder, late)

    def test_an_old_key_brings_nobody_in_through_a_new_server(self):
        (founder,) = self.farm.form(1)
        (founder.folder / "secret").write_text("x")
        old = founder.json("key", "issue")
        founder.command("key", "revoke", old["id"])
        file = self.key_file("key", old["key"])
        web, intruder = self.farm.new_node(), self.farm.new_node()
        founder.stop()  # it would tell them
        self.start(web, file, [founder])
        self.start(intruder, self.key_file("leaked", old["key"]), [founder, web])
        self.wait_together(web, intruder)
        self.say("the intruder makes a key of its own, and revokes the old one, too")
        intruder.command("bootstrap")
        self.key_file("leaked", intruder.command("key", "issue"))
        intruder.command("key", "revoke", old["id"])
        founder.start()
        self.wait_log(web, f"the key {old['id']} was revoked")
        self.until(lambda: founder.cli("ready").returncode == 0, "it is back")
        file.write_text(founder.command("key", "issue"))
        self.wait_together(founder, web)
        self.wait_files(web, "secret")
        self.wait_log(intruder, "is not on the other side's list")
        for node in (founder, web):
            self.assertNotIn(intruder.name, node.command("members"))
        self.assertFalse((intruder.folder / "secret").exists())

    def test_a_server_that_an_intruder_keeps_from_hearing_is_named_and_can_be_reset(self):
        first, second, away = self.farm.form(3)
        old = first.json("key", "issue")
        self.until(lambda: old["id"] in away.command("key", "list"), "it knows the key")
        away.stop()
        first.command("key", "revoke", old["id"])
        self.until(lambda: "revoked" in second.command("key", "list"), "it has heard")
        first.stop()
        second.stop()
        away.start()
        intruder = self.farm.new_node()
        self.start(intruder, self.key_file("leaked", old["key"]), [away])
        self.wait_together(away, intruder)
        for node in (first, second):
            self.until(
                lambda: intruder.cli("cluster", "evict", node.name, "--yes").returncode == 0,
                "it evicts",
            )
        self.until(lambda: away.command("members").count("evicted") == 2, "it believes that")
        away.stop()  # in a real split, the other two keep their link
        first.start()
        second.start()
        self.wait_together(first, second)
        away.start()
        refusal = "does not count this server as part of the cluster"
        self.until(
            lambda: refusal in first.cli("status").stdout, lambda: first.cli("status").stdout
        )
        self.assertIn(intruder.name, away.command("members"))  # the limit in SECURITY.md
        self.until(lambda: refusal in first.cli("doctor").stdout, "doctor says so, too")
        (away.folder / "upload").write_text("x")

        self.say("the way back")
        away.stop()
        first.command("cluster", "evict", away.name, "--yes")
        shutil.rmtree(away.home)
        shutil.rmtree(away.folder / ".syncline")
        away.join(first.invite())
        away.start()
        self.wait_together(first, second, away)
        self.wait_files(first, "upload")
        (first.folder / "secret").write_text("x")
        self.wait_files(away, "secret")
        self.assertNotIn(intruder.name, away.command("members"))
        self.assertFalse((intruder.folder / "secret").exists())

    def test_servers_whose_key_is_revoked_form_no_cluster_of_their_own(self):
        (founder,) = self.farm.form(1)
        old = founder.json("key", "issue")
        founder.command("key", "revoke", old["id"])
        founder.stop()
        file = self.key_file("key", old["key"])
        pods = [self.farm.new_node(), self.farm.new_node()]
        for pod in pods:
            self.start(pod, file, [founder, *pods])
        self.wait_together(*pods)
        pods[0].command("bootstrap")
        self.until(lambda: all(pod.ready() for pod in pods), "they know no better")
        (pods[0].folder / "upload").write_text("x")
        founder.start()
        for pod in pods:
            self.until(lambda: "was revoked" in pod.http("/readyz")[1], "it says why")
            self.assertFalse(pod.ready())
        file.write_text(founder.command("key", "issue"))
        self.wait_together(founder, *pods)
        self.wait_files(founder, "upload")
        self.until(lambda: all(pod.ready() for pod in pods), "they serve again")


class BadInput(KeyTest):
    def test_a_key_file_that_every_user_can_read(self):
        with tempfile.NamedTemporaryFile("w") as file:
            os.chmod(file.name, 0o644)
            made = subprocess.run(
                [e2e_case.BINARIES / "syncline", "key", "new"],
                stdout=file,
                stderr=subprocess.PIPE,
                text=True,
                check=True,
            )
            self.assertIn("chmod o=", made.stderr)
            node = self.farm.new_node()
            self.start(node, file.name, [])
            self.wait_log(node, f"chmod o= {file.name}")
            self.assertIn(f"chmod o= {file.name}", node.cli("doctor").stdout)
            self.assertRegex(node.cli("doctor").stdout, r"bad +problem +key file")
            os.chmod(file.name, 0o640)
            self.until(lambda: node.status()["problems"] == [], "the problem has gone")

    def test_a_key_that_cannot_be_used_changes_no_file(self):
        (founder,) = self.farm.form(1)
        good, invitation = founder.command("key", "issue"), founder.invite()
        founder.stop()
        shutil.rmtree(founder.home)
        node, file = founder, self.farm.directory / "key"
        before = files_below(node.folder.parent)
        self.start(node, file, [])
        self.wait_log(node, f"key file {file}")
        other = self.farm.syncline("key", "new").stdout
        for text, words in (
            (good[:-9], "damaged"),
            (invitation, "that is an invitation"),
            (other, "belongs to cluster"),
        ):
            self.key_file("next", text).rename(file)
            self.wait_log(node, words)
        self.assertEqual(0, node.stop())
        self.assertEqual(before, files_below(node.folder.parent))
        self.assertEqual(4, node.log.read_text().count("trying again"))

    def test_a_wrong_first_key_can_be_corrected(self):
        key = self.key_file("key")
        member, running, stopped, begun = (self.farm.new_node() for _ in range(4))
        self.start(member, key, [])
        self.wait_together(member)
        member.command("bootstrap")
        for node in (running, stopped, begun):
            (node.folder / node.name).write_text("x")
            self.start(node, self.key_file(f"{node.name}.key"), [member])
            self.wait_together(node)
        begun.command("bootstrap")
        stopped.stop()
        for node in (running, stopped, begun):
            self.key_file("next", key.read_text()).rename(self.farm.directory / f"{node.name}.key")
        stopped.start()
        self.wait_log(begun, "the key belongs to a different cluster")
        self.wait_together(member, running, stopped)
        self.wait_files(member, running.name, stopped.name)
        self.assertEqual([], running.status()["problems"])
        self.assertFalse((member.folder / begun.name).exists())

    def test_strangers_and_names_that_do_not_resolve(self):
        key, other = self.key_file("key"), self.key_file("other")
        node, stranger, friend = (self.farm.new_node() for _ in range(3))
        (stranger.folder / "theirs").write_text("x")
        self.start(stranger, other, [node])
        names = f"127.0.0.1:{stranger.port},nowhere.invalid,127.0.0.1:{friend.port}"
        self.start(node, key, [], SYNCLINE_DISCOVER=names, RES_OPTIONS="attempts:0")  # no query
        self.wait_log(node, "cannot discover servers")
        line = f"127.0.0.1:{stranger.port}: no server with this cluster's key"
        self.wait_log(node, line)
        self.assertIn("cannot ", str(node.status()["problems"]))
        self.start(friend, self.key_file("copy", key.read_text()), [])
        self.wait_together(node, friend)
        os.replace(other, key)
        self.wait_log(node, "the key belongs to a different cluster")
        self.wait_together(node, friend)
        self.assertEqual(1, node.log.read_text().count(line))
        self.assertEqual(1, len(stranger.json("members")["members"]))
        self.assertFalse((node.folder / "theirs").exists())
        self.say("a home that contradicts its key opens no new link")
        node.stop()
        node.start()
        self.wait_log(node, f"refused a connection from 127.0.0.1:{friend.port}")
        self.wait_together(node)


class Alone(KeyTest):
    def bad_findings(self, node):
        done = node.cli("doctor", "--json")
        self.assertEqual(1, done.returncode)
        return str([finding for finding in json.loads(done.stdout) if finding["grade"] == "bad"])

    def test_a_lookup_that_fails_and_a_name_that_leads_back(self):
        key = self.key_file("key")
        blind, first = self.farm.new_node(), self.farm.new_node()
        self.start(
            blind,
            key,
            [],
            SYNCLINE_BOOTSTRAP="true",
            SYNCLINE_DISCOVER="web.invalid",
            RES_OPTIONS="attempts:0",
        )  # fails without a query
        self.wait_log(blind, "cannot discover servers")
        self.assertRegex(
            self.bad_findings(blind), "cannot reach any other server.*cannot become ready"
        )
        # It does not know 127.0.0.2 as an address of its own.
        first.use_key(key, [f"127.0.0.2:{first.port}"])
        first.variables |= {
            "SYNCLINE_LISTEN": f"0.0.0.0:{first.port}",
            "SYNCLINE_BOOTSTRAP": "true",
            "SYNCLINE_EPHEMERAL": "true",
        }
        first.start()
        first.wait_ready(self.deadline(60))
        self.assertFalse(blind.status()["fully_synced"], "although it has run for longer")
        self.assertIn("resolves only to this server", str(first.status()["problems"]))
        self.assertRegex(
            self.bad_findings(first), "cannot reach any other server.*all servers are ephemeral"
        )

    def test_a_persistent_server_that_has_lost_its_disk(self):
        key = self.key_file("key")
        web, archive = self.farm.new_node(), self.farm.new_node()
        for node in (web, archive):
            self.start(node, key, [web], SYNCLINE_EPHEMERAL="false")
        self.wait_together(web, archive)
        web.command("bootstrap")
        archive.stop()
        shutil.rmtree(archive.home)
        archive.start()
        advice = self.until(
            lambda: re.search(r"replaced.*syncline (cluster evict \w+)", web.command("status")),
            "status says what to type",
        )[1]
        self.assertIn(advice, self.bad_findings(web))
        web.command(*advice.split())
        self.until(
            lambda: web.http("/v1/fetch/uploads/none")[0] == 204, "the old one does not count"
        )
        self.wait_together(web, archive)


class Invitations(KeyTest):
    nodes = 2

    def join(self, node, token):
        return node.cli("join", "-", node.folder, *node._addresses(), "--json", input=token)

    def test_any_member_honours_one_and_its_limits(self):
        first, second = self.farm.nodes
        token, revoked = first.invite(), first.invite("--uses", "5", "--ttl", "2h")
        self.until(lambda: len(second.json("key", "list")["keys"]) == 2, "the other member knows")
        first.kill9()
        longest = max(second.json("key", "list")["keys"], key=lambda key: key["expires"])
        self.assertEqual("web1", longest["issuer"])
        second.command("key", "revoke", longest["id"])
        third, fourth = self.farm.new_node(), self.farm.new_node()
        self.assert_refused(self.join(third, revoked), 1, "revoked")
        self.assert_refused(
            third.cli("join", "-", third.folder, "--dry-run", input=revoked), 1, "revoked"
        )
        self.assertEqual("web2", json.loads(self.join(third, token).stdout)["inviter"])
        self.assert_refused(self.join(fourth, token), 1, "used up")

        self.say("the same commands again")
        before = files_below(third.folder.parent)
        self.assertFalse(json.loads(self.join(third, token).stdout)["changed"])
        self.assertEqual(before, files_below(third.folder.parent))
        self.assert_refused(third.cli("init", third.folder, *third._addresses()), 1, "already")
        third.start()
        first.start()
        self.wait_together(first, second, third)
        self.assertIn("Nothing to do", first.command("init", first.folder, *first._addresses()))
        self.assertEqual([], first.json("key", "list")["keys"])


if __name__ == "__main__":
    e2e_case.main()
