"""`restore`, `conflicts restore` and `history purge` succeed only if all disks bear that out."""
import os
import shutil
import subprocess

import e2e_case
import needs

SECRET = b"the number of a passport"


class Outcomes(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes[:2]

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60), interval=0.2)

    def sync(self):
        self.one.command("wait", self.one.folder, "--strict", "--timeout", "50s")

    def write(self, path, content):
        (self.one.folder / path).parent.mkdir(exist_ok=True)
        (self.one.folder / path).write_bytes(content)
        self.sync()

    def delete(self, path):
        (self.one.folder / path).unlink()
        self.sync()

    def freeze(self, directory):
        """Makes the directory read-only even for root. Returns a function that undoes that."""
        needs.root()
        needs.program("chattr")
        subprocess.run(["chattr", "+i", directory], check=True)
        self.addCleanup(subprocess.run, ["chattr", "-i", directory])
        return lambda: subprocess.run(["chattr", "-i", directory], check=True)


class Restores(Outcomes):
    def assert_incomplete(self, path, why):
        done = self.one.cli("restore", path)
        self.assertEqual(1, done.returncode, done.stdout)
        self.assertRegex(done.stdout, rf"(?s)INCOMPLETE.*{path}: on web2: {why}")
        self.assertFalse((self.two.folder / path).exists())

    def test_restore_names_the_server_that_lacks_the_file(self):
        for path in ("good", "paused", "locked/file", "down"):
            self.write(path, os.urandom(400_000))
            (self.two.folder / path).unlink()  # so that web1 has the contents
            self.sync()
        thaw = self.freeze(self.two.folder / "locked")
        self.assert_incomplete("locked/file", "cannot write the file")
        self.say("trouble with another file does not count")
        self.assertIn("done: 1 file restored", self.one.command("restore", "good"))
        self.assertEqual(
            (self.one.folder / "good").read_bytes(), (self.two.folder / "good").read_bytes()
        )
        thaw()
        self.two.command("folder", "pause")
        self.assert_incomplete("paused", "the folder is paused")
        self.two.stop()
        self.until(lambda: not self.one.status()["peers"][0]["linked"], "web2 is missed")
        self.assert_incomplete("down", "is down")

    def test_conflicts_restore_names_the_server_that_lacks_the_file(self):
        self.two.command("folder", "pause")
        for node in (self.two, self.one):
            for path in "abc":
                (node.folder / path).write_text(node.name)
        self.one.command("wait", self.one.folder, "--nodes", "1")
        self.two.command("folder", "resume", "--yes")
        self.until(
            lambda: len(self.one.conflicts()) == len(self.two.conflicts()) == 3,
            "both have the conflicts",
        )
        self.sync()
        self.until(
            lambda: all(self.one.json("conflicts", "show", path)["loser_file"] for path in "abc"),
            "the losers",
        )
        loser = self.one.json("conflicts", "show", "a")["conflict"]["loser"]["node"]
        self.assertIn("restored a", self.one.command("conflicts", "restore", "a"))
        self.assertEqual(
            [loser, loser], [(node.folder / "a").read_text() for node in self.farm.nodes]
        )
        self.two.command("folder", "pause")
        self.assert_refused(self.two.cli("conflicts", "restore", "b"), 1, "is paused here")
        self.assert_refused(
            self.one.cli("conflicts", "restore", "b"),
            1,
            "not restored yet on web2: the folder is paused",
        )
        self.say("a server that is down lacks the file, too")
        self.two.stop()
        self.until(lambda: not self.one.status()["peers"][0]["linked"], "web2 is missed")
        done = self.one.cli("conflicts", "restore", "c")
        self.assert_refused(done, 1, "c is not restored yet on web2", "start web2")

    def test_a_period_brings_back_its_own_files_and_no_later_ones(self):
        def delete(path):
            self.delete(path)
            return self.one.json("history", path)["versions"][0]["replaced"]

        for path in ("d/reused", "d/plain", "d/in use"):
            self.write(path, b"first")
        start, _, end = delete("d/reused"), delete("d/in use"), delete("d/plain")
        for path in ("d/reused", "d/in use", "d/new"):
            self.write(path, b"later")
        delete("d/reused")
        delete("d/new")
        self.one.command("restore", "d", "--deleted-from", start, "--deleted-until", end)
        self.assertEqual(
            {"reused": "first", "plain": "first", "in use": "later"},
            {file.name: file.read_text() for file in (self.two.folder / "d").iterdir()},
        )


class Purges(Outcomes):
    def copies(self, *nodes):
        found = []
        for node in nodes:
            for directory, _, names in (*os.walk(node.folder), *os.walk(node.store())):
                for name in names:
                    try:
                        with open(os.path.join(directory, name), "rb") as file:
                            found += [file.name] * (SECRET in file.read())
                    except FileNotFoundError:
                        pass
        return found

    def keep_in_the_history(self):
        """Returns web2's copy."""
        self.write("d/secret", SECRET)
        self.delete("d/secret")
        return e2e_case.wait_until(
            lambda: [path for path in self.copies(self.two) if "/history/" in path],
            "it is in the history",
            self.deadline(30),
        )[0]

    def purge(self):
        return self.one.cli("history", "purge", self.one.folder / "d/secret", "--yes")

    def assert_purged(self):
        done = self.purge()
        self.assertEqual(
            (0, "erased on all servers\n"), (done.returncode, done.stdout), done.stderr
        )
        self.assertEqual([], self.copies(self.one, self.two))

    def test_a_file_that_has_just_been_deleted_is_gone_when_the_command_ends(self):
        self.write("d/secret", SECRET)
        (self.one.folder / "d/secret").unlink()
        self.assert_purged()

    def test_an_ignored_path_is_purged(self):
        self.keep_in_the_history()
        self.write(".synclineignore", b"/d/\n")
        self.assert_purged()

    def test_a_video_on_its_way_into_the_directory_does_not_matter(self):
        self.keep_in_the_history()
        self.one.command("config", "set", "upload", "100 KiB/s")
        (self.one.folder / "d/video").write_bytes(os.urandom(20_000_000))
        self.until(lambda: self.two.status()["transfers"], "the download has begun")
        self.one.command("history", "purge", "uploads/d", "--yes")
        self.assertEqual([], self.copies(self.one, self.two))

    def add_archive_on_a_slow_line(self):
        """Returns an archive that has d/secret, and whose only peer is web1."""
        archive = self.farm.new_node()
        archive.command(
            "join", "-", archive.folder, "--archive", *archive._addresses(), input=self.one.invite()
        )
        archive.start()
        self.two.command("cluster", "leave", "--yes")  # it would pass the deletion on
        (self.one.folder / "d").mkdir()
        (self.one.folder / "d/secret").write_bytes(SECRET)
        self.until((archive.folder / "d/secret").exists, "the archive has the file")
        self.one.command("config", "set", "upload", "100 KiB/s")
        return archive

    def fill_the_line(self):
        for number in range(20):
            (self.one.folder / f"a-{number}").write_bytes(os.urandom(30_000))

    def assert_purged_on(self, archive):
        said = archive.command("history", "purge", "uploads/d/secret", "--yes")
        self.assertEqual("erased on all servers\n", said)
        self.assertEqual([], self.copies(self.one, archive))
        self.until(lambda: len(list(archive.folder.glob("a-*"))) == 20, "the import has ended")
        self.assertEqual([], self.copies(self.one, archive))

    def test_an_archive_that_is_behind_waits_for_the_deletion(self):
        archive = self.add_archive_on_a_slow_line()
        self.fill_the_line()
        self.until(lambda: self.one.status()["totals"]["files"] > 5, "the import has begun")
        (self.one.folder / "d/secret").unlink()
        self.assert_purged_on(archive)

    def test_an_archive_waits_for_a_deletion_that_a_first_scan_has_yet_to_find(self):
        needs.program("strace")
        archive = self.add_archive_on_a_slow_line()
        self.one.stop()
        self.until(lambda: not archive.status()["peers"][0]["linked"], "web1 is gone")
        self.fill_the_line()
        (self.one.folder / "d/secret").unlink()
        slow_listing = ["-P", self.one.folder, "-e", "inject=getdents64:delay_enter=2s"]
        self.one.process = self.one.host.popen(
            ["strace", "-Df", "--seccomp-bpf", "-o", os.devnull, "-e", "trace=getdents64"]
            + [*slow_listing, self.farm.binaries / "syncline", "run", "--home", self.one.home],
            stderr=subprocess.DEVNULL,
            env=os.environ | {"ASAN_OPTIONS": "detect_leaks=0"},  # that check fails under strace
        )
        self.until(lambda: archive.status()["peers"][0]["linked"], "web1 is back")
        self.assert_purged_on(archive)

    def test_a_removal_that_fails_is_reported_and_repeated_even_after_a_restart(self):
        thaw = self.freeze(os.path.dirname(self.keep_in_the_history()))
        self.assert_refused(self.purge(), 1, "not erased yet on web2 (it could not delete")
        self.two.stop()
        self.two.start()
        self.farm.wait_linked(self.deadline(30))
        self.assertTrue(self.copies(self.two))
        thaw()
        self.until(lambda: not self.copies(self.two), "the node has tried again")
        self.assert_purged()

    def test_a_deletion_that_is_not_applied_is_reported(self):
        self.write("d/secret", SECRET)
        self.freeze(self.two.folder / "d")
        (self.one.folder / "d/secret").unlink()
        self.assert_refused(self.purge(), 1, "web2 (its folder still has the old d/secret")

    def test_a_paused_folder_and_a_recovery_copy_are_reported(self):
        self.keep_in_the_history()
        self.two.command("folder", "pause")
        self.assert_refused(
            self.purge(), 1, "web2 (the folder is paused", "on web2, run `syncline folder resume"
        )
        (self.two.folder / "d/secret").write_bytes(SECRET)
        self.two.command("folder", "refill", "--yes")
        (aside,) = self.two.store().glob("refill-*")
        self.assert_refused(
            self.purge(), 1, f"web2 (delete the recovery copy {aside}/files/d/secret"
        )
        shutil.rmtree(aside)
        self.assert_purged()

    def test_a_removed_folder_is_reported_until_its_history_is_deleted(self):
        self.keep_in_the_history()
        self.two.command("folder", "add", self.two.folder.with_name("media"))
        self.two.command("folder", "remove", "uploads")
        self.assert_refused(
            self.purge(), 1, "web2 (it has removed the folder", str(self.two.store())
        )
        shutil.rmtree(self.two.store())
        self.assert_purged()


class PurgeBesideASlowLink(Outcomes):
    nodes = 3
    links_can_be_cut = True

    def test_a_server_that_gets_the_purge_before_the_deletion_is_not_believed(self):
        three = self.farm.nodes[2]
        self.write("d/secret", SECRET)
        self.freeze(three.folder / "d")
        self.farm.relay.cut(self.one.number, three.number)
        (self.one.folder / "d/secret").unlink()
        self.assert_refused(
            self.two.cli("history", "purge", "uploads/d/secret", "--yes"),
            1,
            "not erased yet on web3",
        )


if __name__ == "__main__":
    e2e_case.main()
