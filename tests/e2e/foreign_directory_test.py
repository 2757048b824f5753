"""A hacked site makes the folder's path lead to a decoy. The node must refuse it, and say why."""
import os
import shutil
import subprocess

import e2e_case
import needs
from hostile_site_test import state_of
from sites import AS_SITE, UPLOADS, WORDPRESS, SiteTest

CONTENT = "www/wp-content"
ROOTS_FOLDER = f"{WORDPRESS}; chown root {UPLOADS}; chmod 2775 {UPLOADS}"


class Decoys(SiteTest):
    def make_decoy(self, path, options):
        """The decoy has a secret, and a cache in which the site can show the files that the
        node knows.
        """
        self.root(
            f"install -d {options} {path}; install -d -o www-data {path}/cache; "
            f"mkdir -m 700 {path}/private; echo secret >{path}/private/key"
        )
        self.site(f"ln {CONTENT}/real/cache/* {path}/cache")

    def take_the_folder_away(self, layout=WORDPRESS):
        self.begin(layout, fill="mkdir private cache; cd cache; touch $(seq 40)")
        self.site(f"mv {UPLOADS} {CONTENT}/real")
        self.wait_for_status("stopped")

    def assert_never_adopted(self, decoy, *words):
        before = state_of(self.top / decoy)
        said = self.wait_for_status(*words)
        for command in (
            ["resume"],
            ["resume", "--restored", "--yes"],
            ["resume", "--accept-changes", "--yes"],
            ["refill", "--yes"],
        ):
            self.assert_refused(self.two.cli("folder", *command), 1, *words)
        self.restart()
        self.wait_for_status(*words)
        self.assertEqual(before, state_of(self.top / decoy))
        self.assertFalse((self.one.folder / "private/key").exists())
        return said


class TheWalk(Decoys):
    def test_a_symlink_of_roots_that_the_site_has_moved_into_place(self):
        """The decoy is a backup, so it has the right owner and the marker."""
        self.take_the_folder_away()
        self.root(
            f"mkdir -m 700 backups; cp -a {CONTENT}/real backups/copy; "
            f"ln -s {self.top}/backups/copy {UPLOADS}"
        )
        self.assertNotIn("backups", self.assert_never_adopted("backups", "another user's symlink"))

    def test_the_running_node_notices_a_symlink_to_its_own_folder(self):
        self.begin()
        self.site(f"cd {CONTENT}; ln -s real link; mv uploads real; mv link uploads")
        self.assertNotIn("/real", self.wait_for_status("another user's symlink"))
        self.site(f"cd {CONTENT}; cp -a real copy; ln -sfn copy uploads")
        self.wait_for_status("stopped", "another user's symlink")

    def test_dot_dot_does_not_leave_the_sites_directory(self):
        self.lay_out(f"{WORDPRESS}; mkdir lb; ln -s {UPLOADS}/../../../lb shortcut", UPLOADS)
        self.assert_refused(self.two.cli("init", self.top / "shortcut"), 1, "another user")

    def test_a_users_fuse_mount_shows_a_symlink_as_roots(self):
        needs.mounts()
        needs.program("bindfs")
        needs.that(os.path.exists("/dev/fuse"), "FUSE")
        self.lay_out(f"{WORDPRESS}; mkdir decoy private", UPLOADS)
        mount = subprocess.list2cmdline(
            [
                *AS_SITE,
                "bindfs",
                "-u",
                "root",
                "-g",
                "root",
                "-o",
                "nonempty",
                "private/fake",
                CONTENT,
            ]
        )
        script = (
            "mount -t tmpfs none private; mknod -m 666 private/fuse c 10 229; "
            "mount --bind private/fuse /dev/fuse; "
            "echo user_allow_other >private/conf; mount --bind private/conf /etc/fuse.conf; "
            f"install -d -o www-data private/fake; ln -s {self.top}/decoy private/fake/uploads; "
            f"{mount}; "
            f"{self.farm.binaries}/syncline init {self.two.folder} --home home 2>&1 || true; "
            f"umount {CONTENT}"
        )
        self.assertIn(
            "FUSE file system that another user has mounted",
            self.root(script, prefix=["unshare", "--mount"]),
        )
        self.assertEqual([], list((self.top / "decoy").iterdir()))


class TheOwner(Decoys):
    def test_another_users_directory_is_renamed_into_place(self):
        self.take_the_folder_away()
        self.make_decoy(f"{CONTENT}/other", "-o backup")
        self.site(f"mv {CONTENT}/other {UPLOADS}")
        self.assert_never_adopted(UPLOADS, "belongs to backup, but the folder belongs to www-data")
        self.assert_refused(
            self.two.cli("folder", "resume", "--restored", "--owner", "backup"),
            1,
            "belongs to backup",
        )
        self.say("the folder goes on by itself once it is back")
        self.root(f"mv {UPLOADS} {CONTENT}/other; mv {CONTENT}/real {UPLOADS}")
        self.assert_syncs()

    def test_chown_makes_a_planted_symlink_roots(self):
        self.take_the_folder_away()
        self.make_decoy("decoy", "-m 1777")
        self.site(f"cp -a {CONTENT}/real/.syncline decoy; ln -s {self.top}/decoy {UPLOADS}")
        self.root("chown -R root: www")
        self.assertNotIn(
            "chown",
            self.assert_never_adopted("decoy", f"leads to {self.top}/decoy", "belongs to root"),
        )

    def test_the_advised_chown_is_for_the_directory_that_the_administrator_has_checked(self):
        self.take_the_folder_away()
        self.root(f"cd {CONTENT}; cp -r real uploads")
        advice = self.wait_for_status("belongs to root").split("run `")[1].split("`")[0]
        self.make_decoy(f"{CONTENT}/other", "")
        self.site(f"cd {CONTENT}; mv uploads checked; mv other uploads")
        self.root(f"{advice} || true")
        self.assertEqual("root", self.two.folder.owner())

    def test_the_advice_after_a_join_is_not_repeated_for_another_directory(self):
        self.lay_out(WORDPRESS, UPLOADS)
        self.root(f"chown root: {UPLOADS}; touch {UPLOADS}/index.html")
        self.one.found()
        self.one.start()
        self.one.wait_ready(self.deadline(30))
        self.two.join(self.one.invite())
        self.root(f"mkdir -m 700 {CONTENT}/other; touch {CONTENT}/other/key")
        self.site(f"cd {CONTENT}; mv uploads real; mv other uploads")
        self.two.start()
        self.assertNotIn("chown", self.wait_for_status("another directory of root's"))

    def test_the_administrator_configures_the_target_of_a_planted_symlink(self):
        self.take_the_folder_away()
        self.make_decoy("decoy", "")
        self.two.stop()
        self.configure_path(self.top / "decoy")
        self.two.start()
        self.assert_never_adopted("decoy", "belongs to root")

    def test_a_planted_marker_does_not_make_another_directory_of_roots_the_folder(self):
        self.take_the_folder_away(ROOTS_FOLDER)
        self.make_decoy(f"{CONTENT}/other", "-m 1777")
        self.site(
            f"cd {CONTENT}; cp -r --preserve=timestamps real/.syncline other; mv other uploads"
        )
        self.assert_never_adopted(UPLOADS, "another directory of root's")

    def test_an_empty_directory_with_a_planted_marker_is_not_adopted_by_the_node(self):
        self.take_the_folder_away()
        self.root(f"install -d -o backup -m 777 {CONTENT}/spool")
        self.site(f"cd {CONTENT}; cp -a real/.syncline spool; mv spool uploads")
        self.wait_for_status("belongs to backup")

    def test_accepting_an_empty_directory_keeps_the_recorded_owner(self):
        self.take_the_folder_away()
        self.one.stop()  # so that the directory does not get the folder's owner
        self.two.command("config", "set", "owners", "off")
        self.root(f"install -d -o backup {CONTENT}/empty")
        self.make_decoy(f"{CONTENT}/other", "-o backup")
        self.site(f"mv {CONTENT}/empty {UPLOADS}")
        self.two.command("folder", "resume", "--restored", "--yes")
        self.until(
            lambda: self.two.status()["folders"][0]["state"] == "catching up", self.two.status
        )
        self.site(f"cd {CONTENT}; mv uploads empty; mv other uploads")
        self.assert_never_adopted(UPLOADS, "belongs to backup, but the folder belongs to www-data")

    def test_a_node_without_its_record_knows_the_owner_from_its_index(self):
        self.take_the_folder_away()
        self.make_decoy(f"{CONTENT}/other", "-o backup")
        self.restart(f"rm home/directory-*; mv {CONTENT}/other {UPLOADS}")
        self.wait_for_status("belongs to backup, but the folder belongs to www-data")


class SetUp(SiteTest):
    def test_the_shell_has_followed_the_sites_symlink(self):
        self.begin()
        self.root("mkdir decoy")
        self.site(f"ln -s {self.top}/decoy {CONTENT}/media")
        before = state_of(self.top / "decoy")
        new, old = f"--home {self.top}/new", f"--home {self.two.home}"
        for command in (
            f"syncline init . {new}",
            f"syncline join - . {new}",
            f"synclined init . {new}",
            f"syncline folder add . {old}",
            f"syncline doctor . {old}",
            f"syncline folder resume --history-from . {old}",
        ):
            said = self.root(
                f"cd {CONTENT}/media; ! {self.farm.binaries}/{command} 2>&1 </dev/null"
            )
            self.assertIn("type the absolute path", said)
            self.assertNotIn("decoy", said)
        self.assertEqual(before, state_of(self.top / "decoy"))

    def test_a_private_directory_that_the_site_may_have_renamed_into_place(self):
        self.begin()
        token, node = self.one.invite("--uses", "9"), self.farm.new_node()
        folder = self.top / CONTENT / "a/media"
        for owner, layout in (
            ("root", "mkdir -p a/media; chmod 700 a/media"),
            ("root", "mkdir -p a/media; chmod 700 a"),
            ("root", "mkdir -p a/media/keys; chmod 700 a/media/keys"),
            ("backup", "install -d -o backup -g backup -m 750 a/media"),
        ):
            shutil.rmtree(folder.parent, ignore_errors=True)
            self.root(f"{layout}; echo secret >a/media/key", self.top / CONTENT)
            before = state_of(folder)
            for done in (
                node.cli("init", folder, *node._addresses()),
                node.cli("join", "-", folder, "--yes", *node._addresses(), input=token),
                self.two.cli("folder", "add", folder, "--yes"),
            ):
                self.assert_refused(done, 1, f"belongs to {owner}", f"--owner {owner}")
            self.assertEqual(before, state_of(folder))
        self.assert_refused(
            self.two.cli("folder", "add", folder, "--owner", "www-data"), 1, "not to www-data"
        )
        self.two.command("folder", "add", folder, "--owner", "backup")

    def test_a_server_with_a_key_confirms_the_owners_by_a_variable(self):
        self.lay_out(WORDPRESS, UPLOADS)
        self.root(
            "chown root: uploads; chmod 700 uploads; install -d -o backup -m 700 media; "
            "touch uploads/a media/b",
            self.top / CONTENT,
        )
        self.root(f"umask 077; {self.farm.binaries}/syncline key new >key")
        self.two.use_key(self.top / "key", [f"localhost:{self.two.port}"])
        self.two.variables |= {
            "SYNCLINE_OWNER": "www-data",
            "SYNCLINE_MORE_FOLDERS": f"{self.top / CONTENT}/media",
        }
        self.two.start()
        self.until(
            lambda: "SYNCLINE_OWNER=root" in self.two.log.read_text(), "the log names the variable"
        )
        self.two.variables["SYNCLINE_OWNER"] = "root,backup"
        self.restart()
        self.two.command("bootstrap")
        self.until(
            lambda: [each["files"] for each in self.two.status()["folders"]] == [1, 1],
            self.two.status,
        )

    def test_a_private_directory_that_nobody_else_can_have_put_there(self):
        self.root("chmod 700 uploads; chown root: uploads; echo x >uploads/a")
        self.two.found()

    def test_the_sites_own_private_directory(self):
        self.begin(f"{WORDPRESS}; chmod 700 {UPLOADS}")

    def test_a_new_directory_below_the_sites_gets_its_mode_whatever_the_umask(self):
        self.lay_out(WORDPRESS, f"{CONTENT}/new/media")
        self.root(
            f"umask 077; {self.farm.binaries}/syncline join - {self.two.folder} --home home "
            f"{' '.join(self.two._addresses())} <<END\n{self.invitation()}\nEND"
        )
        self.assertEqual(0o755, self.two.folder.parent.stat().st_mode & 0o777)

    def invitation(self):
        self.site(f"mkdir -p {self.one.folder}")
        self.one.found()
        self.one.start()
        self.one.wait_ready(self.deadline(30))
        return self.one.invite()


if __name__ == "__main__":
    e2e_case.main()
