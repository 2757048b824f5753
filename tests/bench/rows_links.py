"""Long lines and several receivers."""
from inputs import MIB
from rows import Goal, Row, at_least, ratio_at_most
from rows_files import File, Small, put_big
from rows_limits import stream

GIGABIT, RTT_MS = 1000, 40


class Wan(Row):
    """A line of ours between two namespaces (wan_line.cpp): 1 Gbit/s, 40 ms there and back, a
    buffer of 20 ms.
    """

    name = "wan"
    stage = "wan"
    loss_percent = 0.0
    contestants = ("machine", "syncline", "rsync", "rsync+ssh")
    key = "line_percent"
    goals = (Goal(">= 80 % of the line", at_least("line_percent", 80)),)

    def title(self):
        loss = f"{self.loss_percent:g} % loss" if self.loss_percent else "no loss"
        return f"{self.sizes.big_bytes // MIB:,} MiB over {GIGABIT} Mbit/s, {RTT_MS} ms RTT, {loss}"

    def measure(self, bench, contestant, run):
        # Plain TCP with large buffers shows whether the line reaches its rate.
        if contestant.name == "machine":
            seconds = stream(*contestant.hosts, self.sizes.big_bytes, 64 * MIB)
            return {"s": seconds, "line_percent": self.sizes.big_bytes * 8e-9 / seconds * 100}
        return put_big(bench, contestant, f"{self.name}-{run}", self.sizes)


class WanLoss(Wan):
    name = "wan-loss"
    stage = "wan-loss"
    loss_percent = 0.1


class WanSmall(Small):
    """Many small files over the same line."""

    name = "wan-small"
    stage = Wan.stage
    contestants = ("syncline", "rsync", "rsync+ssh")
    quick_contestants = Row.quick_contestants
    goals = (Goal("time <= rsync's", ratio_at_most("s", "rsync", 1)),)

    def title(self):
        return f"{super().title()}, over {GIGABIT} Mbit/s, {RTT_MS} ms RTT"


class FanOut(Row):
    """Has no goal: those of several receivers are in rows_sharing.py."""

    name = "fan-out"
    stage = "fan"
    beside = File.stage
    contestants = ("syncline", "rsync", "syncthing")

    def title(self):
        return (
            f"one file of {self.sizes.big_bytes // MIB:,} MiB to four peers "
            "(rsync: four pushes at once)"
        )

    def measure(self, bench, contestant, run):
        pair = bench.contestant(contestant.name, self.beside)
        alone = put_big(bench, pair, f"pair-{run}", self.sizes)["s"]
        before = contestant.network.uplink()
        figures = put_big(bench, contestant, run, self.sizes)
        figures["copies"] = (contestant.network.uplink() - before) / self.sizes.big_bytes
        figures["times"] = figures["s"] / alone
        return figures


class FanOutGigabit(FanOut):
    """Limits the links, so that they are the bottleneck instead of the CPU."""

    name = "fan-out-gigabit"
    stage = "fan-gigabit"
    beside = "pair-gigabit"

    def title(self):
        return f"{super().title()}, each on a line of {GIGABIT} Mbit/s"


ROWS = (Wan, WanSmall, WanLoss, FanOut, FanOutGigabit)
