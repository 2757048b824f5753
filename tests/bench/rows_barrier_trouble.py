"""What visitors notice of the barrier when a node dies or hangs, or when one client floods it."""
import contextlib
import http.client
import http.server
import resource
import signal
import threading
import time

from contestant import Failed, wait_until
from farm import model_site
from farm.ports import free_port
from farm.web_server import WebServer, parts_of
from hook import UPLOAD, Probe, hooks_of, probing
from inputs import MIB
from rows import Goal, Row, at_most, remove
from rows_site import stage_files, wait_files
from rows_upload import UPLOAD_BYTES

ON_LOOPBACK = "loopback-3"  # a stage


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def site_of(contestant):
    """Runs the first server's nginx as `syncline lb` prints it, before an application. Yields its
    port.
    """
    nodes, port = contestant.cluster.nodes, free_port()
    servers = [f"--server={node.name}=127.0.0.{node.number}:{port}" for node in nodes]
    with http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), Page
    ) as application, contextlib.ExitStack() as stack:
        threading.Thread(target=application.serve_forever, daemon=True).start()
        stack.callback(application.shutdown)
        printed = nodes[0].json(
            "lb",
            "nginx",
            "--barrier",
            "--app-backend",
            f"127.0.0.1:{application.server_port}",
            *servers,
        )
        nginx = WebServer("nginx", contestant.directory / "nginx", parts_of(printed, nodes[0].name))
        if (checked := nginx.check())[0] != 0:
            raise Failed(f"nginx refuses its configuration: {checked[1]}")
        nginx.start()
        stack.callback(nginx.stop)
        wait_until(nginx.listening(port), "nginx listens", 20)
        yield port


def status_of(port, agent="reader"):
    with contextlib.closing(
        http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    ) as connection:
        connection.request("GET", "/", headers={"User-Agent": agent})
        return connection.getresponse().status


class Fault(Row):
    """No balancer takes the server out, so the reader meets the fault for all of the time."""

    stage = ON_LOOPBACK
    contestants = quick_contestants = ("syncline",)
    key = "longest_ms"
    # A timeout of one second ends a little after that second.
    goals = (
        Goal("no failed read", at_most("reads_failed", 0)),
        Goal("at most one pause", at_most("pauses", 1)),
        Goal("no read takes more than 1.05 s", at_most("longest_ms", 1050)),
    )
    PAUSE_S = 0.2  # a read that takes longer has paused
    victim, signal_number, what = 0, signal.SIGKILL, ""

    def title(self):
        return (
            "a reader of one server's application, through nginx, "
            f"for {self.sizes.barriers_s:.0f} s after {self.what}"
        )

    def measure(self, bench, contestant, run):
        process = contestant.cluster.nodes[self.victim].process
        with site_of(contestant) as port:
            if status_of(port, "syncline-lb-check/refuse") != 403:
                raise Failed("nginx does not ask for the barrier")
            reader = Probe(lambda _: status_of(port) == 200)
            try:
                with probing(reader):
                    process.send_signal(self.signal_number)
                    time.sleep(self.sizes.barriers_s)
            finally:
                process.kill()
        bench.stages.drop(contestant.name, self.stage)
        return {
            "reads_failed": reader.failed,
            "pauses": sum(seconds > self.PAUSE_S for seconds in reader.seconds),
            "longest_ms": reader.ms(100),
            "samples": len(reader.seconds),
        }


class Flood(Row):
    """The flooding client uploads a file on the second server, so its requests on the first have to
    wait. Honest uploads wait for that file, too. So the same runs first with a single request.
    """

    name = "barrier-flood"
    stage = "farm-3"
    contestants = quick_contestants = ("syncline",)
    key = "p99_ms"
    goals = (
        Goal("no honest upload fails", at_most("uploads_failed", 0)),
        Goal("no health check fails", at_most("checks_failed", 0)),
    )
    REQUESTS, WAVES = 1000, 3
    CHECK_S = 2  # the printed balancers wait so long

    def title(self):
        return (
            f"honest 64 KiB uploads and health checks beside {self.REQUESTS:,} requests of one "
            "client that wait for its upload"
        )

    def measure(self, bench, contestant, run):
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        calm_uploads, calm_checks, _ = self._waves(contestant, f"{run}-calm", 1)
        uploads, checks, waiting = self._waves(contestant, run, self.REQUESTS)
        return {
            "p99_ms": uploads.ms(99),
            "calm_p99_ms": calm_uploads.ms(99),
            "uploads_failed": uploads.failed,
            "check_p99_ms": checks.ms(99),
            "calm_check_p99_ms": calm_checks.ms(99),
            "checks_failed": checks.failed,
            "waiting": waiting,
            "samples": len(uploads.seconds),
        }

    def _waves(self, contestant, name, count):
        """Returns both probes, and the most requests that have waited at once."""
        first, second = contestant.cluster.nodes[:2]
        with hooks_of([first, second]) as (honest, uploading), hooks_of([first] * count) as flood:

            def upload(turn):
                outcome = honest.enter("honest", UPLOAD)
                model_site.write(
                    first.folder, [model_site.File(f"{name}-honest/{turn}.jpg", UPLOAD_BYTES)]
                )
                return outcome == "current"

            probes = Probe(upload), Probe(
                lambda _: first.http("/readyz", timeout=self.CHECK_S)[0] == 200
            )
            waiting = max(
                self._wave(contestant, f"{name}-{wave}", uploading, flood, probes)
                for wave in range(self.WAVES)
            )
        remove(contestant, f"{name}-honest", self.sizes.row_s)
        return *probes, waiting

    def _wave(self, contestant, name, uploading, flood, probes):
        video = model_site.File(f"{name}/video.mp4", max(64 * MIB, self.sizes.big_bytes // 4))
        stage_files(contestant, [video])
        arrived = contestant.folders[0] / video.path
        with probing(*probes):
            uploading.enter(name, UPLOAD)
            (contestant.staging / name).rename(contestant.folders[1] / name)
            for hook in flood:
                hook.send(name, UPLOAD, "/v1/barrier?long=1")
            sent_in_time = not arrived.exists()
            # The node refuses what is over the client's limit. All others have waited for the file.
            waiting = sum(hook.receive() == "current" for hook in flood)
            wait_files(contestant, [video], self.sizes.row_s)
        remove(contestant, name, self.sizes.row_s)
        return waiting if sent_in_time else 0


def _fault(name, victim, signal_number, what):
    return type(
        "Fault",
        (Fault,),
        {"name": f"barrier-{name}", "victim": victim, "signal_number": signal_number, "what": what},
    )


ROWS = (
    Flood,
    _fault("peer-killed", 2, signal.SIGKILL, "a peer is killed"),
    _fault("peer-frozen", 2, signal.SIGSTOP, "a peer is frozen"),
    _fault("node-killed", 0, signal.SIGKILL, "its own node is killed"),
    _fault("node-frozen", 0, signal.SIGSTOP, "its own node is frozen"),
)
