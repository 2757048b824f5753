"""What visitors notice of a backup, a pause, a stop or an archive: nothing."""
import contextlib
import http.client
import os
import signal

import e2e_case

MIB = 1 << 20


def barrier(node, client, length=100_000, long=True):
    """Asks as a hook does for a POST. Returns current or stale, or else the status."""
    headers = {
        "Syncline-Client": "192.0.2.1",
        "Syncline-Agent": client,
        "Syncline-Method": "POST",
        "Syncline-Type": "multipart/form-data",
        "Syncline-Length": length,
    }
    with contextlib.closing(
        http.client.HTTPConnection("127.0.0.1", node.http_port, 60)
    ) as connection:
        connection.request("GET", f"/v1/barrier?long={long:d}", headers=headers)
        answer = connection.getresponse()
        return answer.getheader("Syncline-Barrier", answer.status)


class OrdinaryDay(e2e_case.ClusterTest):
    def setUp(self):
        super().setUp()
        for node in self.farm.nodes:
            self.assertEqual("current", barrier(node, f"customer of {node.name}"))

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def test_only_an_uploader_that_has_moved_waits_for_a_backup(self):
        first, second, _ = self.farm.nodes
        first.command("config", "set", "upload", "128 KiB/s")
        self.until(lambda: "at most 131072 bytes/s" in first.log.read_text(), "the rate is limited")
        (first.folder / "nightly.zip").write_bytes(os.urandom(32 * MIB))
        self.until(lambda: second.status()["totals"]["pending"], "the backup is on its way")
        for client in ("customer of web2", "newcomer"):
            self.assertEqual("current", barrier(second, client))
        self.until(
            lambda: barrier(second, "customer of web1", long=False) == 202
            and "nightly.zip from web1" in second.cli("status").stdout,
            "status names the cause",
        )
        self.assertFalse((second.folder / "nightly.zip").exists())

    def test_a_paused_folder_refuses_nobody_who_stays(self):
        for node in self.farm.nodes:
            node.command("folder", "pause", "uploads")
        for node in self.farm.nodes:
            for client in ("customer", "newcomer"):
                self.assertEqual("current", barrier(node, f"{client} of {node.name}"))

    def test_a_stop_hands_over_and_is_forgotten_at_the_next_start(self):
        *others, last = self.farm.nodes
        chunk = os.urandom(8 * MIB)
        last.process.terminate()
        self.until(lambda: "stopping" in last.http("/readyz")[1], "the balancer is told")
        (last.folder / "video").write_bytes(chunk)
        self.assertEqual(0, last.process.wait(self.deadline(60)))
        for node in others:
            self.assertTrue(chunk == (node.folder / "video").read_bytes())
            self.assertEqual("current", barrier(node, "customer of web3"))
        last.start()
        self.farm.wait_linked(self.deadline(60))

    def test_sighup_ends_nothing(self):
        first, second, _ = self.farm.nodes
        second.process.send_signal(signal.SIGHUP)
        (first.folder / "photo").write_text("bytes")
        self.wait_equal()
        self.assertTrue(second.running())


class AbsentArchive(e2e_case.ClusterTest):
    nodes = 2

    def test_it_costs_no_404_and_no_majority(self):
        first, second = self.farm.nodes
        archive = self.farm.new_node()
        archive.variables["SYNCLINE_ARCHIVE"] = "true"
        archive.join(first.invite())
        archive.start()
        self.farm.wait_linked(self.deadline(60))

        def until_peers(holds, what):
            e2e_case.wait_until(lambda: holds(first.status()["peers"]), what, self.deadline(60))

        until_peers(lambda peers: any(peer["archive"] for peer in peers), "web1 knows the archive")
        archive.stop()
        self.assertEqual(204, first.http("/v1/fetch/uploads/nothing.jpg")[0])
        second.stop()
        until_peers(lambda peers: not any(peer["linked"] for peer in peers), "web1 is alone")
        self.assertTrue(first.ready())


if __name__ == "__main__":
    e2e_case.main()
