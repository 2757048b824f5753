"""A copy of scripts/deploy/compose, run by Docker's Compose in front of Podman."""
import os
import shutil
import subprocess
import time
import unittest.mock

import project
from farm.cluster import wait_until
from podman import PATIENCE, Container, PodmanTest, podman
from visitors import Visitors

SITE = "127.0.0.1:8080"
ADMINISTRATOR = 1000  # an ordinary user of the machine


class ComposeTest(PodmanTest):
    """A subclass sets `visitors`."""

    def setUp(self):
        super().setUp()
        self.farm = shutil.copytree(project.DEPLOY / "compose", self.directory / "farm")
        self.key = self.new_key(self.farm / "syncline.key")
        os.chown(self.key, ADMINISTRATOR, ADMINISTRATOR)
        self.key.chmod(0o600)
        socket = self.directory / "engine"
        service = subprocess.Popen(
            ["podman", "system", "service", "--time=0", f"unix://{socket}"],
            stderr=subprocess.DEVNULL,
        )
        self.addCleanup(service.wait)
        self.addCleanup(service.terminate)
        wait_until(socket.exists, "Podman listens", PATIENCE)
        self.enterContext(
            unittest.mock.patch.dict(
                os.environ,
                DOCKER_HOST=f"unix://{socket}",
                COMPOSE="docker-compose",
                DOCKER="podman",
                COMPOSE_HTTP_TIMEOUT=str(PATIENCE),
                PATIENCE=str(2 * PATIENCE),
            )
        )
        self.began = time.monotonic()

    def compose(self, *arguments, **options):
        return project.run("docker-compose", *arguments, cwd=self.farm, **options)

    def running(self, service):
        names = podman("ps", "--quiet", f"--filter=label=com.docker.compose.service={service}")
        return [Container(name) for name in names.split()]

    def report(self):
        return (
            f"uploads {self.visitors.uploads}, reads {self.visitors.reads}"
            + "".join(one.report() for one in self.running("archive") + self.running("web"))
            + project.attempt("podman", "logs", "--tail=25", "farm_balancer_1").stdout
        )

    def wait_until_ready(self, address):
        wait_until(
            lambda: Visitors(address).request("GET", "/syncline-readyz")[0] == 200,
            self.report,
            PATIENCE,
            interval=0.2,
        )

    def scale(self, count):
        self.compose("up", "-d", "--scale", f"web={count}")
        servers = self.running("web")
        self.assertEqual(count, len(servers))
        for server in servers:
            self.wait_until_ready(f"{server.address}:8080")
        self.wait_until_ready(SITE)

    def roll(self):
        old = {server.id for server in self.running("web")}
        project.run(self.farm / "roll")
        self.assertEqual([False] * len(old), [server.id in old for server in self.running("web")])

    def start_visitors(self):
        self.visitors.start()
        self.addCleanup(self.visitors.stop)

    def wait_for_uploads(self, after):
        """Waits for further confirmed uploads: a site that is down would lose none."""
        confirmed = self.visitors.confirmed
        goal = len(confirmed) + 10
        wait_until(lambda: len(confirmed) >= goal, self.report, PATIENCE, interval=0.2)
        print(
            f"{time.monotonic() - self.began:4.0f} s, {after}: uploads "
            f"{dict(self.visitors.uploads)}, reads {dict(self.visitors.reads)}",
            flush=True,
        )

    def assert_nothing_failed(self, after):
        self.wait_for_uploads(after)
        if self.visitors.wrong or self.visitors.uploads.keys() != {201}:
            self.fail(f"{after}: {self.visitors.wrong[:10]}\n{self.report()}")

    def assert_a_kill_loses_nothing(self):
        """Ends the visits. Only requests that the victim was answering may break off."""
        victim = self.running("web")[0]
        podman("kill", "--signal=KILL", victim.id)
        podman("rm", "--force", "--volumes", victim.id)
        self.wait_for_uploads("kill -9")
        self.scale(2)
        self.wait_for_uploads("its replacement")
        self.visitors.stop()
        if [status for _, status in self.visitors.wrong] not in ([0] * n for n in range(4)):
            self.fail(f"{self.visitors.wrong[:10]}\n{self.report()}")
        self.visitors.wrong.clear()
        for server in self.running("archive") + self.running("web"):
            self.assert_has_all(server)

    def assert_has_all(self, server):
        def lacking():
            return [
                path
                for path, file in self.visitors.confirmed
                if not (server.folder / path).exists()
                or (server.folder / path).read_bytes() != file.content()
            ]

        wait_until(lambda: not lacking(), lambda: f"{lacking()[:10]} {server.report()}", PATIENCE)
