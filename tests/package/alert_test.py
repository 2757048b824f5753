"""An alert arrives from under the systemd unit, beside a hook for thumbnails.

The container needs no image, because it borrows this machine's /usr. It gets the programs of the
.deb, or those in SYNCLINE_BIN if that is set.
"""
import concurrent.futures
import ctypes
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import containers
from farm.alert_receivers import MailServer, Webhook
from farm.cluster import wait_until

PACKAGING = containers.ROOT / "scripts" / "packaging"
CONFIG = "/var/lib/syncline/config.toml"
USERS = {"root": 0, "mail": 8, "www-data": 33, "nobody": 65534}
HOOKS = """
[hook]
command = ["/usr/bin/touch", "/srv/thumbnails/made"]
user = "www-data"
events = ["written"]

[hooks.mail]
command = ["/usr/libexec/syncline/alert", "mail", "syncline@example.com", "ops@example.com", "{}"]
user = "mail"
events = ["unhealthy", "healthy", "conflict", "mass_change", "joined"]

[hooks.chat]
command = ["/usr/libexec/syncline/alert", "webhook", "--config", "/etc/syncline/chat.curl"]
user = "mail"
events = ["unhealthy"]
"""


def make_root_without_usr(root):
    """No service of this machine is enabled in it."""
    root.chmod(0o755)
    for name in ("etc", "root", "srv", "usr", "var", "tmp"):
        (root / name).mkdir()
    for name in ("bin", "sbin", "lib", "lib64"):
        (root / name).symlink_to(f"usr/{name}")
    (root / "etc/alternatives").mkdir()  # /usr/bin/awk leads there
    (root / "etc/alternatives/awk").symlink_to(pathlib.Path("/usr/bin/awk").resolve())
    (root / "etc/machine-id").touch()
    (root / "etc/passwd").write_text("".join(f"{u}:x:{n}:{n}::/:\n" for u, n in USERS.items()))
    (root / "etc/group").write_text("".join(f"{u}:x:{n}:\n" for u, n in USERS.items()))


def install_syncline(server):
    if "SYNCLINE_BIN" not in os.environ:
        (package,) = containers.PACKAGES.glob("*.deb")
        subprocess.run(["dpkg-deb", "--extract", package, server.path("/")], check=True)
        return
    programs = pathlib.Path(os.environ["SYNCLINE_BIN"])
    for directory, files in {
        "/usr/bin": [programs / "syncline", programs / "synclined"],
        "/usr/lib/systemd/system": PACKAGING.glob("*.service"),
        "/usr/libexec/syncline": [PACKAGING / "alert"],
    }.items():
        server.path(directory).mkdir(exist_ok=True)
        for file in files:
            shutil.copy(file, server.path(directory))


def on_loopback_of(server, make):
    """Calls `make` in the server's network. Only a thread of its own moves there."""

    def move_and_make():
        with open(server.network()) as network:
            assert ctypes.CDLL(None).setns(network.fileno(), 0) == 0
        return make()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(move_and_make).result()


class Alerts(containers.ServerTest):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("root", "upper", "work"):
            (self.scratch / name).mkdir()
        make_root_without_usr(self.scratch / "root")
        (self.server,) = self.servers(self.scratch / "root", "web1", prepare=self.borrow_usr)
        self.mail = on_loopback_of(self.server, MailServer)
        self.addCleanup(self.mail.close)
        self.chat = on_loopback_of(self.server, Webhook)
        self.addCleanup(self.chat.close)

    def borrow_usr(self, server):
        layers = f"lowerdir=/usr,upperdir={self.scratch}/upper,workdir={self.scratch}/work"
        mount = ["mount", "-t", "overlay", "-o", layers, "none", server.path("/usr")]
        subprocess.run(mount, check=True)
        install_syncline(server)

    def until(self, condition, what):
        wait_until(condition, what, containers.PATIENCE)

    def test_alerts_arrive_beside_a_hook_for_thumbnails(self):
        web1 = self.server
        web1.run("install -d -o www-data /srv/uploads /srv/thumbnails; syncline init /srv/uploads")
        web1.write("/etc/syncline/chat.curl", f'url = "{self.chat.url}"\n')
        web1.run("chown root:mail /etc/syncline/chat.curl; chmod 640 /etc/syncline/chat.curl")
        others = re.sub(r"(?ms)^\[hook\].*?(?=^\[)", "", web1.path(CONFIG).read_text())
        web1.write(CONFIG, others + HOOKS.format(self.mail.url))

        self.assertIn("has no hook", web1.attempt("syncline hook test").stdout)
        web1.run("systemctl restart synclined")
        self.assertRegex(
            web1.attempt("syncline hook test mail").stdout, "lacks CAP_SETUID.*syncline restart"
        )
        web1.run("syncline restart")
        web1.run("grep 'NoNewPrivs:.1' /proc/$(systemctl show -P MainPID synclined)/status")
        web1.run("syncline hook test; rm /srv/thumbnails/made")
        self.assertEqual([["ops@example.com"]], [mail.recipients for mail in self.mail.mails])
        self.assertEqual(["test"], [post["event"] for post in self.chat.posts])

        web1.run("echo photo > /srv/uploads/a.jpg")
        web1.wait_for("test $(stat -c %U /srv/thumbnails/made) = www-data")
        web1.run("syncline folder pause uploads")
        self.until(lambda: len(self.mail.mails) == len(self.chat.posts) == 2, "both alerts arrive")
        self.assertIn("web1 is paused", self.mail.mails[1].text)
        self.assertIn("web1 is paused", self.chat.posts[1]["text"])


if __name__ == "__main__":
    unittest.main()
