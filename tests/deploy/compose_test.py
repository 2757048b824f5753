"""The Compose file under load, with Docker's Compose in front of Podman."""
import os
import shutil
import subprocess
import time
import unittest.mock

import project
from farm.cluster import wait_until
from podman import PATIENCE, Container, PodmanTest, podman
from visitors import Visitors


class Compose(PodmanTest):
    def setUp(self):
        super().setUp()
        self.farm = shutil.copytree(project.DEPLOY / "compose", self.directory / "farm")
        self.new_key(self.farm / "syncline.key")
        socket = self.directory / "engine"
        service = subprocess.Popen(["podman", "system", "service", "--time=0", f"unix://{socket}"],
                                   stderr=subprocess.DEVNULL)
        self.addCleanup(service.wait)
        self.addCleanup(service.terminate)
        wait_until(socket.exists, "Podman listens", PATIENCE)
        self.enterContext(unittest.mock.patch.dict(
            os.environ, DOCKER_HOST=f"unix://{socket}", COMPOSE="docker-compose", DOCKER="podman",
            COMPOSE_HTTP_TIMEOUT=str(PATIENCE), PATIENCE=str(2 * PATIENCE)))
        self.visitors = Visitors("127.0.0.1:8080")
        self.began = time.monotonic()

    def compose(self, *arguments):
        return project.run("docker-compose", *arguments, cwd=self.farm)

    def running(self, service):
        names = podman("ps", "--quiet", f"--filter=label=com.docker.compose.service={service}")
        return [Container(name) for name in names.split()]

    def report(self):
        return (f"uploads {self.visitors.uploads}, reads {self.visitors.reads}" +
                "".join(one.report() for one in self.running("archive") + self.running("web")))

    def scale(self, count):
        self.compose("up", "-d", "--scale", f"web={count}")
        servers = self.running("web")
        self.assertEqual(count, len(servers))
        for server in servers:
            wait_until(lambda: Visitors(f"{server.address}:8080").request(
                "GET", "/syncline-readyz")[0] == 200, self.report, PATIENCE, interval=0.2)

    def wait_for_site(self):
        wait_until(lambda: self.visitors.request("GET", "/")[0] == 200, self.report, PATIENCE)

    def goes_on(self, after):
        """Waits for further confirmed uploads: a site that is down would lose none."""
        confirmed = self.visitors.confirmed
        goal = len(confirmed) + 10
        wait_until(lambda: len(confirmed) >= goal, self.report, PATIENCE, interval=0.2)
        print(f"{time.monotonic() - self.began:4.0f} s, {after}: uploads "
              f"{dict(self.visitors.uploads)}, reads {dict(self.visitors.reads)}", flush=True)
        if self.visitors.wrong:
            self.fail(f"{self.visitors.wrong[:10]}\n{self.report()}")

    def assert_has_all(self, server):
        def lacking():
            return [path for path, file in self.visitors.confirmed
                    if not (server.folder / path).exists()
                    or (server.folder / path).read_bytes() != file.content()]

        wait_until(lambda: not lacking(), lambda: f"{lacking()[:10]} {server.report()}", PATIENCE)

    def test_the_model_site_loses_nothing_while_servers_come_and_go(self):
        self.scale(3)
        self.wait_for_site()
        self.visitors.start()
        self.addCleanup(self.visitors.stop)
        self.goes_on("3 replicas")
        for count in (8, 2):
            self.scale(count)
            self.goes_on(f"{count} replicas")
        for update in (1, 2, 3):
            old = {server.id for server in self.running("web")}
            project.run(self.farm / "roll")
            self.assertEqual([False, False], [server.id in old for server in self.running("web")])
            self.goes_on(f"rolling update {update}")
        victim = self.running("web")[0]
        podman("kill", "--signal=KILL", victim.id)
        podman("rm", "--force", "--volumes", victim.id)
        self.goes_on("kill -9")
        self.scale(2)
        self.goes_on("its replacement")
        self.visitors.stop()
        self.assertEqual([], self.visitors.wrong)
        for server in self.running("archive") + self.running("web"):
            self.assert_has_all(server)

        # All containers go, and only the archive's volume stays.
        self.compose("down")
        self.scale(1)
        self.wait_for_site()
        self.visitors.reads.clear()
        for upload in self.visitors.confirmed:
            self.visitors.read(*upload)
        self.assertEqual([], self.visitors.wrong)
        self.assertEqual({200: len(self.visitors.confirmed)}, self.visitors.reads)
        wait_until(lambda: self.visitors.request("GET", "/uploads/unknown.jpg")[0] == 404,
                   self.report, PATIENCE, interval=0.2)
