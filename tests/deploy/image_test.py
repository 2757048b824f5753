"""The container image, with no more than the three settings that every server gets."""
import concurrent.futures
import json
import os
import pathlib
import time

import project
from farm.cluster import wait_until
from podman import PATIENCE, Container, PodmanTest, podman

CONFINED = (
    "--cap-drop=all",
    "--security-opt=no-new-privileges",
    "--read-only",
    "--read-only-tmpfs=false",
)
ROUNDS, ROUNDS_AT_ONCE = 30, 10


def upload(container, name):
    wait_until((container.folder / ".syncline").exists, container.report, PATIENCE)
    (container.data / name).write_text(name)
    os.chown(container.data / name, 33, 33)
    (container.data / name).rename(container.folder / name)


def in_parallel(function, values, at_once):
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(function, values))


class Image(PodmanTest):
    def setUp(self):
        super().setUp()
        podman("network", "create", "farm")

    def create(self, key, *options):
        """The members of a farm have the name of their key's file."""
        return podman(
            "create",
            *CONFINED,
            "--network=farm",
            f"--network-alias={key.name}",
            f"--volume={key}:/key:ro",
            "--env=SYNCLINE_KEY_FILE=/key",
            f"--env=SYNCLINE_DISCOVER={key.name}",
            *options,
            project.IMAGE,
        ).strip()

    def start(self, name):
        podman("start", name)
        return Container(name)

    def test_it_is_small_and_needs_no_rights(self):
        size = project.IMAGE_FILE.stat().st_size
        print(f"the image has {size / 2**20:.1f} MiB")
        self.assertLessEqual(size, 20 << 20)
        node = self.start(self.create(self.new_key(self.directory / "farm")))
        process = pathlib.Path(f"/proc/{node.pid}")
        self.assertRegex((process / "status").read_text(), r"(?s)Uid:\t33\t33\t.*CapBnd:\t0+\n")
        self.assertRaises(OSError, (process / "root/file").touch)

        def healthy():
            return project.attempt("podman", "healthcheck", "run", node.id).returncode == 0

        wait_until(
            lambda: "NOT READY"
            in project.attempt("podman", "exec", node.id, "syncline", "ready").stdout,
            node.report,
            PATIENCE,
        )
        self.assertFalse(healthy(), "an empty node is not the truth")
        node.syncline("bootstrap")
        wait_until(healthy, node.report, PATIENCE)

    def test_a_container_hands_over_and_may_start_again(self):
        key = self.new_key(self.directory / "farm")
        persistent = self.start(
            self.create(key, "--env=SYNCLINE_EPHEMERAL=false", "--env=SYNCLINE_BOOTSTRAP=true")
        )
        name = self.create(key)
        for start in ("first", "second"):
            node = self.start(name)
            wait_until(node.ready, node.report, PATIENCE)
            upload(node, start)
            podman("stop", "--time=60", name)
            self.assertEqual("0\n", podman("wait", name), node.report())
            self.assertEqual(start, (persistent.folder / start).read_text())

    def one_round(self, number):
        """Returns the seconds until all three are ready, and have a file of each."""
        key = self.new_key(self.directory / f"farm{number}")
        names = [self.create(key, "--env=SYNCLINE_BOOTSTRAP=true") for _ in range(3)]
        began = time.monotonic()
        nodes = in_parallel(self.start, names, 3)

        def report():
            return "".join(node.report() for node in nodes)

        for node in nodes:
            upload(node, node.id)
        files = [node.folder / writer.id for node in nodes for writer in nodes]
        wait_until(lambda: all(file.exists() for file in files), report, PATIENCE)
        for node in nodes:
            wait_until(node.ready, report, PATIENCE, interval=2)
        seconds = time.monotonic() - began
        replies = [json.loads(node.syncline("members", "--json")) for node in nodes]
        seen = [{member["id"] for member in reply["members"]} for reply in replies]
        self.assertEqual(3, len(seen[0]), seen)
        self.assertEqual([seen[0]] * 3, seen)
        podman("rm", "--force", "--volumes", "--time=0", *names)
        return seconds

    def test_three_equal_containers_form_one_cluster(self):
        seconds = sorted(in_parallel(self.one_round, range(ROUNDS), ROUNDS_AT_ONCE))
        print(
            f"one cluster in each of {len(seconds)} rounds, "
            f"after {seconds[0]:.0f} to {seconds[-1]:.0f} s"
        )
