"""Follows cli/manual/tutorial.md on four servers, with real HAProxy, nginx, PHP, rsync and ufw.

Everything comes from the page. A code block with a language is a file, and its first line says
where it goes. In the other blocks, "web1# COMMAND" runs on that server, and "each# COMMAND" on
every web server. The lines below it must be its whole output, except where a line "..." marks an
omission. The old rsync job runs after every command, for as long as it is installed.
"""
import re

import e2e_case
import machines
import needs
from farm import lb_changes, manual

PAGE = manual.ROOT / "cli/manual/tutorial.md"
HOSTS = "10.0.0.1 web1\n10.0.0.2 web2\n10.0.0.3 web3\n10.0.0.10 balancer www.example.com\n"
WEB_SERVERS = ("web1", "web2", "web3")
OLD_UPLOADS = """mkdir /srv/uploads; cd /srv/uploads
for i in $(seq 50); do yes $i | head -c 100000 > photo-$i.jpg; done
chown -R www-data: .
install -d -m 750 /srv/invoices; cd /srv/invoices
for i in $(seq 12); do yes $i | head -c 30000 > invoice-$i.pdf; done
chown -R www-data: ."""
# Each server has a cache of its own, which the old job leaves out.
OLD_CACHE = "cd /srv/uploads; runuser -u www-data -- sh -c 'mkdir cache; hostname > cache/page'"
# The rules exist only in the server's own network namespace and /etc. Kernel settings and modules
# are left out, because some of them would affect the whole machine.
OLD_FIREWALL = """sed -i '/^IPT_SYSCTL=/d; /^IPT_MODULES=/d; s/^IPV6=.*/IPV6=no/' /etc/default/ufw
ufw --force reset; ufw allow 80,873/tcp; ufw --force enable"""
RUN_CRON_JOB = "cat /etc/cron.d/uploads 2>/dev/null | sed -n 's/^[* ]*root //p' | sh -e"
# These commands change nothing, and their output needs a moment to follow the previous command.
REPEATABLE = re.compile(r"syncline status|rsync .*--dry-run|curl -sS http|cat |ls ")
# What differs from run to run: durations, and each server's share of the balancer's requests.
VARYING = re.compile(r"\b\d+[ms]\b( \d+s\b)?|(?<=web\d )\d+(?=,|$)")


def blocks(text):
    """Returns a list of (language, contents)."""
    return re.findall(r"(?ms)^```(\w*)\n(.*?)^```", text)


def commands(block):
    """Returns a list of (server's name, command, output)."""
    before, *parts = re.split(r"(?m)^(\w+)# (.+)\n", block)
    assert not before, f"no command has printed this: {before}"
    return list(zip(parts[0::3], parts[1::3], parts[2::3]))


def comparable(output):
    lines = manual.REAL_TOKEN.sub(manual.TOKEN, output).strip().splitlines()
    return [VARYING.sub("N", " ".join(line.split())) for line in lines]


def is_shown(expected, output):
    pattern = "".join(
        r"(?:.*\n)+" if line == "..." else re.escape(line + "\n") for line in comparable(expected)
    )
    return re.fullmatch(pattern, "".join(line + "\n" for line in comparable(output)))


class Tutorial(e2e_case.ClusterTest):
    nodes = 0

    def setUp(self):
        needs.machines()
        needs.program("ufw")
        super().setUp()
        network = machines.Network(self.farm.directory, HOSTS)
        self.addCleanup(network.close)
        self.servers, self.token = network.servers, manual.TOKEN

    def write_file(self, block):
        place = re.match(r".*(?:#|//) (/\S+), on (.+)", block)
        is_for_all = place[2] == "every web server"
        names = WEB_SERVERS if is_for_all else re.findall(r"web\d|balancer", place[2])
        self.assertTrue(names, place[0])
        for name in names:
            self.servers[name].write(place[1], block)

    def type(self, name, command, expected):
        server = self.servers[name]
        self.say(f"{name}# {command}")
        if REPEATABLE.match(command):
            e2e_case.wait_until(
                lambda: is_shown(expected, server.attempt(command).stdout),
                lambda: f"{command} prints\n{expected}and not\n{server.attempt(command).stdout}",
                self.deadline(30),
                interval=0.2,
            )
            return
        output = server.run(command.replace(manual.TOKEN, self.token))
        self.assertTrue(is_shown(expected, output), f"{command}:\n{expected}and not\n{output}")
        if token := manual.REAL_TOKEN.search(output):
            self.token = token[0]

    def follow(self, text):
        for language, block in blocks(text):
            if language:
                self.write_file(block)
                continue
            for prompt, command, expected in commands(block):
                for name in WEB_SERVERS if prompt == "each" else [prompt]:
                    self.type(name, command, expected)
                for name in WEB_SERVERS:
                    self.servers[name].run(RUN_CRON_JOB)

    def start_the_old_farm(self):
        self.servers["web1"].run(f"{OLD_UPLOADS}; systemctl start rsync")
        for name in WEB_SERVERS:
            self.servers[name].run(RUN_CRON_JOB)
            self.servers[name].run(OLD_CACHE)
            self.servers[name].run(OLD_FIREWALL)
            self.servers[name].run("systemctl start php-fpm; systemctl start nginx")
        self.servers["balancer"].run("systemctl start haproxy")

    def assert_the_page_shows_the_generated_lines(self):
        installed = self.servers["balancer"].run("cat /etc/haproxy/haproxy.cfg")
        command = re.search(r"web1# (syncline lb haproxy .*) --output-dir", PAGE.read_text())[1]
        changes = self.servers["web1"].run(command)
        without_hints = re.sub(r"(?<=\S)  +#.*", "", lb_changes.result(changes, "backend"))
        self.assertIn(without_hints, installed.replace("\n\n", "\n"))

    def test_from_rsync_to_a_running_farm(self):
        starting_point, steps = PAGE.read_text().split("\n## 1. ")
        try:
            self.follow(starting_point)
            self.start_the_old_farm()
            self.follow(steps.split("\n## Translate your rsync jobs")[0])
        finally:  # e2e_case knows only the nodes that it has started itself
            logs = "".join(server.logs() for server in self.servers.values())
            self.farm.report = lambda: logs
        self.assertNotRegex(logs, "Sanitizer|runtime error")
        self.assert_the_page_shows_the_generated_lines()
        listing = "cd /srv; sha256sum {uploads,invoices}/*.*; stat -c '%U %a' {uploads,invoices}/*"
        listings = {self.servers[name].run(listing) for name in WEB_SERVERS}
        self.assertEqual(1, len(listings), listings)
        for name in WEB_SERVERS:
            self.assertEqual(f"{name}\n", self.servers[name].run("cat /srv/uploads/cache/*"))


if __name__ == "__main__":
    e2e_case.main()
