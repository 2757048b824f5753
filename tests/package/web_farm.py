"""Three web servers and a balancer, which also has the database; and a visitor's browser."""
import http.cookiejar
import json
import os
import shutil
import struct
import urllib.error
import urllib.request
import zlib

import containers
import images
import pages
from farm import lb_changes

NAMES = ("web1", "web2", "web3", "balancer")
SITE = "http://10.23.0.4"
HOST = "www.example.com"  # the site's name in the README and the manual
HAPROXY = "/etc/haproxy/haproxy.cfg"
BALANCER_STEPS = pages.steps("README.md", "Add the balancer")


def picture(side=400):
    """Returns a PNG of random grey."""

    def chunk(data):
        return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))

    rows = b"".join(b"\0" + os.urandom(side) for _ in range(side))
    # DokuWiki refuses a file whose first 256 bytes contain an HTML tag, as random bytes sometimes
    # do. So a comment keeps the pixels out of that range.
    comment = chunk(b"tEXtComment\0" + b"." * 256)
    return (
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR" + struct.pack(">II5B", side, side, 8, 0, 0, 0, 0))
        + comment
        + chunk(b"IDAT" + zlib.compress(rows))
        + chunk(b"IEND")
    )


class Browser:
    def __init__(self):
        self.cookies = http.cookiejar.CookieJar()
        self._opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(self.cookies)
        )
        self._opener.addheaders = [
            ("User-Agent", f"browser {os.urandom(8).hex()}"),
            ("X-Forwarded-For", f"192.0.2.{os.urandom(1)[0]}"),
        ]  # nginx hashes only this

    def ask(self, url, **form):
        """Returns (status, body). Posts the form, if any; a value (name, bytes) is a file."""
        boundary, body = os.urandom(16).hex(), b""
        for field, value in form.items():
            name, data = value if isinstance(value, tuple) else (None, str(value).encode())
            head = f'--{boundary}\r\nContent-Disposition: form-data; name="{field}"'
            head += f'; filename="{name}"' if name else ""
            body += f"{head}\r\n\r\n".encode() + data + b"\r\n"
        request = urllib.request.Request(SITE + url if url.startswith("/") else url)
        if form:
            request.data = body + f"--{boundary}--\r\n".encode()
            request.add_header("Content-Type", f"multipart/form-data; boundary={boundary}")
        try:
            answer = self._opener.open(request, timeout=containers.PATIENCE)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            return answer.status, answer.read()

    def text(self, url, **form):
        status, body = self.ask(url, **form)
        assert status in (200, 201), f"{url}: {status} {body[-1000:]}"
        return body.decode()


def prepare(server, names=NAMES):
    """The last of the names is the balancer's."""
    with open(server.path("/etc/hosts"), "a") as hosts:
        hosts.writelines(f"\n10.23.0.{n} {name}" for n, name in enumerate(names, 1))
        hosts.write(f" {HOST}\n")
    unused = ("nginx", "php*") if server.name == "balancer" else ("haproxy",)
    for service in ("mariadb", *unused):
        for link in list(server.path("/etc/systemd/system").glob(f"*.wants/{service}.*")):
            link.unlink()


def hand_out(servers, directory="lb"):
    """Copies what `syncline lb` has written on the first server to the others."""
    for server in servers[1:]:
        shutil.copytree(servers[0].path(directory), server.path(directory))


def new_backends(server):
    """Returns HAProxy's backends with the changes that `syncline lb` wrote on this server."""
    return lb_changes.result(server.path("lb/balancer/haproxy-changes.txt").read_text(), "backend")


def switch_balancer(reader, balancer):
    """Follows the README from the edited haproxy.cfg up to the check."""
    old = balancer.run(
        "cat /proc/$(systemctl show --value -p MainPID haproxy)/task/*/children"
    ).split()[0]
    reader.follow(BALANCER_STEPS[1:-1])
    balancer.wait_for(f"test ! -e /proc/{old}")  # a person types slower than HAProxy reloads


class WebFarmTest(containers.ServerTest):
    def setUp(self):
        *self.web, self.balancer = self.servers(images.web_server(), *NAMES, prepare=prepare)
        self.reader = pages.Reader([*self.web, self.balancer])
        self.browser = Browser()

    def start_database(self):
        """Database, user and password are all named "site"."""
        self.balancer.write("/etc/mysql/mariadb.conf.d/99.cnf", "[mysqld]\nbind-address=0.0.0.0\n")
        self.balancer.run(
            'systemctl start mariadb; mariadb -e "create database site; '
            "grant all on site.* to site identified by 'site'\""
        )

    def install_balancer(self):
        """Installs what `syncline lb` has written on web1, as the README says."""
        with open(self.balancer.path(HAPROXY), "a") as config:
            config.write(
                "\nfrontend site\n    bind :80\n    option forwardfor\n    default_backend app\n"
                + new_backends(self.web[0])
            )
        # The browser knows the site by its address.
        for server in self.web:
            server.run(
                f"sed -i --follow-symlinks 's/server_name {HOST}/& 10.23.0.*/' "
                "/etc/nginx/sites-enabled/*; "
                "systemctl reload nginx"
            )
            server.wait_for("syncline ready")
        switch_balancer(self.reader, self.balancer)

    def check_balancer(self, prefix, options=""):
        report = self.web[0].run(f"syncline lb check http://{HOST}{prefix} {options}")
        self.assertNotRegex(report, "unclear|problem")

    def assert_served_by_all(self, url, expected=None):
        """A stranger gets the file through the balancer at once, and from every server soon."""
        first = Browser().ask(url)
        self.assertEqual(200, first[0], url)
        self.assertTrue(expected in (None, first[1]), url)
        for server in self.web:
            direct = url.replace(SITE, f"http://{server.address}")
            containers.wait_until(
                lambda: self.browser.ask(direct) == first, direct, containers.PATIENCE
            )

    def assert_all_took_posts_and_are_well(self):
        for server in self.web:
            server.run("grep -q 'POST.*\\.php' /var/log/nginx/access.log")
        self.assert_all_are_well()

    def assert_all_are_well(self):
        for server in self.web:
            status = json.loads(server.run("syncline status --json"))
            self.assertEqual(([], 0), (status["problems"], status["totals"]["conflicts"]))
