"""A folder restored from a backup, or joined with an old copy, does not undo newer changes."""
import shutil
import subprocess

import e2e_case


class RestoredFolder(e2e_case.ClusterTest):
    nodes = 2

    def work_on(self, node, files):
        """Fewer than half of the paths change: the limit for mass deletions would stop the folder.
        """
        for i in range(files // 3):
            (node.folder / f"a{i}").unlink()
            (node.folder / f"new{i}").write_text(f"upload {i}")
        (node.folder / "prices").write_text(f"{self.random.random()}")

    def assert_as_of_now(self, expected):
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()
        for node in self.farm.nodes:
            self.assert_contents(expected, node)

    def test_from_a_backup(self):
        first, second = self.farm.nodes
        for i in range(60):
            (first.folder / f"a{i}").write_text(f"file {i}")
        (first.folder / "prices").write_text("of yesterday")
        self.wait_equal()
        backup = second.folder.with_name("backup")
        for tool in (["cp", "-a"], ["rsync", "-a", "--delete", "--checksum"]):
            subprocess.run([*tool, f"{second.folder}/.", f"{backup}/"], check=True)
            self.work_on(first, 60)
            self.wait_equal()
            expected = e2e_case.tree.contents(first.folder)
            second.stop()
            if tool[0] == "cp":
                shutil.rmtree(second.folder)
            subprocess.run([*tool, f"{backup}/.", f"{second.folder}/"], check=True)
            second.start()
            self.assert_as_of_now(expected)
            kept = {"prices"} | {f"a{i}" for i in range(20)}
            e2e_case.wait_until(lambda: kept == {conflict["path"] for conflict in first.conflicts()},
                                lambda: f"the old files are kept: {first.conflicts()}", self.deadline(20))
            self.say(f"{tool[0]}: nothing of the backup passed for news")
            for i in range(20):
                (first.folder / f"a{i}").write_text(f"file {i} again")
                (first.folder / f"new{i}").unlink()
            self.wait_equal()
            for conflict in first.conflicts():
                first.command("conflicts", "drop", conflict["id"])

    def test_joins_with_an_older_copy(self):
        first = self.farm.nodes[0]
        for i in range(900):
            (first.folder / f"a{i}").write_text(f"file {i}")
        self.wait_equal()
        copy = first.folder.with_name("copy")
        shutil.copytree(first.folder, copy, ignore=shutil.ignore_patterns(".syncline"))
        self.work_on(first, 900)
        self.wait_equal()
        expected = e2e_case.tree.contents(first.folder)
        third = self.farm.new_node()
        shutil.copytree(copy, third.folder, dirs_exist_ok=True)
        third.join(first.invite())
        third.start()
        self.assert_as_of_now(expected)


if __name__ == "__main__":
    e2e_case.main()
