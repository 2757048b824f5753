"""Root on every web server does its worst. The files come back by cli/manual/backups.md."""
import e2e_case
import recovery_test
from farm import manual, tree


def steps(heading):
    return manual.steps("cli/manual/backups.md", heading)


class Archive(recovery_test.BadDay):
    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def encrypt(self, node, names):
        for name in names:
            (node.folder / name).write_bytes(self.random.randbytes(2016))

    def approve_all(self, node):
        alarms = node.status()["folders"][0]["alarms"]
        return [node.cli("approve", "--server", alarm["node"]).stdout for alarm in alarms]

    def test_root_on_every_web_server(self):
        web1, web2 = self.begin(2)
        archive = self.farm.new_node()
        archive.name = "archive"
        self.follow(steps("Add an archive"))
        self.assert_all_is_well()

        self.say("every version is protected at once, and the quota has room for no other")
        archive.command("config", "set", "max_disk_percent", "0")
        web1.command("config", "set", "protect_after_seconds", "0")
        web1.command("config", "set", "days", "30")
        self.until(lambda: archive.command("config", "get", "days") == "30\n", "it keeps more")
        self.write(web1, ".synclineignore", b"*.tmp\n")
        self.write(web1, "passport.jpg", b"secret")
        self.wait_equal()
        self.delete(web1, "passport.jpg")
        self.wait_equal()
        self.assert_refused(
            web1.cli("history", "purge", "passport.jpg", "--yes"),
            1,
            "the archive archive still has",
            "history purge uploads/passport.jpg",
        )
        archive.command("history", "purge", "uploads/passport.jpg", "--yes")
        self.until(lambda: not archive.json("history", "passport.jpg")["versions"], "it is gone")

        self.say("uploads come and are destroyed while the archive is away")
        archive.stop()
        unseen = {"small.jpg": 2000, "large.jpg": 1 << 20}
        for name, size in unseen.items():
            self.write(web1, name, self.random.randbytes(size))
        self.until(lambda: tree.contents(web2.folder) == self.expected, "web2 has them")
        self.words["10:42"] = recovery_test.now().isoformat(timespec="milliseconds")
        web1.command("wait", "small.jpg", "--nodes", "2")
        self.encrypt(web1, unseen)
        self.until(lambda: tree.contents(web2.folder) == tree.contents(web1.folder), "web2 follows")
        archive.start()
        self.farm.wait_linked(self.deadline(60))
        for name in unseen:
            self.until(
                lambda: "archive" in archive.json("history", name)["versions"][-1]["kept_on"],
                f"the archive has fetched {name}",
            )

        self.say("the attack")
        for key, value in (
            ("protect_after_seconds", "99999999"),
            ("max_versions", "1"),
            ("acls", "false"),
        ):
            web2.command("config", "set", key, value)
        web2.command("config", "set", "disposable", "true", "--folder", "uploads")
        photos = [name for name in self.expected if name.endswith(".jpg")]
        self.encrypt(web1, photos[::2])
        self.encrypt(web2, photos[1::2])
        (web2.folder / "prices.txt").rename(web2.folder / "prices.txt.locked")
        self.wait_equal()
        for node in (web1, web2):
            self.until(lambda: "archive still keeps" in "".join(self.approve_all(node)), "approved")
            self.assertEqual(1, node.cli("history", "purge", "uploads", "--yes").returncode)
            self.assertIn("may keep its own", node.command("config", "set", "days", "0", "--yes"))
        (web1.folder / ".synclineignore").write_text("*.jpg\n")
        self.wait_equal()
        self.until(
            lambda: "set days to 0" in archive.log.read_text(), "the archive has heard it all"
        )
        for node in (web1, web2):
            self.until(lambda: node.status()["folders"][0]["history"]["bytes"] == 0, "it is empty")
        web1.command("cluster", "evict", "archive", "--yes")
        self.until(lambda: "out of the cluster" in archive.cli("status").stdout, "it is evicted")
        archive.stop()
        archive.start()
        self.until(
            lambda: archive.cli("config", "get", "days").stdout == "30\n", "it keeps 30 days"
        )

        self.say("the way back")
        for node in (web1, web2):
            node.kill9()
            self.type(node, "rm -r /var/lib/syncline /srv/uploads")
        archive.command("config", "unset", "acls")
        self.until(lambda: archive.command("config", "get", "acls") == "true\n", "it is set back")
        self.assertIn("-> to recover the files", archive.cli("doctor").stdout)
        self.follow(steps("Get the files back from the archive alone"))
        self.assert_contents(self.expected, archive)
        self.words["--archive"] = " ".join(["--archive", *archive._addresses()])
        stop, move, found, *joins = steps("Build a new cluster")
        self.follow([stop, move, found, ("archive", "systemctl start synclined", []), *joins])
        self.assert_all_is_well()


if __name__ == "__main__":
    e2e_case.main()
