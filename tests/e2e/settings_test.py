"""`syncline config` changes all servers without a restart. It reaches nothing that is local."""
import fcntl
import os
import subprocess

import e2e_case


class Settings(e2e_case.ClusterTest):
    nodes = 2

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def value(self, node, key, *options):
        return node.cli("config", "get", key, *options).stdout.strip()

    def set(self, key, value, *options):
        self.farm.nodes[0].command("config", "set", key, value, *options)
        for node in self.farm.nodes:
            self.until(lambda: self.value(node, key) == value, f"{node.name} has {key} = {value}")

    def replace_a_file(self, name):
        for content in ("old", "new"):
            (self.farm.nodes[0].folder / "draft").write_text(name + content)
            os.rename(self.farm.nodes[0].folder / "draft", self.farm.nodes[0].folder / name)
            self.wait_equal()

    def test_history_attributes_and_limits_change_on_running_servers(self):
        first, second = self.farm.nodes

        def versions():
            return second.status()["folders"][0]["history"]["versions"]

        self.replace_a_file("a")
        self.until(lambda: versions() > 0, "the history has the old file")
        self.assert_refused(first.cli("config", "set", "days", "0"), 1, "whole history", "--yes")
        self.set("days", "0", "--yes")
        self.until(lambda: versions() == 0, "the history is dropped")
        self.set("days", "14")
        self.replace_a_file("b")
        self.until(lambda: versions() > 0, "the history is kept again")
        self.until(
            lambda: "web1 has set days to 14" in second.log.read_text(), "the change is logged"
        )

        self.say("config.toml does not count for a moment at the start")
        second.stop()
        config = second.home / "config.toml"
        config.write_text(config.read_text().replace("\ndays = 7\n", "\ndays = 0\n"))
        second.start()
        self.farm.wait_linked(self.deadline(60))
        second.command(
            "restore",
            "b",
            "--version",
            second.json("history", "b")["versions"][1]["id"],
            "--as",
            "restored",
        )
        self.until(lambda: (second.folder / "restored").exists(), "the old file is back")
        self.assertEqual("bold", (second.folder / "restored").read_text())

        self.set("safe_links", "true")
        self.set("upload", "20 MiB/s")
        self.until(
            lambda: "at most 20971520 bytes/s" in second.log.read_text(), "the rate is limited"
        )
        self.until(
            lambda: "new attributes" in second.log.read_text(), "the attributes are in force"
        )
        (second.folder / "out").symlink_to("/etc/passwd")
        self.until(
            lambda: "points outside the folder" in second.cli("status").stdout,
            "the link is refused",
        )
        self.assertFalse((first.folder / "out").is_symlink())
        first.command("config", "unset", "safe_links")
        self.until((first.folder / "out").is_symlink, "the link is synced after all")

    def test_only_a_named_folder_becomes_disposable(self):
        first = self.farm.nodes[0]
        self.assert_refused(first.cli("config", "set", "disposable", "true"), 1, "--folder")
        self.assertEqual("false", self.value(first, "disposable"))
        first.command("config", "unset", "disposable")  # doctor advises this if the cluster has one
        self.set("disposable", "true", "--folder", first.status()["folders"][0]["name"])
        self.assertNotIn("disposable", first.cli("doctor").stdout)

    def test_more_days_here_may_be_fewer_on_a_server_that_is_down(self):
        first, second = self.farm.nodes
        second.stop()
        config = second.home / "config.toml"
        config.write_text(config.read_text().replace("\ndays = 7\n", "\ndays = 90\n"))
        second.start()
        self.farm.wait_linked(self.deadline(60))
        (second.folder / "after its record").write_text("x")
        self.wait_equal()
        second.stop()
        self.assert_refused(
            first.cli("config", "set", "days", "14"), 1, "web2 would immediately delete", "--yes"
        )
        first.command("config", "set", "days", "100")

    def test_the_log_level_changes_and_a_blocked_reader_stops_nothing(self):
        first, second = self.farm.nodes
        self.set("log", "error")
        self.set("days", "8")
        self.set("log", "info")
        self.set("days", "9")
        self.until(lambda: "has set days to 9" in second.log.read_text(), "the level is info again")
        self.assertNotIn("has set days to 8", second.log.read_text())

        self.say("a full pipe that nobody reads")
        second.stop()
        reader, writer = os.pipe()
        for end in (reader, writer):
            self.addCleanup(os.close, end)
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        command = [self.farm.binaries / "syncline", "run", "--home", second.home]
        second.process = second.host.popen(command, stdout=writer, stderr=writer)
        self.replace_a_file("a")
        second.wait_ready(self.deadline(60))
        refused = subprocess.run(command, stdout=writer, stderr=writer, timeout=self.deadline(30))
        self.assertEqual(1, refused.returncode, "a second node in the same home")
        self.assertEqual(0, second.stop())

    def test_a_restart_a_new_server_and_a_new_folder_get_the_settings(self):
        first, second = self.farm.nodes
        self.set("mass_change", "hold")
        second.stop()
        self.until(
            lambda: first.json("config", "set", "days", "30")["absent"] == ["web2"],
            "the reply names web2",
        )
        third = self.farm.new_node()
        third.join(first.invite())
        for node in (second, third):
            node.start()
            self.until(
                lambda: (self.value(node, "mass_change"), self.value(node, "days"))
                == ("hold", "30"),
                f"{node.name} has both",
            )

        media = first.folder.with_name("media")
        media.mkdir()
        first.command("folder", "add", media)
        first.command("config", "set", "days", "40", "--folder", "media")
        entries = first.json("config", "get", "days")["settings"]
        self.assertEqual(
            [("uploads", "30", "cluster"), ("media", "40", "folder")],
            [(e["folder"], e["value"], e["source"]) for e in entries],
        )
        self.assertEqual("hold", self.value(first, "mass_change", "--folder", "media"))
        self.assert_refused(first.cli("config", "unset", "days"), 1, "over 7 days", "--yes")

    def test_bad_input_gets_one_line_and_changes_nothing(self):
        first = self.farm.nodes[0]
        before = first.json("config", "list")
        for words, said in (
            (["dais", "3"], "did you mean `days`"),
            (["history.days", "3"], "did you mean `days`"),
            (["links", "true"], "did you mean `safe_links`"),
            (["mass_change", "stop"], '"off", "alarm", "hold"'),
            (["days", "soon"], "a number from 0 to"),
            (["upload", "fast"], "20 MiB/s"),
            (["upload", "1 MiB/s", "--folder", "uploads"], "leave out --folder"),
            (["days", "9", "--folder", "nothing"], "no folder named"),
            (["path", "/etc"], "is a setting of a single server"),
            (["listen", "[::]:1"], "is a setting of a single server"),
            (["hook.command", "/bin/sh"], "is a setting of a single server"),
        ):
            done = first.cli("config", "set", *words)
            self.assertNotEqual(0, done.returncode)
            self.assert_refused(done, done.returncode, said)
        self.assertEqual(before, first.json("config", "list"))


if __name__ == "__main__":
    e2e_case.main()
