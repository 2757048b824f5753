"""The rules on a folder's path and owner keep still in ordinary layouts and on ordinary days."""
import subprocess

import e2e_case
import needs
from sites import UPLOADS, SiteTest

SITES = "install -d -o www-data -g www-data"
DEPLOY = "install -d -o backup -g backup app app/shared app/releases app/releases/1"


class Layouts(SiteTest):
    def assert_keeps_syncing(self):
        """Also after a restart, and after a cleanup job has removed the marker."""
        self.assert_syncs()
        self.restart(f"rm -r {self.two.folder}/.syncline")
        self.assert_syncs()
        self.assertNotIn("has stopped", self.two.log.read_text())

    def test_wordpress(self):
        self.begin()
        self.assert_keeps_syncing()

    def test_the_folder_is_in_srv_and_the_site_has_a_symlink_to_it(self):
        self.begin(f"mkdir srv; {SITES} wp-content srv/uploads", "srv/uploads")
        self.site("ln -s ../srv/uploads wp-content/uploads; echo x >wp-content/uploads/linked.jpg")
        self.assert_keeps_syncing()
        self.assertNotIn("the site can write to", self.two.cli("doctor").stdout)

    def test_a_hosting_panel_behind_roots_link_for_home(self):
        self.begin(
            f"mkdir -p data/home; ln -s data/home users; {SITES} -m 710 users/a; "
            f"{SITES} -m 750 users/a/public users/a/public/uploads",
            "users/a/public/uploads",
        )
        self.assert_keeps_syncing()

    def test_a_shared_directory_below_a_deploy_user(self):
        self.begin(
            f"{DEPLOY}; {SITES} app/shared/uploads", "app/shared/uploads", "mkdir -m 700 invoices"
        )
        self.assert_keeps_syncing()

    def test_roots_link_in_roots_directory(self):
        self.begin(
            f"mkdir srv data; {SITES} data/uploads; ln -s ../data/uploads srv/uploads",
            "srv/uploads",
        )
        self.assert_keeps_syncing()

    def test_roots_folder_that_the_site_writes_through_its_group(self):
        self.begin(f"{SITES} users; install -d -g www-data -m 2775 users/uploads", "users/uploads")
        self.assert_keeps_syncing()

    def test_roots_folder_that_the_site_writes_through_an_acl(self):
        needs.program("setfacl")
        self.begin(
            f"{SITES} users; mkdir -m 700 users/uploads; setfacl -m u:www-data:rwx users/uploads",
            "users/uploads",
        )
        self.assert_keeps_syncing()

    def test_roots_folder_in_a_users_home(self):
        self.begin(f"{SITES} users users/uploads", "users/uploads")
        self.root(
            "chown root: users/uploads; mkdir -m 700 users/uploads/private; "
            "echo x >users/uploads/private/a"
        )
        self.until(
            (self.one.folder / "private/a").exists,
            "a private directory is synced in root's own folder",
        )
        self.restart("rm -r users/uploads/.syncline")
        self.assert_syncs(self.root)

    def test_a_node_without_root_follows_its_own_links(self):
        self.root(
            "chown www-data: . uploads; "
            f"cp {self.farm.binaries}/syncline {self.farm.binaries}/synclined ."
        )
        self.site(
            "mkdir disk; ln -s disk link; "
            f"./syncline init link --home home {' '.join(self.two._addresses())}"
        )

    def test_a_relative_path_without_root_keeps_the_symlink(self):
        self.root(
            f"chown www-data: .; cp {self.farm.binaries}/syncline {self.farm.binaries}/synclined ."
        )
        said = self.site(
            "mkdir -p releases/1/uploads; ln -s releases/1 current; cd current; "
            f"{self.top}/syncline init uploads --home {self.two.home} 2>&1"
        )
        self.assertNotIn("release", said)
        self.assertIn('/current/uploads"', (self.two.home / "config.toml").read_text())


class RefusedLayouts(SiteTest):
    def assert_needs_the_real_directory(self, layout, linked, real):
        self.lay_out(layout, real)
        self.assert_refused(self.two.cli("init", self.top / linked), 1, "symlink", "shared/uploads")
        self.two.found()

    def test_roots_current_link_in_a_deploy_users_directory(self):
        self.assert_needs_the_real_directory(
            f"{DEPLOY}; {SITES} app/shared/uploads; ln -s shared app/current",
            "app/current/uploads",
            "app/shared/uploads",
        )

    def test_roots_link_in_wp_content(self):
        self.assert_needs_the_real_directory(
            f"{SITES} wp-content disk; ln -s ../disk wp-content/uploads",
            "wp-content/uploads",
            "disk",
        )

    def test_roots_link_in_a_directory_that_a_group_can_write(self):
        self.assert_needs_the_real_directory(
            f"install -d -g www-data -m 775 www; {SITES} disk; ln -s ../disk www/uploads",
            "www/uploads",
            "disk",
        )

    def test_roots_link_that_chown_has_given_away(self):
        self.begin(f"mkdir www; {SITES} disk; ln -s ../disk www/uploads", "www/uploads")
        self.root("chown -R www-data: www")
        self.wait_for_status(
            "the next start of Syncline will refuse it", f"path to {self.top}/disk in config.toml"
        )
        self.site("echo x >disk/later.jpg")
        self.two.command("wait", "--strict", self.top / "disk/later.jpg")
        self.assertNotIn("has stopped", self.two.log.read_text())
        self.restart()
        self.wait_for_status("stopped", "another user's symlink")
        self.assertRegex(self.two.cli("doctor").stdout, "bad +path .*another user's")
        self.two.stop()
        self.configure_path(self.top / "disk")
        self.two.start()
        self.assert_syncs()

    def assert_no_single_release_is_advised(self, make_app):
        self.begin(
            f"{make_app}; mkdir -p app/releases/1; {SITES} app/releases/1/uploads; "
            "ln -s releases/1 app/current",
            "app/current/uploads",
        )
        self.root("chown -R www-data: app/")
        said = self.wait_for_status("the next start of Syncline will refuse it")
        self.assertNotIn("releases/1", said)
        self.assertIn("shared/uploads", said)

    def test_no_single_release_is_advised_after_such_a_chown(self):
        self.assert_no_single_release_is_advised("mkdir app")

    def test_no_single_release_is_advised_on_a_disk_that_is_called_shared(self):
        self.assert_no_single_release_is_advised(
            "mkdir -p mnt/shared/app; ln -s mnt/shared/app app"
        )


class Events(SiteTest):
    def mount(self, options, directory):
        needs.mounts()
        self.root(f"mount {options} {directory}")
        self.addCleanup(
            subprocess.run, ["umount", "--lazy", self.top / directory], capture_output=True
        )

    def test_a_late_mount(self):
        self.begin()
        self.restart(f"mv {UPLOADS} disk; mkdir {UPLOADS}")
        self.wait_for_status("mount the folder's file system")
        self.assert_refused(self.two.cli("folder", "resume"), 1, "mount")
        self.mount("--bind disk", UPLOADS)
        self.assert_syncs()

    def test_a_new_disk(self):
        self.begin()
        self.restart(
            f"rm -r {UPLOADS}; mkdir {UPLOADS} {UPLOADS}/lost+found; chmod 700 {UPLOADS}/lost+found"
        )
        self.wait_for_status("--restored")
        self.two.command("folder", "resume", "--restored")
        self.until(lambda: self.two.folder.owner() == "www-data", "the folder gets its owner")
        self.assert_syncs()

    def test_a_restored_backup(self):
        self.begin()
        self.root(f"tar -cf backup.tar {UPLOADS}")
        self.assert_syncs()
        self.restart(f"mv {UPLOADS} broken; tar -xf backup.tar")
        self.answer_who_is_right(self.two, "the cluster")
        self.assert_syncs()

    def test_a_larger_disk(self):
        self.begin()
        self.two.stop()
        self.root(f"mkdir big; cp -a {UPLOADS} big")
        self.configure_path(self.top / "big/uploads")
        self.two.start()
        self.assert_syncs()

    def test_a_copied_machine(self):
        self.begin()
        self.restart("mkdir old; mv www home old; cp -a old/* .")
        self.assert_syncs()

    def test_a_deploy_that_copies_the_site(self):
        self.begin()
        self.two.command("folder", "pause")  # or the marker could advance during the copy
        self.root("cp -a www next; mv www old; mv next www")
        self.two.command("folder", "resume")
        self.assert_syncs()

    def test_overlayfs(self):
        self.root("mkdir lower upper work merged")
        self.mount("-t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay", "merged")
        self.begin(
            f"mkdir -p merged; {SITES} merged/site merged/site/uploads", "merged/site/uploads"
        )
        self.two.stop()
        self.root("umount merged")
        self.mount("-t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay", "merged")
        self.two.start()
        self.assert_syncs()

    def test_a_new_php_user_while_syncline_runs(self):
        self.begin()
        self.root("chown -R backup: www")
        self.until(lambda: self.one.folder.owner() == "backup", "the new owner is replicated")
        self.restart("cp -a www next; mv www old; mv next www")  # a copy counts by its owner alone
        self.assert_syncs(self.root)

    def test_a_new_php_user_while_syncline_is_stopped(self):
        self.begin()
        self.restart("chown -R backup: www")
        self.assert_syncs(self.root)
        self.assertNotIn("has stopped", self.two.log.read_text())

    def test_a_backup_with_the_wrong_owner_needs_the_advised_chown(self):
        self.begin(fill="chmod -R o= .")
        self.restart(
            f"mv {UPLOADS} old; cp -r old {UPLOADS}; cd {UPLOADS}; {SITES} moved; "
            "mkdir -m 750 moved/keys; mkdir -m 700 dumps"
        )
        said = self.wait_for_status("belongs to root, but the folder belongs to www-data")
        self.root(said.split("run `")[1].split("`")[0])
        self.assertEqual(
            {"root"}, {(self.two.folder / path).owner() for path in ("moved/keys", "dumps")}
        )
        self.root("rm -r moved dumps", self.two.folder)
        self.two.command("folder", "resume", "--restored")
        self.assert_syncs()
        self.assertTrue(self.site_can_read(self.two.folder / "2026/1.jpg"))

    def test_a_backup_whose_subdirectories_have_lost_their_owner(self):
        self.begin(fill="chmod -R o= .")
        self.two.command("folder", "pause")
        self.root(f"mv {UPLOADS}/2026 old; cp -r old {UPLOADS}/2026")
        self.site("echo newer >2026/1.jpg; rm 2026/2.jpg", self.one.folder)
        self.two.command("folder", "resume", "--restored", "--yes")
        self.wait_for_status("only root may enter the directory 2026", "a hacked site")
        self.assertEqual(1, self.two.cli("ready").returncode)
        self.root(f"chown -hR www-data: {UPLOADS}")
        self.two.command("folder", "resume", "uploads")
        self.assert_syncs()
        self.assertEqual("newer\n3\n", self.site(f"cat {UPLOADS}/2026/*"))

    def test_a_copy_of_roots_folder_needs_a_command(self):
        self.begin(f"{SITES} users; install -d -g www-data -m 2775 users/uploads", "users/uploads")
        self.restart("mv users/uploads old; cp -a old users/uploads")
        self.wait_for_status("another directory of root's", "`syncline folder resume uploads`")
        self.two.command("folder", "resume", "uploads")
        self.assert_syncs()
        self.say("without the marker, the command must name the owner")
        self.restart(
            "mv users/uploads older; cp -a older users/uploads; rm -r users/uploads/.syncline"
        )
        self.wait_for_status("`syncline folder resume uploads --restored --owner root`")
        self.two.command("folder", "resume", "uploads", "--restored", "--owner", "root")
        self.assert_syncs()

    def test_roots_directory_for_sessions_is_made_anew_at_a_boot(self):
        make = "install -d -m 1777 shm/sessions"
        self.begin(f"mkdir -m 1777 shm; {make}", "shm/sessions")
        self.one.command("config", "set", "disposable", "true", "--folder", "sessions")
        self.until(lambda: self.two.status()["folders"][0]["disposable"], "the setting arrives")
        self.restart(f"rm -r shm/sessions; {make}")
        self.until((self.two.folder / "2026/1.jpg").exists, "the sessions are fetched")

    def test_a_copy_of_roots_folder_that_only_root_can_have_put_there(self):
        self.begin("install -d -g www-data -m 2775 uploads", "uploads")
        self.restart("mv uploads old; cp -a old uploads")
        self.assert_syncs()

    def test_a_deploy_that_copies_roots_folder_behind_roots_link(self):
        self.begin(
            "mkdir 41; ln -s 41 current; install -d -g www-data -m 2775 41/uploads",
            "current/uploads",
        )
        self.restart("cp -a 41 42; ln -sfn 42 current")
        self.assert_syncs()
        self.say("a directory that is no copy still needs a command")
        self.restart("mkdir -p 43/uploads/etc; ln -sfn 43 current")
        self.wait_for_status("another directory of root's")


if __name__ == "__main__":
    e2e_case.main()
