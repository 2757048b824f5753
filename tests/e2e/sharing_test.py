"""The receivers of an upload pass its pieces on to each other, which spares the writer's line."""
import re
import signal

import e2e_case

MIB = 1 << 20
VIDEO_BYTES = 16 * MIB


class Sharing(e2e_case.ClusterTest):
    """Only the writer has a limit, which stands for a narrow uplink."""

    nodes = 4

    def setUp(self):
        super().setUp()
        self.writer, *self.receivers = self.farm.nodes
        self.limit(self.writer, f"{int(4096 / e2e_case.SLOWER)} KiB/s")
        self.video = self.random.randbytes(VIDEO_BYTES)

    def limit(self, node, rate):
        self.assertEqual(0, node.stop())
        config = node.home / "config.toml"
        text, count = re.subn(r"(?m)^(# *)?upload = .*$", f'upload = "{rate}"', config.read_text())
        self.assertEqual(1, count)
        config.write_text(text)
        node.start()
        self.farm.wait_linked(self.deadline(30))

    def upload(self):
        staged = self.farm.directory / "video"
        staged.write_bytes(self.video)
        staged.rename(self.writer.folder / "video")

    def assert_arrives(self, nodes):
        for node in nodes:
            path = node.folder / "video"
            e2e_case.wait_until(path.exists, f"{node.name} has the video", self.deadline(120))
            self.assertTrue(path.read_bytes() == self.video, f"{node.name} has other bytes")

    def copies_sent(self, node):
        copies = node.wire_bytes()[0] / VIDEO_BYTES
        self.say(f"{node.name} has sent {copies:.2f} copies")
        return copies

    def wait_until_sharing(self, node):
        e2e_case.wait_until(
            lambda: node.wire_bytes()[0] > MIB, f"{node.name} passes pieces on", self.deadline(60)
        )

    def test_the_writer_sends_less_than_two_copies_to_three_servers(self):
        self.upload()
        self.assert_arrives(self.receivers)
        self.assertLess(self.copies_sent(self.writer), 2)

    def test_a_receiver_with_an_upload_limit_passes_nothing_on(self):
        limited = self.receivers[0]
        self.limit(limited, "100 MiB/s")
        self.upload()
        self.assert_arrives(self.receivers)
        self.assertLess(self.copies_sent(limited), 0.1)
        self.assertGreater(self.copies_sent(self.receivers[1]), 0.1)

    def test_nobody_waits_for_a_frozen_receiver(self):
        frozen, *others = self.receivers
        self.upload()
        self.wait_until_sharing(frozen)
        frozen.process.send_signal(signal.SIGSTOP)
        try:
            self.assert_arrives(others)
        finally:
            frozen.process.send_signal(signal.SIGCONT)
        self.assert_arrives([frozen])

    def test_a_killed_receiver_goes_on_after_its_restart(self):
        killed, *others = self.receivers
        self.upload()
        self.wait_until_sharing(killed)
        killed.kill9()
        self.assert_arrives(others)
        killed.start()
        self.assert_arrives([killed])


if __name__ == "__main__":
    e2e_case.main()
