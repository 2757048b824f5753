"""The node's marker and store, under root's cron jobs and the site's walkers and attacks."""
import pwd
import shutil
import subprocess

import e2e_case
import needs
from farm import tree

SITE = ["setpriv", "--reuid=www-data", "--regid=www-data", "--clear-groups"]
WALK = (
    "foreach (new RecursiveIteratorIterator(new RecursiveDirectoryIterator('.')) as $file) "
    "$file->getSize();"
)
WALKERS = f"php -r {WALK!r} && tar -cf - . >../tar && du -s . && chmod -R g+w .".replace("$", r"\$")
SECRET = b"a passport"


class OwnFiles(e2e_case.ClusterTest):
    """web2's history has SECRET. Its node sees `mount` as a mount of its own."""

    nodes = 0

    def begin(self, mount=None):
        needs.root()
        needs.mounts()
        self.one, self.two = self.farm.new_node(), self.farm.new_node()
        for node in self.farm.nodes:
            shutil.chown(node.folder, "www-data", "www-data")
        self.mount = mount and getattr(self.two, mount)
        self.site(
            self.one,
            f"echo -n {SECRET.decode()} >scan.txt; touch -d 2001-01-01 scan.txt; "
            "for i in 1 2 3 4 5; do echo $i >$i.jpg; done",
        )
        self.one.found()
        self.one.start()
        self.one.wait_ready()
        self.two.join(self.one.invite())
        self.start()
        self.wait_equal()
        (self.one.folder / "scan.txt").unlink()
        self.until(lambda: list(self.two.store().glob("history/*/*")), "the history has the file")

    def start(self):
        bind = f"mount --bind {self.mount} {self.mount}" if self.mount else "true"
        run = f"{bind} && exec {self.farm.binaries}/syncline run --home {self.two.home}"
        with open(self.two.log, "ab") as log:
            self.two.process = self.two.host.popen(
                ["unshare", "-m", "sh", "-c", run], stdout=log, stderr=log
            )

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(30))

    def root(self, node, script):
        subprocess.run(
            ["sh", "-ec", script], cwd=node.folder, check=True, stdout=subprocess.DEVNULL
        )

    def site(self, node, script):
        self.root(
            node, subprocess.list2cmdline(SITE) + " sh -ec '" + script.replace("'", r"'\''") + "'"
        )

    def assert_uploads_arrive(self):
        for node in self.farm.nodes:
            self.site(node, f"echo new >{self.random.random()}.jpg")
        self.wait_equal()

    def assert_undisturbed(self):
        self.assert_uploads_arrive()
        self.assertNotIn("has stopped", self.two.log.read_text())
        self.assertNotIn("replaced by a copy", self.two.log.read_text())

    def assert_history_is_kept_and_private(self):
        self.assertEqual(
            [SECRET], [path.read_bytes() for path in self.two.store().glob("history/*/*")]
        )
        self.assertNotIn(tree.digest(SECRET), tree.contents(self.one.folder).values())
        found = subprocess.run(
            [*SITE, "grep", "-rls", SECRET, self.farm.directory], capture_output=True
        )
        self.assertEqual(b"", found.stdout)

    def wait_marked(self):
        marker = self.two.folder / ".syncline" / "folder"
        self.until(
            lambda: marker.exists() and marker.read_text().startswith("cluster"),
            "the marker is back",
        )

    def assert_site_can_walk(self):
        needs.program("php")
        (self.two.folder.parent / "tar").touch()
        shutil.chown(self.two.folder.parent / "tar", "www-data")
        self.site(self.two, WALKERS)

    def run_gentle_jobs(self):
        rule = f"d {self.two.folder}/.syncline - - - 0"
        self.root(
            self.two,
            "find . -mindepth 1 -empty -delete; find . -type f -mtime +30 -delete; "
            "find . -type f -size +9M -delete; chmod -R a+rX .; chown -R www-data: .",
        )
        if shutil.which("systemd-tmpfiles"):
            self.root(self.two, f"echo '{rule}' | systemd-tmpfiles --clean -")

    def remove_unknown_files(self):
        """As `git clean -fdx` and `rsync --delete` do."""
        self.root(self.two, "rm -r .syncline 5.jpg")
        self.until(lambda: not (self.one.folder / "5.jpg").exists(), "the deletion arrives")
        self.wait_marked()

    def test_a_store_in_the_home_is_out_of_reach(self):
        self.begin()
        self.assertEqual(self.two.home / "work", self.two.store().parent)
        self.assert_site_can_walk()
        self.run_gentle_jobs()
        self.remove_unknown_files()
        self.assert_site_can_walk()
        self.assert_undisturbed()
        self.two.stop()
        self.root(self.two, "rm -r .syncline")
        self.start()
        self.wait_marked()
        self.assert_undisturbed()
        self.assert_history_is_kept_and_private()

    def test_a_store_above_the_folder_survives_a_hostile_parent(self):
        self.begin(mount="home")
        top = self.two.store().parent.parent
        self.assertEqual(self.farm.directory, top)
        self.assert_site_can_walk()
        self.two.stop()
        shutil.chown(top, "www-data")
        self.site(self.two, f"cd {top}; mv .syncline aside; mkdir -p {self.two.store()}")
        self.start()
        self.assert_undisturbed()
        self.assert_history_is_kept_and_private()

    def move_folder(self, name, meanwhile=lambda: None):
        """Gives web2's folder another path, and with it another store."""
        self.two.stop()
        old, config = self.two.folder, self.two.home / "config.toml"
        self.two.folder = old.rename(old.with_name(name))
        config.write_text(config.read_text().replace(f'"{old}"', f'"{self.two.folder}"'))
        meanwhile()
        self.start()

    def wait_history_has_moved(self):
        self.until(
            lambda: f"to {self.two.store()}" in self.two.log.read_text(),
            "the node has copied the history",
        )
        self.assertEqual([], self.two.status()["problems"])
        self.assertEqual(
            [["web2"]], [v["kept_on"] for v in self.two.json("history", "scan.txt")["versions"]]
        )

    def test_a_moved_folder_takes_its_history_along(self):
        self.begin(mount="home")
        self.move_folder("media")
        self.wait_history_has_moved()
        self.assert_history_is_kept_and_private()

    def test_a_purge_names_the_history_that_a_move_has_left_behind(self):
        self.begin(mount="home")
        former = self.two.store() / "history"
        self.move_folder("media")
        self.wait_history_has_moved()
        purged = self.two.cli("history", "purge", "scan.txt", "--yes")
        self.assertEqual(1, purged.returncode)
        self.assertIn(str(former), purged.stdout + purged.stderr)
        shutil.rmtree(former)
        self.two.command("history", "purge", "scan.txt", "--yes")

    def test_a_history_that_is_somewhere_else_is_named_or_given_up(self):
        self.begin(mount="home")
        elsewhere = self.two.home / "old disk"
        self.move_folder("media", lambda store=self.two.store(): store.rename(elsewhere))
        self.until(
            lambda: "--history-from" in self.two.cli("status").stdout, "status says what to type"
        )
        self.assert_refused(
            self.two.cli("folder", "resume", "--history-from", elsewhere / "history"), 1, "above"
        )
        self.two.command("folder", "resume", "--history-from", elsewhere)
        self.wait_history_has_moved()
        self.move_folder("files", lambda store=self.two.store(): shutil.rmtree(store))
        self.until(
            lambda: "old versions are missing" in self.two.cli("status").stdout,
            "the loss is reported",
        )
        self.assertNotIn("cp ", self.two.command("status"))
        self.two.command("folder", "resume")
        self.assertEqual([], self.two.status()["problems"])

    def test_the_node_copies_nothing_that_the_site_has_planted(self):
        """The site owns the top of the disk, and has replaced both stores with its directories."""
        self.begin(mount="home")
        old = self.two.store()
        top, kept = old.parent.parent, next(old.glob("history/*/*")).relative_to(old)
        new, victim = old.with_name(old.name.replace("uploads", "media")), self.two.home / "victim"
        victim.write_text("root's")
        shutil.chown(top, "www-data")
        plant = (
            f"cd {top}; mv .syncline aside; mkdir -p {(old / kept).parent} {(new / kept).parent}; "
            f"printf %{len(SECRET)}s forged >{old / kept}; echo planted >{old}/history/x; "
            f"ln -s {victim} {new / kept}; ln -s {victim} {new}/history/carried"
        )
        # Without the sign by which the node finds its store again, it takes the site's directory.
        self.move_folder(
            "media", lambda: ((old.parent / ".syncline").unlink(), self.site(self.two, plant))
        )
        self.wait_history_has_moved()
        self.assertEqual("root's", victim.read_text())
        self.assertEqual(SECRET, (new / kept).read_bytes())
        self.assertFalse((new / "history/x").exists())

    def test_names_that_the_site_has_planted_in_the_store_are_checked(self):
        self.begin(mount="home")
        self.root(self.two, "mkdir roots")
        self.wait_equal()
        self.two.stop()
        store = self.two.store()
        swap = f"{store}/staging/swap-1-d-0-{'0' * 32}-{'0' * 32}-"
        self.root(
            self.two,
            f"chown -R www-data {store.parent}; mkdir -p {swap}held/private; "
            f"chmod 700 {swap}held/private; "
            f"echo secret >{swap}held/private/key",
        )
        self.site(
            self.two,
            "mkdir -p held/private; "
            "for name in ..%2fx . .syncline%2ffolder a%2f%2fb roots%2flink; do "
            f"ln -s /root {swap}$name; echo x >{swap.replace('-1-', '-2-')}$name.txt; done; "
            f"mkfifo {swap}fifo",
        )
        self.start()
        self.until((self.one.folder / "roots/link").is_symlink, "the one valid name is published")
        self.assertEqual(
            pwd.getpwnam("www-data").pw_uid, (self.one.folder / "roots/link").lstat().st_uid
        )
        self.assert_undisturbed()
        self.assertEqual([], list((self.two.folder / "held/private").iterdir()))

    def test_a_store_inside_the_site_moves_out_when_the_mount_is_gone(self):
        self.begin(mount="folder")
        for mount in ("home", None):
            before = self.two.store()
            self.two.stop()
            self.mount = mount and getattr(self.two, mount)
            self.start()
            self.until(lambda: self.two.store() != before, "the log names the new place")
            self.assert_undisturbed()
            self.assert_history_is_kept_and_private()
            self.assertEqual([], self.two.status()["problems"])
        self.assertEqual(self.two.home / "work", self.two.store().parent)
        self.assertFalse(before.parent.exists(), "nothing stays that could break the site's backup")

    def test_a_store_inside_fixes_itself(self):
        self.begin(mount="folder")
        store = self.two.store()
        self.assertEqual(self.two.folder / ".syncline", store)
        self.run_gentle_jobs()
        self.until(
            lambda: (store.stat().st_uid, store.stat().st_mode & 0o77) == (0, 0), "it is closed"
        )
        self.assert_undisturbed()
        self.assert_history_is_kept_and_private()
        self.remove_unknown_files()
        self.assert_undisturbed()

    def remove_refused_marker(self, path):
        """On another server the planted marker could become root's, and pass for a backup's."""
        self.until(
            lambda: f"{path}: it is a copy of the folder's marker" in self.one.cli("status").stdout,
            "the copy is named",
        )
        self.assertFalse((self.one.folder / path).exists())
        self.site(self.two, f"rm {path}")

    def test_a_store_inside_is_never_published(self):
        self.begin(mount="folder")
        plant = (
            "mv .syncline {}; mkdir .syncline; printf '%s' '"
            + (self.two.store() / "folder").read_text()
            + "' >.syncline/folder"
        )
        self.site(self.two, plant.format("loot"))
        self.until(lambda: self.two.store().stat().st_uid == 0, "the store has its name again")
        self.remove_refused_marker("loot/folder")
        self.assert_undisturbed()
        self.two.stop()
        self.site(
            self.two,
            plant.format("more-loot") + "; touch -d '12:00:00.1234 tomorrow' .syncline/folder",
        )  # an older one stops it
        self.start()
        self.remove_refused_marker("more-loot/folder")
        self.assert_undisturbed()
        self.assert_history_is_kept_and_private()

    def test_the_sites_container_can_cover_a_store_inside(self):
        """The advice of folders.md."""
        self.begin(mount="folder")
        self.root(
            self.two,
            "unshare -m sh -ec 'mount -t tmpfs -o uid=33 none .syncline; "
            f'{subprocess.list2cmdline(SITE)} sh -ec "tar -cf - . ; du -s .; chmod -R g+w ."\'',
        )
        self.assert_undisturbed()

    def test_the_site_cannot_pass_its_work_off_as_a_backup(self):
        self.begin()
        marker = self.two.folder / ".syncline"
        self.root(self.two, "install -d -o www-data ../aside")
        self.site(self.two, "mv .syncline ../aside; cp -a ../aside/.syncline .")
        aside = self.two.folder.parent / "aside/.syncline/folder"
        self.until(
            lambda: (marker / "folder").stat().st_mtime > aside.stat().st_mtime,
            "the node has its own marker",
        )
        self.assert_undisturbed()
        # The marker that it has put aside is genuine, and older than the index knows.
        self.two.stop()
        self.site(
            self.two,
            "rm -r .syncline; mv ../aside/.syncline .; echo x >1.jpg; touch -d 2001-01-01 1.jpg",
        )
        self.start()
        self.until(
            lambda: "--restored" in self.two.cli("status").stdout, "an administrator is asked"
        )
        self.assertNotIn("replaced by a copy", self.two.log.read_text())
        self.two.command("folder", "resume", "--restored")
        self.assert_uploads_arrive()

    def test_the_marker_is_a_plain_file_of_the_sites(self):
        """Laravel's allFiles() throws at any symlink."""
        self.begin()
        self.two.stop()
        self.root(self.two, "install -d -o www-data ../staging")
        self.start()
        self.assert_undisturbed()
        self.assertEqual(
            ["folder"], [path.name for path in (self.two.folder / ".syncline").iterdir()]
        )
        self.site(
            self.two,
            "chown -R www-data: .; rsync -a ./ ../staging; touch ../staging/banner; "
            "rsync -aI ../staging/ .",
        )
        self.assert_undisturbed()

    def test_a_chown_to_root_while_the_node_is_down_is_no_restore(self):
        self.begin()
        self.two.stop()
        self.root(self.two, "chown -R root .syncline")
        self.start()
        self.assert_undisturbed()

    def test_roots_backup_of_the_sites_folder_is_recognised(self):
        self.begin()
        self.root(self.two, "tar -cf ../backup.tar .")
        self.site(self.one, "echo newer >1.jpg")
        self.wait_equal()
        self.two.stop()
        self.root(self.two, "find . -mindepth 1 -delete; tar -xf ../backup.tar")
        self.start()
        self.answer_who_is_right(self.two, "the cluster")
        self.assert_uploads_arrive()
        self.assertEqual("newer\n", (self.two.folder / "1.jpg").read_text())


if __name__ == "__main__":
    e2e_case.main()
