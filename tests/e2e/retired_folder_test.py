"""A site closes: its folder can be removed, even the farm's first, and its name be used again."""
import os
import shutil

import e2e_case


def media(node):
    return node.folder.with_name("media")


class RetiredFolder(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes
        self.one.command("folder", "add", media(self.one))
        self.until(lambda: self.two.status()["elsewhere"] == ["media"], "web2 knows the folder")
        self.two.command("folder", "add", media(self.two))
        self.farm.wait_linked(self.deadline(30))

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60), interval=0.2)

    def sync(self, directory):
        self.one.command("wait", directory, "--strict", "--timeout", "50s")

    def restart(self, node):
        node.stop()
        node.start()
        self.farm.wait_linked(self.deadline(30))

    def remove_everywhere(self, name):
        for node in (self.two, self.one):
            node.command("folder", "remove", name, "--force")
        self.until(
            lambda: not any(node.status()["elsewhere"] for node in (self.one, self.two)),
            "nobody offers it",
        )

    def assert_all_is_well(self):
        self.until(
            lambda: all(node.cli("status", "--check").returncode == 0 for node in self.farm.nodes),
            lambda: self.one.command("status"),
        )

    def test_status_names_the_way_out_and_new_servers_get_the_remaining_folder(self):
        self.two.command("folder", "pause", "uploads")
        self.assertNotIn("folder remove", self.two.command("status"))
        for node in (self.one, self.two):
            shutil.rmtree(node.folder)
            self.until(
                lambda: any(
                    "`syncline folder remove uploads --force`" in problem["problem"]
                    for problem in node.status()["problems"]
                ),
                f"{node.name} names the way out",
            )
        self.remove_everywhere("uploads")
        self.restart(self.one)
        self.assert_all_is_well()
        self.assert_refused(self.one.cli("folder", "remove", "media", "--force"), 1, "only folder")

        (media(self.one) / "logo").write_text("logo")
        invited, keyed = self.farm.new_node(), self.farm.new_node()
        invited.join(self.one.invite())
        key = self.farm.directory / "key"
        key.touch(0o600)
        key.write_text(self.two.command("key", "issue"))
        keyed.use_key(key, [f"127.0.0.1:{self.one.port}"])
        for node in (invited, keyed):
            node.start()
            self.until((node.folder / "logo").exists, f"{node.name} has the file")
            self.assertEqual(["media"], [folder["name"] for folder in node.status()["folders"]])

    def test_a_new_folder_with_a_retired_name_inherits_nothing(self):
        for name, old in (("uploads", self.one.folder), ("media", media(self.one))):
            with self.subTest(name):
                for path in ("kept", "deleted"):
                    (old / path).write_text("of the old site")
                self.sync(old)
                (old / "deleted").unlink()
                self.sync(old)
                self.one.command("config", "set", "days", "99", "--folder", name)
                self.remove_everywhere(name)

                new = [node.folder.with_name("new-" + name) for node in self.farm.nodes]
                new[0].mkdir()
                (new[0] / "deleted").write_text("of the new site")
                os.utime(new[0] / "deleted", (1e9, 1e9))
                self.assertTrue(self.one.json("folder", "add", new[0], "--name", name)["founded"])
                self.until(
                    lambda: self.two.status()["elsewhere"] == [name], "web2 knows the folder"
                )
                self.assertFalse(self.two.json("folder", "add", new[1], "--name", name)["founded"])
                self.restart(self.two)
                self.sync(new[0])
                for directory in new:
                    self.assertEqual(
                        {"deleted": "of the new site"},
                        {
                            file.name: file.read_text()
                            for file in directory.iterdir()
                            if file.is_file()
                        },
                    )
                self.assertEqual([], self.one.json("deleted", "--folder", name))
                self.assertEqual("7\n", self.one.command("config", "get", "days", "--folder", name))

    def test_a_new_server_that_takes_the_retired_folder_is_not_ready(self):
        self.remove_everywhere("media")
        new = self.one.folder.with_name("new-media")
        new.mkdir()
        (new / "logo").write_text("logo")
        self.one.command("folder", "add", new, "--name", "media")
        three = self.farm.new_node()
        three.join(self.one.invite())
        media(three).mkdir()
        three.variables["SYNCLINE_MORE_FOLDERS"] = str(media(three))
        three.start()
        self.until(
            lambda: "`syncline folder remove media --force`" in three.cli("ready").stdout,
            "web3 says what to type",
        )
        self.assertEqual((503, 200), (three.http("/readyz")[0], self.one.http("/readyz")[0]))
        three.command("folder", "remove", "media", "--force")
        three.command("folder", "add", media(three))
        self.until((media(three) / "logo").exists, "web3 has the new folder's file")
        three.wait_ready(self.deadline(30))

    def test_a_retired_folder_is_not_offered_while_a_server_is_down(self):
        self.remove_everywhere("media")
        self.two.stop()
        self.one.stop()
        self.one.start()
        self.until(lambda: self.one.cli("status").returncode == 0, "web1 runs")
        self.assertEqual([], self.one.status()["elsewhere"])

        self.say("a new server is offered only the folders that are in use")
        self.one.command("folder", "add", self.one.folder.with_name("photos"))
        three = self.farm.new_node()
        three.join(self.one.invite())
        three.start()
        self.until(lambda: "photos" in three.cli("status").stdout, "web3 knows the folders")
        self.assertEqual(["photos"], three.status()["elsewhere"])

    def test_a_folder_that_another_server_still_syncs_is_not_retired(self):
        self.two.command("folder", "remove", "uploads")
        (self.one.folder / "meanwhile").write_text("x")
        self.say("a server that has declined the folder is not waited for")
        self.until(
            lambda: self.one.status()["peers"][0]["declined"] == ["uploads"], "web1 knows that"
        )
        for path in (self.one.folder, self.one.folder / "meanwhile"):
            self.assertEqual(
                "confirmed by: web1\n",
                self.one.command("wait", path, "--strict", "--timeout", "50s"),
            )

        self.say("a server that is down may still sync it")
        self.one.stop()
        self.two.stop()
        self.two.start()
        self.until(lambda: self.two.cli("status").returncode == 0, "web2 runs")
        self.assert_refused(
            self.two.cli("folder", "add", self.two.folder), 1, "cannot tell whether web1"
        )
        self.one.start()
        self.until(lambda: self.two.status()["peers"][0]["version"], "web1 has reported")
        self.assertFalse(self.two.json("folder", "add", self.two.folder)["founded"])
        self.until((self.two.folder / "meanwhile").exists, "it is the same folder")


class Split(e2e_case.ClusterTest):
    nodes = 2
    links_can_be_cut = True

    def test_expected_failure_a_server_that_is_cut_off_retires_the_others_folder(self):
        """See tests/sim/KNOWN.md. If this is ever repaired, web1 will stay in service."""
        one, two = self.farm.nodes
        self.farm.isolate(two)
        media(one).mkdir()
        (media(one) / "photo").write_text("photo")
        one.command("folder", "add", media(one))
        two.command("folder", "add", media(two))
        two.command("folder", "remove", "media", "--force")
        two.command("folder", "add", media(two).with_name("again"), "--name", "media")
        self.farm.reunite(two)
        e2e_case.wait_until(
            lambda: "folder remove media" in one.cli("status").stdout and not one.ready(),
            lambda: "web1 is out of service: " + one.cli("status").stdout,
            self.deadline(60),
        )
        self.assertEqual("photo", (media(one) / "photo").read_text())


if __name__ == "__main__":
    e2e_case.main()
