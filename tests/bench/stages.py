"""The setups of the rows: hosts, network, and the folders' initial contents."""
import shutil

import network
import rows_barrier
import rows_deploy
import rows_removal
import rows_sharing
import rows_site
from contestant import Failed
from contestant_rsync import Lsyncd, Rsync, RsyncCompressed, RsyncPull, RsyncSsh
from contestant_syncline import OldSyncline, Syncline
from contestant_syncthing import Syncthing
from contestant_unison import Unison
from inputs import KIB
from rows_barrier_trouble import ON_LOOPBACK
from rows_limits import Machine
from rows_links import GIGABIT, RTT_MS, FanOut, FanOutGigabit, Wan, WanLoss
from rows_wait import Wait

CONTESTANTS = {
    c.name: c
    for c in (
        Syncline,
        OldSyncline,
        Rsync,
        RsyncPull,
        RsyncCompressed,
        RsyncSsh,
        Lsyncd,
        Syncthing,
        Unison,
        Machine,
    )
}
FAN_HOSTS = 5
MILLION_MEAN = 64


class Stages:
    """The running contestants, by name and stage; those of one stage at a time, and of the pair for
    a row that asks.
    """

    def __init__(self, binaries, inputs, sizes, scratch, namespaces):
        """`binaries` has the programs' directory for each contestant that is a build of ours."""
        self.binaries = binaries
        self.inputs = inputs
        self.sizes = sizes
        self.scratch = scratch
        self.namespaces = namespaces
        self._running = {}
        self._number = 0

    def contestant(self, name, stage):
        """Started, if it was not."""
        found = self._running.get((name, stage))
        return found or self._start(name, stage)

    def _start(self, name, stage):
        make = CONTESTANTS[name]
        wire = self._network(stage)
        self._number += 1
        directory = self.scratch / f"{self._number}-{stage}-{name.replace(' ', '')}"
        options = {"binaries": self.binaries[name]} if issubclass(make, Syncline) else {}
        if stage == rows_barrier.OWN_DISKS:
            options["disk_bytes"] = rows_barrier.disk_bytes(self.sizes)
        try:
            contestant = make(wire, directory, self._fill(stage), **options)
        except BaseException:
            wire.close()
            raise
        self._running[name, stage] = contestant
        if stage not in (
            *rows_site.JOINS,
            rows_sharing.JOIN_STAGE,
            "million-join",
            rows_removal.STAGE,
        ):  # there the row starts the nodes itself
            contestant.start()
            contestant.settle()
        return contestant

    def _network(self, stage):
        if stage in (Wan.stage, WanLoss.stage):
            self._need_namespaces()
            loss = WanLoss.loss_percent if stage == WanLoss.stage else Wan.loss_percent
            return network.Wan(self._wan_line(), GIGABIT, RTT_MS, loss)
        if stage in rows_site.LINES:
            self._need_namespaces()
            return network.Wan(
                self._wan_line(),
                rows_site.LINE_MBIT,
                rows_site.LINE_RTT_MS,
                0,
                count=rows_site.LINES[stage],
            )
        if stage == rows_site.GIGABIT_FARM:
            self._need_namespaces()
            return network.Namespaces(3, GIGABIT)
        if lines := rows_sharing.STAGES.get(stage):
            if any(lines.mbit):
                self._need_namespaces()
            if lines.rtt_ms:
                return network.Star(self._wan_line(), lines.mbit, lines.rtt_ms)
            if self.namespaces:
                return network.Namespaces(len(lines.mbit), lines.mbit)
            return network.Loopback(len(lines.mbit))
        if line := rows_deploy.LINES.get(stage):
            self._need_namespaces()
            return network.Wan(self._wan_line(), **line)
        if rates := rows_deploy.RATES.get(stage):
            self._need_namespaces()
            return network.Namespaces(len(rates), rates)
        if stage in (FanOutGigabit.stage, FanOutGigabit.beside):
            self._need_namespaces()
            return network.Namespaces(FAN_HOSTS if stage == FanOutGigabit.stage else 2, GIGABIT)
        if stage == ON_LOOPBACK:
            return network.Loopback(3)
        count = {
            FanOut.stage: FAN_HOSTS,
            Wait.stage: 3,
            "million-farm": 1 + self.sizes.idle_peers,
            rows_barrier.TEN: 10,
            rows_barrier.OWN_DISKS: 3,
            **rows_site.FARMS,
            **rows_site.JOINS,
        }.get(stage, 2)
        return network.Namespaces(count) if self.namespaces else network.Loopback(count)

    def _wan_line(self):
        beside = self.binaries[Syncline.name]
        if program := shutil.which("wan_line", path=beside) or shutil.which("wan_line"):
            return program
        raise Failed(f"wan_line is neither in {beside} nor on PATH: build the target wan_line")

    def _need_namespaces(self):
        if not self.namespaces:
            raise Failed("needs network namespaces: run as root")

    def _fill(self, stage):
        if stage == "resident":
            return self.inputs.small_files(self.sizes.resident_files, "resident", KIB)
        if stage in ("million", "million-farm", "million-join"):
            return self.inputs.small_files(self.sizes.million, "million", MILLION_MEAN)
        return None

    def running(self, name, stage):
        return self._running.get((name, stage))

    def stop(self, keep=lambda name, stage: False):
        """All but those to keep. What they wrote goes with them."""
        for name, stage in list(self._running):
            if not keep(name, stage):
                self.drop(name, stage)

    def drop(self, name, stage):
        contestant = self._running.pop((name, stage), None)
        if contestant is None:
            return
        try:
            contestant.stop()
        finally:
            contestant.network.close()
            shutil.rmtree(contestant.directory, ignore_errors=True)
