"""Servers that come and go, with the volumes and signals that containers get."""
import os
import shutil
import subprocess
from unittest import mock

import e2e_case
import needs


def variables(**settings):
    return mock.patch.dict(os.environ, {f"SYNCLINE_{k.upper()}": v for k, v in settings.items()})


class Ephemeral(e2e_case.ClusterTest):
    nodes = 0

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def found(self):
        """Its `discover` lists nobody but itself."""
        node = self.farm.new_node()
        node.found()
        with variables(discover=f"127.0.0.1:{node.port}"):
            node.start()
        node.wait_ready(self.deadline(60))
        return node

    def add_pod(self, inviter, **settings):
        node = self.farm.new_node()
        node.name = "pod"
        with variables(ephemeral="true", **settings):
            node.join(inviter.invite())
            node.start()
        return node

    def test_a_pods_history_is_bounded_by_its_folder(self):
        archive = self.found()
        pod = self.add_pod(archive)
        pod.wait_ready(self.deadline(60))

        def kept(node):
            return len(list(node.store().glob("history/*/*")))

        for _ in range(4):
            (archive.folder / "export").write_bytes(os.urandom(3_000_000))
            archive.command("wait", "export", "--timeout", "60s")
        (archive.folder / "export").unlink()
        self.until(
            lambda: not (pod.folder / "export").exists()
            and kept(pod) == 2
            and pod.status()["folders"][0]["history"]["bytes"] <= 8 << 20,
            "it keeps what fits 8 MiB",
        )
        self.assertEqual([], pod.status()["problems"])

    def test_long_names_of_kubernetes_nodes_are_shortened_and_stay_apart(self):
        first, key = self.found(), self.farm.directory / "key"
        key.touch(0o600)
        key.write_text(first.command("key", "issue"))
        for name in ("a" * 64, "a" * 252 + "1", "a" * 252 + "2"):
            node = self.farm.new_node()
            node.name = name
            node.use_key(key, [f"127.0.0.1:{first.port}"])
            node.start()
            node.wait_ready(self.deadline(60))
        names = {member["name"] for member in first.json("cluster", "members")["members"]}
        shortened = names - {first.name, "a" * 64}
        self.assertEqual((4, 2), (len(names), len(shortened)), names)
        for name in shortened:
            self.assertRegex(name, "^a{55}-[0-9a-f]{8}$")

    def test_sigterm_hands_over_and_a_restart_comes_back(self):
        archive = self.found()
        pod = self.add_pod(archive)
        pod.wait_ready(self.deadline(60))
        self.until(
            lambda: "2 fully synced, 1 persistent" in archive.status()["summary"], "it counts"
        )
        upload = os.urandom(20_000_000)
        (pod.folder / "last").write_bytes(upload)
        self.assertEqual(0, pod.stop(self.deadline(60)))
        self.assertEqual(upload, (archive.folder / "last").read_bytes())
        self.until(
            lambda: archive.http("/v1/fetch/uploads/none")[0] == 204, "the pod does not count"
        )
        self.assertEqual(([], []), (archive.status()["peers"], archive.status()["absent"]))
        self.assertIn("stopped, ephemeral", archive.command("members"))

        self.say("it starts again, after a mount has opened its home to a group")
        subprocess.run(["chmod", "-R", "g+rwX", pod.home], check=True)
        with variables(ephemeral="true", grace_s="1"):
            pod.start()
        self.farm.wait_linked(self.deadline(60))
        self.assertEqual(
            [0, 0], [p.stat().st_mode & 0o77 for p in (pod.home, pod.home / "identity")]
        )

        self.say("nobody stays")
        archive.stop()
        (pod.folder / "alone").write_text("x")
        self.until(lambda: pod.status()["fully_synced_copies"] == 1, "the archive is missed")
        self.assert_refused(pod.cli("wait", "alone"), 1, "cannot reach a server that stays")
        self.assertEqual(1, pod.stop(self.deadline(60)))
        self.assertIn("not handed over", pod.log.read_text())

    def test_what_is_written_after_the_users_were_handed_over_is_not_lost(self):
        archive = self.found()
        pod = self.add_pod(archive)
        pod.wait_ready(self.deadline(60))
        pod.command("drain", "--for-shutdown")
        self.assertFalse(pod.ready())
        upload = os.urandom(8_000_000)
        (pod.folder / "last").write_bytes(upload)
        self.assertEqual(0, pod.stop(self.deadline(60)))
        self.assertEqual(upload, (archive.folder / "last").read_bytes())

    def test_an_evicted_pod_cannot_hand_over(self):
        archive = self.found()
        pod = self.add_pod(archive)
        (archive.folder / "file").write_text("x")
        self.until(lambda: pod.cli("wait", "file").returncode == 0, "it has a file")
        archive.command("cluster", "evict", "pod", "--yes")
        self.until(lambda: "evicted" in pod.http("/readyz")[1], "it knows")
        self.assertEqual(1, pod.stop(self.deadline(60)))
        self.assertIn("not handed over", pod.log.read_text())

    def test_everything_stops_at_once_and_twice(self):
        archive = self.found()
        pod = self.add_pod(archive)
        pod.wait_ready(self.deadline(60))
        with open(pod.folder / "last", "w") as upload:
            archive.process.terminate()
            pod.process.terminate()
            self.until(lambda: "out of service" in pod.log.read_text(), "all else is handed over")
            pod.process.terminate()
            upload.write("late")
        self.assertEqual([0, 0], [node.process.wait(self.deadline(60)) for node in (pod, archive)])
        self.assertEqual("late", (archive.folder / "last").read_text())

    def test_a_pod_in_whose_folder_root_has_written(self):
        needs.root()
        archive, pod = self.found(), self.farm.new_node()
        programs = [
            shutil.copy(self.farm.binaries / name, self.farm.directory)
            for name in ("syncline", "synclined")
        ]
        pod.join(archive.invite())
        give_away = ["chown", "-R", "www-data:", pod.home, pod.folder]
        subprocess.run(give_away, check=True)
        as_site = [
            "setpriv",
            "--reuid=www-data",
            "--regid=www-data",
            "--clear-groups",
            "--pdeathsig=keep",
        ]
        with open(pod.log, "ab") as log, variables(ephemeral="true"):
            pod.process = pod.host.popen(
                [*as_site, programs[0], "run", "--home", pod.home], stdout=log, stderr=log
            )
        pod.wait_ready(self.deadline(60))

        self.say("it cannot write")
        (pod.folder / "2026").mkdir()
        self.until((archive.folder / "2026").exists, "the directory arrives")
        (archive.folder / "2026" / "new").write_text("x")
        self.until(
            lambda: "may not write to the directory of 2026/new" in pod.http("/readyz")[1],
            "it says so",
        )
        self.assertFalse(pod.ready())
        subprocess.run(give_away, check=True)
        pod.wait_ready(self.deadline(60))
        self.assertTrue((pod.folder / "2026" / "new").exists())

        self.say("it cannot read")
        for name in ("private", "opened", "removed"):
            (pod.folder / name).touch(0o600)
        for name in ("closed", "lost+found"):
            (pod.folder / name).mkdir(0o700)
            (pod.folder / name / "photo").touch()
        os.mkfifo(pod.folder / "fifo")
        self.until(
            lambda: {"opened", "removed"} <= {p["path"] for p in pod.status()["problems"]},
            "they are listed",
        )
        (pod.folder / "opened").chmod(0o644)
        (pod.folder / "removed").unlink()
        lost = (
            "no other server has 2 paths",
            "/closed (cannot be read",
            "/private (cannot be read",
        )
        self.assert_refused(pod.cli("cluster", "leave"), 1, *lost)
        self.assert_refused(pod.cli("drain"), 1, *lost)
        self.assertEqual(1, pod.stop(self.deadline(60)))
        for words in ("not handed over", *lost):
            self.assertIn(words, pod.log.read_text())
        self.assertTrue((archive.folder / "opened").exists())

    def test_killed_members_stop_counting(self):
        archive = self.found()
        pods = [self.add_pod(archive) for _ in range(3)]
        self.until(lambda: archive.status()["fully_synced_copies"] == 4, "all have filled")
        self.assertEqual([], archive.status()["problems"])
        for pod in pods:
            pod.kill9()
        self.say("killed: a missing file is in doubt, unless they are absent already")
        self.assertIn(archive.http("/v1/fetch/uploads/none")[0], (503, 204))
        self.until(lambda: archive.status()["absent"] == ["pod"] * 3, "they are absent")
        self.assertNotIn("is not ready", archive.log.read_text())
        self.assertEqual(204, archive.http("/v1/fetch/uploads/none")[0])
        self.assertIn("syncline_absent_members 3", archive.http("/metrics")[1])

    def test_an_empty_node_waits_for_begin(self):
        first = self.found()
        second = self.farm.new_node()
        second.join(first.invite())
        first.kill9()
        second.start()
        self.until(lambda: "syncline bootstrap" in second.http("/readyz")[1], "it says what to do")
        self.assertEqual(503, second.http("/v1/fetch/uploads/none")[0])
        second.command("bootstrap")
        second.wait_ready(self.deadline(60))
        self.assertTrue(second.status()["fully_synced"])

    def test_of_two_that_evict_each_other_one_serves(self):
        first, second = self.farm.form(2)
        second.stop()
        first.command("cluster", "evict", second.name, "--yes")
        first.stop()
        second.start()
        self.until(
            lambda: second.cli("cluster", "evict", first.name, "--yes").returncode == 0, "it evicts"
        )
        first.start()
        for node in (first, second):
            self.until(lambda: "evicted each other" in node.cli("status").stdout, "both say so")
        self.until(lambda: first.ready() != second.ready(), "one serves")
        loser = second if first.ready() else first
        loser.command("bootstrap")
        loser.wait_ready(self.deadline(60))


if __name__ == "__main__":
    e2e_case.main()
