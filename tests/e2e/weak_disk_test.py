"""What the disk of one Linux server cannot keep does not change on the other servers."""
import os
import unittest.mock

import e2e_case
import needs

MTIME_NS = 1_600_000_000_123_456_789


class WeakDisk(e2e_case.ClusterTest):
    nodes = 1

    def without(self, what):
        """Returns a context in which new processes see such a disk."""
        return unittest.mock.patch.dict(
            os.environ,
            {
                "LD_PRELOAD": str(self.farm.binaries / "weak-disk.so"),
                "WEAK_DISK": what,
                "ASAN_OPTIONS": "verify_asan_link_order=0",
            },
        )

    def test_rounded_times_do_not_spread(self):
        first, second = self.farm.nodes[0], self.farm.new_node()
        second.join(first.invite())
        with self.without("nanoseconds"):
            self.assertIn(
                "kept to 1000000000 ns",
                second.command("doctor", second.folder, "--user", second.folder.owner()),
            )
            second.start()
        self.farm.wait_linked()
        (first.folder / "a").write_text("a")
        os.utime(first.folder / "a", ns=(0, MTIME_NS))
        first.command("wait", "a", "--nodes", "2")
        self.assertEqual(MTIME_NS // 10**9 * 10**9, (second.folder / "a").stat().st_mtime_ns)
        (second.folder / "a").chmod(0o600)
        second.command("wait", "a", "--nodes", "2")
        found = (first.folder / "a").stat()
        self.assertEqual((0o600, MTIME_NS), (found.st_mode & 0o777, found.st_mtime_ns))

    def test_one_users_quota_holds_up_only_that_users_files(self):
        needs.root()
        first, second = self.farm.nodes[0], self.farm.new_node()
        at_quota = self.farm.directory / "at-quota"
        at_quota.touch()
        second.variables["WEAK_DISK_QUOTA"] = str(at_quota)
        second.join(first.invite())
        with self.without(""):
            second.start()
        self.farm.wait_linked()

        def upload(name, user, size):
            draft = self.farm.directory / name
            draft.write_bytes(self.random.randbytes(size))
            os.chown(draft, user, user)
            draft.rename(first.folder / name)

        def told():
            return {p["path"] for p in second.status()["problems"] if "quota" in p["problem"]}

        upload("small", 5001, 1000)
        upload("large", 5001, 1_000_000)
        e2e_case.wait_until(
            lambda: told() == {"small", "large"},
            lambda: second.cli("status").stdout,
            self.deadline(30),
        )
        upload("other", 5002, 1000)
        first.command("wait", "other", "--nodes", "2", "--timeout", int(self.deadline(10)))
        self.assertTrue(second.ready())
        self.assertEqual(200, second.http("/healthz")[0])
        self.say("a job that needs all files is not started")
        self.assertEqual(403, second.http("/v1/wait", {})[0])
        self.assertIn("disk quota", second.cli("wait").stderr)
        at_quota.unlink()
        self.wait_equal(also=lambda: not told())
        self.assertEqual(200, second.http("/v1/wait", {})[0])
        self.assertEqual(5001, (second.folder / "large").stat().st_uid)

    def test_a_disk_without_modes_or_case_is_refused_before_the_admission(self):
        first = self.farm.nodes[0]
        for what, words in (("modes", "does not store file modes"), ("case", "as the same name")):
            node, token = self.farm.new_node(), first.invite()
            with self.without(what):
                self.assert_refused(node.cli("cluster", "join", token, node.folder), 1, words)
                self.assertEqual([], os.listdir(node.folder))
                self.assert_refused(node.cli("init", node.folder), 1, words)
        self.assertEqual([], first.status()["peers"])

    def test_planted_files_do_not_mislead_the_probe(self):
        node, secret = self.farm.new_node(), self.farm.directory / "secret"
        secret.touch(0o600)
        (node.folder / ".syncline/PROBE").mkdir(parents=True)
        os.link(secret, node.folder / ".syncline/probe")
        node.found()
        self.assertEqual(0o100600, secret.stat().st_mode)

    def test_a_folder_that_has_moved_to_such_a_disk_stops(self):
        node = self.farm.nodes[0]
        node.stop()
        with self.without("modes"):
            node.start()
        e2e_case.wait_until(
            lambda: "does not store file modes" in node.cli("status").stdout,
            "status names the disk",
            self.deadline(30),
        )


if __name__ == "__main__":
    e2e_case.main()
