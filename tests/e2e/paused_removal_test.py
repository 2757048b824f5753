"""A folder is paused in the middle of a large removal, and removed and added again."""
import os

import e2e_case

FILES = 400


class PausedRemoval(e2e_case.ClusterTest):
    nodes = 2

    def fill(self, folder, count):
        for number in range(count):
            (folder / str(number)).write_text(str(number))

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def test_the_stop_speaks_only_of_the_files_that_the_others_still_have(self):
        first, second = self.farm.nodes
        self.fill(first.folder, FILES)
        self.wait_equal(60)
        for number in range(FILES):
            if number == 100:
                self.wait_equal(60)
                first.command("folder", "pause")
            (first.folder / str(number)).unlink()
        first.command("folder", "resume")
        self.until(lambda: first.status()["folders"][0]["state"] == "stopped", "the folder stops")
        self.assertIn(
            "300 of 300 files have disappeared since the last scan; their deletion has not been "
            "sent to other servers;",
            first.status()["folders"][0]["reason"],
        )
        self.assertEqual(300, sum(name.isdigit() for name in os.listdir(second.folder)))

    def test_a_large_folder_that_is_added_again_empty_deletes_nothing(self):
        """The index is read in pages of 1,000 paths."""
        first, second = self.farm.nodes
        here, there = (node.folder.with_name("media") for node in self.farm.nodes)
        first.command("folder", "add", here)
        self.fill(here, 1100)
        for _ in range(2):
            second.command("folder", "add", there, "--yes")
            self.until(lambda: len(list(there.glob("[0-9]*"))) == 1100, "it has the files")
            second.command("wait", there, "--timeout", "60s")
            self.assertEqual(1100, len(list(here.glob("[0-9]*"))))
            second.command("folder", "remove", "media", "--force")
            for file in there.glob("[0-9]*"):
                file.unlink()


class InterruptedRemoval(e2e_case.ClusterTest):
    """The server is alone, so its stop does not wait until the removal is published."""

    nodes = 1

    def setUp(self):
        super().setUp()
        self.node = self.farm.nodes[0]
        for name, count in (("cache", 10_000), ("photos", 200)):
            (self.node.folder / name).mkdir()
            for number in range(count):
                (self.node.folder / name / str(number)).write_text(f"{name} {number}")
        self.until(lambda folder: folder["files"] == 10_200, "the files are published")
        (self.node.folder / "cache").rename(self.farm.directory / "trash")
        self.until(lambda folder: folder["files"] < 10_200, "the removal has begun")

    def until(self, condition, what):
        e2e_case.wait_until(
            lambda: condition(self.node.ask("status")["folders"][0]), what, self.deadline(120)
        )

    def start(self):
        self.node.start()
        self.node.wait_answering(self.deadline(60))

    def test_the_rest_is_published_after_a_restart_and_a_pause(self):
        self.node.stop()
        self.start()
        for command in ("pause", "resume"):
            self.node.command("folder", command)
        self.until(lambda folder: (folder["state"], folder["files"]) == ("ok", 200), "all is gone")

    def test_other_files_that_disappear_meanwhile_still_stop_the_folder(self):
        self.node.stop()
        (self.node.folder / "photos").rename(self.farm.directory / "lost")
        self.start()
        self.until(lambda folder: folder["state"] == "stopped", "the folder stops")


if __name__ == "__main__":
    e2e_case.main()
