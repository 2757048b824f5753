"""What fsck removes after a crash is fetched again, and what the site has deleted stays deleted."""
import shutil
import subprocess
import uuid

import e2e_case
import needs
from farm import tree

BOOT_ID = "/proc/sys/kernel/random/boot_id"


class Fsck(e2e_case.ClusterTest):
    nodes = 2
    many_files = True

    def setUp(self):
        needs.own_mounts()
        super().setUp()
        first, self.crashing = self.farm.nodes
        for year in (2019, 2020, 2021):
            (first.folder / f"{year}/01").mkdir(parents=True)
            for number in range(60):
                (first.folder / f"{year}/01/{number}.jpg").write_text(f"{year} {number}")
        self.wait_equal()
        (self.crashing.folder / "2021/01/0.jpg").unlink()
        self.wait_equal()
        (self.crashing.folder / "last").write_text("the index is synced with this file")
        self.crashing.command("wait", "last", "--durable")
        self.wait_equal()
        self.expected = tree.contents(first.folder)

    def crash_and_lose(self, *directories):
        """A node that was killed, and finds another boot ID, has been through a power loss."""
        self.crashing.kill9()
        for name in directories:
            shutil.rmtree(self.crashing.folder / name)
        self.boot_again()
        self.crashing.start()

    def boot_again(self, is_readable=True):
        boot_id = self.farm.directory / "boot_id"
        boot_id.write_text(f"{uuid.uuid4()}\n" if is_readable else "")
        subprocess.run(["mount", "--bind", boot_id, BOOT_ID], check=True)
        self.addCleanup(subprocess.run, ["umount", BOOT_ID], check=True)

    def assert_all_have(self, expected):
        self.crashing.wait_ready(self.deadline(60))
        self.wait_equal()
        self.assert_contents(expected, self.farm.nodes[0])

    def test_an_unknown_boot_counts_as_another_boot(self):
        self.crashing.stop()
        self.boot_again(is_readable=False)
        self.crashing.start()
        self.assert_all_have(self.expected)
        self.crashing.kill9()
        shutil.rmtree(self.crashing.folder / "2019")
        self.crashing.start()
        self.assert_all_have(self.expected)

    def test_a_deletion_after_a_clean_stop_needs_no_boot_id(self):
        self.crashing.stop()
        self.boot_again(is_readable=False)
        (self.crashing.folder / "2019/01/0.jpg").unlink()
        del self.expected["2019/01/0.jpg"]
        self.crashing.start()
        self.assert_all_have(self.expected)

    def test_a_lost_directory_comes_back(self):
        self.crash_and_lose("2019")
        self.assert_all_have(self.expected)
        self.assertIn("fetching 60 missing files again", self.crashing.log.read_text())
        (self.crashing.folder / "2019/01/0.jpg").unlink()
        del self.expected["2019/01/0.jpg"]
        self.assert_all_have(self.expected)

    def test_most_of_the_folder_comes_back_without_a_question(self):
        self.crash_and_lose("2019", "2020")
        self.assert_all_have(self.expected)

    def test_nothing_comes_back_without_damage(self):
        self.crash_and_lose()
        self.assert_all_have(self.expected)
        self.assertNotIn("missing file", self.crashing.log.read_text())

    def test_a_deletion_stays_if_all_servers_crash_before_their_next_sync(self):
        for node, year in zip(self.farm.nodes, (2019, 2020)):
            (node.folder / f"{year}/01/1.jpg").unlink()
            del self.expected[f"{year}/01/1.jpg"]
        deleted = [
            node.folder / f"{year}/01/1.jpg" for node in self.farm.nodes for year in (2019, 2020)
        ]
        e2e_case.wait_until(
            lambda: not any(path.exists() for path in deleted),
            "both are deleted",
            self.deadline(30),
        )
        for node in self.farm.nodes:
            node.kill9()
        self.boot_again()
        for node in self.farm.nodes:
            node.start()
        self.assert_all_have(self.expected)

    def test_an_administrator_can_accept_the_deletions(self):
        self.crashing.command("folder", "pause")
        self.crash_and_lose("2019")
        e2e_case.wait_until(
            lambda: "paused" in self.crashing.cli("status").stdout,
            "the node runs",
            self.deadline(30),
        )
        self.crashing.command("folder", "resume", "--accept-deletions", "--yes")
        self.assert_all_have(
            {path: digest for path, digest in self.expected.items() if not path.startswith("2019")}
        )


if __name__ == "__main__":
    e2e_case.main()
