"""Probes that play visitors and the balancer while the nodes are busy with a transfer."""
import concurrent.futures
import contextlib
import itertools
import threading
import time

from contestant import Failed
from farm import model_site
from farm.arrivals import Arrivals
from rows_upload import UPLOAD_BYTES

PAUSE_S = 0.01  # between two probes of one kind
READY_PAUSE_S = 0.05


class Visitors:
    """Collects samples over several transfers from the first node. Delays are in seconds."""

    def __init__(self, nodes, patience):
        self.uploads = []  # from the write until all other servers have the file
        self.misses = []  # of a request for a photo that was not on the server's disk
        self.failed_misses = 0
        self.unready = set()  # names of nodes
        self._nodes = nodes
        self._patience = patience
        self._over = threading.Event()

    @contextlib.contextmanager
    def during(self, name, files):
        """Probes until the block ends. `files` are on their way; `name` is new each time."""
        self._over.clear()
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            probes = [
                pool.submit(self._check_readiness),
                pool.submit(self._upload, name),
                pool.submit(self._miss, files),
            ]
            try:
                yield
            finally:
                self._over.set()
        for probe in probes:
            probe.result()

    def _check_readiness(self):
        while not self._over.wait(READY_PAUSE_S):
            self.unready |= {node.name for node in self._nodes if not node.ready()}

    def _upload(self, prefix):
        with contextlib.ExitStack() as stack:
            watches = {
                node: stack.enter_context(contextlib.closing(Arrivals(node.folder)))
                for node in self._nodes
            }
            for number, writer in enumerate(itertools.cycle(self._nodes)):
                if self._over.wait(PAUSE_S):
                    return
                file = model_site.File(f"{prefix}-upload-{number}.jpg", UPLOAD_BYTES)
                started = time.perf_counter()
                model_site.write(writer.folder, [file])
                ends = [
                    watch.wait(file.path, self._patience)
                    for node, watch in watches.items()
                    if node is not writer
                ]
                if None in ends:
                    raise Failed(
                        f"{file.path} was not on all servers within {self._patience:.0f} s"
                    )
                self.uploads.append(max(ends) - started)

    def _miss(self, files):
        for node, file in zip(itertools.cycle(self._nodes[1:]), reversed(files)):
            if (node.folder / file.path).exists():
                continue
            started = time.perf_counter()
            status, _ = node.http(f"/v1/fetch/uploads/{file.path}", timeout=self._patience)
            self.misses.append(time.perf_counter() - started)
            if status != 204 or not (node.folder / file.path).exists():
                self.failed_misses += 1
            if self._over.wait(PAUSE_S):
                return
