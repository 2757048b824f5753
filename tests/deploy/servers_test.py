"""The Ansible role, the user data and the manual's backups, on servers that boot systemd."""
import http.server
import json
import os
import pathlib
import re
import shutil
import socket
import sys
import tempfile
import threading

import project
import containers
import images
import pages
from visitors import Visitors

FILES = (
    "mkdir -p /srv/uploads/2026; cd /srv/uploads; "
    "for i in $(seq 50); do head -c ${i}K /dev/urandom > 2026/$i.jpg; done; "
    "chmod 640 2026/7.jpg; ln -s 2026/7.jpg logo.jpg; chown -hR www-data: ."
)
LISTING = (
    "cd /srv/uploads; find . -name .syncline -prune -o -printf '%p %u %m %l\\n' "
    "-type f -printf '%p %T@\\n' -exec sha256sum {} + | sort"
)
METADATA = ("169.254.169.254", "fd00:ec2::254")
# Stands in for the cloud's command. Whoever reaches the metadata service gets the key.
AWS = """#!/usr/bin/python3
import glob, os, sys, urllib.request
if sys.argv[1] == "s3":
    os.execvp("cat", ["cat", *glob.glob("/root/syncline_*.deb")])
host = os.environ.get("METADATA", "169.254.169.254")
print(urllib.request.urlopen(f"http://{host}/").read().decode())
"""
# nginx notes the files that it finds at its start.
WITNESS = "[Service]\nExecStartPre=sh -c 'ls /srv/uploads >/root/at-start'\n"
BACKUPS = "cli/manual/backups.md"
# Holds each of apt's locks until the user data has run into it.
AUTOMATIC_UPDATE = """import fcntl, pathlib, subprocess, time
locks = [open(path, "w") for path in ("/var/lib/apt/lists/lock", "/var/lib/dpkg/lock-frontend")]
for lock in locks:
    fcntl.lockf(lock, fcntl.LOCK_EX)
pathlib.Path("/run/apt-is-locked").touch()
for lock in locks:
    while lock.name not in subprocess.getoutput("journalctl -u user-data"):
        time.sleep(0.2)
    lock.close()
"""
HOSTS = {"archive": 1, "web1": 2, "web2": 3}  # the last number of each address


def setUpModule():
    """Makes the image here, which saves the other tests a minute. That needs the network."""
    project.run(
        "nsenter",
        f"--net={containers.enter_test_network()}",
        sys.executable,
        "-Bc",
        "import images; images.managed_server()",
        cwd=project.ROOT / "tests/package",
        timeout=3600,
    )
    for address in METADATA:
        project.run("ip", "address", "add", address, "dev", "lo")
    project.run("ip", "address", "add", "fd23::254/64", "dev", "farm", "nodad")


class MetadataService(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def __init__(self, key):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + key.encode())

        super().__init__(("::", 80), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()


def route_to_metadata(server):
    server.run(
        "ip route add default via 10.23.0.254; "
        f"ip address add fd23::{HOSTS[server.name]}/64 dev host0 nodad; "
        "ip route add default via fd23::254"
    )


class Servers(containers.ServerTest):
    def setUp(self):
        containers.clean_up_on_signals(self)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="syncline-deploy-"))
        self.addCleanup(shutil.rmtree, self.directory)
        project.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.directory / "ssh")
        (self.package,) = containers.PACKAGES.glob("*.deb")
        project.run("dpkg-deb", "--extract", self.package, self.directory / "package")
        self.key = project.run(self.directory / "package/usr/bin/syncline", "key", "new")
        metadata = MetadataService(self.key)
        self.addCleanup(metadata.server_close)
        self.addCleanup(metadata.shutdown)

    def boot(self, name):
        """Returns a server without Syncline. Its libraries are downloaded, but not installed."""
        server = containers.Server(images.managed_server(), name, HOSTS[name])
        self.addCleanup(server.close)
        server.write(".ssh/authorized_keys", (self.directory / "ssh.pub").read_text())
        server.write("/etc/hosts", "127.0.0.1 localhost\n10.23.0.1 archive.internal\n")
        server.boot()
        server.install("apt install --download-only ./syncline_*.deb nftables")
        return server

    def play(self, servers, *options):
        """Returns the number of changed tasks on each server."""
        inventory = self.directory / "inventory.json"
        inventory.write_text(
            json.dumps(
                {
                    "syncline": {
                        "hosts": {
                            server.name: {"ansible_host": server.address} for server in servers
                        },
                        "vars": {
                            "syncline_package": str(self.package),
                            "syncline_key": self.key,
                            "syncline_ready_seconds": containers.PATIENCE,
                            "ansible_user": "root",
                            "ansible_python_interpreter": "/usr/bin/python3",
                        },
                    }
                }
            )
        )
        output = project.run(
            "ansible-playbook",
            "-i",
            inventory,
            "--private-key",
            self.directory / "ssh",
            *options,
            project.DEPLOY / "ansible/farm.yml",
            env={
                **os.environ,
                "LC_ALL": "C.UTF-8",
                "ANSIBLE_HOME": str(self.directory),
                "ANSIBLE_PIPELINING": "1",
                "ANSIBLE_HOST_KEY_CHECKING": "0",
                "ANSIBLE_TIMEOUT": "60",
                "ANSIBLE_SSH_CONTROL_PATH_DIR": str(self.directory),
                "ANSIBLE_SSH_COMMON_ARGS": "-o UserKnownHostsFile=/dev/null",
            },
        )
        self.assertNotIn(self.key.strip(), output)
        return [int(count) for count in re.findall(r" changed=(\d+) ", output)]

    def start_from_user_data(self, name):
        """Returns at once. The script goes on in the unit user-data."""
        server = self.boot(name)
        route_to_metadata(server)
        server.write("/etc/systemd/system/nginx.service.d/witness.conf", WITNESS)
        server.write("/usr/local/bin/aws", AWS)
        server.write("user-data", (project.DEPLOY / "user-data.sh").read_text())
        # Its `apt-get update` finds no network, and must not try for long.
        server.write("/etc/apt/apt.conf.d/no-retries", 'Acquire::Retries "0";\n')
        server.run("chmod +x user-data /usr/local/bin/aws")
        server.write("automatic-update", AUTOMATIC_UPDATE)
        server.run("systemd-run python3 /root/automatic-update")
        server.wait_for("test -e /run/apt-is-locked")
        server.run("systemd-run --unit user-data /root/user-data")
        return server

    def assert_serves(self, server, listing):
        server.wait_for("syncline ready && systemctl is-active nginx")
        self.assertEqual(listing, server.run(LISTING))

    def assert_only_root_gets_the_key(self, server):
        for host in (METADATA[0], f"[{METADATA[1]}]"):
            fetch = f"env METADATA='{host}' /usr/local/bin/aws secretsmanager"
            self.assertIn(self.key, server.run(fetch))
            self.assertIn("Connection refused", server.run(f"! runuser -u www-data -- {fetch}"))
        server.run("! runuser -u www-data -- cat /etc/syncline/key")

    def assert_the_balancer_can_check(self, server):
        balancer = Visitors(f"{server.address}:7440")
        self.assertEqual(200, balancer.request("GET", "/readyz")[0])
        self.assertEqual(404, balancer.request("GET", "/v1/status")[0])
        server.run("syncline drain")
        self.assertEqual(503, balancer.request("GET", "/readyz")[0])
        server.run("syncline resume")

    def assert_a_reboot_waits_for_the_files(self, server, other):
        server.halt(orderly=True)
        other.run("syncline config set upload '1 MiB/s'")  # so that nginx would be first
        other.run(
            "cd /srv/uploads; head -c 12M /dev/urandom >new.mp4; syncline wait new.mp4 "
            "--timeout 2m"
        )
        server.boot()
        route_to_metadata(server)
        self.assertIn("new.mp4", server.run("systemctl is-active nginx; cat at-start"))
        other.run("syncline config unset upload")

    def test_the_role_takes_over_a_cluster_that_exists(self):
        archive, web1 = servers = [self.boot("archive"), self.boot("web1")]
        archive.run("mv /srv /data; ln -s data /srv")  # a symlink does not make it another folder
        archive.run(f"{FILES}; apt install -y /root/syncline_*.deb; syncline init /srv/uploads")
        listing = archive.run(LISTING)
        self.assertRaisesRegex(
            AssertionError, '"stderr": "syncline_key is of another cluster', self.play, servers
        )
        self.key = archive.run("syncline key issue")
        self.assertRaisesRegex(
            AssertionError,
            '"stderr": "syncline_folder .* to /srv/uploads"',
            self.play,
            servers,
            "-e",
            "syncline_folder=/srv/other",
        )
        for server in servers:
            server.run("test ! -e /etc/syncline/key")
        self.play(servers)
        self.assert_serves(web1, listing)
        archive.wait_for("syncline status | grep '^2 of 2 servers ready'")

    def test_the_role_twice_and_a_server_that_comes_and_goes(self):
        archive, web1 = servers = [self.boot("archive"), self.boot("web1")]
        archive.run(FILES)
        listing = archive.run(LISTING)
        self.assertNotIn(0, self.play(servers, "-e", "syncline_bootstrap_on=archive", "--diff"))
        self.assert_serves(web1, listing)
        self.assertEqual([0, 0], self.play(servers, "-e", "syncline_bootstrap_on=archive"))

        web2 = self.start_from_user_data("web2")
        self.assert_serves(web2, listing)
        self.assert_only_root_gets_the_key(web2)
        self.assert_the_balancer_can_check(web2)
        self.assert_a_reboot_waits_for_the_files(web2, archive)
        self.assert_only_root_gets_the_key(web2)
        last = web2.run("cd /srv/uploads; head -c 30M /dev/urandom | tee last.mp4 | sha256sum")
        web2.halt(orderly=True)
        archive.wait_for(f"test \"$(sha256sum < /srv/uploads/last.mp4)\" = '{last.strip()}'")
        archive.wait_for("syncline status | grep '^2 of 2 servers ready'")

    def test_the_way_back_after_the_loss_of_all_disks(self):
        archive = self.boot("archive")
        archive.run(FILES)
        listing = archive.run(LISTING)
        self.play([archive], "-e", "syncline_bootstrap_on=archive")
        pages.Reader([archive]).follow(pages.steps(BACKUPS, "Back up"))
        for kept in ("/mnt/backup", "/etc/restic-password"):
            project.run("cp", "-a", archive.path(kept), self.directory)
        archive.close()

        web1 = self.start_from_user_data("web1")
        web1.wait_for("syncline ready | grep 'NOT READY'")
        archive = self.boot("archive")
        project.run("cp", "-a", self.directory / "backup", archive.path("/mnt"))
        project.run("cp", "-a", self.directory / "restic-password", archive.path("/etc"))
        reader = pages.Reader([archive])
        *restore, begin = pages.steps(BACKUPS, "After the loss of all disks")
        reader.follow(restore)
        web1.run("! syncline ready && ! systemctl is-active nginx")
        options = begin[1].removeprefix("ansible-playbook -i inventory farm.yml")
        self.play([archive], *options.split())
        self.assert_serves(web1, listing)
