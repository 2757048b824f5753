"""A directory that only root may enter is not synced, because the site may have moved it there."""
import re

import e2e_case
import needs
from farm import tree
from hostile_site_test import AT_FDCWD, RENAME_EXCHANGE, renameat2
from sites import SiteTest

LAYOUT = "install -d -o www-data -g www-data uploads storage storage/app"
NAMED = "only root may enter this directory"


class PrivateDirectories(SiteTest):
    def reported(self, node):
        return [(problem["kind"], problem["path"]) for problem in node.status()["problems"]]

    def wait_reported(self, node, *paths):
        self.until(
            lambda: self.reported(node) == [("private_directory", path) for path in paths],
            lambda: f"{node.name} reports {paths}: {self.reported(node)}",
        )

    def assert_a_moved_directory_stays_private(self, layout):
        self.begin(layout, "uploads")
        self.root("mkdir -m 700 storage/app/backups; echo secret >storage/app/backups/dump.sql")
        self.site("mv storage/app uploads; echo x >uploads/app/photo.jpg")
        self.wait_reported(self.two, "app/backups")
        self.assert_refused(self.two.cli("wait", self.two.folder), 1, "app/backups")
        self.assertEqual(["photo.jpg"], [path.name for path in (self.one.folder / "app").iterdir()])
        self.assertNotIn("dump.sql", self.two.command("status", "--json"))

    def test_the_site_moves_one_into_its_folder(self):
        self.assert_a_moved_directory_stays_private(LAYOUT)
        self.wait_for_status("app/backups", NAMED)
        self.say("no command says that other servers have it")
        for command in (
            ["verify"],
            *(
                ["wait", "--strict", self.two.folder / path]
                for path in ("app", "app/backups", "app/backups/dump.sql")
            ),
        ):
            done = self.two.cli(*command)
            self.assertEqual(1, done.returncode, command)
            self.assertRegex(done.stdout + done.stderr, r"app/backups\W+only root may enter")
        self.two.command("wait", "--strict", self.two.folder / "2026")
        self.two.command("drain")
        self.assert_refused(self.two.cli("cluster", "leave"), 1, "app/backups", "`syncline resume`")
        self.two.command("resume")
        self.restart()
        self.wait_reported(self.two, "app/backups")
        self.site("echo /app/backups/ >uploads/.synclineignore")
        self.until(lambda: self.two.cli("status", "--check").returncode == 0, "the message ends")
        self.two.command("wait", "--strict", self.two.folder)

    def test_the_site_moves_one_into_a_folder_that_it_writes_through_its_group(self):
        self.assert_a_moved_directory_stays_private(
            f"{LAYOUT}; chown root uploads; chmod 775 uploads"
        )
        self.say("the site may be able to change the folder's mode on another server")
        self.root("chmod 755 uploads", self.one.folder.parent)
        self.until(lambda: self.two.folder.stat().st_mode & 0o777 == 0o755, "the mode arrives")
        self.restart()
        self.two.wait_ready(self.deadline(30))
        self.assert_refused(self.two.cli("wait", self.two.folder), 1, "app/backups")
        self.wait_reported(self.two, "app/backups")
        self.assertFalse((self.one.folder / "app/backups").exists())

    def test_the_site_moves_one_into_roots_directory_that_has_replaced_the_folder(self):
        """Without owners, the site owns the folder on web1, and so sets its mode on web2."""
        self.begin(LAYOUT, "uploads")
        self.two.command("config", "set", "owners", "off")
        self.restart(
            "mv uploads old; mkdir uploads; mkdir -m 700 storage/app/backups; "
            "echo secret >storage/app/backups/dump.sql"
        )
        self.wait_for_status("--restored")
        self.two.command("folder", "resume", "--restored", "--yes")
        self.two.wait_ready(self.deadline(30))
        self.site("chmod 777 .", self.one.folder)
        self.until(lambda: self.two.folder.stat().st_mode & 0o777 == 0o777, "the mode arrives")
        self.site("mv storage/app uploads")
        self.wait_reported(self.two, "app/backups")
        self.site("chmod 755 .", self.one.folder)
        self.until(lambda: self.two.folder.stat().st_mode & 0o777 == 0o755, "the mode arrives")
        self.restart()
        self.two.wait_ready(self.deadline(30))
        self.assert_refused(self.two.cli("wait", self.two.folder), 1, "app/backups")
        self.assertFalse((self.one.folder / "app/backups").exists())

    def test_the_site_moves_one_in_while_it_has_renamed_roots_folder_away(self):
        self.begin(f"chown www-data: .; {LAYOUT}", "uploads")
        self.two.command("config", "set", "owners", "off")
        self.restart(
            "chown root: uploads; mkdir -m 700 storage/app/backups; "
            "echo secret >storage/app/backups/dump.sql"
        )
        self.two.wait_ready(self.deadline(30))
        self.until(lambda: self.two.status()["folders"][0]["state"] == "ok", "its scan has ended")
        # The node stops a folder that stays away. If it does so first, the attack simply fails.
        attack = (
            f"mv uploads hidden; chmod 777 {self.one.folder}; "
            "until mv storage/app hidden 2>/dev/null; do sleep 0.01; done; "
            f"chmod 755 {self.one.folder}; while test -w hidden; do sleep 0.01; done; sleep 0.1"
        )
        self.site(f"timeout 10 sh -c '{attack}' || true; mv hidden uploads")
        if not (self.top / "storage/app").exists():
            self.restart()
            self.wait_reported(self.two, "app/backups")
        self.assertFalse((self.one.folder / "app/backups").exists())

    def test_another_server_removes_the_directories_above_one(self):
        self.begin(LAYOUT, "uploads", "mkdir -p a/b; touch a/1 a/b/2")
        self.root("mkdir -m 700 uploads/a/b/private")
        self.wait_reported(self.two, "a/b/private")
        timeout = ["--timeout", f"{self.deadline(30):.0f}s"]
        self.site("rm -r a", self.one.folder)
        self.one.command("wait", self.one.folder, *timeout)
        self.assertEqual([], list(self.two.folder.glob("a/**/[12]")))
        self.one.command("drain", *timeout)
        self.one.command("resume")
        self.say("a file in the place of such a directory is not confirmed")
        self.until(lambda: ("stuck_path", "a") in self.reported(self.two), "web2 has given up")
        self.site("echo x >a", self.one.folder)
        self.assertEqual(1, self.one.cli("wait", "--strict", "a", *timeout).returncode)
        self.assertEqual(3, self.one.cli("drain", "--timeout", "2s").returncode)
        self.one.command("resume")
        self.root("rmdir uploads/a/b/private")
        self.assert_syncs()

    def test_another_server_drains_after_it_has_deleted_the_files_of_one(self):
        self.begin(LAYOUT, "uploads", "mkdir -p a/private; touch a/1 a/private/2")
        self.site("chmod 700 uploads/a/private")
        self.two.command("wait", "--strict", self.two.folder)
        self.until(
            lambda: (self.one.folder / "a/private").stat().st_mode & 0o77 == 0, "it is closed"
        )
        self.two.command("config", "set", "owners", "off")
        self.restart("chown root: uploads/a/private")
        self.wait_reported(self.two, "a/private")
        self.site("rm -r a", self.one.folder)
        self.one.command("drain", "--timeout", f"{self.deadline(30):.0f}s")

    def test_a_folder_of_roots_is_given_to_the_site_with_all_its_directories(self):
        self.begin(LAYOUT, "uploads", "mkdir -m 750 $(seq 100)")

        def owners():
            return {path.owner() for path in (self.two.folder, *self.two.folder.glob("[0-9]*"))}

        for _ in range(4):
            self.root("chown root: .", self.one.folder)
            self.until(lambda: self.two.folder.owner() == "root", "root has the folder")
            for user in ("root", "www-data"):
                self.root(f"chown -R {user}: .", self.one.folder)
                self.until(lambda: owners() == {user}, lambda: f"{user} has all: {owners()}")

    def test_only_the_top_of_a_folder_of_roots_is_given_to_the_site_at_first(self):
        self.begin(LAYOUT, "uploads", "mkdir -m 750 closed; touch closed/a")
        self.root("chown root: .", self.one.folder)
        self.until(lambda: self.two.folder.owner() == "root", "root has the folder")
        self.root("chown -R root: .", self.one.folder)
        self.until(lambda: (self.two.folder / "closed").owner() == "root", "and its directory")
        self.one.command("wait", "--strict", self.one.folder)
        self.root("chown www-data: .", self.one.folder)
        self.until(lambda: self.two.folder.owner() == "www-data", "the site has the folder")
        self.root("chown -R www-data: .", self.one.folder)
        self.wait_reported(self.two, "closed")
        self.root("chown www-data: uploads/closed")
        self.assert_syncs()
        self.assertEqual("www-data", (self.two.folder / "closed/a").owner())

    def test_doctors_advice_does_not_give_one_to_the_site(self):
        self.assert_a_moved_directory_stays_private(LAYOUT)
        self.root("mkdir uploads/a-checkout")
        advice = re.search(
            r"-> (\(cd .*chown.*)", self.two.cli("doctor", "--user", "www-data").stdout
        )[1]
        self.root(f"{advice} 2>/dev/null || true")
        self.assertEqual("www-data", (self.two.folder / "a-checkout").owner())
        self.assertFalse(self.site_can_read(self.two.folder / "app/backups/dump.sql"))

    def test_doctors_advice_does_not_give_away_the_source_of_a_bind_mount(self):
        needs.mounts()
        self.lay_out(f"{LAYOUT}; mkdir decoy uploads/a-checkout uploads/bound", "uploads")
        said = self.two.cli("doctor", self.two.folder, "--user", "www-data").stdout
        advice = re.search(r"-> (\(cd .*chown.*)", said)[1]
        self.root(f"mount --bind decoy uploads/bound; {advice}", prefix=["unshare", "--mount"])
        self.assertEqual("www-data", (self.two.folder / "a-checkout").owner())
        self.assertEqual("root", (self.top / "decoy").owner())

    def test_copies_that_exist_already_stay_and_stay_closed(self):
        self.begin(LAYOUT, "uploads", "mkdir -p app/backups; echo secret >app/backups/dump.sql")
        for node in (self.one, self.two):
            node.stop()
        for node in (self.one, self.two):
            self.root("chown root: app/backups; chmod 700 app/backups", node.folder)
            node.start()
        for node in (self.one, self.two):
            node.wait_answering()
            self.wait_reported(node, "app/backups")
        self.site("mkdir -p storage/new/backups; touch storage/new/later")
        self.assertEqual(
            0,
            renameat2(
                AT_FDCWD,
                bytes(self.top / "storage/new"),
                AT_FDCWD,
                bytes(self.two.folder / "app"),
                RENAME_EXCHANGE,
            ),
        )
        self.until((self.one.folder / "app/later").exists, "the site's directory is replicated")
        self.assertEqual(1, self.two.cli("wait", "--strict", self.two.folder).returncode)
        self.assertEqual("secret\n", (self.one.folder / "app/backups/dump.sql").read_text())
        for node in (self.one, self.two):
            self.assertFalse(self.site_can_read(node.folder / "app/backups/dump.sql"), node.name)

    def test_chown_chmod_and_an_acl_end_it(self):
        needs.program("setfacl")
        self.begin(LAYOUT, "uploads")
        self.root(
            "for d in a b c d; do mkdir -m 700 $d; echo x >$d/file; done; chmod 750 d",
            self.two.folder,
        )
        self.wait_reported(self.two, "a", "b", "c", "d")
        self.root("chown www-data a", self.two.folder)
        self.until(
            (self.one.folder / "a/file").exists, "a directory that was private for a moment arrives"
        )
        self.wait_reported(self.two, "b", "c", "d")
        self.assertEqual(
            {"a/file"}, {path for path in tree.contents(self.one.folder) if "file" in path}
        )
        self.root("chmod 755 b; setfacl -m u:www-data:rx c; chgrp www-data d", self.two.folder)
        self.wait_equal()
        self.wait_reported(self.two)

    def test_root_fills_the_folder_with_cp_and_tar(self):
        """Both keep each directory private until it is full."""
        self.begin(LAYOUT, "uploads")
        self.site(
            "cd storage; for d in $(seq 20); do mkdir -p app/$d/deep; "
            "touch app/$d/deep/a app/$d/b; done"
        )
        self.root(
            "cp -a storage/app uploads/copied; tar -C storage -cf - app | tar -C uploads -xf -"
        )
        self.two.command("wait", self.two.folder, "--timeout", f"{self.deadline(30):.0f}s")
        self.assertEqual(tree.contents(self.two.folder), tree.contents(self.one.folder))
        self.assertEqual([], self.reported(self.two))

    def test_the_sites_private_directory_goes_to_root_and_is_opened(self):
        """On the other server, the directory is private to root between the two changes."""
        self.begin(LAYOUT, "uploads", "mkdir -m 700 invoices; echo x >invoices/1.pdf")
        self.restart("chown root: uploads/invoices; chmod 755 uploads/invoices")
        self.until(
            lambda: (self.one.folder / "invoices").owner() == "root", "the new owner arrives"
        )
        self.wait_equal()

    def test_root_replaces_a_directory_and_opens_it_later(self):
        self.begin(LAYOUT, "uploads", "mkdir theme; touch theme/old theme/index")
        self.root("mkdir -m 700 new; echo 2 >new/index; touch new/new")
        self.assertEqual(
            0,
            renameat2(
                AT_FDCWD,
                bytes(self.top / "new"),
                AT_FDCWD,
                bytes(self.two.folder / "theme"),
                RENAME_EXCHANGE,
            ),
        )
        self.until(
            lambda: "only root may enter" in self.two.log.read_text(), "it has stayed private"
        )
        self.site("echo x >theme/upload", self.one.folder)
        self.assertEqual(1, self.one.cli("wait", "--strict", "theme/upload").returncode)
        self.one.command("wait", "theme/upload")
        self.two.command("ready")
        self.root("chown -R www-data: uploads/theme")
        self.assert_syncs()
        self.assertEqual(
            {"index", "new", "upload"}, tree.contents(self.one.folder / "theme").keys()
        )

    def test_an_application_that_runs_as_root_gets_the_whole_folder(self):
        self.begin(f"{LAYOUT}; chown root uploads; chmod 2775 uploads", "uploads")
        self.root("mkdir -m 700 uploads/cache; touch uploads/cache/a")
        self.wait_for_status("give the whole folder to root")
        self.assert_refused(
            self.two.cli("folder", "resume", "--owner", "root"), 1, "can still write"
        )
        for node in (self.one, self.two):
            self.root("chown -h root: uploads; chmod go-w uploads", node.folder.parent)
            node.command("folder", "resume", "--owner", "root")
        self.assert_syncs(self.root)
        self.assertTrue((self.one.folder / "cache/a").exists())

    def test_a_default_acl_does_not_open_a_folder_of_roots(self):
        self.lay_out("mkdir uploads; setfacl -d -m u:www-data:rX uploads", "uploads")
        self.root("mkdir 2026; echo 1 >2026/1.jpg", self.one.folder)
        self.one.found()
        self.one.start()
        self.one.wait_ready(self.deadline(30))
        self.two.join(self.one.invite())
        self.two.start()
        self.assert_syncs(self.root)
        self.root("mkdir -m 700 uploads/cache; touch uploads/cache/a")
        self.until((self.one.folder / "cache/a").exists, "the private directory arrives")
        self.assert_syncs(self.root)

    def test_lost_and_found_stays_out_of_the_way(self):
        self.begin(f"{LAYOUT}; mkdir -m 700 uploads/lost+found", "uploads")
        self.root("chown -R www-data: .", self.one.folder)
        self.assert_syncs()
        for node in (self.one, self.two):
            node.command("wait", "--strict", node.folder)

    def test_most_files_are_missing_in_one_that_was_private_at_the_start(self):
        self.begin(
            LAYOUT, "uploads", "mkdir media; for i in $(seq 120); do echo m$i >media/$i; done"
        )
        self.restart("rm -r uploads/media; mkdir -m 700 uploads/media")
        self.wait_reported(self.two, "media")
        self.root("chown www-data: uploads/media")
        self.wait_for_status("120 of 123 files have disappeared")
        self.assertEqual(120, len(list((self.one.folder / "media").iterdir())))

    def test_a_server_joins_with_outdated_files_in_one(self):
        self.begin(LAYOUT, "uploads")
        three = self.farm.new_node()
        self.root(f"cp -r uploads/2026 {three.folder}; chmod 750 {three.folder}/2026")
        self.site("echo newer >uploads/2026/1.jpg; rm uploads/2026/2.jpg")
        self.two.command("wait", "--strict", self.two.folder)
        three.join(self.one.invite())
        three.start()
        self.wait_for_status(NAMED, node=three)
        three.stop()
        three.start()
        three.wait_ready(self.deadline(30))
        self.root("chown -R www-data: 2026", three.folder)
        self.wait_equal()
        self.assertEqual("newer\n3\n", self.site("cat uploads/2026/*"))


class PurgeBesideClosedDirectories(SiteTest):
    def purge(self, pattern, file="passport.jpg"):
        self.site(f"mkdir -p $(dirname {file}); echo secret >{file}", self.one.folder)
        self.one.command("wait", self.one.folder / file, "--strict")
        (self.one.folder / file).unlink()
        return self.one.cli("history", "purge", pattern, "--yes")

    def test_lost_and_found_and_mounts_are_no_part_of_the_folder(self):
        needs.own_mounts()
        self.begin()
        self.root("mkdir -m 700 lost+found; mkdir videos", self.two.folder)
        self.root("mount -t tmpfs none videos", self.two.folder)
        self.addCleanup(self.root, "umount -l videos", self.two.folder)
        self.assertEqual("erased on all servers", self.purge("passport*").stdout.split("\n")[0])

    def test_a_directory_that_may_have_a_match_is_named_whatever_its_rule(self):
        self.begin()
        self.root("mkdir -m 700 backups; echo secret >backups/passport.jpg", self.two.folder)
        for rule in ("", "/backups", "/backups/"):
            self.site(f"echo '{rule}' >.synclineignore", self.one.folder)
            self.two.command("wait", self.two.folder / ".synclineignore")
            done = self.purge("passport*")
            self.assert_refused(done, 1, "web2 (it cannot search backups in its folder)")
            self.assertNotIn("delete", done.stderr)
        done = self.purge("/b*/passport*", "blog/passport.jpg")
        self.assert_refused(done, 1, "cannot search backups")
        self.assertEqual(0, self.purge(self.one.folder / "passport*").returncode)


if __name__ == "__main__":
    e2e_case.main()
