"""The hosts of one contestant and the wire between them: network namespaces where we may make them,
else loopback.

Each contestant gets a network of its own, so the counters of the interfaces are its bytes and
nobody else's.
"""
import itertools
import os
import pathlib
import re
import subprocess

from farm.host import Host, NamespaceHost

_serial = itertools.count(1)
_IP = next((p for p in ("/usr/sbin/ip", "/sbin/ip", "/usr/bin/ip") if os.access(p, os.X_OK)), None)
_TC = _IP and os.path.join(os.path.dirname(_IP), "tc")  # of the same package


def _ip(*words):
    subprocess.run([_IP, *map(str, words)], check=True, capture_output=True, text=True)


def _limit(namespace, interface, mbit):
    """Limits the sending rate like a network card, with a queue of 20 ms."""
    shape = ["tbf", "rate", f"{mbit}mbit", "burst", "256kb", "latency", "20ms"]
    subprocess.run(
        [_TC, "-n", namespace, "qdisc", "add", "dev", interface, "root", *shape],
        check=True,
        capture_output=True,
        text=True,
    )


def may_have_namespaces():
    """Whether this process may make network namespaces joined by veth pairs: tried, not guessed."""
    if os.geteuid() != 0 or _IP is None:
        return False
    try:
        Namespaces(2).close()
        return True
    except (OSError, subprocess.CalledProcessError):
        return False


def sweep():
    """Removes the namespaces of runs that were killed."""
    if os.geteuid() != 0 or _IP is None or not os.path.isdir("/run/netns"):
        return
    for name in os.listdir("/run/netns"):
        if (found := re.match(r"syncline-bench-(\d+)-", name)) and not os.path.exists(
            f"/proc/{found.group(1)}"
        ):
            subprocess.run([_IP, "netns", "del", name], capture_output=True)


class Loopback:
    """All hosts are this machine. The counters are those of `lo`: other programs' bytes are in
    them, too.
    """

    kind = "loopback"

    def __init__(self, count):
        self.hosts = [Host() for _ in range(count)]

    def wire(self):
        return _counters("lo", "/proc/net/dev")[1]  # what lo sends it also receives

    def uplink(self):
        return self.wire()

    def close(self):
        pass


class Namespaces:
    """Hosts with one interface each: a veth pair for two of them, a bridge in a namespace of its
    own for more.

    `mbit`: the rate of each interface, both ways, or a tuple with one rate for each host; 0: as
    fast as the machine.
    """

    kind = "namespaces"

    def __init__(self, count, mbit=0):
        self._rates = mbit if isinstance(mbit, tuple) else (mbit,) * count
        self._names, self._lines = [], []
        self.hosts = []
        try:
            self._add_hosts(count)
            self._join_hosts()
            for host in self.hosts:
                self._bring_up(host)
        except BaseException:
            self.close()
            raise

    def _add_namespace(self, role):
        name = f"syncline-bench-{os.getpid()}-{next(_serial)}-{role}"
        _ip("netns", "add", name)
        self._names.append(name)
        _ip("-n", name, "link", "set", "lo", "up")
        return name

    def _add_hosts(self, count):
        for number in range(1, count + 1):
            host = NamespaceHost(self._add_namespace(f"h{number}"), f"10.77.0.{number}")
            self.hosts.append(host)
            with host.inside():  # no neighbour solicitations among the bytes that are counted
                pathlib.Path("/proc/sys/net/ipv6/conf/default/disable_ipv6").write_text("1")

    def _join_hosts(self):
        if len(self.hosts) == 2:
            first, second = self.hosts
            self._join("eth0", first.namespace, second.namespace)
            return
        self._add_bridge(self.hosts)

    def _add_bridge(self, hosts):
        """Returns the namespace of a new bridge br0 that joins the hosts."""
        bridge = self._add_namespace("bridge")
        _ip("-n", bridge, "link", "add", "br0", "type", "bridge")
        _ip("-n", bridge, "link", "set", "br0", "up")
        for number, host in enumerate(hosts, 1):
            self._join(f"port{number}", bridge, host.namespace)
            _ip("-n", bridge, "link", "set", f"port{number}", "master", "br0", "up")
            if rate := self._rate_of(host):
                _limit(bridge, f"port{number}", rate)
        return bridge

    @staticmethod
    def _join(name, namespace, other):
        """A veth pair: `name` in the one namespace, eth0 in the other."""
        _ip(
            "link",
            "add",
            name,
            "netns",
            namespace,
            "type",
            "veth",
            "peer",
            "name",
            "eth0",
            "netns",
            other,
        )

    def _start_line(self, arguments, *namespaces):
        """Joins two namespaces by wan_line, which gives each of them an eth0."""
        line = subprocess.Popen(
            [*map(str, arguments), *(f"/run/netns/{name}" for name in namespaces)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self._lines.append(line)
        if line.stdout.readline() != "ready\n":
            raise OSError("the line could not be set up: its reason is above")

    def _bring_up(self, host):
        _ip("-n", host.namespace, "addr", "add", f"{host.address}/24", "dev", "eth0")
        _ip("-n", host.namespace, "link", "set", "eth0", "up")
        if rate := self._rate_of(host):
            _limit(host.namespace, "eth0", rate)

    def _rate_of(self, host):
        return self._rates[self.hosts.index(host)]

    def _of_first(self):
        with self.hosts[0].inside():
            return _counters("eth0", "/proc/thread-self/net/dev")

    def wire(self):
        """Bytes that passed the first host's interface so far, both ways."""
        return sum(self._of_first())

    def uplink(self):
        """Those that it sent."""
        return self._of_first()[1]

    def set_link(self, up):
        """Pulls the first host's plug, or puts it back."""
        _ip("-n", self.hosts[0].namespace, "link", "set", "eth0", "up" if up else "down")

    def close(self):
        while self._lines:
            line = self._lines.pop()
            line.stdin.close()  # it ends with its input
            line.wait(10)
        for host in self.hosts:
            host.close()
        for name in self._names:
            subprocess.run([_IP, "netns", "del", name], capture_output=True)
        self._names = []


class Wan(Namespaces):
    """The first `near` hosts are behind a line: a process of ours carries packets between two TUN
    devices. At each end is a single host, or a router with several hosts on its bridge.
    """

    def __init__(self, program, mbit, rtt_ms, loss_percent, queue_ms=20, count=2, near=1):
        self._near = near
        self._arguments = [program, mbit, rtt_ms, loss_percent, queue_ms]
        super().__init__(count)

    def _join_hosts(self):
        sides = self.hosts[: self._near], self.hosts[self._near :]
        ends = [self._add_bridge(side) if len(side) > 1 else side[0].namespace for side in sides]
        self._start_line(self._arguments, *ends)
        for number, (side, end) in enumerate(zip(sides, ends)):
            if len(side) > 1:
                self._route(end, f"10.77.0.{253 + number}", sides[1 - number])

    @staticmethod
    def _route(router, address, distant_hosts):
        _ip("-n", router, "addr", "add", f"{address}/24", "dev", "br0")
        _ip("-n", router, "link", "set", "eth0", "up")
        for host in distant_hosts:
            _ip("-n", router, "route", "add", host.address, "dev", "eth0")
        for setting in ("ip_forward", "conf/br0/proxy_arp"):
            _ip("netns", "exec", router, "sh", "-c", f"echo 1 >/proc/sys/net/ipv4/{setting}")


class Star(Namespaces):
    """Each host has a line of its own to a router, so all pairs have the same round trip. `mbit`
    has one rate for each host.
    """

    def __init__(self, program, mbit, rtt_ms, queue_ms=20):
        self._arguments = [[program, rate, rtt_ms / 2, 0, queue_ms] for rate in mbit]
        super().__init__(len(mbit))

    def _join_hosts(self):
        router = self._add_namespace("router")
        _ip("netns", "exec", router, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        for number, (host, arguments) in enumerate(zip(self.hosts, self._arguments), 1):
            self._start_line(arguments, host.namespace, router)
            _ip("-n", router, "link", "set", "eth0", "name", f"port{number}", "up")
            _ip("-n", router, "route", "add", host.address, "dev", f"port{number}")


def _counters(interface, table):
    """(received, sent) bytes."""
    for line in pathlib.Path(table).read_text().splitlines():
        name, _, figures = line.partition(":")
        if name.strip() == interface:
            fields = figures.split()
            return int(fields[0]), int(fields[8])
    raise OSError(f"no interface {interface} in {table}")
