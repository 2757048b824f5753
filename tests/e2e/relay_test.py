"""One node for a whole machine, and a site that reaches it through `synclined relay`."""
import concurrent.futures
import http.client
import json
import os
import signal
import subprocess
import threading

import e2e_case
import lb_farm
from farm.cluster import die_with_parent
from farm.ports import free_port
from farm.web_server import WebServer, parts_of


def ask(port, method, path, body=None, source="127.0.0.1", **headers):
    """Returns the status and the body. Status 0 is no answer."""
    connection = http.client.HTTPConnection("127.0.0.1", port, 60, source_address=(source, 0))
    try:
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read()
    except OSError:
        return 0, b""
    finally:
        connection.close()


def socket_of(machine):
    return machine.folder.parent / "run/http.sock"


class Relay(e2e_case.ClusterTest):
    nodes = 0

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def start_nodes(self, machines=1, **archive_variables):
        key = self.farm.directory / "key"
        key.touch(0o600)
        key.write_text(self.farm.syncline("key", "new").stdout)
        self.archive, *self.machines = (self.farm.new_node() for _ in range(1 + machines))
        self.machine = self.machines[0]
        self.socket = socket_of(self.machine)
        self.archive.variables["SYNCLINE_EPHEMERAL"] = "false"
        self.archive.variables |= archive_variables
        for machine in self.machines:
            machine.variables["SYNCLINE_HTTP_SOCKET"] = str(socket_of(machine))
        for node in self.farm.nodes:
            node.use_key(key, [f"127.0.0.1:{each.port}" for each in self.farm.nodes])
            node.variables["SYNCLINE_MORE_FOLDERS"] = str(node.folder.parent / "media")
            node.start()

    def start_relay(self, *options, machine=None):
        port, socket = free_port(), socket_of(machine or self.machine)
        relay = subprocess.Popen(
            [e2e_case.BINARIES / "synclined", "relay", socket, f"--port={port}", *options],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            preexec_fn=die_with_parent,
        )
        self.addCleanup(relay.communicate)
        self.addCleanup(relay.kill)
        self.until(lambda: ask(port, "GET", "/healthz")[0], "the relay listens")
        return relay, port

    def start_site(self):
        application = lb_farm.Application(self.machine)
        self.addCleanup(application.stop)
        self.site = free_port()
        printed = self.machine.json(
            "lb",
            "nginx",
            "--barrier",
            "--fetch-on-miss",
            "--serve-files",
            f"--app-backend=127.0.0.1:{application.port}",
            f"--http-port={self.port}",
            f"--server={self.machine.name}=127.0.0.1:{self.site}",
        )
        parts = parts_of(printed, self.machine.name)
        nginx = WebServer("nginx", self.farm.directory / "nginx", parts)
        nginx.start()
        self.addCleanup(nginx.stop)
        self.until(nginx.listening(self.site), "nginx listens")
        self.until(nginx.listening(application.port), "the application listens")

    def read_new_file(self, name):
        (self.archive.folder / name).write_text(name)
        self.assertEqual((200, name.encode()), ask(self.site, "GET", f"/uploads/{name}"))

    def read_missing_file(self, name):
        self.assertEqual(404, ask(self.site, "GET", f"/uploads/{name}")[0])

    def upload(self, name):
        data = os.urandom(100_000)
        self.assertEqual(201, ask(self.site, "POST", f"/upload/{name}", data)[0])
        status, said = ask(self.port, "POST", "/v1/wait", json.dumps({"path": name}))
        self.assertEqual(200, status, said)
        self.assertEqual(data, (self.archive.folder / name).read_bytes())

    def assert_restart_fails_no_request(self):
        visits, ended = (self.read_new_file, self.read_missing_file, self.upload), threading.Event()

        def repeat(visit):
            count = 0
            while not ended.wait(0.05):
                count += 1
                visit(f"{visit.__name__}-{count}")

        with concurrent.futures.ThreadPoolExecutor(2 * len(visits)) as pool:
            try:
                running = [pool.submit(repeat, visit) for visit in visits]
                self.assertEqual(0, self.machine.stop(self.deadline(60)))
                held = [pool.submit(visit, f"{visit.__name__}-held") for visit in visits]
                self.assertEqual((200, b"old"), ask(self.site, "GET", "/uploads/old"))
                self.assertEqual(204, ask(self.port, "GET", "/v1/barrier")[0])
                self.assertEqual(503, ask(self.port, "GET", "/readyz")[0])
                self.assertFalse(concurrent.futures.wait(held, 1.5).done)  # a hook gives up at 1 s
                self.machine.start()
                self.machine.wait_ready(self.deadline(60))
            finally:
                ended.set()
            for visit in held + running:
                visit.result()

    def assert_relay_hands_over(self, relay):
        self.archive.process.send_signal(signal.SIGSTOP)
        last = os.urandom(20_000_000)
        (self.machine.folder.parent / "media/last").write_bytes(last)
        impatient, _ = self.start_relay("--grace=2")
        relay.terminate()
        impatient.terminate()
        self.assertEqual(1, impatient.wait(self.deadline(60)))
        self.assertIn("not handed over", impatient.stderr.read())
        self.assertIsNone(relay.poll())
        self.archive.process.send_signal(signal.SIGCONT)
        self.assertEqual(0, relay.wait(self.deadline(60)))
        self.assertEqual(last, (self.archive.folder.parent / "media/last").read_bytes())
        self.machine.wait_ready(self.deadline(60))  # it still serves the machine's other pods

    def test_a_site_beside_the_node_of_its_machine(self):
        self.start_nodes()
        relay, self.port = self.start_relay()
        (self.archive.folder / "old").write_text("old")
        self.until(lambda: b"syncline bootstrap" in ask(self.port, "GET", "/readyz")[1], "it waits")
        self.until(lambda: self.archive.cli("bootstrap").returncode == 0, "the bootstrap")
        self.until(lambda: ask(self.port, "GET", "/readyz")[0] == 200, "the machine has the files")
        self.assertEqual(0o600, self.socket.stat().st_mode & 0o777)
        self.assertEqual((200, b"ready\n"), ask(self.port, "GET", "/readyz", source="127.0.0.6"))
        self.assertEqual(403, ask(self.port, "GET", "/v1/status", source="127.0.0.6")[0])
        self.assertEqual(401, ask(self.port, "GET", "/v1/conflicts")[0])
        self.start_site()

        self.say("the node restarts")
        self.assert_restart_fails_no_request()
        self.say("the site stops")
        self.assert_relay_hands_over(relay)

        self.say("the node stays away")
        _, port = self.start_relay("--hold=1")
        self.machine.kill9()
        self.assertEqual(503, ask(port, "GET", "/v1/fetch/uploads/none")[0])
        upload = {"Syncline-Method": "PUT", "Syncline-Type": "image/png"}
        self.assertEqual(503, ask(port, "GET", "/v1/barrier", **upload)[0])

    def upload_and_read_elsewhere(self, ports, writer, reader, name):
        def expect(wanted, machine, *request, **headers):
            status, said = ask(ports[machine.name], *request, **headers)
            self.assertEqual(wanted, status, (machine.name, request, said))

        expect(
            204,
            writer,
            "GET",
            "/v1/barrier?long=1",
            **{"Syncline-Method": "PUT", "Syncline-Type": "image/png"},
        )
        (writer.folder / name).write_text(name)
        expect(200, writer, "POST", "/v1/wait", json.dumps({"path": name, "timeout_ms": 50_000}))
        if not (reader.folder / name).exists():
            expect(204, reader, "GET", f"/v1/fetch/uploads/{name}")
        self.assertEqual(name, (reader.folder / name).read_text())
        # 504: the other machine went before it answered. A hook then lets the site say 404.
        self.assertIn(ask(ports[reader.name], "GET", f"/v1/fetch/uploads/no-{name}")[0], (204, 504))

    def test_a_rolling_update_of_the_machines_fails_no_request(self):
        self.start_nodes(machines=2, SYNCLINE_ARCHIVE="true")
        self.until(lambda: self.archive.cli("bootstrap").returncode == 0, "the bootstrap")
        ports, ended = {}, threading.Event()
        for machine in self.machines:
            machine.wait_ready(self.deadline(60))
            ports[machine.name] = self.start_relay(machine=machine)[1]
        self.farm.wait_linked()
        for machine in self.machines:  # a relay hides the failures of a node that has just started
            os.utime(socket_of(machine).parent, (0, 0))

        def repeat(writer, reader):
            while not ended.wait(0.01):
                self.upload_and_read_elsewhere(ports, writer, reader, os.urandom(8).hex())

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            try:
                running = [pool.submit(repeat, *self.machines[::step]) for step in (1, -1)]
                for machine in self.machines:
                    self.assertEqual(0, machine.stop(self.deadline(60)))
                    machine.start()
                    machine.wait_ready(self.deadline(60))
            finally:
                ended.set()
            for visitor in running:
                visitor.result()


if __name__ == "__main__":
    e2e_case.main()
