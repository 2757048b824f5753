"""The command line sends a new user the right way."""
import json
import os
import pathlib
import pty
import select
import shutil
import signal
import socket
import subprocess

import e2e_case
import needs


class FirstSteps(e2e_case.ClusterTest):
    nodes = 1

    def on_terminal(self, *arguments, prompt=None, typed=""):
        """Runs syncline on a terminal, types a line at the prompt, and returns the screen."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        process = subprocess.Popen(
            [e2e_case.BINARIES / "syncline", *arguments],
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
            start_new_session=True,
        )
        self.addCleanup(process.kill)
        os.close(theirs)
        screen = ""
        while select.select([ours], [], [], self.deadline(20))[0]:
            try:
                screen += os.read(ours, 4096).decode()
            except OSError:  # the program has ended
                break
            if prompt and screen.endswith(prompt):
                os.write(ours, typed.encode() + b"\n")
        self.assertEqual(0, process.wait(self.deadline(5)), screen)
        return screen

    def test_before_init_status_names_init_and_join(self):
        self.assert_refused(self.farm.new_node().cli("status"), 1, "syncline init", "join")

    def test_mistyped_and_short_commands(self):
        node = self.farm.nodes[0]
        self.assert_refused(node.cli("satus"), 2, "Did you mean `status`?", "conflicts")
        self.assert_refused(node.cli("evict", "web2"), 2, "Did you mean `cluster evict`?")
        self.assert_refused(node.cli("folder", "puase"), 2, "Did you mean `pause`?")
        self.assert_refused(node.cli("cluster"), 2, "invite, join")
        self.assertEqual(node.command("--help"), node.command("help"))
        self.assertEqual(node.command("--version"), node.command("version"))
        self.assertIn("--ttl", node.command("help", "invite"))
        self.assertEqual(node.command("cluster", "members"), node.command("members"))

    def test_the_printed_command_is_one_paste_and_has_the_token_in_no_argument(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        line = self.on_terminal("invite", "--home", first.home).splitlines()[1]
        # Stands in for sudo, whose arguments everybody can read.
        sudo = (
            f'sudo() {{ echo "$@"; "$@" --home {second.home} {" ".join(second._addresses())}; }}\n'
        )
        done = subprocess.run(
            ["bash"],
            input=sudo + "sudo" + line.replace(str(first.folder), str(second.folder)),
            env={"PATH": str(e2e_case.BINARIES) + ":/usr/bin:/bin"},
            capture_output=True,
            text=True,
        )
        self.assertIn(f"syncline join - {second.folder}\nJoined web1", done.stdout)
        self.assertEqual("", done.stderr)

    def test_the_invitation_has_a_line_for_each_further_folder(self):
        first = self.farm.nodes[0]
        keys = first.folder.with_name("login keys")
        first.command("folder", "add", keys, "--name", "keys")
        self.assertIn(
            f"  syncline folder add '{keys}' --name keys",
            self.on_terminal("invite", "--home", first.home),
        )

    def test_a_token_as_an_argument_works_with_a_warning(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        done = second.cli("join", first.invite(), second.folder, "--json", *second._addresses())
        self.assertEqual("web1", json.loads(done.stdout)["inviter"])
        self.assertIn(f"run: syncline join - {second.folder} <<< TOKEN\n", done.stderr)

    def test_join_asks_without_echo(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        token = first.command("invite").strip()
        screen = self.on_terminal(
            "join",
            "-",
            second.folder,
            "--home",
            second.home,
            "--name",
            "web2",
            "--listen",
            f"127.0.0.1:{second.port}",
            prompt="shown): ",
            typed=token,
        )
        self.assertIn("Joined", screen)
        self.assertNotIn(token[:20], screen)

    def test_init_names_a_running_rsync(self):
        node = self.farm.new_node()
        with subprocess.Popen(
            ["rsync", "--server", ".", node.folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        ) as rsync:
            rsync.stdout.read(1)
            done = node.cli("init", node.folder, "--listen", f"127.0.0.1:{node.port}")
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertIn(f"rsync copies this folder: process {rsync.pid}", done.stderr)

    def test_init_names_a_running_rsync_daemon(self):
        node = self.farm.new_node()
        config = self.farm.directory / "other.conf"
        config.write_text(f"[up]\npath = {node.folder}\n")
        with subprocess.Popen(
            ["rsync", "--server", "--daemon", f"--config={config}", "."],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        ) as rsync:
            rsync.stdout.read(1)
            done = node.cli("init", node.folder, *node._addresses())
        self.assertIn(f"an rsync daemon offers this folder: {config} [up]", done.stderr)

    def test_join_makes_a_missing_folder_and_says_how_to_start(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        folder = second.folder / "site" / "files"
        self.assert_refused(
            second.cli("join", first.invite(), folder, "--name", "web1"), 1, "evict"
        )
        self.assertEqual([], os.listdir(second.folder))
        said = second.command(
            "join", first.invite(), f"{folder}/", *second._addresses(), umask=0o77
        )
        self.assertIn("Joined web1", said)
        self.assertIn(f"syncline run --home {second.home}\n", said)
        self.assertEqual(0o755, folder.parent.stat().st_mode & 0o777)
        self.assertTrue((folder / ".syncline").is_dir())

    def test_a_waiting_join_shows_its_token_in_no_command_line(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        token = first.invite()
        first.stop()
        with socket.socket(type=socket.SOCK_DGRAM) as inviter:
            inviter.bind(("127.0.0.1", first.port))
            inviter.settimeout(self.deadline(20))
            join = second.host.popen(
                [
                    e2e_case.BINARIES / "syncline",
                    "join",
                    token,
                    second.folder,
                    "--home",
                    second.home,
                    *second._addresses(),
                ]
            )
            self.addCleanup(join.wait)
            self.addCleanup(os.killpg, join.pid, signal.SIGKILL)
            inviter.recv(1)
        for pid in (join.pid, int((second.home / "lock").read_text())):
            words = pathlib.Path(f"/proc/{pid}/cmdline").read_text()
            self.assertIn("join", words)
            self.assertNotIn(token, words)

    def test_a_user_is_sent_to_the_node_of_root(self):
        needs.mounts()
        program = shutil.copy(e2e_case.BINARIES / "syncline", self.farm.directory)
        script = (
            "mount -t tmpfs none /var/lib && mkdir -m 700 /var/lib/syncline && "
            f"exec setpriv --reuid 65534 env -i HOME=/nonexistent {program} status"
        )
        done = subprocess.run(
            ["unshare", "--mount", "sh", "-c", script], capture_output=True, text=True
        )
        self.assert_refused(done, 1, "sudo")
        self.assertNotIn("syncline run", done.stderr)


if __name__ == "__main__":
    e2e_case.main()
