"""Web servers and balancers as `syncline lb` prints them: real programs in the foreground, each
with a folder of its own.

The printed text is taken as it is; only what names places of this machine is filled in: include
files, the cache's folder, and the loopback ports of Apache and Caddy, of which one machine has only
one pair.
"""
import os
import pathlib
import shutil
import signal
import socket
import subprocess

from .cluster import wait_until
from .host import die_with_parent
from .ports import free_port

APACHE_MODULES = pathlib.Path("/usr/lib/apache2/modules")
_APACHE_WANTED = """mpm_event authz_core authz_host unixd alias rewrite headers mime \
proxy proxy_http proxy_balancer slotmem_shm
lbmethod_byrequests watchdog proxy_hcheck lua proxy_fcgi""".split()
_SPARE_PORTS = ("7480", "7481")  # on loopback, of Apache and Caddy
_CADDY_STARTED = b"serving initial configuration"  # logged when all of its sockets are open
_NGINX_FRAME = """{user}daemon off; worker_processes 1; pid {directory}/nginx.pid; \
error_log {directory}/error.log warn;
events {{ worker_connections 4096; }}
http {{ log_format servers '$msec $request_method $uri $status $upstream_addr'; \
access_log {directory}/access.log servers; client_body_temp_path {directory}/body; \
proxy_temp_path {directory}/proxy;
fastcgi_temp_path {directory}/fastcgi; uwsgi_temp_path {directory}/uwsgi; \
scgi_temp_path {directory}/scgi;
{includes}
}}
"""


def program(name):
    found = shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")
    if found is None:
        raise FileNotFoundError(f"{name} is not installed: run scripts/install-deps test")
    return found


def installed(kind):
    """Caddy is not in every distribution, and Traefik is not in Debian."""
    return kind not in ("caddy", "traefik") or shutil.which(kind) is not None


class WebServer:
    """One of the programs with one set of printed parts: `check()` asks it what it thinks of them,
    `start()` runs it.
    """

    def __init__(self, kind, directory, parts, env=None):
        self.kind, self.directory, self.process = kind, directory, None
        self.env = {
            **os.environ,
            **(env or {}),
            "HOME": str(directory),
            "XDG_DATA_HOME": str(directory),
        }
        self.replaced = []  # reloaded: they end with their last connection
        directory.mkdir(parents=True)
        self.spare = {port: str(free_port()) for port in _SPARE_PORTS}
        self._take(parts)

    def _take(self, parts):
        self.files = {}
        for part in parts:
            text = part["text"]
            for port, mine in self.spare.items():
                text = text.replace(f":{port}", f":{mine}")
            self.files[part["file"]] = text
        getattr(self, "_write_" + self.kind)()

    def _write(self, name, text):
        path = self.directory / name
        path.write_text(text)
        return path

    def _write_nginx(self):
        includes = []
        for file, text in self.files.items():
            text = text.replace("/var/lib/nginx/syncline", str(self.directory / "cache"))
            text = text.replace("include snippets/", f"include {self.directory}/snippet-")
            if "snippets" in file:
                self._write("snippet-" + pathlib.Path(file).name, text)
            elif not file.endswith(".php"):
                includes.append(f"include {self._write(pathlib.Path(file).name, text)};")
        user = "user root; " if os.geteuid() == 0 else ""
        config = self._write(
            "nginx.conf",
            _NGINX_FRAME.format(user=user, directory=self.directory, includes="\n".join(includes)),
        )
        arguments = ["-p", self.directory, "-c", config, "-e", self.directory / "error.log"]
        self.command, self.checking = [program("nginx"), *arguments], [
            program("nginx"),
            "-t",
            *arguments,
        ]

    def _write_haproxy(self):
        (text,) = self.files.values()
        # Only root may change user, and the change would cancel die_with_parent.
        text = text.replace("    user haproxy\n    group haproxy\n", "")
        places = (
            "log stdout format raw local0\n"
            f"    stats socket {self.directory / 's'} level admin expose-fd listeners"
        )
        config = self._write("haproxy.cfg", text.replace("log /dev/log local0", places))
        self.command, self.checking = [program("haproxy"), "-db", "-f", config], [
            program("haproxy"),
            "-c",
            "-f",
            config,
        ]

    def _write_apache(self):
        lines = [
            f"ServerRoot {self.directory}",
            f"PidFile {self.directory}/pid",
            f"ErrorLog {self.directory}/error.log",
            f"DefaultRuntimeDir {self.directory}",
            "ServerName localhost",
            "LogLevel warn",
            "TypesConfig /etc/mime.types",
        ]
        built_in = subprocess.run([program("apache2"), "-l"], capture_output=True, text=True).stdout
        lines += [
            f"LoadModule {name}_module {APACHE_MODULES}/mod_{name}.so"
            for name in _APACHE_WANTED
            if f"mod_{name}.c" not in built_in
        ]
        for file, text in self.files.items():
            text = text.replace("Include conf-available/", f"Include {self.directory}/").replace(
                "/etc/syncline/", f"{self.directory}/"
            )
            text = text.replace('"/tmp/syncline-apache-', f'"{self.directory}/')
            path = self._write(pathlib.Path(file).name, text)
            if "sites-available" in file:
                lines.append(f"Include {path}")
        config = self._write("apache2.conf", "\n".join(lines) + "\n")
        self.command = [program("apache2"), "-f", config, "-DFOREGROUND"]
        self.checking = [program("apache2"), "-f", config, "-t"]

    def _write_caddy(self):
        for file, text in self.files.items():
            self._write(pathlib.Path(file).name, text)
        config = self.directory / "Caddyfile"
        config.write_text("{\n\tadmin off\n\tauto_https off\n}\n" + config.read_text())
        self.command = [program("caddy"), "run", "--adapter", "caddyfile", "--config", config]
        self.checking = [program("caddy"), "validate", "--adapter", "caddyfile", "--config", config]

    def _write_traefik(self):
        for file, text in self.files.items():
            self._write(
                pathlib.Path(file).name, text.replace("/etc/traefik/", f"{self.directory}/")
            )
        config = self.directory / "traefik.toml"
        config.write_text("[global]\ncheckNewVersion = false\n" + config.read_text())
        self.command = [
            program("traefik"),
            "--configFile",
            config,
        ]  # it cannot check without running

    def check(self):
        """The program's own verdict on its configuration: (exit status, what it said)."""
        done = subprocess.run(
            self.checking,
            capture_output=True,
            text=True,
            env=self.env,
            timeout=30,
            cwd=self.directory,
        )
        return done.returncode, done.stdout + done.stderr

    def listening(self, port):
        """A condition: somebody takes connections there, and on HAProxy's admin socket, which it
        opens after its ports.
        """
        places = [(socket.AF_INET, ("127.0.0.1", port))]
        if self.kind == "haproxy" and "log /dev/log local0" in "".join(self.files.values()):
            places.append((socket.AF_UNIX, str(self.directory / "s")))

        def connects(family, address):
            with socket.socket(family) as probe:
                return probe.connect_ex(address) == 0

        return lambda: all(connects(*place) for place in places)

    def reload(self, parts):
        """Other parts, as an administrator puts them in: no request is lost."""
        self._take(parts)
        if self.kind == "nginx":
            self.process.send_signal(signal.SIGHUP)
        elif self.kind == "haproxy":
            before = self.process
            self.start("-x", self.directory / "s", "-sf", str(before.pid))
            self.replaced.append(before)
        else:
            raise NotImplementedError(self.kind)

    def start(self, *more):
        """Starts the program. Wait for `listening` before the first request."""
        log = open(self.directory / "output.log", "ab")
        earlier = log.tell()
        self.process = subprocess.Popen(
            [*self.command, *more],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            env=self.env,
            cwd=self.directory,
            start_new_session=True,
            preexec_fn=die_with_parent,
        )
        log.close()
        if self.kind == "caddy":
            self._wait_for_caddy(earlier)

    def _wait_for_caddy(self, log_offset):
        """An open port does not show that Caddy has started. It starts its sites one by one, and a
        site answers 502 until the site that it calls has started as well.
        """

        def started():
            assert self.process.poll() is None, f"Caddy has ended:\n{self.log()}"
            return _CADDY_STARTED in (self.directory / "output.log").read_bytes()[log_offset:]

        wait_until(started, self.log, 60)

    def stop(self):
        for process in filter(None, [*self.replaced, self.process]):
            process.terminate()
            try:
                process.wait(5)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def log(self):
        texts = []
        for name in ("output.log", "error.log"):
            if (self.directory / name).exists():
                texts.append(
                    f"--- {self.directory / name}\n"
                    + (self.directory / name).read_text(errors="replace")[-3000:]
                )
        return "\n".join(texts)


def parts_of(printed, node=None):
    """The parts of the balancer, or of one app server."""
    return [
        part for part in printed["parts"] if (node in part["nodes"] if node else not part["nodes"])
    ]
