"""`syncline doctor` finds each planted fault, and what it says to type fixes it."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import e2e_case
import needs
from watching import WatchingTest, http_token

SYNCLINE = e2e_case.BINARIES / "syncline"
# Hides the web servers of this machine and of other tests.
OWN_MACHINE = ["unshare", "--mount", "--pid", "--kill-child", "--mount-proc"]
NO_WEB_SERVER = (
    "for d in nginx apache2 httpd caddy php; do test ! -d /etc/$d || "
    "mount -t tmpfs none /etc/$d; done"
)


class DoctorTest(WatchingTest):
    many_files = True  # flushing a busy disk is slow

    def findings(self, done, check):
        """Returns the findings of one check as lines: "GRADE TEXT -> CURE -> CURE"."""
        found = json.loads(done.stdout or self.fail(done.stderr))
        self.assertEqual(int(any(f["grade"] == "bad" for f in found)), done.returncode, done.stderr)
        return "\n".join(
            " -> ".join([f"{f['grade']} {f['text']}", *f["cures"]])
            for f in found
            if f["check"] == check
        )

    def shell(self, node, before, options="--json", within=OWN_MACHINE):
        script = f"set -e; {before}\n{SYNCLINE} doctor --home {node.home} {options}"
        return subprocess.run(
            [*within, "sh", "-c", script],
            capture_output=True,
            text=True,
            timeout=self.deadline(60),
            env=os.environ | {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"},
        )


class Cluster(DoctorTest):
    nodes = 2
    links_can_be_cut = True

    def until_found(self, node, check, pattern):
        self.until_match(pattern, lambda: self.findings(node.cli("doctor", "--json"), check))

    def test_links_and_clocks(self):
        first, second = self.farm.nodes
        self.until_match(
            r"(?s)ok +service +web1 is ready\n"
            r"ok +UDP +web2 at \S+ answers.*ok +clock +agrees with web2\n",
            lambda: first.cli("doctor").stdout,
        )
        second.stop()
        second.variables = {
            "LD_PRELOAD": str(self.farm.binaries / "shifted-clock.so"),
            "SHIFTED_CLOCKS": str(self.farm.directory),
            "ASAN_OPTIONS": "verify_asan_link_order=0",
        }
        second.start()
        self.farm.wait_linked(self.deadline(30))
        with open(self.farm.directory / str(second.process.pid), "a") as shift:
            shift.truncate(630)
        self.until_found(
            first, "clock", r"bad web2 is 10m \d+s ahead of this server.* -> .*set-ntp"
        )
        self.until_found(second, "clock", r"bad web1 is 10m \d+s behind this server")
        os.truncate(shift.name, 0)
        self.farm.isolate(second)
        self.until_found(
            first, "UDP", rf"bad web2 at .*no connection.*ufw allow {first.port}/udp.*evict web2"
        )
        self.farm.reunite(second)
        first.command("cluster", "evict", "web2", "--yes")
        self.until_match(
            r"\Abad +service .*evicted.*\n +-> .*join again.*\n\Z",
            lambda: second.cli("doctor").stdout,
        )


@e2e_case.own_folders
class Machine(DoctorTest):
    nodes = 0

    def setUp(self):
        super().setUp()
        self.node = self.farm.new_node()

    def found(self):
        """Most checks work without a running node, and are then quick."""
        needs.that(
            subprocess.run([*OWN_MACHINE, "true"], capture_output=True).returncode == 0,
            "root with namespaces",
        )
        self.node.found()

    def tools(self):
        """Returns a directory for programs, which a RAM disk may not run."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        directory.chmod(0o755)
        return directory

    def run_node(self):
        self.node.start()
        self.node.wait_ready(self.deadline(30))

    def test_a_directory_needs_no_node_and_stays_as_it_was(self):
        node = self.node
        self.assert_refused(node.cli("doctor"), 1, "syncline init")
        self.assert_refused(self.farm.syncline("doctor", self.farm.directory / "typo"), 1, "typo")
        # Without a user, the web server of another test would count as the site.
        self.assertIn(
            "'a' and 'A' are two files",
            node.command("doctor", node.folder, "--user", node.folder.owner()),
        )
        self.assertEqual([], os.listdir(node.folder))
        node.found()
        before = (node.folder.stat().st_mtime_ns, sorted(node.folder.rglob("*")))
        done = node.cli("doctor", node.folder, "--user", node.folder.owner(), "--json")
        self.assertEqual(0, done.returncode, done.stdout)
        for check in ("replacing a file", "files being read", "modes", "symlinks", "flush"):
            self.assertRegex(self.findings(done, check), "^ok ")
        self.assertEqual(before, (node.folder.stat().st_mtime_ns, sorted(node.folder.rglob("*"))))
        self.assertRegex(
            self.findings(node.cli("doctor", "--json"), "service"),
            "^bad .*not running.*syncline run",
        )

    def test_a_pause_and_the_limit_of_inotify(self):
        needs.user_namespaces()
        needs.that(not os.statvfs("/proc/sys").f_flag & os.ST_RDONLY, "a writable /proc/sys")
        for number in range(9):
            (self.node.folder / str(number)).mkdir()
        self.node.found()
        self.run_node()
        self.node.command("folder", "pause")
        self.assertRegex(
            self.findings(self.node.cli("doctor", "--json"), "problem"),
            "^note .*paused.* -> .*syncline folder resume uploads",
        )
        for limit, line in ((5, "bad 10 of 5 .*max_inotify_watches=20 "), (11, "note 10 of 11")):
            done = self.shell(
                self.node,
                f"echo {limit} > /proc/sys/user/max_inotify_watches",
                within=needs.NAMESPACES,
            )
            self.assertRegex(self.findings(done, "inotify"), line)

    def test_a_full_disk_and_an_rsync_job(self):
        self.found()
        folder = self.node.folder
        small = f"mount -t tmpfs -o size=1m,nr_inodes=20 none {folder}; cd {folder}"
        done = self.shell(self.node, f"{small}; head -c 1048576 /dev/zero > a")
        self.assertRegex(
            self.findings(done, "disk space"), f"bad {folder}: 0 B of 1.0 MiB free -> enlarge"
        )
        self.assertIn(f"ok {folder}: 18 of 20", self.findings(done, "inodes"))
        self.assertRegex(self.findings(done, "rsync"), "^ok ")
        done = self.shell(
            self.node,
            f"{small}; touch $(seq 19); mount -t tmpfs none /var/spool; mkdir /var/spool/cron;"
            f"echo '* * * * * rsync -a --delete web9::up/ {folder}/' > /var/spool/cron/root",
        )
        self.assertIn(f"bad {folder}: 0 of 20", self.findings(done, "inodes"))
        self.assertRegex(
            self.findings(done, "rsync"),
            "note cron copies into this folder: /var/spool/cron/root:1.* -> ",
        )

    def nginx(self, user):
        """Returns commands that start a master and its worker, which runs no application."""
        needs.program("nginx")
        place = self.farm.directory
        (place / f"{user}.conf").write_text(
            f"user {user} daemon; pid {place}/pid; error_log /dev/null; events {{}}"
        )
        return (
            f"nginx -e /dev/null -c {place}/{user}.conf; "
            f"until grep -qs '^Uid:.'$(id -u {user}) /proc/[0-9]*/status; do sleep 0.02; done"
        )

    def site(self, user):
        """Returns commands that start nginx, and an application server as the same user."""
        # nginx comes first, or the wait for its worker would take the other process for it.
        return (
            f"{self.nginx(user)}; setpriv --reuid {user} sleep 600 >/dev/null 2>&1 &\n"
            "until grep -qsx sleep /proc/$!/comm; do sleep 0.02; done"
        )

    def test_an_nginx_that_only_proxies_need_not_write(self):
        self.found()
        folder = self.node.folder

        def line():
            return self.findings(self.shell(self.node, self.nginx("nobody")), "site's user")

        self.assertRegex(line(), "^note .* belongs to root.*--user NAME$")
        idle_php = shutil.copy("/bin/sleep", self.tools() / "php-fpm8.2")
        started = f"{idle_php} 600 >/dev/null 2>&1 &\n"
        started += "until grep -qs php /proc/$!/comm; do sleep 0.02; done; "
        done = self.shell(self.node, started + self.nginx("nobody"))
        self.assertRegex(self.findings(done, "site's user"), "^note nobody cannot write")
        shutil.chown(folder, "daemon")
        self.assertEqual(f"ok daemon can write to {folder}", line())
        folder.chmod(0o555)
        self.assertRegex(line(), "^bad daemon cannot write")

    def test_whether_the_site_can_write(self):
        self.found()
        folder, outside = self.node.folder, self.farm.directory / "outside"

        def line(before=self.site("nobody"), options="--json"):
            return self.findings(self.shell(self.node, before, options), "site's user")

        def fix(finding):
            subprocess.run(
                ["sh", "-ec", "PATH=$PATH:/usr/sbin; " + finding.split(" -> ")[1]], check=True
            )

        outside.mkdir()
        (folder / "link").symlink_to(outside)
        folder.chmod(0o750)
        self.assertRegex(line(), f"^bad nobody cannot write to {folder} -> ")
        folder.chmod(0o755)
        self.assertRegex(line(":"), "^note .* belongs to root.*--user NAME")
        self.assertRegex(line(":", "--json --user daemon"), "^note daemon cannot write")
        two_sites = self.site("nobody") + "; " + self.site("daemon")
        self.assertRegex(line(two_sites), "^note no worker .* which root owns -> [^>]*--user NAME$")
        self.assertRegex(finding := line(), f"^note nobody cannot write to {folder} .which is")
        fix(finding)
        self.assertEqual((f"ok nobody can write to {folder}", 0), (line(), outside.stat().st_uid))
        self.assertRegex(
            line(self.site("daemon")), "^note no worker .* which nobody owns -> [^>]*--user NAME$"
        )

        (folder / "2026" / "$(id)\n\x1b[2J").mkdir(parents=True)
        shutil.chown(folder / "2026", "nobody")
        self.assertIn(r"/2026/$(id)\x0a\x1b[2J -> ", finding := line())
        self.assertNotIn("2026", finding.split(" -> ")[1])
        fix(finding)
        folder.parent.chmod(0o700)
        self.assertRegex(line(), f"^bad nobody cannot enter {folder.parent} -> .* setfacl")
        subprocess.run(["setfacl", "-m", "u:nobody:x", folder.parent], check=True)
        self.assertRegex(line(), "^ok ")
        shutil.rmtree(folder)
        folder.symlink_to(outside)
        self.assertIn(f"= {outside} && find . ", line())

    def test_the_workers_of_php_count_first_and_nobody_can_pose_as_them(self):
        self.found()
        fake = shutil.copy("/bin/sh", self.tools() / "php-fpm8.2")
        as_daemon = "setpriv --reuid daemon"
        started = (
            ">/dev/null 2>&1 &\nuntil grep -qsx tail /proc/[0-9]*/comm; do sleep 0.02; done; "
            + self.site("nobody")
        )
        for master, user in (
            (f"{fake} -c '{as_daemon} tail -f /dev/null; :'", "daemon"),
            (f"{as_daemon} {fake} -c 'tail -f /dev/null; :'", "nobody"),
        ):
            self.assertRegex(
                self.findings(self.shell(self.node, master + started), "site's user"),
                f"^note {user} cannot",
            )

    def test_the_lines_of_the_web_server(self):
        self.found()
        needs.program("nginx")
        self.run_node()
        etc = self.farm.directory / "etc"
        (etc / "sites").mkdir(parents=True)
        os.mkfifo(etc / "sites" / "fifo")
        (etc / "nginx.conf").write_text(
            "http { include sites/*; include /dev/zero; include nginx.conf; }"
        )

        def install(program, *options):
            for part in self.node.json("lb", program, *options)["parts"]:
                file = etc / part["file"].split("/", 3)[-1]
                file.parent.mkdir(exist_ok=True)
                file.write_text(part["text"].replace("/etc/syncline/", f"{etc}/"))

        def line(before=":", server="nginx"):
            done = self.shell(
                self.node, f"{before}; {NO_WEB_SERVER}; mount --bind {etc} /etc/{server}"
            )
            return self.findings(done, "web server")

        def change_port(name):
            port = str(self.node.http_port)
            (etc / name).write_text((etc / name).read_text().replace(port, port + "0"))

        install("nginx", "--barrier")
        (etc / "sites" / "shop").write_text(
            "server {\n # include snippets/syncline-barrier-server.conf;\n}"
        )
        self.assertEqual("ok no Syncline configuration found; most sites need none", line())
        site = """server { include snippets/syncline-barrier-server.conf;
            location / { include snippets/syncline-barrier.conf; location /staff/ { %s } } }"""
        (etc / "sites" / "shop").write_text(site % "satisfy any;")
        self.assertRegex(line(), "^note .* too deeply nested")
        (etc / "nginx.conf").write_text("http { include sites/*; include /dev/zero; }")
        self.assertRegex(
            line(), "^bad /etc/nginx/sites/shop:2: .*lets everybody in -> .*auth_request off;"
        )
        (etc / "sites" / "shop").write_text(site % "")
        self.assertEqual("ok nginx has Syncline's configuration", line(self.nginx("nobody")))
        self.assertRegex(
            line(f"{self.nginx('nobody')}; touch -d '1 hour' {etc}/snippets/*"),
            "^note nginx has not been reloaded .* -> systemctl reload nginx",
        )
        change_port("snippets/syncline-barrier-question.conf")
        self.assertRegex(line(), f"^bad .* Syncline's port {self.node.http_port} ")
        for server, word, file, text, script in (
            (
                "apache2",
                "apache",
                "apache2.conf",
                "IncludeOptional conf-available/*",
                "fetch-on-miss.lua",
            ),
            ("caddy", "caddy", "Caddyfile", "import syncline.caddy", "syncline.caddy"),
        ):
            needs.program(server)
            install(word, "--fetch-on-miss")
            (etc / file).write_text(text)
            self.assertEqual(f"ok {server} has Syncline's configuration", line(server=server))
            change_port(script)
            self.assertRegex(line(server=server), f"^bad .* Syncline's port {self.node.http_port} ")

    def test_the_barrier_of_php(self):
        self.found()
        self.run_node()
        etc = self.farm.directory / "etc"
        settings = etc / "php/8.2/fpm/conf.d/90-syncline.ini"
        for directory in (settings.parent, etc / "syncline"):
            directory.mkdir(parents=True)
        for name in ("passwd", "group"):
            shutil.copy(f"/etc/{name}", etc)

        def line():
            return self.findings(self.shell(self.node, f"mount --bind {etc} /etc"), "web server")

        settings.write_text(";auto_prepend_file = /etc/syncline/barrier.php\n")
        self.assertRegex(line(), "^ok no Syncline configuration")
        settings.write_text(settings.read_text()[1:])
        self.assertRegex(line(), "^bad PHP loads .* is missing")
        for port, expected in (
            (1, "^bad .* Syncline's port"),
            (self.node.http_port, "^note .*90-syncline.ini names the barrier"),
        ):
            hook = self.node.command(
                "lb", "nginx", "--barrier", "--part=php", f"--http-port={port}"
            )
            (etc / "syncline/barrier.php").write_text(hook)
            self.assertRegex(line(), expected)

        self.say("a firewall plugin replaces the barrier, until its file loads the barrier")
        user_ini = self.node.folder.parent / ".user.ini"
        user_ini.write_text("auto_prepend_file='/etc/firewall.php'\n")
        self.assertRegex(line(), r"^note .*\.user\.ini for something else")
        (etc / "firewall.php").write_text("<?php require_once '/etc/syncline/barrier.php';")
        self.assertRegex(line(), "^note .* names the barrier")
        self.say("the barrier replaces a firewall")
        php_ini = shutil.move(user_ini, etc / "php/8.2/fpm/php.ini")
        self.assertRegex(line(), r"^note .*/php\.ini for something else")
        settings.write_text("open_basedir = /etc/syncline/barrier.php\n")
        self.assertRegex(line(), r"^note \S+/php\.ini names the barrier")
        os.remove(php_ini)
        self.assertRegex(line(), "^note found no setting")

    def test_the_report_has_no_secrets_and_no_contents(self):
        self.found()
        node, tools = self.node, self.tools()
        (node.folder / "a.txt").write_text("private words")
        self.run_node()
        self.restart(
            node,
            command=["/bin/sh", "-c", "echo hunter2 >&2; false"],
            user="nobody",
            events=["started"],
        )
        self.until(lambda: "hunter2" in node.log.read_text(), "the log has the hook's output")
        token, key = node.invite(), node.command("key", "issue").strip()
        os.mkfifo(node.folder / token[:200])
        self.until(
            lambda: any(problem["path"] for problem in node.status()["problems"]),
            "the FIFO is reported",
        )
        for name, script in (
            ("systemctl", "echo synclined.service"),
            ("journalctl", f"cat {node.log}"),
        ):
            (tools / name).write_text(f"#!/bin/sh\n{script}\n")
            (tools / name).chmod(0o755)
        as_service = (
            f"PATH={tools}:$PATH; mount -t tmpfs none /run; mkdir -p /run/systemd/system;"
            "mount -t tmpfs none /var/lib; mkdir /var/lib/syncline; "
            f"mount --bind {node.home} /var/lib/syncline;"
            f"exec {SYNCLINE} doctor --report --home /var/lib/syncline"
        )
        done = self.shell(node, as_service)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertRegex(
            done.stdout,
            r"(?s)## System\nsyncline \d.*## Checks.*FIFO.*flush.*## Status\n1 of 1"
            r".*## Members.*web1.*## Settings.*days.*## Log.*the history directory is"
            r".*standard error at event \d+: hook_stderr=\[removed",
        )
        in_home = re.findall(
            r"[0-9a-f]{64}",
            (node.home / "identity").read_text() + (node.home / "cluster").read_text(),
        )
        for secret in (
            "private words",
            "hunter2",
            token[20:40],
            key[20:40],
            http_token(node),
            *in_home,
        ):
            self.assertNotIn(secret, done.stdout)


if __name__ == "__main__":
    e2e_case.main()
