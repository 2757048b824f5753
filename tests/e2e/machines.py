"""Servers on which a test can type the manual's commands exactly as they are written.

Each server has its own network, host name and processes, and its own /etc, /srv, /run, /var/lib,
/var/log and /var/www. All other files, and so the programs, are those of this machine. The script
machines.sh sets a server up, and stands in for `systemctl` and `apt`. tests/package has servers
with the real ones, but those need minutes and a Debian mirror.
"""
import os
import pathlib
import subprocess

import e2e_case

SCRIPT = pathlib.Path(__file__).with_name("machines.sh")
# The servers get no other variables of this process, because a proxy setting would mislead curl.
_ENVIRONMENT = {
    "PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "LC_ALL": "C.UTF-8",
    **{name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name},
}


class Namespaces:
    """New namespaces. Everything in them ends with close(), or when this process ends."""

    def __init__(self, *command):
        """The command must print a line when it is ready, and end with its standard input."""
        self._holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=_ENVIRONMENT,
        )
        self.pid = self._holder.pid
        assert self._holder.stdout.readline(), f"{command} has failed"

    def attempt(self, script, text=""):
        """Runs a bash script with `text` as its input. Returns the ended process, whose `stdout`
        includes the error output.
        """
        enter = [
            "nsenter",
            f"--target={self.pid}",
            "--net",
            "--mount",
            "--uts",
            f"--pid=/proc/{self.pid}/ns/pid_for_children",
        ]
        return subprocess.run(
            [*enter, "bash", "-ec", f"cd /run\n{script}"],
            input=text,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=_ENVIRONMENT,
            timeout=120 * e2e_case.SLOWER,
        )

    def run(self, script, text=""):
        """Returns the output of a script that must succeed."""
        done = self.attempt(script, text)
        assert done.returncode == 0, f"{script}: exit status {done.returncode}:\n{done.stdout}"
        return done.stdout

    def close(self):
        self._holder.communicate(timeout=60)


class Server(Namespaces):
    """`directory` holds what the server has in /srv and /var."""

    def __init__(self, name, directory):
        self.name, self.directory = name, directory
        super().__init__("bash", SCRIPT, "boot", name, directory, e2e_case.BINARIES)

    def write(self, path, text):
        self.run(f"mkdir -p {os.path.dirname(path)}; cat > {path}", text)

    def logs(self):
        return "".join(
            f"--- {self.name}: {log.name}\n{log.read_text(errors='replace')}"
            for log in sorted(self.directory.glob("var/log/**/*.log"))
        )


class Network(Namespaces):
    """A switch with servers. `hosts` is their /etc/hosts, where a line's first name is a server."""

    def __init__(self, directory, hosts):
        super().__init__("sh", "-c", "ip link add switch up type bridge && echo && exec cat")
        self.servers = {}
        for address, name, *_ in map(str.split, hosts.splitlines()):
            server = self.servers[name] = Server(name, directory / name)
            subprocess.run(
                [
                    "ip",
                    "link",
                    "add",
                    name,
                    "netns",
                    str(self.pid),
                    "type",
                    "veth",
                    "peer",
                    "name",
                    "eth0",
                    "netns",
                    str(server.pid),
                ],
                env=_ENVIRONMENT,
                check=True,
            )
            self.run(f"ip link set {name} master switch up")
            server.run(f"ip address add {address}/24 dev eth0; ip link set eth0 up")
            server.write("/etc/hosts", f"127.0.0.1 localhost\n{hosts}")

    def close(self):
        for server in self.servers.values():
            server.close()
        super().close()
