"""A server returns after the others have forgotten what they deleted while it was away."""
import json
import os
import re

import e2e_case
import leaping_farm


class Absence(leaping_farm.LeapingFarmTest):
    def test_two_hours_revive_no_session_and_restart_no_server(self):
        first, second, away = self.farm.nodes
        sessions = [f"sessions/sess_{node.name}_{n}" for node in self.farm.nodes for n in range(20)]
        for node in self.farm.nodes:
            self.write(node, f"uploads/{node.name}.css")
            self.write(node, f"sessions/sess_{node.name}_lasting")
            for path in (path for path in sessions if node.name in path):
                self.write(node, path)
        self.wait_replicated()
        away.stop()
        for path in sessions:
            self.delete(first, path)
        for _ in range(2):
            for node in self.farm.nodes:
                self.write(second, f"uploads/{node.name}.css")
            self.wait_replicated()
        second.stop()
        self.start(second)
        self.pass_time(2 * leaping_farm.HOUR)
        for node in (first, second):
            self.until(
                lambda: self.has_forgotten(node, sessions[0]),
                f"{node.name} has forgotten the sessions",
            )

        self.start(away)
        self.assertEqual(
            [],
            [path for path in sessions if (away.folder.parent / path).exists()],
            "it is ready with sessions that have ended",
        )
        self.assert_healthy_after_return()

    def test_an_old_cluster_takes_a_new_site_with_old_files(self):
        first = self.farm.nodes[0]
        self.write(first, "uploads/deleted.jpg")
        self.wait_replicated()
        self.delete(first, "uploads/deleted.jpg")
        for _ in range(3):
            self.pass_time(32 * 24 * leaping_farm.HOUR)
        self.until(
            lambda: self.has_forgotten(first, "uploads/deleted.jpg"), "the deletion is forgotten"
        )
        site = first.folder.with_name("new-site")
        site.mkdir()
        (site / "2001.jpg").write_text("old")
        os.utime(site / "2001.jpg", (1e9, 1e9))
        first.command("folder", "add", site)

    def prepare_old_image(self):
        """Returns a new server with a key, whose image has a file that the cluster has deleted."""
        first = self.farm.nodes[0]
        self.write(first, "uploads/gone/deleted.jpg")
        self.wait_replicated()
        self.delete(first, "uploads/gone/deleted.jpg")
        (first.folder / "gone").rmdir()
        for _ in range(3):
            self.pass_time(32 * 24 * leaping_farm.HOUR)
        self.until(lambda: self.has_forgotten(first, "uploads/gone"), "the deletion is forgotten")
        key = self.farm.directory / "key"
        key.touch(0o600)
        key.write_text(first.command("key", "issue"))
        new = self.farm.new_node()
        (new.folder / "gone").mkdir(parents=True)
        (new.folder / "gone/deleted.jpg").write_text("old")
        for path in ("gone/deleted.jpg", "gone"):
            os.utime(new.folder / path, (1e9, 1e9))
        new.use_key(key, [f"127.0.0.1:{first.port}"])
        new.variables["SYNCLINE_MORE_FOLDERS"] = str(new.folder.with_name("sessions"))
        return new

    def test_a_persistent_server_does_not_leave_with_withheld_files(self):
        first, new = self.farm.nodes[0], self.prepare_old_image()
        blog = new.folder.with_name("blog")
        blog.mkdir()
        (blog / "2001.jpg").write_text("old")
        os.utime(blog / "2001.jpg", (1e9, 1e9))
        new.variables["SYNCLINE_MORE_FOLDERS"] += f",{blog}"
        new.variables["SYNCLINE_EPHEMERAL"] = "false"
        new.start()
        new.wait_ready(self.deadline(90))
        self.say("nobody can have deleted a file in a folder that the cluster has never had")
        first.command("folder", "add", first.folder.with_name("blog"), "--yes")
        self.until((first.folder.with_name("blog") / "2001.jpg").exists, "the old file arrives")
        for words in (["drain"], ["cluster", "leave", "--yes"]):
            self.assert_refused(new.cli(*words), 1, "gone/deleted.jpg", "withheld")

    def test_a_server_with_a_key_and_an_old_image_revives_no_file(self):
        first, new = self.farm.nodes[0], self.prepare_old_image()
        self.say("it becomes ready, names the file, and hands over; then the same after a restart")
        for _ in range(2):
            new.start()
            new.wait_ready(self.deadline(90))
            self.until(lambda: "gone/deleted.jpg" in new.cli("status").stdout, "it names the file")
            self.assertEqual(0, new.stop(self.deadline(90)))
            self.assertFalse((first.folder / "gone").exists())
            (new.folder / "gone/deleted.jpg").chmod(0o640)

        new.start()
        new.wait_ready(self.deadline(90))
        self.say("no command denies the file, or claims that the others have it")
        for path in ("gone/deleted.jpg", "gone"):
            servers = json.loads(new.cli("explain", path, "--json").stdout)["servers"]
            self.assertEqual("old_file", {s["server"]: s["reason"] for s in servers}[new.name])
        for path in ("gone/deleted.jpg", "gone", ""):
            done = new.cli("wait", new.folder / path, "--timeout", "60s")
            self.assertEqual(1, done.returncode)
            self.assertIn("this file is not replicated", done.stderr)
        new.command(*re.search("`syncline (folder .*?)`", new.cli("status").stdout)[1].split())
        new.command("wait", new.folder, "--timeout", "60s")
        self.assertTrue((first.folder / "gone/deleted.jpg").exists())
        self.assertEqual([], new.status()["problems"])


if __name__ == "__main__":
    e2e_case.main()
