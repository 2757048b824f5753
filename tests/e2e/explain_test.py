"""`syncline explain` names the true cause, in whichever way a file is stopped."""
import os
import re
import shutil
import subprocess
import unittest.mock

import e2e_case
import needs


class Explain(e2e_case.ClusterTest):
    nodes = 0

    def begin(self):
        self.farm.form(2)
        return self.farm.nodes

    def expect(self, path, **wanted):
        """Waits until the first server gives these reasons, by server. Returns its entries."""

        def entries():
            return {
                each["server"]: each for each in self.farm.nodes[0].json("explain", path)["servers"]
            }

        def reasons():
            return {name: each["reason"] for name, each in entries().items() if name in wanted}

        e2e_case.wait_until(
            lambda: reasons() == wanted, lambda: f"{path}: {reasons()}", self.deadline(30)
        )
        return entries()

    def restart(self, node, prefix=(), **settings):
        node.stop()
        config = node.home / "config.toml"
        for key, value in settings.items():
            config.write_text(re.sub(rf"(?m)^{key} = .*", f"{key} = {value}", config.read_text()))
        with open(node.log, "ab") as log:
            node.process = node.host.popen(
                [*prefix, self.farm.binaries / "syncline", "run", "--home", node.home],
                stdout=log,
                stderr=log,
            )
        node.wait_ready(self.deadline(30))

    def test_plain_questions(self):
        one, two = self.begin()
        (one.folder / ".synclineignore").write_text("/cache/\n!cache/keep\n")
        (one.folder / "d").mkdir()
        (one.folder / "d/a").write_text("first")
        self.wait_equal()
        e2e_case.wait_until(
            lambda: [p["kind"] for p in one.status()["problems"]] == ["useless_rule"],
            "a warning",
            self.deadline(30),
        )
        two.stop()
        for node in (two, one):
            (node.folder / "d/a").write_text(node.name)
        two.start()
        self.wait_equal()
        e2e_case.wait_until(
            lambda: "has lost a conflict" in one.command("explain", "uploads/d/a"),
            "the loser",
            self.deadline(30),
        )
        (two.folder / "d/a").unlink()
        self.expect("d/a", web1="deleted")
        self.assertIn("deleted on web2", one.command("explain", "d/a"))
        (one.folder / "cache").mkdir()
        self.expect("cache", web1="ignored")
        os.mkfifo(two.folder / "d/pipe")
        self.assertIn(
            "d/pipe", self.expect("d", web1="synced", web2="entries_behind")["web2"]["text"]
        )

    def test_what_applications_and_administrators_do(self):
        one, two = self.begin()
        self.expect("a.jpg", web1="unknown", web2="unknown")
        with open(one.folder / "a.jpg", "wb", buffering=0) as file:
            file.write(b"photo")
            self.expect("a.jpg", web1="open_for_writing", web2="unknown")
            self.assertIn(f"fuser -v {one.folder}/a.jpg", two.command("explain", "a.jpg"))
            waited = one.cli("wait", "a.jpg", "--timeout", "1s")
            self.assertIn("web1: the file is open for writing", waited.stderr)
            e2e_case.wait_until(
                lambda: "a.jpg: a wait has timed out" in one.log.read_text(),
                "the log names it",
                self.deadline(10),
            )
        version = self.expect("a.jpg", web1="synced", web2="synced")["web2"]["version"]
        self.assertEqual((5, "web1"), (version["size"], version["writer"]))
        (one.folder / "a.jpg").unlink()
        self.expect("a.jpg", web1="deleted", web2="deleted")

        (one.folder / ".synclineignore").write_text("*.tmp\n")
        self.expect("b.tmp", web1="ignored", web2="ignored")

        os.mkfifo(one.folder / "pipe")
        self.expect("pipe", web1="special_file", web2="unknown")
        os.symlink(one.home, one.folder / "elsewhere")
        self.expect("elsewhere/config.toml", web1="below_symlink", web2="below_symlink")

        two.command("folder", "pause", "uploads")
        (one.folder / "c.jpg").write_text("c")
        self.assertIn(
            "folder resume uploads", self.expect("c.jpg", web2="folder_paused")["web2"]["advice"]
        )
        two.command("folder", "resume", "uploads")

        one.command("config", "set", "upload", "100 KiB/s")
        e2e_case.wait_until(
            lambda: "100 KiB/s" in two.command("config", "get", "upload"),
            "the limit has spread",
            self.deadline(10),
        )
        (one.folder / "film.mp4").write_bytes(self.random.randbytes(16 << 20))
        self.expect("film.mp4", web1="synced", web2="transfer")

        two.stop()
        self.expect("c.jpg", web1="synced", web2="server_down")

    def test_one_way_folders_and_a_disk_that_cannot_hold_a_path(self):
        one, two = self.begin()
        self.restart(two, mode='"receive-only"', safe_links="true")
        (two.folder / "local").write_text("x")
        self.expect("local", web1="unknown", web2="receive_only")
        os.symlink("/etc/passwd", one.folder / "link")  # as a name like a:b is on Windows
        self.expect("link", web1="synced", web2="cannot_hold")
        self.restart(two, mode='"send-only"')
        (one.folder / "remote").write_text("y")
        self.expect("remote", web1="synced", web2="send_only")

    def test_a_held_mass_change(self):
        one, two = self.begin()
        for key, value in {
            "mass_change": "hold",
            "mass_change_files": "10",
            "protect_after_seconds": "0",
        }.items():
            one.command("config", "set", key, value)
        (one.folder / "d").mkdir()
        for n in range(60):
            (one.folder / "d" / str(n)).write_text(f"file {n}" * 20)
        self.wait_equal()
        shutil.rmtree(one.folder / "d")
        e2e_case.wait_until(
            lambda: two.status()["folders"][0]["unapplied"] > 20,
            "changes are held",
            self.deadline(30),
        )
        held = next(
            each["path"] for each in two.status()["folders"][0]["held"] if "/" in each["path"]
        )
        self.expect(held, web1="deleted", web2="mass_change")

    @e2e_case.own_folders
    def test_a_full_disk_an_unknown_owner_and_an_unreadable_file(self):
        needs.mounts()
        one, two = self.begin()
        passwd = self.farm.directory / "passwd"
        with open("/etc/passwd") as lines:
            passwd.write_text("".join(line for line in lines if not line.startswith("www-data:")))
        script = (
            f"mount --bind {passwd} /etc/passwd; cd {two.folder}; "
            f"mount -t tmpfs -o size=1m none {two.folder}; "
            f'cp -a . {two.folder}; exec "$@"'
        )
        self.restart(two, ["unshare", "--mount", "sh", "-ec", script, "sh"])
        self.restart(one, ["setpriv", "--bounding-set=-dac_override,-dac_read_search"])

        def move_in(name, mode):
            subprocess.run(
                f"echo x > ../{name}; chown www-data ../{name}; chmod {mode} ../{name}; "
                f"mv ../{name} .",
                shell=True,
                cwd=one.folder,
                check=True,
            )

        move_in("owned", 644)
        self.assertIn(
            "www-data", self.expect("owned", web1="synced", web2="unknown_owner")["web2"]["text"]
        )
        move_in("closed", 600)
        self.expect("closed", web1="unreadable", web2="unknown")
        (one.folder / "film.mp4").write_bytes(self.random.randbytes(2 << 20))
        self.expect("film.mp4", web1="synced", web2="disk_full")

    def test_a_wrong_clock(self):
        self.enterContext(
            unittest.mock.patch.dict(
                os.environ,
                {
                    "LD_PRELOAD": str(self.farm.binaries / "shifted-clock.so"),
                    "SHIFTED_CLOCKS": str(self.farm.directory),
                    "ASAN_OPTIONS": "verify_asan_link_order=0",
                },
            )
        )
        one, _ = self.begin()
        with open(self.farm.directory / str(one.process.pid), "a") as file:
            file.truncate(3600)  # seconds ahead
        (one.folder / "a.jpg").write_text("a")
        e2e_case.wait_until(
            lambda: "a clock is wrong" in one.command("explain", "a.jpg"),
            lambda: one.command("explain", "a.jpg"),
            self.deadline(30),
        )


if __name__ == "__main__":
    e2e_case.main()
