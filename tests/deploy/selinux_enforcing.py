"""The .deb on an emulated server that enforces Debian's SELinux policy, with Apache and PHP.

web1 is a container without SELinux, and makes the changes. web2 is the emulated server. What counts
is what Apache and PHP can do there with the files that have arrived.
"""
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

import project
import containers
import emulator
import images
import pages
from farm.cluster import die_with_parent, wait_until

ADDRESS = "10.23.0.2"
PATIENCE = 600  # seconds; web2 is emulated
SITE = "/var/www/html"
AS_SITE = "setpriv --reuid=www-data --regid=www-data --clear-groups"
WRITABLE, READ_ONLY = "httpd_sys_rw_content_t", "httpd_sys_content_t"
FILES = {
    "etc/hostname": "web2\n",
    "etc/hosts": "127.0.0.1 localhost web2\n",
    "etc/selinux/config": "SELINUX=permissive\nSELINUXTYPE=default\n",
    "etc/systemd/network/farm.network": f"[Match]\nType=ether\n[Network]\nAddress={ADDRESS}/24\n",
    "var/www/html/append.php": """<?php
        http_response_code(@file_put_contents($_GET['to'], '+', FILE_APPEND) ? 200 : 403);
        """,
}


class EnforcingServer:
    def __init__(self, image, directory):
        self._directory = directory
        project.run("ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", directory / "key")
        self._make_disk(image)
        emulator.add_tap("web2")
        with open(directory / "console", "wb") as console:
            self._qemu = subprocess.Popen(
                emulator.command("web2", "02:00:00:00:01:02", "rw security=selinux"),
                cwd=directory,
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=console,
                preexec_fn=die_with_parent,
            )

    def _make_disk(self, image):
        root = self._directory / "root"
        project.run("cp", "-a", image, root)
        key = (self._directory / "key.pub").read_text()
        for name, text in (FILES | {"root/.ssh/authorized_keys": key}).items():
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text(text)
        for package in containers.PACKAGES.glob("*.deb"):
            shutil.copy(package, root / "root")
        project.run("chroot", root, "systemctl", "enable", "systemd-networkd")
        policy = root / "etc/selinux/default"
        (compiled,) = policy.glob("policy/policy.*")
        rules = policy / "contexts/files/file_contexts"
        emulator.make_disk(
            root,
            self._directory,
            lambda: project.run("setfiles", "-Fm", "-r", root, "-c", compiled, rules, root),
        )

    def close(self):
        self._qemu.kill()
        self._qemu.wait()

    def attempt(self, script, **options):
        assert self._qemu.poll() is None, (self._directory / "console").read_text()
        settings = "StrictHostKeyChecking=no UserKnownHostsFile=/dev/null LogLevel=error".split()
        ssh = ["ssh", "-Fnone", "-i", self._directory / "key", *(f"-o{one}" for one in settings)]
        return project.attempt(*ssh, f"root@{ADDRESS}", f"set -e; {script}", **options)

    def run(self, script, **options):
        done = self.attempt(script, **options)
        if done.returncode != 0:
            log = self.attempt("journalctl -n 30").stdout
            raise AssertionError(f"web2# {script}\n{done.stdout}{done.stderr}\n{log}")
        return done.stdout

    def wait_for(self, script):
        wait_until(lambda: self.attempt(script).returncode == 0, script, PATIENCE, interval=2)


def status_of(url, upload=None):
    headers = {"Content-Type": "application/octet-stream"} if upload else {}
    request = urllib.request.Request(f"http://{ADDRESS}/{url}", upload, headers)
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(request, timeout=PATIENCE) as response:
            return response.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


class Enforcing(unittest.TestCase):
    """The tests share the two servers, and each has a folder of its own."""

    @classmethod
    def setUpClass(cls):
        minimal, system = images.minimal(images.DEBIAN_12), images.selinux_server()
        directory = pathlib.Path(tempfile.mkdtemp(prefix="syncline-selinux-"))
        cls.addClassCleanup(shutil.rmtree, directory)
        cls.web1 = containers.Server(minimal, "web1", 1)
        cls.addClassCleanup(cls.web1.close)
        cls.web1.boot()
        cls.web2 = EnforcingServer(system, directory)
        cls.addClassCleanup(cls.web2.close)
        cls.web2.wait_for("systemctl is-active apache2")
        # Debian's policy, unlike Red Hat's, lets PHP write nothing by default.
        cls.web2.run("setsebool httpd_builtin_scripting 1; setenforce 1")
        cls.web2.run("echo secret >/etc/krb5.keytab; restorecon /etc/krb5.keytab")
        cls.web2.run("systemd-run systemd-socket-activate -l /run/docker.sock true")  # a stand-in
        cls.web2.wait_for("test -S /run/docker.sock")
        for server in (cls.web1, cls.web2):
            server.run(f"dpkg -i syncline_*.deb; install -d -o www-data -g www-data {SITE}/first")
        token = pages.REAL_TOKEN.search(cls.web1.run(f"syncline init {SITE}/first"))[0]
        cls.web2.run(f"syncline join - {SITE}/first", input=token + "\n")

    def setUp(self):
        containers.clean_up_on_signals(self)

    def add_folder(self, name, before="true"):
        self.name, self.folder = name, f"{SITE}/{name}"
        for server in (self.web1, self.web2):
            server.run(f"install -d -o www-data -g www-data {self.folder}")
        self.web2.run(before)
        for server in (self.web1, self.web2):
            server.run(f"syncline folder add {self.folder} --yes")

    @staticmethod
    def labelling(kind, directory):
        """Returns the commands of install.md."""
        return f"semanage fcontext -a -t {kind} '{directory}(/.*)?'; restorecon -R {directory}"

    def change(self, script):
        self.web1.run(f"cd {self.folder}; {AS_SITE} sh -ec '{script}'")
        listing = (
            f"cd {self.folder}; export LC_ALL=C; find . -name .syncline -prune "
            "-o -type f -exec md5sum {} + -o -print | sort"
        )
        wait_until(
            lambda: self.web2.attempt(listing).stdout == self.web1.run(listing),
            f"web2 follows: {script}",
            PATIENCE,
            interval=1,
        )

    def php_can_write(self, path):
        return status_of(f"append.php?to={self.folder}/{path}") == 200

    def assert_usable(self, *files):
        found = {
            path: (status_of(f"{self.name}/{path}"), self.php_can_write(path)) for path in files
        }
        self.assertEqual({path: (200, True) for path in files}, found)

    def assert_arrivals_are_usable(self, below):
        self.change(
            f"mkdir -p {below}/empty; cd {below}; echo 1 | tee small changed old >target; "
            "head -c 3M /dev/urandom >large; ln -s target link"
        )
        self.change(f"cd {below}; echo 2 >changed; mv old renamed")
        names = ("small", "large", "changed", "renamed", "link")
        self.assert_usable(*(f"{below}/{name}" for name in names))
        self.assertTrue(self.php_can_write(f"{below}/empty/upload"))

    def test_a_folder_that_is_labelled_first_and_a_later_restorecon_of_the_history(self):
        self.add_folder("early", before=self.labelling(WRITABLE, f"{SITE}/early"))
        self.assert_arrivals_are_usable("before")
        self.web2.run("restorecon -R /var/lib/syncline /var/www")
        self.assert_arrivals_are_usable("after")

    def test_the_service_runs_with_the_paths_of_the_debs_drop_in_hidden(self):
        self.assertEqual("Enforcing\n", self.web2.run("getenforce"))
        pid = self.web2.run("systemctl show -p MainPID --value synclined").strip()
        mounts = [
            line.split()[4] for line in self.web2.run(f"cat /proc/{pid}/mountinfo").splitlines()
        ]
        hidden = {"/etc/shadow", "/etc/gshadow", "/etc/krb5.keytab", "/run/docker.sock"}
        self.assertEqual(set(), hidden - set(mounts))

    def test_a_folder_that_is_labelled_afterwards(self):
        self.add_folder("late")
        self.web2.run(self.labelling(WRITABLE, self.folder))
        self.assert_arrivals_are_usable("new")
        self.change("rm new/small")
        self.web2.run(f"syncline restore {self.folder}/new/small")
        self.assert_usable("new/small")

    def test_php_cannot_change_what_arrives_in_a_read_only_subdirectory(self):
        self.add_folder("mixed", before=self.labelling(WRITABLE, f"{SITE}/mixed"))
        self.change("mkdir code theme; echo 1 >moved; echo 2 >theme/moved")
        self.web2.run(self.labelling(READ_ONLY, f"{self.folder}/code"))
        self.change("echo 3 >code/new; mv moved theme code")
        for path in ("code/new", "code/moved", "code/theme/moved"):
            self.assertEqual(200, status_of(f"mixed/{path}"), path)
            self.assertFalse(self.php_can_write(path), path)

    def test_the_barrier_needs_the_manual_s_boolean(self):
        self.add_folder("guarded", before=self.labelling(WRITABLE, f"{SITE}/guarded"))
        self.web2.run(
            "syncline lb haproxy --app-server apache --barrier --output-dir lb; "
            "install -D -m 644 lb/app/web2/etc/syncline/barrier.php /etc/syncline/barrier.php"
        )
        self.web2.run(
            f"cat >{SITE}/guarded.php",
            input="<?php require '/etc/syncline/barrier.php'; require 'append.php';",
        )
        self.web2.wait_for("syncline ready")
        upload = f"guarded.php?to={self.folder}/upload"
        self.assertEqual(503, status_of(upload, b"x"))
        self.web2.run("setsebool -P httpd_can_network_connect 1")
        self.assertEqual(200, status_of(upload, b"x"))
