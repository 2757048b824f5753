"""Our own nodes, as a user runs them: encryption, verification and group durability on."""
import os

from contestant import Contestant, Failed
from farm.cluster import Cluster
from farm.disk import LoopDisk


class Syncline(Contestant):
    name = "syncline"
    rest_s = 1.25  # it syncs its disk a second after the last change

    def __init__(self, network, directory, fill=None, binaries=None, disk_bytes=0):
        """With `disk_bytes`, each node gets an ext4 disk of that size for its home and folder."""
        if disk_bytes and os.geteuid() != 0:
            raise Failed("needs loop devices: run as root")
        self.binaries = binaries
        self._disk_bytes, self._disks = disk_bytes, []
        super().__init__(network, directory, fill)

    def make_folders(self):
        self.cluster = Cluster(
            self.binaries, prefix="nodes-", parent=self.directory, hosts=self.hosts
        )
        if self._disk_bytes:
            self._make_disks()
        nodes = [self.cluster.new_node() for _ in self.hosts]
        for node in nodes:
            self.fill_folder(node.folder)
        return [node.folder for node in nodes]

    def _make_disks(self):
        try:
            for number in range(1, len(self.hosts) + 1):
                place = self.cluster.directory / f"web{number}"
                self._disks.append(LoopDisk(place.with_suffix(".img"), self._disk_bytes, place))
        except BaseException:
            self._unmount()
            raise

    def _unmount(self):
        while self._disks:
            self._disks.pop().unmount()

    def start(self):
        self.start_first()
        self.join_others()
        # Four nodes with a million files each need a quarter of an hour on two cores.
        self.cluster.wait_linked(1800)

    def start_first(self):
        founder = self.cluster.nodes[0]
        founder.found()
        self.start_node(founder)
        founder.wait_ready(600)

    def join_others(self):
        founder, *others = self.cluster.nodes
        for node in others:
            node.join(founder.invite())
            self.start_node(node)

    def start_node(self, node):
        node.start()
        self.adopt(node.process)

    def stop_node(self, node):
        with self._lock:
            self._processes.remove(node.process)
        node.stop(60)

    def report(self, lines=10):
        return [text[:300] for text in self.cluster.report(lines).splitlines()]

    def stop(self):
        super().stop()
        try:
            self.cluster.close(keep_files=True)
        finally:
            self._unmount()


class OldSyncline(Syncline):
    """Another build of ours, from --old."""

    name = "old"
