"""Some nodes speak the next release: a higher version, new fields and a new message."""
import concurrent.futures
import re
import threading

import e2e_case
from farm import tree

NEW_FIELD = b"next release"  # see tests/sim/next_release.h


class MixedReleases(e2e_case.ClusterTest):
    def update(self, node, *options):
        self.assertEqual(0, node.stop())
        with open(node.log, "ab") as log:
            node.process = node.host.popen(
                [e2e_case.BINARIES / "next-release-node", node.home, *options],
                stdout=log,
                stderr=log,
            )
        self.farm.wait_linked(self.deadline(30))

    def arrives(self, node, name):
        e2e_case.wait_until(
            (node.folder / name).exists, f"{name} is on {node.name}", self.deadline(30)
        )

    def upload_until(self, done):
        written = {}
        while not done.wait(0.02):
            for node in self.farm.nodes:
                name, content = f"upload-{len(written)}", self.random.randbytes(2000)
                (node.folder / name).write_bytes(content)
                written[name] = tree.digest(content)
        return written

    def test_one_server_after_the_other_under_load(self):
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            uploads = pool.submit(self.upload_until, done)
            try:
                for node in self.farm.nodes:
                    self.update(node)
                    later = f"upload-{len(list(node.folder.iterdir())) + 30}"
                    for other in self.farm.nodes:
                        self.arrives(other, later)
            finally:
                done.set()
        self.wait_equal()
        self.say(f"{len(uploads.result())} uploads")
        for node in self.farm.nodes:
            self.assert_contents(uploads.result(), node)
            self.assertNotRegex(node.log.read_text(), "protocol version|was ignored|were ignored")

    def test_a_purge_names_the_servers_that_have_not_searched_for_its_pattern(self):
        first = self.farm.nodes[0]
        self.update(first, "--lose-patterns")
        (first.folder / "face.jpg").write_text("face")
        self.wait_equal()
        (first.folder / "face.jpg").unlink()
        self.wait_equal()
        done = first.cli("history", "purge", "face*", "--yes")
        unsearched = " (its release does not search for ignored files"
        self.assert_refused(done, 1, "web2" + unsearched, "web3" + unsearched)
        self.assertNotIn("web1", done.stderr)
        self.assertEqual([], first.json("deleted"))

    def test_new_fields_survive_an_old_node(self):
        new, old, _ = self.farm.nodes
        self.update(new)
        (new.folder / "link").symlink_to("the-target")
        (new.folder / "the-target").write_text("x")
        self.arrives(old, "link")
        for node in self.farm.nodes:
            node.stop()
        old.start()
        e2e_case.wait_until(lambda: old.cli("status").returncode == 0, "it runs", self.deadline(30))
        last = self.farm.new_node()
        last.join(old.invite())
        last.start()
        self.arrives(last, "link")
        last.stop()
        index = b"".join(path.read_bytes() for path in (last.home / "index").iterdir())
        stored = re.split(b"[\x03\x83]\x0athe-target", index)[
            1:
        ]  # a symlink, with an owner if root
        self.assertTrue(any(NEW_FIELD in entry[:300] for entry in stored), "the link's new field")


if __name__ == "__main__":
    e2e_case.main()
