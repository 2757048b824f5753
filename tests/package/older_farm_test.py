"""A farm on Debian 13 moves from rsync to Syncline by the README's lines, while visitors use it.

It has HAProxy with TLS, two named nginx sites, a rule that sends POST to web1, and a cron job.
"""
import functools
import http.client
import os
import re
import ssl
import subprocess
import threading

import containers
import images
import install_test
import pages
import web_farm
from web_farm import HOST

NAMES = ("web1", "web2", "balancer")
SHOP = "shop.example.com"
SITES = {
    "shop": f"""server {{
    listen 80;
    server_name {SHOP};
    return 200 "the shop $request_method $uri";
}}
""",
    "www": f"""server {{
    listen 80;
    server_name {HOST};
    root /srv;
    if ($http_x_forwarded_proto != https) {{ return 301 https://$host$request_uri; }}
    index index.php;
    location ~ [.]php$ {{
        include snippets/fastcgi-php.conf;
        fastcgi_pass unix:/run/php/php-fpm.sock;
    }}
}}
""",
}
UPLOAD = """<?php // Names each file itself, and tells the name and the server.
$name = bin2hex(random_bytes(8)) . '.jpg';
copy('php://input', "/srv/uploads/$name") or http_response_code(500);
echo $name, ' ', gethostname();"""
POST_RULE = "    use_backend www_primary if www METH_POST\n"
OLD_BACKEND = """backend app
    server web1 10.23.0.1:80 check
    server web2 10.23.0.2:80 check
"""
HAPROXY = f"""
frontend https
    bind :443 ssl crt /etc/haproxy/site.pem
    http-request set-header X-Forwarded-Proto https
    acl www hdr(host) -i {HOST}
{POST_RULE}    use_backend app if www
    default_backend shop

backend www_primary
    server web1 10.23.0.1:80
{OLD_BACKEND}backend shop
    http-response set-header X-Backend shop
    server web1 10.23.0.1:80 check
    server web2 10.23.0.2:80 check
"""
CRONTAB = "/etc/cron.d/uploads"
JOB = "* * * * * root rsync -a --delete web1::uploads/ /srv/uploads/\n"
RUN_JOB = f"cut -d' ' -f7- {CRONTAB} | sh -e"


class Visitors(threading.Thread):
    """Read old files, upload new ones and use the shop, until `stop` is set. Never ask twice."""

    def __init__(self, address, certificate):
        super().__init__(daemon=True)
        self._address, self._tls = address, ssl.create_default_context(cadata=certificate)
        self._tls.check_hostname = False  # the names are in the servers' hosts files only
        self.stop, self.reads_back = threading.Event(), False
        self.requests, self.failures, self.uploads, self.takers = 0, [], {}, []

    def _ask(self, host, path, body=None):
        self.requests += 1
        connection = http.client.HTTPSConnection(
            self._address, timeout=containers.PATIENCE, context=self._tls
        )
        try:
            # The balancer would keep one visitor on one server.
            headers = {"Host": host, "User-Agent": f"browser {self.requests}"}
            connection.request("POST" if body else "GET", path, body, headers)
            answer = connection.getresponse()
            data = answer.read()
        finally:
            connection.close()
        if (answer.status, answer.getheader("Location")) == (307, path):  # after a fetch on miss
            return self._ask(host, path)
        assert answer.status == 200, f"{host}{path}: status {answer.status}"
        assert (answer.getheader("X-Backend") == "shop") == (host == SHOP), f"{host}: wrong backend"
        return data

    def _visit(self, number):
        old, data, reads_back = number % 50 + 1, os.urandom(2000), self.reads_back
        assert self._ask(HOST, f"/uploads/{old}.jpg") == f"{old}\n".encode(), f"{old}.jpg differs"
        assert self._ask(SHOP, "/cart", b"1") == b"the shop POST /cart", "the shop differs"
        name, taker = self._ask(HOST, "/upload.php", data).decode().split()
        self.uploads[name] = data
        self.takers.append(taker)
        # With rsync, a new file is missing on web2 for up to a minute.
        for _ in range(3 if reads_back else 0):
            assert self._ask(HOST, f"/uploads/{name}") == data, f"{name} differs"

    def run(self):
        while not self.stop.wait(0.1):
            try:
                self._visit(len(self.takers))
            except Exception as error:  # whatever it is, a visitor has seen it
                self.failures.append(repr(error))

    def wait_for_uploads(self, count):
        """Returns the servers that take the next uploads."""
        first = len(self.takers) + 1  # one may be under way
        containers.wait_until(
            lambda: len(self.takers) >= first + count,
            lambda: str(self.failures),
            containers.PATIENCE,
        )
        return set(self.takers[first:])


@functools.cache
def key_and_certificate():
    return subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            "-",
            "-subj",
            f"/CN={HOST}",
            "-addext",
            f"subjectAltName=DNS:{HOST},DNS:{SHOP}",
        ],
        capture_output=True,
        text=True,
        check=True,
    ).stdout


def certificate():
    return re.search("-+BEGIN CERTIFICATE.*", key_and_certificate(), re.S)[0]


def prepare(server):
    web_farm.prepare(server, NAMES)
    if server.name == "balancer":
        server.write("/etc/haproxy/site.pem", key_and_certificate())
        server.write(web_farm.HAPROXY, server.path(web_farm.HAPROXY).read_text() + HAPROXY)
        return
    for name, text in SITES.items():
        server.write(f"/etc/nginx/sites-enabled/{name}", text)
    server.write("/srv/upload.php", UPLOAD)
    server.write("/srv/index.php", "<?php echo 'welcome';")
    with open(server.path("/etc/ssl/certs/ca-certificates.crt"), "a") as trusted:
        trusted.write(certificate())
    if server.name == "web1":
        server.write("/etc/rsyncd.conf", "[uploads]\npath = /srv/uploads\n")


def edit(server, path, old, new):
    text = server.path(path).read_text()
    assert text.count(old) == 1, f"{path} has no {old}"
    server.write(path, text.replace(old, new))


class OlderFarm(containers.ServerTest):
    def setUp(self):
        *self.web, self.balancer = self.servers(images.older_farm(), *NAMES, prepare=prepare)
        self.reader = pages.Reader([*self.web, self.balancer])
        self.web[0].run(install_test.FIFTY_FILES + "; systemctl start rsync")
        self.web[1].write(CRONTAB, JOB)
        self.web[1].wait_for(RUN_JOB)
        # The balancer may have checked the web servers before they were up.
        self.balancer.run("systemctl restart haproxy")
        self.balancer.wait_for(": < /dev/tcp/127.0.0.1/443")
        self.visitors = Visitors(self.balancer.address, certificate())
        self.visitors.start()
        self.addCleanup(self.visitors.stop.set)

    def start_nodes(self):
        # The README sends a live site to cli/manual/tutorial.md. Its step 2:
        edit(self.web[1], CRONTAB, "--delete", "--exclude=/.syncline/")
        # The output is not the README's, because the visitors add files.
        self.reader.follow((name, command, []) for name, command, _ in install_test.FIRST_STEPS)
        self.web[1].run(RUN_JOB)

    def add_balancer(self):
        self.web[1].path(CRONTAB).unlink()
        self.reader.follow(web_farm.BALANCER_STEPS[:1])
        edit(self.balancer, web_farm.HAPROXY, POST_RULE, "")
        edit(self.balancer, web_farm.HAPROXY, OLD_BACKEND, web_farm.new_backends(self.web[0]))
        web_farm.switch_balancer(self.reader, self.balancer)

    def test_it_moves_to_syncline_and_no_request_fails(self):
        self.assertEqual({"web1"}, self.visitors.wait_for_uploads(10))
        self.start_nodes()
        self.add_balancer()
        self.visitors.reads_back = True
        report = self.reader.follow(web_farm.BALANCER_STEPS[-1:])
        self.assertNotRegex(report, "unclear|problem")
        report += self.web[1].run(
            f"syncline lb check https://{HOST}/uploads/ --upload-path /upload.php"
        )
        self.assertNotRegex(report, "unclear|problem")
        self.assertEqual({"web1", "web2"}, self.visitors.wait_for_uploads(20))
        self.visitors.stop.set()
        self.visitors.join()
        print(f"{report}{self.visitors.requests} requests, {len(self.visitors.failures)} failed")
        self.assertEqual([], self.visitors.failures)

        files = self.visitors.uploads | {f"{n}.jpg": f"{n}\n".encode() for n in range(1, 51)}
        for server in self.web:
            server.wait_for(f"test $(ls /srv/uploads | wc -l) = {len(files)}")
            self.assertTrue(
                files
                == {
                    path.name: path.read_bytes()
                    for path in server.path("/srv/uploads").glob("[!.]*")
                }
            )
            for name, text in SITES.items():
                self.assertEqual(text, server.path(f"/etc/nginx/sites-enabled/{name}").read_text())
            self.assertIn("no conflicts", server.run("syncline status"))
        config = self.balancer.path(web_farm.HAPROXY).read_text()
        for kept in HAPROXY.replace(POST_RULE, "").split(OLD_BACKEND):
            self.assertIn(kept, config)
