"""The node runs as root beside the site's user and other users: who owns and reads what."""
import datetime
import os
import pwd
import shutil
import signal
import subprocess
import sys

import e2e_case
import needs


@e2e_case.own_folders
class Permissions(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        needs.root()
        super().setUp()
        self.site = pwd.getpwnam("www-data")
        self.first = self.farm.nodes[0]
        self.give_to_site(self.first.folder)

    def give_to_site(self, folder):
        subprocess.run(["chown", "-R", "www-data:www-data", folder], check=True)
        folder.chmod(0o2775)

    def assert_is_sites(self, folder):
        stat = folder.stat()
        self.assertEqual(
            (self.site.pw_uid, self.site.pw_gid, 0o2775),
            (stat.st_uid, stat.st_gid, stat.st_mode & 0o7777),
        )

    def wait_for(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(20))

    def test_capabilities_count_and_not_the_user(self):
        needs.program("setcap")
        needs.that(
            subprocess.run(["setpriv", "--inh-caps=+lease", "true"]).returncode == 0, "CAP_LEASE"
        )
        second, place = self.farm.new_node(), self.farm.directory
        programs = [
            shutil.copy(self.farm.binaries / name, place) for name in ("syncline", "synclined")
        ]
        subprocess.check_call(
            ["setcap", "cap_chown,cap_dac_override,cap_fowner,cap_fsetid,cap_lease=ep", programs[1]]
        )
        self.give_to_site(second.folder)
        second.home.mkdir(0o700)
        shutil.chown(second.home, "daemon")
        as_node = [
            "setpriv",
            "--reuid=daemon",
            "--regid=daemon",
            "--clear-groups",
            "--pdeathsig=keep",
            programs[0],
        ]
        subprocess.run(
            [*as_node, "join", "-", second.folder, "--home", second.home, *second._addresses()],
            input=self.first.invite(),
            text=True,
            check=True,
        )
        second.process = second.host.popen(
            [*as_node, "run", "--home", second.home], stdout=sys.stderr
        )
        draft = place / "draft"
        draft.write_text("x")
        shutil.chown(draft, "mail", "adm")
        draft.rename(self.first.folder / "letter")
        self.wait_for((second.folder / "letter").exists, "the file arrives")
        self.assertEqual(
            ("mail", "adm"),
            ((second.folder / "letter").owner(), (second.folder / "letter").group()),
        )
        (place / "secret").touch(0o600)
        os.link(place / "secret", second.folder / "link")
        self.wait_for(
            lambda: "hard link to a private file" in second.cli("status").stdout, "it is refused"
        )
        self.assertFalse((self.first.folder / "link").exists())

    def test_a_root_of_somebody_else_holds_nothing_up(self):
        """As a container's volume: the node may write in it, but not change its mode."""
        second, place = self.farm.new_node(), self.farm.directory
        programs = [
            shutil.copy(self.farm.binaries / name, place) for name in ("syncline", "synclined")
        ]
        second.folder.chmod(0o777)
        second.home.mkdir(0o700)
        shutil.chown(second.home, "www-data")
        as_site = [
            "setpriv",
            "--reuid=www-data",
            "--regid=www-data",
            "--clear-groups",
            "--pdeathsig=keep",
            programs[0],
        ]
        subprocess.run(
            [*as_site, "join", "-", second.folder, "--home", second.home, *second._addresses()],
            input=self.first.invite(),
            text=True,
            check=True,
        )
        second.process = second.host.popen(
            [*as_site, "run", "--home", second.home], stdout=sys.stderr
        )
        second.wait_ready(self.deadline(60))
        self.wait_for(lambda: second.status()["totals"]["pending"] == 0, "nothing is pending")
        self.assertEqual([], second.status()["problems"])
        self.assertEqual(0o777, second.folder.stat().st_mode & 0o7777)
        self.assert_is_sites(self.first.folder)

    def test_no_mode_locks_out_a_node_that_is_not_root(self):
        second, place = self.farm.new_node(), self.farm.directory
        programs = [
            shutil.copy(self.farm.binaries / name, place) for name in ("syncline", "synclined")
        ]
        self.give_to_site(second.folder)
        second.home.mkdir(0o700)
        shutil.chown(second.home, "www-data")
        as_site = [
            "setpriv",
            "--reuid=www-data",
            "--regid=www-data",
            "--clear-groups",
            "--pdeathsig=keep",
        ]
        subprocess.run(
            [
                *as_site,
                programs[0],
                "join",
                "-",
                second.folder,
                "--home",
                second.home,
                *second._addresses(),
            ],
            input=self.first.invite(),
            text=True,
            check=True,
        )
        second.process = second.host.popen(
            [*as_site, programs[0], "run", "--home", second.home], stdout=sys.stderr
        )
        second.wait_ready(self.deadline(60))

        def site(node, script):
            subprocess.run([*as_site, "sh", "-ec", script], cwd=node.folder, check=True)

        def mode(node, path):
            return (node.folder / path).stat().st_mode & 0o777

        site(self.first, "mkdir -m 755 here there; echo good >there/a")
        self.wait_equal()
        then = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(milliseconds=1)
        self.first.command("wait", "there/a")
        site(second, "chmod 000 here")
        site(
            self.first,
            "echo bad >there/a; mkdir new; echo bad >new/b; chmod 000 there/a there new/b new",
        )
        self.wait_for(
            lambda: (second.folder / "new/b").exists()
            and mode(self.first, "here") == 0
            and [mode(second, path) for path in ("there/a", "there", "new/b", "new")]
            == [0o400, 0o700] * 2,
            "the modes arrive, but for the owner's rights",
        )
        second.command(
            "rewind",
            "uploads",
            "--to",
            then.isoformat(timespec="milliseconds"),
            "--remove-new",
            "--yes",
        )
        self.wait_equal()
        self.assertEqual(
            ["here", "there"], sorted(path.name for path in second.folder.glob("[!.]*"))
        )
        self.assertEqual(
            ("good\n", 0o755, 0o755),
            ((second.folder / "there/a").read_text(), mode(second, "here"), mode(second, "there")),
        )

    def join_as(self, user, *capabilities):
        """Starts a second node as `user`. Returns it, and a function that runs its commands as that
        user without the capabilities.
        """
        second = self.farm.new_node()
        for name in ("synclined", "syncline"):
            program = shutil.copy(self.farm.binaries / name, self.farm.directory)
        self.give_to_site(second.folder)
        second.home.mkdir(0o700)
        shutil.chown(second.home, user)
        shell = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        granted = ",".join(["-all", *(f"+{each}" for each in capabilities)])
        service = [*shell, f"--inh-caps={granted}", f"--ambient-caps={granted}", "--pdeathsig=keep"]
        home = ["--home", second.home]
        subprocess.run(
            [*service, program, "join", "-", second.folder, *home, *second._addresses()],
            input=self.first.invite(),
            text=True,
            check=True,
        )
        second.process = second.host.popen([*service, program, "run", *home], stdout=sys.stderr)
        second.wait_ready(self.deadline(60))

        def run(*words, with_capabilities=False, **options):
            command = [*(service if with_capabilities else shell), program, *words, *home]
            return subprocess.run(command, capture_output=True, text=True, **options)

        return second, run

    def test_a_node_with_capabilities_takes_no_relative_directory(self):
        _, run = self.join_as("daemon", "chown", "dac_override", "fowner", "fsetid", "lease")
        decoy = self.farm.directory / "decoy"
        decoy.mkdir()
        for words, with_capabilities in (
            (("folder", "add", "."), False),
            (("folder", "resume", "--history-from", "."), False),
            (("init", "."), True),
            (("doctor", "."), True),
        ):
            done = run(*words, with_capabilities=with_capabilities, cwd=decoy)
            self.assertIn("type the absolute path", done.stderr, words)
        self.assertEqual([], os.listdir(decoy))

    def test_a_node_without_capabilities_takes_a_relative_directory(self):
        second, run = self.join_as("www-data")
        media = second.folder.with_name("media")
        media.mkdir()
        self.give_to_site(media)
        done = run("folder", "add", ".", cwd=media)
        self.assertEqual(0, done.returncode, done.stderr)

    def test_a_file_in_a_directory_without_search_permission_is_reported(self):
        (self.first.folder / ".synclineignore").write_text(".*/\n")
        (self.first.folder / "d").mkdir()
        self.give_to_site(self.first.folder)
        self.first.command("wait", self.first.folder)  # a later version of d would open it again
        second, _ = self.join_as("www-data")
        self.wait_equal()
        second.process.send_signal(signal.SIGSTOP)
        (second.folder / "d/.htaccess").write_text("Require all denied")
        (second.folder / "d").chmod(0o644)
        second.process.send_signal(signal.SIGCONT)
        self.wait_for(lambda: "d/.htaccess" in second.cli("status").stdout, "it is reported")
        self.assertEqual(1, second.cli("status", "--check").returncode)
        for node in self.farm.nodes:
            self.assertNotEqual(0, node.cli("wait", node.folder, "--strict").returncode)
        (second.folder / "d").chmod(0o755)
        self.wait_equal(also=(self.first.folder / "d/.htaccess").exists)

    def test_a_name_cannot_forge_a_log_line(self):
        folder = self.farm.directory / "x\nforged" / "media"
        folder.mkdir(parents=True)
        self.first.command("folder", "add", folder)
        self.wait_for(lambda: "forged" in self.first.log.read_text(), "the name is logged")
        self.assertNotIn("\nforged", self.first.log.read_text())

    def test_an_empty_folder_gets_the_owner_that_it_has_elsewhere(self):
        (self.first.folder / "picture").write_text("x")
        os.chown(self.first.folder / "picture", self.site.pw_uid, self.site.pw_gid)
        self.first.command("wait", "picture")
        media = self.first.folder.with_name("media")
        media.mkdir()
        self.give_to_site(media)
        self.first.command("folder", "add", media)
        second = self.farm.new_node()
        second.join(self.first.invite())
        self.assert_is_sites(second.folder)
        second.start()
        self.wait_for((second.folder / "picture").exists, "the picture arrives")
        self.assertEqual(self.site.pw_uid, (second.folder / "picture").stat().st_uid)
        self.wait_for(lambda: second.status()["elsewhere"], "the second folder is known")
        media = second.folder.with_name("media")
        media.mkdir()
        second.command("folder", "add", media)
        self.assert_is_sites(media)

    def test_join_and_status_warn_while_the_site_cannot_write(self):
        second = self.farm.new_node()
        (second.folder / "old").write_text("x")
        done = second.cli(
            "cluster", "join", self.first.invite(), second.folder, *second._addresses()
        )
        self.assertIn("chown -hR www-data:www-data", done.stderr)
        self.assertEqual(0, second.folder.stat().st_uid)
        config = second.home / "config.toml"  # otherwise the owner arrives by itself
        config.write_text(config.read_text().replace('owners = "name"', 'owners = "off"'))
        second.start()
        second.wait_ready(self.deadline(20))
        self.assertIn("chown -hR www-data:www-data", second.command("status"))
        self.give_to_site(second.folder)
        self.assertNotIn("chown", second.command("status"))
        (self.first.folder / "new").write_text("x")
        self.wait_for((second.folder / "new").exists, "files arrive after the chown")

    def test_a_symlink_of_the_site_does_not_choose_the_folder(self):
        target = self.farm.directory / "crontabs"
        target.mkdir()
        link = self.first.folder
        link.rename(link.with_name("aside"))
        link.symlink_to(target)
        os.lchown(link, self.site.pw_uid, self.site.pw_gid)
        self.wait_for(lambda: "stopped" in self.first.cli("status").stdout, "the folder stops")
        self.assert_refused(self.first.cli("folder", "resume"), 1, "symlink")
        self.assert_refused(self.first.cli("folder", "resume", "--restored"), 1, "symlink")
        self.assert_refused(self.farm.new_node().cli("init", str(link)), 1, "symlink")
        self.assertEqual([], os.listdir(target))

    def test_a_folder_that_is_read_only_for_the_node_names_the_units_setting(self):
        needs.mounts()
        node = self.farm.new_node()
        node.found()
        script = (
            f"mount --bind -o ro {node.folder} {node.folder} && "
            f"exec {self.farm.binaries / 'syncline'} run --home {node.home}"
        )
        node.process = node.host.popen(
            ["unshare", "--mount", "sh", "-c", script], stdout=sys.stderr
        )
        self.wait_for(lambda: "ReadWritePaths" in node.cli("status").stdout, "status names it")
        self.assert_refused(node.cli("folder", "resume"), 1, "ReadWritePaths")


if __name__ == "__main__":
    e2e_case.main()
