"""A site that owns the directories above its folder cannot steer what root does: neither with a
symlink, nor through advice that the administrator pastes.
"""
import contextlib
import ctypes
import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading
import time

import e2e_case
import needs
from farm import manual

SITE = "www-data"
SECRET = "only root may read this"
AT_FDCWD, RENAME_EXCHANGE = -100, 2
renameat2 = ctypes.CDLL(None).renameat2


def sites_directory(path):
    path.mkdir()
    shutil.chown(path, SITE, SITE)
    return path


def sites_symlink(path, target):
    path.symlink_to(target)
    subprocess.run(["chown", "-h", SITE, path], check=True)
    return path


def state_of(directory):
    return {
        path: (stat.st_uid, stat.st_mode, stat.st_ctime_ns)
        for path in (directory, *directory.rglob("*"))
        for stat in [path.lstat()]
    }


class Swap:
    """Exchanges a directory and a symlink of the site's, which leads to `target`."""

    def __init__(self, directory, target):
        self.names = [
            os.fsencode(path)
            for path in (directory, sites_symlink(directory.with_name("link"), target))
        ]

    def toggle(self):
        assert renameat2(AT_FDCWD, self.names[0], AT_FDCWD, self.names[1], RENAME_EXCHANGE) == 0

    @contextlib.contextmanager
    def _beside(self, attack):
        is_over = threading.Event()
        thread = threading.Thread(target=attack, args=[is_over])
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()

    def once(self, condition=lambda: True):
        """Has the symlink in place from when the condition holds."""

        def attack(is_over):
            while not condition() and not is_over.is_set():
                pass
            self.toggle()
            is_over.wait()
            self.toggle()

        return self._beside(attack)

    def racing(self, random, longest_s):
        """Swaps to and fro. The pauses vary widely, so that some checks pass and some fail."""

        def attack(is_over):
            while not is_over.is_set():
                for _ in range(2):
                    self.toggle()
                    if longest_s:
                        time.sleep(longest_s * 10 ** random.uniform(-3, 0))

        return self._beside(attack)


class HostileSite(e2e_case.ClusterTest):
    nodes = 1
    many_files = True  # a set-up syncs the disk

    def setUp(self):
        needs.root()
        super().setUp()
        self.first = self.farm.nodes[0]
        self.decoys = self.farm.directory / "decoys"
        for name in ("empty", "full"):
            (self.decoys / name / "uploads").mkdir(parents=True)
        self.secret = self.decoys / "full/uploads/page.html"
        self.secret.write_text(SECRET)
        self.untouched = state_of(self.decoys)

    def new_node(self):
        """Returns a node whose folder is site/content/uploads, all three of them the site's."""
        node = self.farm.new_node()
        content = sites_directory(sites_directory(node.folder.with_name("site")) / "content")
        node.folder = sites_directory(content / "uploads")
        return node

    def joined_node(self):
        node = self.new_node()
        node.join(self.first.invite())
        node.start()
        self.farm.wait_linked(self.deadline(30))
        return node

    def swaps(self, folder, decoy):
        return Swap(folder, self.decoys / decoy / "uploads"), Swap(
            folder.parent, self.decoys / decoy
        )

    def try_command(self, node, *words, **options):
        """The command may fail, but must neither touch nor show anything of root's."""
        done = node.cli(*words, **options)
        self.assertEqual(self.untouched, state_of(self.decoys), words)
        self.assertNotRegex(done.stdout + done.stderr, f"{SECRET}|chown .*{self.decoys}", words)
        return done

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(30))

    def make_conflict(self, node):
        node.command("folder", "pause", "uploads")
        for each in (node, self.first):
            (each.folder / "page.html").write_text(f"written on {each.name}\n")
        self.first.command("wait", "page.html", "--nodes", "1")
        node.command("folder", "resume", "uploads")
        self.until(lambda: node.cli("conflicts", "diff", "page.html").returncode == 0, "a conflict")


class Commands(HostileSite):
    def test_the_folder_or_its_parent_is_swapped_during_a_set_up(self):
        token = self.first.invite("--uses", "20")
        second = self.joined_node()
        for which in (0, 1):
            for command in ("init", "join", "add"):
                for has_waited in (False, True):
                    node, name = self.new_node(), f"more{len(self.farm.nodes)}"
                    marker = node.folder / ".syncline/folder"
                    if command == "add":
                        self.first.command(
                            "folder", "add", sites_directory(self.farm.directory / name)
                        )
                        self.until(
                            lambda: name in second.status()["elsewhere"], "the folder is known"
                        )
                    with self.swaps(node.folder, "empty")[which].once(
                        lambda: not has_waited or marker.exists()
                    ):
                        if command == "add":
                            self.try_command(second, "folder", "add", node.folder, "--name", name)
                            self.try_command(second, "folder", "remove", name)
                        else:
                            words = ["join", "-"] if command == "join" else ["init"]
                            self.try_command(
                                node, *words, node.folder, *node._addresses(), input=token
                            )

    def test_the_folder_or_its_parent_is_swapped_during_any_other_command(self):
        node = self.joined_node()
        self.make_conflict(node)
        commands = (
            ["conflicts", "diff", "page.html"],
            ["doctor", "--user", SITE],
            ["doctor", node.folder],
            ["explain", "page.html"],
            ["verify", "--repair"],
            ["folder", "pause"],
            ["folder", "resume"],
            ["folder", "resume", "--restored"],
            ["folder", "resume", "--accept-changes"],
            ["folder", "revert"],
            ["folder", "refill"],
            ["status"],
        )
        swaps = self.swaps(node.folder, "full")
        for swap in swaps:
            with swap.once():
                for words in commands[:3]:
                    self.try_command(node, *words)
        for swap in swaps:
            for attack in (swap.once(), swap.racing(self.random, 0.01)):
                with attack:
                    node.kill9()
                    node.start()
                    self.until(lambda: node.cli("status", "--json").stdout, "the node answers")
                    for words in commands[1:]:
                        self.try_command(node, *words)
                    self.assert_no_decoy_is_watched(node)
        self.assertNotIn(SECRET, (self.first.folder / "page.html").read_text())

    def assert_no_decoy_is_watched(self, node):
        watch = f" ino:{self.secret.parent.stat().st_ino:x} "
        for descriptor in pathlib.Path(f"/proc/{node.process.pid}/fdinfo").iterdir():
            with contextlib.suppress(FileNotFoundError):
                self.assertNotIn(watch, descriptor.read_text())

    def test_a_start_takes_the_configured_path(self):
        node = self.new_node()
        node.found()
        read_paths = [e2e_case.BINARIES / "synclined", "needs", "--home", node.home]
        for swap in self.swaps(node.folder, "full"):
            with swap.racing(self.random, 0):
                paths = {
                    subprocess.check_output(read_paths, text=True).strip("\0") for _ in range(100)
                }
            self.assertEqual({str(node.folder)}, paths)

    def test_a_file_that_the_site_swaps_is_not_shown(self):
        node = self.joined_node()
        self.make_conflict(node)
        with Swap(node.folder / "page.html", self.secret).racing(self.random, 0.002):
            for _ in range(20):
                self.try_command(node, "conflicts", "diff", "page.html")

    def test_lb_writes_through_no_symlink_in_its_output_directory(self):
        """The README's `--output-dir lb` may be typed in the site's directory."""

        def generate(directory):
            return self.try_command(
                self.first, "lb", "haproxy", "--listen=80", "--output-dir", directory / "lb"
            )

        file = pathlib.Path("lb/balancer/etc/haproxy/haproxy.cfg")
        targets = {name: self.decoys / "empty" for name in file.parents[:-1]} | {
            file: self.decoys / "new"
        }
        for number, (name, target) in enumerate(targets.items()):
            site = sites_directory(self.farm.directory / f"site{number}")
            (site / name).parent.mkdir(parents=True, exist_ok=True)
            sites_symlink(site / name, target)
            self.assert_refused(generate(site), 1, "another user's symlink")

        (site / file).unlink()
        os.mkfifo(site / file)
        self.assert_refused(generate(site), 1, "not a regular file")
        (site / file).unlink()
        swap = Swap(site / "lb", self.decoys / "empty")
        for _ in range(20):
            with swap.racing(self.random, 0.0005):
                generate(site)
            shutil.rmtree(site / "lb/balancer", ignore_errors=True)

        self.say("a directory of another user works, as with sudo, and so does a symlink of root's")
        home = sites_directory(self.farm.directory / "home")
        (self.farm.directory / "shortcut").symlink_to(home)
        for _ in range(2):
            self.assertEqual(0, generate(self.farm.directory / "shortcut").returncode)
        self.assertIn("backend", (home / file).read_text())

    def test_import_shows_no_secret_as_the_rules_of_a_job(self):
        site = sites_directory(self.farm.directory / "site")
        rules = site / "rules/page.html"

        def translate():
            return self.try_command(
                self.first,
                "import",
                "--client",
                f"rsync -a --exclude-from={rules} {site}/up/ web2:{site}/up/",
            )

        sites_directory(rules.parent)
        rules.write_text("/cache/\n")
        self.assertIn("/cache/", translate().stdout)
        for swap in (Swap(rules, self.secret), Swap(rules.parent, self.secret.parent)):
            swap.toggle()
            self.assertIn("another user's symlink", translate().stdout)
            swap.toggle()
        rules.unlink()
        os.mkfifo(rules)
        self.assertIn("not a regular file", translate().stdout)

    def test_doctor_notes_a_parent_that_the_site_can_write_to(self):
        node = self.joined_node()
        said = node.cli("doctor").stdout
        self.assertRegex(said, rf"note +parent +the site can write to {node.folder.parent},")
        self.assertNotIn("cannot test the disk", said)
        self.assertNotIn("the site can write to", self.first.cli("doctor").stdout)

    def test_doctor_does_not_hang_on_a_file_that_a_process_names(self):
        """A lease blocks a careless reader for 45 s. So would a FIFO, but only after a race."""
        directory = sites_directory(self.farm.directory / "named")
        (directory / "unison").symlink_to("/bin/sh")
        posing = subprocess.Popen(
            [directory / "unison", "-c", "read line", "profile"],
            cwd=directory,
            stdin=subprocess.PIPE,
        )
        self.addCleanup(posing.communicate)
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with open(directory / "profile", "w") as profile:
            print("# a comment", file=profile, flush=True)
            fcntl.fcntl(profile, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            self.first.cli("doctor", timeout=30)


class Advice(HostileSite):
    def paste(self, command, **options):
        subprocess.run(
            ["bash", "-c", command],
            capture_output=True,
            env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
            **options,
        )
        self.assertEqual(self.untouched, state_of(self.decoys), command)

    def assert_step_is_safe(self, page, word, destination, **paths):
        """The manual's command with that word writes `destination`, but not through a symlink."""
        (command,) = re.findall(
            rf"(?m)^(?:\w+# )?(\S.*\| .*{word}.*)$", (manual.ROOT / page).read_text()
        )[:1]
        for shown, real in {"/srv/uploads": self.first.folder, **paths}.items():
            command = command.replace(shown, str(real))
        sites_symlink(destination, self.secret)
        self.paste(command)
        destination.unlink()
        self.paste(command)
        self.assertTrue(destination.read_text(), command)
        destination.unlink()

    def test_the_manual_has_root_write_nothing_through_a_symlink(self):
        (copies := self.farm.directory / "copies/files/2026").mkdir(parents=True)
        copies.parent.parent.chmod(0o700)
        (copies / "a.jpg").write_text("from the site")
        self.assert_step_is_safe(
            "cli/manual/recovery.md",
            "tar -x",
            sites_directory(self.first.folder / "2026") / "a.jpg",
            DIRECTORY=copies.parent,
        )

    def test_the_advice_about_the_owner_follows_no_symlink(self):
        node = self.new_node()
        os.chown(node.folder, 0, 0)
        (node.folder / "old").write_text("x")
        self.first.folder.chmod(0o775)
        done = node.cli("join", "-", node.folder, *node._addresses(), input=self.first.invite())
        advice = re.search("run: (.*chown .*)", done.stderr)[1]
        with Swap(node.folder, self.decoys / "full").once():
            self.until(node.folder.is_symlink, "the swap")
            self.paste(advice)
        namesake = self.farm.directory / "another site" / node.folder.name
        namesake.mkdir(parents=True)
        parent, aside = node.folder.parent, node.folder.parent.with_name("aside")
        parent.rename(aside)
        parent.symlink_to(namesake.parent)
        subprocess.run(["sh", "-c", advice], capture_output=True)
        self.assertEqual("root", namesake.owner())
        parent.unlink()
        aside.rename(parent)
        self.paste(advice)
        self.assertEqual((SITE, 0o775), (node.folder.owner(), node.folder.stat().st_mode & 0o777))

    def test_a_name_that_could_run_is_left_out_of_a_command(self):
        for name, word in (
            ("photo (1).jpg", f"'{self.first.folder}/photo (1).jpg'"),
            ("Tom’s;mkdir x;’.log", "PATH"),
        ):
            (self.first.folder / name).write_text("x")
            self.first.command("wait", name)
            (self.first.folder / name).unlink()
            self.until(
                lambda: f"syncline restore {word}\n" in self.first.cli("explain", name).stdout,
                lambda: self.first.cli("explain", name).stdout,
            )


if __name__ == "__main__":
    e2e_case.main()
