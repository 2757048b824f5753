"""A renamed directory is renamed as a whole on other nodes. Concurrent writes into it survive."""
import os
import threading

import e2e_case
from farm import tree

FILES = 700  # fewer are moved one by one where they have just come
ROUNDS = 6


class Uploader(threading.Thread):
    """Uploads files with unique names and contents into whatever folders there are."""

    def __init__(self, node, seconds_between):
        super().__init__(name=node.name)
        self.folder, self.pause = node.folder, seconds_between
        self.stopping = threading.Event()
        self.written = set()

    def run(self):
        number = 0
        while not self.stopping.wait(self.pause):
            for site in [
                entry.name for entry in os.scandir(self.folder) if entry.name.startswith("site")
            ]:
                number += 1
                content = f"{self.name} {number} {'x' * (number % 3000)}".encode()
                try:
                    with open(self.folder / site / "below" / f"{self.name}-{number}", "xb") as file:
                        file.write(content)
                except FileNotFoundError:
                    continue  # renamed at this moment
                self.written.add(tree.digest(content))


class RenamedFolder(e2e_case.ClusterTest):
    def fill(self, folder):
        (folder / "below").mkdir(parents=True)
        for i in range(FILES):
            (folder / ("below" if i % 2 else "") / f"picture-{i}").write_bytes(os.urandom(100 + i))

    def contents_agree(self):
        try:
            first, *others = [tree.contents(node.folder) for node in self.farm.nodes]
        except FileNotFoundError:
            return False
        return all(first == other for other in others)

    def test_it_moves_as_a_whole(self):
        self.fill(self.farm.nodes[0].folder / "site-0")
        self.wait_equal()
        whole = 0
        for i in range(ROUNDS):
            origin, other, _ = self.farm.nodes[i % 3 :] + self.farm.nodes[: i % 3]
            before, after = (other.folder / f"site-{i + k}" for k in (0, 1))
            inode, files = before.stat().st_ino, set(tree.contents(before).items())
            os.rename(origin.folder / before.name, origin.folder / after.name)
            e2e_case.wait_until(after.exists, "the new name", self.deadline(30), interval=0)
            moved = after.stat().st_ino == inode
            if moved:
                self.assertFalse(before.exists())
                self.assertEqual(files, set(tree.contents(after).items()))
            whole += moved
            self.wait_equal()
        self.say(f"{whole} of {ROUNDS} times")
        self.assertGreaterEqual(
            whole, ROUNDS // 2, "a machine under load may take too long now and then"
        )
        self.assertFalse(self.farm.nodes[0].conflicts())

    def test_its_old_name_is_used_again_at_once(self):
        origin, other, _ = self.farm.nodes
        self.fill(origin.folder / "site-0")
        self.wait_equal()
        for i, reuse in enumerate(
            (
                os.mkdir,
                lambda old: os.makedirs(old / "below"),
                lambda old: os.symlink("site-3", old),
            )
        ):
            os.rename(origin.folder / f"site-{i}", origin.folder / f"site-{i + 1}")
            reuse(origin.folder / f"site-{i}")
            self.wait_equal()
            self.assertEqual(
                [], other.status()["folders"][0]["alarms"], f"round {i} looked like a mass deletion"
            )

    def test_uploads_into_it_stay(self):
        self.fill(self.farm.nodes[0].folder / "site-0")
        self.wait_equal()
        stock = set(tree.contents(self.farm.nodes[0].folder).values())
        uploaders = [Uploader(node, 0.004) for node in self.farm.nodes]
        for uploader in uploaders:
            uploader.start()
        try:
            for i in range(ROUNDS):
                node = self.random.choice(self.farm.nodes[:2])
                name = self.random.choice(
                    sorted(
                        entry.name
                        for entry in os.scandir(node.folder)
                        if entry.name.startswith("site")
                    )
                )
                os.rename(node.folder / name, node.folder / f"site-{i + 1}")
                goal = sum(len(u.written) for u in uploaders) + self.random.randrange(20, 200)
                if i == ROUNDS // 2:
                    self.farm.nodes[2].kill9()
                e2e_case.wait_until(
                    lambda: sum(len(u.written) for u in uploaders) >= goal,
                    "uploads go on",
                    self.deadline(30),
                )
        finally:
            for uploader in uploaders:
                uploader.stopping.set()
            for uploader in uploaders:
                uploader.join()
        self.farm.nodes[2].start()
        # Ignores directory times: a directory that survives only for a late file may have no
        # version.
        e2e_case.wait_until(
            self.contents_agree, "the same files everywhere", self.deadline(60), interval=0.1
        )
        written = stock.union(*(u.written for u in uploaders))
        found = set(tree.contents(self.farm.nodes[0].folder).values())
        self.say(f"{len(written)} files, {len(self.farm.nodes[0].conflicts())} conflicts")
        self.assertEqual(set(), written - found, "lost")


if __name__ == "__main__":
    e2e_case.main()
