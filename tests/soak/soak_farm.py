"""The model site's machines: web servers with a network and a disk of their own, and a balancer.

The caller has network, mount and process namespaces of its own, and is itself the balancer's
machine. So whatever is made here ends with the caller.
"""
import contextlib
import ctypes
import os
import pathlib
import pwd
import re
import shutil
import signal
import socket
import subprocess

from farm.cluster import Cluster, Node, wait_until
from farm.disk import LoopDisk, run
from farm.host import LOOPBACK, NamespaceHost

SITE_USER = "www-data"
AS_SITE_USER = ["setpriv", f"--reuid={SITE_USER}", f"--regid={SITE_USER}", "--clear-groups"]
URI = "/wp-content/uploads/"
NETWORK = "10.78.0"
NOBODY = "02:00:00:00:00:99"  # a MAC address that no interface has
FULL_PERCENT = 60
# This server's folder is a mount of its own. The others have the home and the site on one disk.
OWN_MOUNT = 1

_NGINX = """\
user {user}; daemon off; pid {run}/nginx.pid; error_log {run}/nginx.log warn;
events {{}}
http {{
    log_format short '$time_iso8601 $request $status $request_time';
    map $status $is_odd {{ 200 0; 201 0; default 1; }}
    access_log {run}/odd-answers.log short if=$is_odd;
    client_body_temp_path {run}/body; proxy_temp_path {run}/proxy; fastcgi_temp_path {run}/fastcgi;
    uwsgi_temp_path {run}/uwsgi; scgi_temp_path {run}/scgi;
    include conf.d/*.conf;
    server {{
        listen 80;
        root {root};
        client_max_body_size 64m;
        add_header X-Served-By {name} always;
        error_page 503 @unavailable; # so that a refusal names its server, too
        location @unavailable {{ return 503; }}
        location / {{ try_files $uri /index.php$is_args$args; }}
        location = /index.php {{
            include /etc/nginx/fastcgi.conf;
            fastcgi_pass 127.0.0.1:9000;
        }}
        {last}
    }}
}}
"""
_FETCH_ON_MISS = "include snippets/syncline.conf;"
# The site's own lines, by the set-up. For the balancer's retry, a missing upload must get 404.
_DEFAULT_SITE = {"last": f"location {URI} {{ try_files $uri =404; }}"}
_SITE_WITH_BOTH_STEPS = {"last": _FETCH_ON_MISS}
_libc = ctypes.CDLL(None)


@contextlib.contextmanager
def as_site_user():
    """This thread uses files with the rights of the site's user."""
    user = pwd.getpwnam(SITE_USER)
    _libc.setfsgid(user.pw_gid), _libc.setfsuid(user.pw_uid)
    try:
        yield
    finally:
        _libc.setfsuid(0), _libc.setfsgid(0)


def _listens(host, port):
    with host.inside(), socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def _children(parent):
    found = set()
    for status in pathlib.Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):  # the process has ended
            if f"\nPPid:\t{parent}\n" in status.read_text():
                found.add(status.parent.name)
    return found


def _reload(master, signal_number, name):
    """Outwaits the old workers, whose retries would meet the next event's outage."""
    old = _children(master.pid)
    master.send_signal(signal_number)
    wait_until(
        lambda: (now := _children(master.pid)) and not now & old,
        f"the old workers of {name} have ended",
        120,
    )


class Disk(LoopDisk):
    """A disk that also holds data of others."""

    def used_percent(self):
        usage = shutil.disk_usage(self.mount_point)
        return 100 - 100 * usage.free / usage.total

    def add_other_data(self, coming_bytes):
        """Takes so much room that the disk is FULL_PERCENT full once `coming_bytes` are there.

        The data has no name, because the folder may be the whole disk. It lasts until release().
        """
        usage = shutil.disk_usage(self.mount_point)
        self._other_bytes = max(
            1, usage.free - coming_bytes - usage.total * (100 - FULL_PERCENT) // 100
        )
        self.hold()

    def hold(self):
        self._other = os.open(self.mount_point, os.O_TMPFILE | os.O_WRONLY)
        os.posix_fallocate(self._other, 0, self._other_bytes)

    def release(self):
        os.close(self._other)


class Server(Node):
    """A machine with nginx, PHP and a node that has the default settings."""

    def __init__(self, farm, number):
        super().__init__(farm, number)
        self.folder.rmdir()
        self.directory = farm.directory / self.name
        self.http_port = 7441
        self.in_service = False  # whether its node is expected to answer
        self._php_hook = ""  # the path of the barrier for PHP, if the site has it
        system = self.directory / "system"
        self.home, self.root = system / "var/lib/syncline", system / "var/www"
        self.folder = self.root / URI.strip("/")
        self.disk = Disk(
            self.directory / "disk.img",
            farm.disk_bytes,
            self.folder if number == OWN_MOUNT else system,
        )
        self.disk.add_other_data(farm.folder_bytes)
        for directory in (self.folder, self.home.parent):
            directory.mkdir(parents=True, exist_ok=True)
        shutil.chown(self.folder, SITE_USER, SITE_USER)
        shutil.copy(pathlib.Path(__file__).with_name("index.php"), self.root)

    def _addresses(self):
        return ("--name", self.name)

    def print_lines(self):
        """Runs `syncline lb`, and returns the directory that it has written."""
        printed = self.directory / "lb"
        shutil.rmtree(printed, ignore_errors=True)
        options = [] if self.cluster.affinity else ["--no-affinity"]
        self.command("config", "set", "health_port", "open+web:80")
        options += ["--barrier", "--fetch-on-miss"] if self.cluster.optional_steps else []
        self.command(
            "lb", "haproxy", "--uri", URI, "--listen", "80", *options, "--output-dir", printed
        )
        return printed

    def install(self, printed):
        """Installs this server's part of the directory that `syncline lb` has written."""
        nginx, own = self.directory / "nginx", printed / "app" / self.name / "etc"
        (nginx / "conf.d").mkdir(parents=True)
        if not self.cluster.optional_steps:
            assert not own.exists(), f"by default, `lb` must generate nothing for {self.name}"
            site = _DEFAULT_SITE
        else:
            (nginx / "snippets").mkdir()
            for file in ("conf.d/syncline.conf", "snippets/syncline.conf"):
                shutil.copy(own / "nginx" / file, nginx / file)
            self._php_hook = shutil.copy(own / "syncline/barrier.php", self.directory)
            site = _SITE_WITH_BOTH_STEPS
        for http in nginx.glob("conf.d/*.conf"):
            http.write_text(http.read_text().replace("/var/lib/nginx/", f"{nginx}/"))
        (nginx / "nginx.conf").write_text(
            _NGINX.format(user=SITE_USER, run=nginx, root=self.root, name=self.name, **site)
        )

    def start_site(self):
        limits = [
            "-d",
            "upload_max_filesize=64M",
            "-d",
            "post_max_size=64M",
            "-d",
            "display_errors=0",
            "-d",
            f"auto_prepend_file={self._php_hook}",
        ]
        with open(self.directory / "site.log", "ab") as log:
            self._php = self.host.popen(
                [*AS_SITE_USER, "php-cgi", "-n", *limits, "-b", "127.0.0.1:9000"],
                stderr=log,
                env={**os.environ, "PHP_FCGI_CHILDREN": "4", "PHP_FCGI_MAX_REQUESTS": "0"},
            )
            wait_until(
                lambda: _listens(self.host, 9000),
                f"PHP listens on {self.name}",
                self.cluster.patience,
            )
            self._nginx = self.host.popen(
                ["nginx", "-e", "stderr", "-c", self.directory / "nginx/nginx.conf"], stderr=log
            )
        wait_until(
            lambda: _listens(self.host, 80), f"nginx listens on {self.name}", self.cluster.patience
        )

    def stop_site(self):
        """Lets nginx finish its requests, as its unit does."""
        self.in_service = False
        self._nginx.send_signal(signal.SIGQUIT)
        self._nginx.wait(self.cluster.patience)
        self._php.terminate()
        self._php.wait(self.cluster.patience)

    def power_off(self):
        run("ip", "link", "set", self.name, "down")
        self.disk.release()
        self.disk.unmount()

    def power_on(self):
        self.disk.mount()
        self.disk.hold()
        run("ip", "link", "set", self.name, "up")
        self.start()
        self.start_site()

    @contextlib.contextmanager
    def cut_off(self):
        """Loses every packet between this server and the others. The balancer still reaches it."""
        ways = [
            way
            for other in self.cluster.nodes
            if other is not self
            for way in ((self, other), (other, self))
        ]
        for sender, receiver in ways:
            run(
                "ip",
                "-n",
                sender.name,
                "neigh",
                "replace",
                receiver.host.address,
                "lladdr",
                NOBODY,
                "dev",
                "eth0",
            )
        try:
            yield
        finally:
            for sender, receiver in ways:
                run("ip", "-n", sender.name, "neigh", "del", receiver.host.address, "dev", "eth0")

    def set_address(self, address):
        self.host.address = address
        run("ip", "-n", self.name, "addr", "flush", "dev", "eth0")
        run("ip", "-n", self.name, "addr", "add", f"{address}/24", "dev", "eth0")
        run("ip", "-n", self.name, "route", "replace", "default", "via", f"{NETWORK}.254")


class Balancer:
    """HAProxy on port 80, with the printed file as it is."""

    def __init__(self, directory):
        self._config, self._log = directory / "haproxy.cfg", directory / "haproxy.log"
        self._process = None

    def install(self, printed):
        self._load((printed / "balancer/etc/haproxy/haproxy.cfg").read_text())

    def follow(self, old_address, new_address):
        """Does what DNS or a cloud's balancer does when a server has moved."""
        self._load(self._config.read_text().replace(f" {old_address}:", f" {new_address}:"))

    def has_given_up(self, server):
        """Returns whether the server has failed its latest check of readiness."""
        workers = "|".join(_children(self._process.pid))
        return re.findall(
            rf"\((?:{workers})\) : Server syncline(?:_ready)?/{server.name} is (\w+)",
            self._log.read_text(),
        )[-1:] == ["DOWN"]

    def pending_connections(self, address):
        """Returns the local ends of the connections to `address` whose handshake is under way."""
        listed = subprocess.check_output(
            ["ss", "-Htn", "state", "syn-sent", "dst", address], text=True
        )
        return {line.split()[2] for line in listed.splitlines()}

    def _load(self, text):
        self._config.write_text(text)
        if self._process:
            return _reload(self._process, signal.SIGUSR2, "HAProxy")
        with open(self._log, "ab") as log:
            self._process = LOOPBACK.popen(
                ["haproxy", "-W", "-db", "-f", self._config], stdout=log, stderr=log
            )
        wait_until(lambda: _listens(LOOPBACK, 80), "HAProxy listens", 60)


class Farm(Cluster):
    """`nodes` has the present servers. Sizes are in bytes, and `patience` is in seconds."""

    def __init__(self, binaries, parent, disk_bytes, folder_bytes, patience):
        super().__init__(binaries, prefix="farm-", parent=parent, hosts=[])
        self.disk_bytes, self.folder_bytes, self.patience = disk_bytes, folder_bytes, patience
        self.affinity = True
        self.optional_steps = False  # the barrier and fetch on miss
        self.balancer = Balancer(self.directory)
        os.makedirs("/run/netns", exist_ok=True)
        run("mount", "-t", "tmpfs", "none", "/run/netns")
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, the bridge takes that of a port, and changes it with them.
        run("ip", "link", "add", "br0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "addr", "add", f"{NETWORK}.254/24", "dev", "br0")

    def new_server(self):
        number = len(self.hosts) + 1
        name = f"web{number}"
        run("ip", "netns", "add", name)
        run(
            "ip",
            "link",
            "add",
            name,
            "up",
            "master",
            "br0",
            "type",
            "veth",
            "peer",
            "name",
            "eth0",
            "netns",
            name,
        )
        for interface in ("lo", "eth0"):
            run("ip", "-n", name, "link", "set", interface, "up")
        self.hosts.append(NamespaceHost(name, None))
        server = Server(self, number)
        server.set_address(f"{NETWORK}.{number}")
        return server

    def join(self, server):
        server.join(self.nodes[0].invite())
        server.start()
        self.nodes = [*self.nodes, server]

    def put_behind_balancer(self, servers):
        """Follows the README, once the servers are ready."""
        self.wait_linked(self.patience)
        for server in servers:  # each prints its own lines, because the folder's path differs
            printed = server.print_lines()
            server.install(printed)
            server.start_site()
            server.in_service = True
        self.balancer.install(printed)
