"""`restore PATTERN` and `history purge` on a server with several folders, of which one cannot do
its part. The other folders go on, and the command claims no more than it has done.
"""
import datetime

import e2e_case


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")


class Everywhere(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes
        self.uploads, self.media = self.one.folder, self.one.folder.with_name("media")

    def add_media(self, *options_of_two):
        self.one.command("folder", "add", self.media)
        self.two.command("folder", "add", self.two.folder.with_name("media"), *options_of_two)
        for node in self.farm.nodes:
            e2e_case.wait_until(
                lambda: node.cli("wait").returncode == 0, "it has both folders", self.deadline(60)
            )

    def write(self, path, text="good"):
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        self.one.command("wait", path, "--strict")

    def write_and_delete(self, *paths):
        for path in paths:
            self.write(path, str(path))
            path.unlink()
            self.one.command("wait", path.parent, "--strict")

    def damage(self, path):
        """Returns a time at which the file was good."""
        self.write(path)
        then = now()
        e2e_case.wait_until(lambda: now() > then, "the clock has moved on", self.deadline(10))
        self.write(path, "damaged")
        return then

    def test_a_younger_folder_is_named_and_stops_no_other(self):
        then = self.damage(self.uploads / "2026/a.jpg")
        self.add_media()
        (self.media / "2026").mkdir()
        self.write(self.media / "2026/notes.txt")
        for pattern in ("*.jpg", "/2026/*.jpg"):
            self.write(self.uploads / "2026/a.jpg", "damaged again")
            for options in (["--dry-run"], ["--yes"]):
                said = self.two.command("restore", pattern, "--at", then, *options)
                self.assertIn("1 reverted", said)
                self.assertIn("the folder media was not searched: the history does not reach", said)
            self.assertEqual("good", (self.uploads / "2026/a.jpg").read_text())

        self.say("a match in that folder may be damaged, too")
        self.write(self.media / "b.jpg")
        done = self.two.cli("restore", "*.jpg", "--at", then)
        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stdout, "(?s)^INCOMPLETE.*media/b.jpg")
        self.assert_refused(self.two.cli("restore", "*.png", "--at", then), 1, "folder media: the")

    def assert_only_matches_count(self, closed, why):
        """`closed` is the folder to which web2 cannot write. It has a deleted closed.jpg."""
        other = self.media if closed == self.uploads else self.uploads
        self.write_and_delete(other / "a.jpg", other / "b.jpg")
        self.assertRegex(self.two.command("restore", "a*.jpg"), "^done: 1 file restored")
        self.assertTrue((other / "a.jpg").exists())
        for options, verdict in ((["--dry-run"], "would do"), ([], "INCOMPLETE")):
            done = self.two.cli("restore", "*.jpg", *options)
            self.assertEqual(1, done.returncode, done.stdout)
            self.assertRegex(done.stdout, f"^{verdict}: 1 file restored")
            self.assertIn(f"{closed.name}/closed.jpg: the folder is {why}", done.stdout)
        self.assertTrue((other / "b.jpg").exists())
        self.assertFalse((closed / "closed.jpg").exists())

    def test_a_receive_only_folder(self):
        self.add_media("--mode", "receive-only")
        self.write_and_delete(self.media / "closed.jpg")
        self.assert_only_matches_count(self.media, "receive-only")

    def pause(self, folder):
        self.add_media()
        self.write_and_delete(folder / "closed.jpg")
        self.two.command("folder", "pause", folder.name)

    def test_a_paused_second_folder(self):
        self.pause(self.media)
        self.assert_only_matches_count(self.media, "paused")

        self.say("it does not matter on another server either")
        self.write_and_delete(self.uploads / "d.jpg")
        self.assertRegex(self.one.command("restore", "d*.jpg"), "^done: 1 file restored")

    def test_a_paused_first_folder(self):
        self.pause(self.uploads)
        self.assert_only_matches_count(self.uploads, "paused")

    def test_a_known_name_with_brackets_is_no_pattern_for_other_folders(self):
        self.add_media()
        self.write_and_delete(self.uploads / "scan[1].jpg", self.media / "scan1.jpg")
        self.two.command("restore", "scan[1].jpg")
        self.assertTrue((self.uploads / "scan[1].jpg").exists())
        self.assertFalse((self.media / "scan1.jpg").exists())

    def test_such_a_name_in_a_later_folder_needs_that_folder(self):
        self.add_media()
        self.write_and_delete(self.uploads / "scan1.jpg", self.media / "scan[1].jpg")
        self.assert_refused(self.two.cli("restore", "scan[1].jpg"), 1, "folder media", "--folder")
        self.two.command("restore", "scan[1].jpg", "--folder", "media")
        self.assertTrue((self.media / "scan[1].jpg").exists())
        self.assertFalse((self.uploads / "scan1.jpg").exists())

    def test_a_purge_must_say_which_folder_is_meant(self):
        self.add_media()
        self.write_and_delete(self.uploads / "id.jpg", self.media / "id.jpg")
        self.write_and_delete(self.uploads / "only.jpg")
        for path in ("id.jpg", "./id.jpg", "/id.jpg"):
            done = self.two.cli("history", "purge", path, "--yes", cwd=self.farm.directory)
            self.assert_refused(done, 1, "uploads, media", "--folder")
        self.assertEqual(3, len(self.two.json("deleted")))
        for arguments in (["only.jpg"], ["media/id.jpg"], ["id.jpg", "--folder", "uploads"]):
            self.two.command("history", "purge", *arguments, "--yes")
        self.assertEqual([], self.two.json("deleted"))


if __name__ == "__main__":
    e2e_case.main()
