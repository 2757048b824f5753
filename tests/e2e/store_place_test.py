"""Nothing that the site can change moves the history directory, and root's changes still work."""
import subprocess

import e2e_case
import needs
from sites import AS_SITE, SiteTest

SITE, FOLDER = "disk/site", "disk/site/uploads"


class StorePlace(SiteTest):
    """web2's folder is on a disk of its own, of which the site owns all but the top."""

    def mount_new_disk(self, file_system, name):
        needs.machines()
        needs.program(f"mkfs.{file_system}")
        self.root(
            f"mkdir {name}; truncate -s 320M {name}.img; mkfs.{file_system} -q {name}.img; "
            f"mount -o loop {name}.img {name}"
        )
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.top / name], check=True)

    def begin_on(self, file_system, prepare="true"):
        self.mount_new_disk(file_system, "disk")
        layout = f"install -d -o www-data -g www-data {SITE} {FOLDER}"
        self.root(f"{layout}; {prepare}")
        self.begin(layout, FOLDER)

    def kept(self, store):
        return {path.read_text() for path in (self.top / store).glob("history/*.d/*")}

    def assert_history_works_in(self, store):
        self.assert_syncs()
        name, replaced = self.random.random(), (self.one.folder / "2026/1.jpg").read_text()
        self.site(
            f"echo {name} >2026/1.jpg; mkdir {name}; ln -s a {name}/link; "
            f"head -c 1M /dev/urandom >{name}/large",
            self.one.folder,
        )
        self.wait_equal()
        self.assertEqual(self.top / store, self.two.store())
        self.until(lambda: replaced in self.kept(store), "the history has the replaced file")

    def test_a_sticky_bit_or_a_quota_project_moves_nothing(self):
        self.begin_on("xfs")
        for change in (f"chmod +t {SITE}", f"chattr -p 7 {FOLDER}", f"chattr +P -p 8 {FOLDER}"):
            self.site(change)
            self.restart()
            self.assert_history_works_in("disk/.syncline/work2-site-uploads")

    def test_a_folder_that_has_a_quota_from_the_start(self):
        self.begin_on("xfs", f"chattr -R +P -p 7 {SITE}")
        self.assert_history_works_in("disk/.syncline/work2-site-uploads")

    def test_the_site_leaves_the_quota_project_of_the_history_directory(self):
        self.begin_on("xfs", "chattr -R +P -p 5 disk")
        self.site(f"chattr -R -p 7 {FOLDER}")
        self.restart()
        self.assert_history_works_in("disk/.syncline/work2-site-uploads")

    def test_two_folders_never_get_the_same_history_directory(self):
        self.mount_new_disk("xfs", "disk")
        layout = "mkdir -p disk/a-b/c disk/a/b-d disk/a-b-c; install -d -o www-data disk/a/b-c"
        self.root(layout)
        self.begin(layout, "disk/a/b-c")
        self.two.command("folder", "pause")
        self.assert_refused(
            self.two.cli("folder", "add", self.top / "disk/a-b/c"),
            1,
            "disk/.syncline/work2-a-b-c",
            "another name",
        )
        self.root("mv disk/a-b/c disk/a-b/e")
        for path in ("disk/a-b/e", "disk/a/b-d", "disk/a-b-c"):
            self.two.command("folder", "add", self.top / path)

    def test_such_names_do_no_harm_on_the_disk_of_the_state_directory(self):
        self.begin("mkdir -p a-b/c; install -d -o www-data a/b-c", "a/b-c")
        self.two.command("folder", "add", self.top / "a-b/c")

    def test_a_subvolume_in_the_folders_place_needs_the_administrator(self):
        self.begin_on("btrfs")
        self.assert_history_works_in("disk/.syncline/work2-site-uploads")
        store = self.two.store()
        self.restart(
            f"cd {SITE}; mv uploads old; btrfs subvolume create uploads; cp -a old/. uploads"
        )
        self.wait_for_status("Btrfs subvolume", "--history-from")
        former = store.rename(store.with_name("former"))
        self.two.wait_ready(self.deadline(40))
        self.two.command("folder", "resume", "--history-from", former)
        self.until(lambda: self.kept(f"{FOLDER}/.syncline") == {"1\n"}, "the history is copied")

    def test_a_history_directory_that_the_site_has_prepared_in_a_subvolume(self):
        self.begin_on("btrfs")
        self.restart(
            f"chown www-data disk; mv {SITE} old; btrfs subvolume create {SITE}; "
            f"cp -a old/. {SITE}; "
            f"install -d -o www-data {SITE}/.syncline {SITE}/.syncline/work1-uploads"
        )
        self.wait_for_status("Btrfs subvolume")

    def test_root_moves_the_folder_to_the_top_of_a_new_disk(self):
        """The marker directory becomes the history directory, and the site has prepared it."""
        self.begin_on("xfs")
        self.mount_new_disk("xfs", "new")
        self.two.stop()
        self.site(f"mkdir -p $(printf '{FOLDER}/.syncline/history/%02x.d ' $(seq 0 255))")
        self.root(f"cp -a {FOLDER}/. new")
        self.configure_path(self.top / "new")
        self.two.start()
        self.assert_history_works_in("new/.syncline")
        for version in self.two.store().glob("history/*.d/*"):
            subprocess.run(
                [*AS_SITE, "rm", "-f", version.name], cwd=version.parent, capture_output=True
            )
            self.assertTrue(version.exists())


if __name__ == "__main__":
    e2e_case.main()
