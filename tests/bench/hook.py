"""Asks a node for barriers as a web server does, and plays visitors in the background."""
import concurrent.futures
import contextlib
import re
import socket
import threading
import time

from contestant import Failed
from farm.arrivals import percentile

PAUSE_S = 0.01  # between two requests of one visitor
UPLOAD = {"Method": "POST", "Type": "multipart/form-data", "Length": "65536"}
_PATIENCE_S = 35


class Hook:
    """A persistent connection to a node. It has no parser, so as to leave the CPU to the nodes."""

    def __init__(self, node):
        with node.host.inside():
            self.socket = socket.create_connection(("127.0.0.1", node.http_port), _PATIENCE_S)

    def send(self, client, request={}, target="/v1/barrier"):
        """`request` describes the visitor's request; none is a read."""
        lines = "".join(f"Syncline-{name}: {value}\r\n" for name, value in request.items())
        self.socket.sendall(
            f"GET {target} HTTP/1.1\r\nHost: localhost\r\nSyncline-Client: 192.0.2.1\r\n"
            f"Syncline-Agent: {client}\r\n{lines}\r\n".encode()
        )

    def receive(self):
        """Returns current, stale, off, or the status if that is not 204."""
        answer = self._more()
        while b"\r\n\r\n" not in answer:
            answer += self._more()
        head, _, body = answer.lower().partition(b"\r\n\r\n")
        length = re.search(rb"content-length: (\d+)", head)
        while length and len(body) < int(length[1]):
            body += self._more()
        outcome = re.search(rb"syncline-barrier: (\w+)", head)
        return outcome[1].decode() if outcome else head.split()[1].decode()

    def _more(self):
        if data := self.socket.recv(4096):
            return data
        raise Failed("the node has closed a kept connection")

    def enter(self, client, request={}):
        """Returns like receive(), after the long question if the node wants one."""
        self.send(client, request)
        if (outcome := self.receive()) != "202":
            return outcome
        self.send(client, request, "/v1/barrier?long=1")
        return self.receive()

    def close(self):
        self.socket.close()


@contextlib.contextmanager
def hooks_of(nodes):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(Hook(node))) for node in nodes]


class Probe:
    """Repeats `request(turn)`, which returns whether all went well. Times are in seconds."""

    def __init__(self, request):
        self.seconds, self.failed = [], 0
        self._request = request

    def once(self):
        started = time.perf_counter()
        is_good = self._request(len(self.seconds))
        self.seconds.append(time.perf_counter() - started)
        self.failed += not is_good

    def ms(self, share):
        return percentile(self.seconds, share) * 1000


@contextlib.contextmanager
def probing(*probes):
    """Runs each probe in a thread, at least once and until the block ends."""
    over = threading.Event()

    def repeat(probe):
        probe.once()
        while not over.wait(PAUSE_S):
            probe.once()

    with concurrent.futures.ThreadPoolExecutor(len(probes)) as pool:
        threads = [pool.submit(repeat, probe) for probe in probes]
        try:
            yield
        finally:
            over.set()
    for thread in threads:
        thread.result()
