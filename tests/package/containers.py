"""Servers for the tests of the packages: containers that boot systemd, on a network of their own.

The test's process moves into new namespaces, so that no mount and no interface outlives it.
"""
import ctypes
import functools
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

from farm.cluster import wait_until  # noqa: E402  (the path is set above)

PACKAGES = ROOT / "build" / "packages"
CGROUPS = pathlib.Path("/sys/fs/cgroup")
HOME = "/root"  # in a container
PATIENCE = 120  # seconds
_CLONE_NEWNS, _CLONE_NEWNET = 0x20000, 0x40000000


def _sh(script):
    subprocess.run(["sh", "-ec", script], check=True)


@functools.cache
def enter_test_network():
    """Gives this process the address 10.23.0.254. Returns the path of the former namespace."""
    outside = os.open("/proc/self/ns/net", os.O_RDONLY)
    if ctypes.CDLL(None).unshare(_CLONE_NEWNS | _CLONE_NEWNET) != 0:
        raise PermissionError("these tests need root, with the right to make namespaces")
    _sh(
        "mount --make-rprivate /; mount -t tmpfs none /run; ip link set lo up; "
        "ip link add farm up address 02:00:00:00:00:01 type bridge; "
        "ip address add 10.23.0.254/24 dev farm"
    )
    if (CGROUPS / "unified").exists():  # Debian 13 does not boot with version 1
        _sh(f"mount --bind {CGROUPS}/unified {CGROUPS}")
    return f"/proc/{os.getpid()}/fd/{outside}"


class Server:
    """One container. Its disk is an overlay of the image; /root holds our packages."""

    def __init__(self, image, name, number):
        self._outside = enter_test_network()
        self.name, self.address = name, f"10.23.0.{number}"
        self._directory = pathlib.Path(tempfile.mkdtemp(prefix="syncline-server-"))
        self._disk = self._directory / "disk"
        self._nspawn = self._init = None
        own_cgroup = pathlib.Path("/proc/self/cgroup").read_text().split("0::/")[1].strip()
        self._cgroup = CGROUPS / own_cgroup / self._directory.name
        _sh(
            f"cd {self._directory}; mkdir -m 755 disk upper work; "
            f"mount -t overlay -o lowerdir='{image}',upperdir=upper,workdir=work none disk"
        )
        self.write("/etc/hostname", name)
        for package in [
            *PACKAGES.glob("*.deb"),
            *PACKAGES.glob("*.rpm"),
            *PACKAGES.glob("*.tar.gz"),
        ]:
            shutil.copy(package, self.path(HOME))

    def path(self, inside):
        """A relative path starts where the scripts start, in root's home."""
        return self._disk / os.path.join(HOME, inside).lstrip("/")

    def write(self, inside, text):
        self.path(inside).parent.mkdir(parents=True, exist_ok=True)
        self.path(inside).write_text(text)

    def boot(self):
        self._cgroup.mkdir()
        console = self._directory / "console"
        limits = [
            f"--rlimit={name}={hard}"
            for name in ("NOFILE", "MEMLOCK")
            if (hard := resource.getrlimit(getattr(resource, f"RLIMIT_{name}"))[1]) > 0
        ]
        with open(console, "wb") as log:
            self._nspawn = subprocess.Popen(
                [
                    "systemd-nspawn",
                    "--boot",
                    "--keep-unit",
                    "--register=no",
                    "--link-journal=no",
                    "--network-bridge=farm",
                    *limits,
                    "-M",
                    self.name,
                    "-D",
                    self._disk,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=lambda: (self._cgroup / "cgroup.procs").write_text("0"),
            )
        children = pathlib.Path("/proc/{0}/task/{0}/children".format(self._nspawn.pid))

        def systemd_runs():
            assert self._nspawn.poll() is None, console.read_text()
            return (self._cgroup / "payload" / "init.scope").exists()

        wait_until(systemd_runs, console.read_text, PATIENCE)
        self._init = children.read_text().split()[0]
        _sh(
            f"nsenter -t {self._init} -n ip address add {self.address}/24 dev host0; "
            f"nsenter -t {self._init} -n ip link set host0 up"
        )
        self.wait_for("systemctl is-active multi-user.target")

    def network(self):
        """Returns the path of the running server's network namespace."""
        return f"/proc/{self._init}/ns/net"

    def halt(self, orderly):
        """Shuts the server down, or ends all its processes at once."""
        if not self._nspawn:
            return
        if orderly:
            self._nspawn.terminate()
        elif self._init:
            os.kill(int(self._init), signal.SIGKILL)
        else:
            (self._cgroup / "cgroup.kill").write_text("1")
        self._nspawn.wait(PATIENCE)
        self._nspawn = self._init = None
        wait_until(
            lambda: "populated 0" in (self._cgroup / "cgroup.events").read_text(),
            "the container is empty",
            PATIENCE,
        )
        for directory, _, _ in os.walk(self._cgroup, topdown=False):
            os.rmdir(directory)

    def close(self):
        """Destroys the server with its disk. May be called again."""
        if not self._directory.exists():
            return
        self.halt(orderly=False)
        _sh(f"umount --lazy {self._disk}")
        shutil.rmtree(self._directory)

    def attempt(self, script, network="--net"):
        """Runs a script in root's shell, says yes to a question, and returns the ended process."""
        return subprocess.run(
            [
                "nsenter",
                "-t",
                self._init,
                "-m",
                "-u",
                "-i",
                "-p",
                "-C",
                network,
                "env",
                "-i",
                "-C",
                HOME,
                f"HOME={HOME}",
                "LANG=C.UTF-8",
                "bash",
                "-lec",
                script,
            ],
            input="y\n",
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            timeout=5 * PATIENCE,
        )

    def run(self, script, **options):
        """Returns the output of a script that must succeed."""
        done = self.attempt(script, **options)
        if done.returncode != 0:
            journal = self.attempt("journalctl -n 15").stdout
            raise AssertionError(f"{self.name}# {script}\n{done.stdout}\n{journal}")
        return done.stdout

    def wait_for(self, script):
        wait_until(
            lambda: self.attempt(script).returncode == 0,
            lambda: f"{self.name}# {script}\n{self.attempt('syncline status').stdout}",
            PATIENCE,
            interval=0.1,
        )

    def install(self, command="apt install ./syncline_*.deb"):
        """Only the download sees this machine's network: the package would set its sysctls."""
        self.run(
            f"{command} --download-only -o APT::Keep-Downloaded-Packages=true",
            network=f"--net={self._outside}",
        )
        return self.run(command)


def clean_up_on_signals(test):
    """No container may stay behind when somebody ends the test."""
    for stop in (signal.SIGINT, signal.SIGTERM):
        signal.signal(stop, lambda *_: (test.doCleanups(), os._exit(1)))


class ServerTest(unittest.TestCase):
    maxDiff = None

    def servers(self, image, *names, prepare=lambda server: None):
        clean_up_on_signals(self)
        servers = []
        for number, name in enumerate(names, 1):
            servers.append(Server(image, name, number))
            self.addCleanup(servers[-1].close)
            prepare(servers[-1])
            servers[-1].boot()
        return servers
