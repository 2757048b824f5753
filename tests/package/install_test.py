"""The life of the packages on fresh servers, and the node in the sandbox of its systemd unit."""
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

import containers
import images
import pages

FIRST_STEPS = pages.steps("README.md", "The first five minutes")
FIRST_STEPS_WITHOUT_APT_ON_WEB2 = [
    step for step in FIRST_STEPS if step[0] == "web1" or not step[1].startswith("apt")
]
FIFTY_FILES = (
    "mkdir /srv/uploads; for i in $(seq 50); do echo $i > /srv/uploads/$i.jpg; done; "
    "chown -R www-data: /srv/uploads"
)
NODE_PID = "systemctl show -p MainPID synclined"
HOOK = """
[hook]
command = ["/usr/bin/touch", "/srv/hook/called"]
user = "nobody"
events = ["arrived"]
"""
UPLOADER = """i=0
until [ -e stop ]; do i=$((i + 1)); echo $i > /srv/uploads/$(hostname)-$i; sleep .02; done
echo $i > count"""
SITE = "server {\n    root /srv;\n    include snippets/syncline.conf;\n}\n"
HAS_FIREWALL_PROFILES = (
    "ls /etc/ufw/applications.d/syncline /usr/lib/firewalld/services/syncline.xml "
    "/usr/lib/firewalld/services/syncline-health.xml"
)
RPM = "rpm --nodeps"  # Debian's glibc is not in rpm's database


@functools.cache
def rebuilt_packages():
    """Packs the same programs again. Returns a TemporaryDirectory that lasts for all tests."""
    directory = tempfile.TemporaryDirectory(prefix="syncline-rebuilt-")
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    subprocess.run(
        [
            containers.ROOT / "scripts/packaging/pack",
            os.environ["SYNCLINE_BUILD_DIR"],
            architecture,
            directory.name,
        ],
        check=True,
        stdout=subprocess.DEVNULL,
        umask=0o022,
    )
    return directory


def bring_rebuilt_packages(server):
    server.run("rm syncline*")
    for package in pathlib.Path(rebuilt_packages().name).glob("syncline*"):
        shutil.copy(package, server.path(package.name))


class Install(containers.ServerTest):
    def fresh(self, *names):
        return self.servers(images.minimal(images.DEBIAN_12), *names)

    def pair(self):
        servers = self.fresh("web1", "web2")
        servers[0].run(FIFTY_FILES)
        pages.Reader(servers).follow(FIRST_STEPS)
        return servers

    def assert_syncs(self, writer, reader, folder="/srv/uploads"):
        path = f"'{folder}/{time.monotonic_ns()}'"
        writer.run(f"echo hello > {path}")
        reader.wait_for(f"grep hello {path}")

    def assert_short_name_finds_the_service(self, server):
        """The server must be in a cluster. Leaves its service running, but not enabled."""
        found = "synclined.service - Syncline node"
        self.assertIn(found, server.run("systemctl status syncline"))
        server.run("systemctl disable --now synclined")
        self.assertIn(found, server.run("! systemctl status syncline"))
        server.run("systemctl start syncline; systemctl is-active synclined")

    def assert_has_the_alert_program(self, server, prefix):
        """alert_test.py shows that it delivers."""
        said = server.run(f"! runuser -u mail -- {prefix}/libexec/syncline/alert webhook")
        self.assertIn("alert: too few arguments", said)

    def test_the_first_five_minutes_take_less_than_one(self):
        web1, web2 = self.fresh("web1", "web2")
        web1.run(FIFTY_FILES)
        web1.write(
            "/etc/cron.d/uploads", "* * * * * root rsync -az --delete old::up /srv/uploads\n"
        )
        started = time.monotonic()
        output = pages.Reader([web1, web2]).follow(FIRST_STEPS)
        self.assertEqual("www-data\n7\n", web2.run("cd /srv/uploads; stat -c %U 7.jpg; cat 7.jpg"))
        seconds = time.monotonic() - started
        print(f"from `apt install` to 50 files on the second server: {seconds:.1f} s")
        self.assertLess(seconds, 60)
        self.assertIn(
            "replicated.\n! cron copies into this folder: /etc/cron.d/uploads:1: "
            "rsync -az --delete ...\n",
            output,
        )
        web2.halt(orderly=True)
        web2.boot()
        self.assert_syncs(web2, web1)
        self.assert_short_name_finds_the_service(web2)

    def test_an_upgrade_loses_no_upload(self):
        web1, web2 = servers = self.pair()
        for server in servers:
            server.write("uploader", UPLOADER)
            bring_rebuilt_packages(server)
            server.run("systemd-run --same-dir sh uploader")
        before = [server.run(NODE_PID) for server in servers]
        self.assertIn("1 upgraded", web1.install())  # without a drain
        self.assertNotEqual(before[0], web1.run(NODE_PID))
        self.assertEqual(before[1], web2.run(NODE_PID))
        pages.Reader(servers).follow(pages.steps("cli/manual/install.md", "On each server"))
        self.assertNotEqual(before[1], web2.run(NODE_PID))
        for writer, reader in (servers, servers[::-1]):
            writer.wait_for("touch stop; test -s count")
            count = int(writer.run("cat count"))
            reader.wait_for(f"cat /srv/uploads/{writer.name}-{{1..{count}}} | cmp - <(seq {count})")
            print(f"{reader.name} has all {count} uploads of {writer.name}")
        self.assertEqual([], json.loads(web1.run("syncline conflicts --json")))

    def test_remove_keeps_the_node_and_purge_keeps_the_folders(self):
        web1, web2 = self.pair()
        web2.run("apt remove syncline; ! systemctl is-active synclined")
        web2.install()
        self.assert_syncs(web1, web2)
        web2.run(
            "cp -r /etc/apt /var/lib/syncline/odd; syncline folder add /var/lib/syncline/odd; "
            "mkdir /data; syncline folder add /data; systemctl stop synclined"
        )
        web2.run("dpkg -i syncline_*.deb; ! systemctl is-active synclined")
        web2.run(
            "flock /var/lib/syncline/lock dpkg -P syncline; test -s /var/lib/syncline/identity; "
            "dpkg -i syncline_*.deb"
        )
        listing = "find /srv/uploads /data /var/lib/syncline/odd -printf '%p %i %C@\\n' | sort"
        before = web2.run(listing)
        for server in (web1, web2):
            server.run("apt purge syncline; ! systemctl is-active synclined")
            self.assertEqual("", server.run("find /etc /usr -name '*syncline*'"))
        self.assertEqual(before, web2.run(listing))
        self.assertEqual(
            "odd\nwork\n", web2.run("ls -A /var/lib/syncline"), "the folder and its store"
        )
        self.assertEqual("work\n", web1.run("ls -A /var/lib/syncline"), "the history")
        web1.run("test -s /srv/uploads/50.jpg")

    def test_disks_come_and_go_below_the_sandbox(self):
        web1, web2 = self.pair()
        for place in ("/srv", "/mnt"):
            for folder in (f"{place}/disk", f"{place}/other/below"):
                disk, name = folder.removesuffix("/below"), folder.replace("/", "_")
                mount = f"mount --bind /var/{name} {disk}"
                web2.run(f"mkdir /var/{name} {disk}; {mount}")
                for server in (web1, web2):
                    server.run(f"mkdir -p {folder}; syncline folder add {folder} --name {name}")
                self.assert_syncs(web1, web2, folder)
                web2.run(f"syncline folder pause {name}")
                web2.wait_for(f"umount {disk}")  # replaced by a larger one
                web2.run(
                    f"mv /var/{name}{{,.old}}; cp -a /var/{name}{{.old,}}; {mount}; "
                    f"syncline folder resume {name}"
                )
                self.assert_syncs(web1, web2, folder)

    def test_a_lost_folder_is_refilled(self):
        web1, web2 = self.pair()
        for server in (web1, web2):
            server.run("mkdir /opt/media; syncline folder add /opt/media")
        self.assert_syncs(web1, web2, "/opt/media")
        web2.run("mv /opt/media /opt/lost; mkdir /opt/media")
        web2.run("syncline folder resume media --restored")
        web2.wait_for("grep hello /opt/media/*")

    def test_hook_owners_and_history_work_in_the_sandbox(self):
        web1, web2 = self.pair()
        config = "/var/lib/syncline/config.toml"
        web2.write(
            config, re.sub(r"(?ms)^\[hook\].*?(?=^\[|\Z)", "", web2.run(f"cat {config}")) + HOOK
        )
        web2.run("install -d -o nobody /srv/hook; systemctl restart synclined")
        self.assert_syncs(web1, web2)
        web2.wait_for("syncline status | grep 'lacks CAP_SETUID.*syncline restart'")
        web2.run("syncline restart")
        web1.run("install -o mail -g adm -m 640 /etc/passwd /srv/uploads/a; rm /srv/uploads/7.jpg")
        web2.wait_for(
            "test $(stat -c %U /srv/hook/called) = nobody; test ! -e /srv/uploads/7.jpg; "
            "test $(stat -c %U:%G:%a /srv/uploads/a) = mail:adm:640"
        )
        web1.run("syncline restore 7.jpg")
        web1.wait_for("grep 7 /srv/uploads/7.jpg")
        web2.run(f"sed -i '/^command/d' {config}; syncline restart")
        self.assertNotIn(
            "cap_setuid", web2.run("systemctl show -p CapabilityBoundingSet synclined")
        )

    def test_a_service_that_cannot_start_is_reported(self):
        (web1,) = self.fresh("web1")
        web1.install()
        output = web1.run("mkdir /srv/up; ! syncline init /srv/up --listen 10.23.0.99:7440")
        self.assertIn("journalctl -u synclined", output)
        web1.wait_for("journalctl -u synclined | grep 10.23.0.99")

    def debian_12_and_13(self):
        (web1,) = self.fresh("web1")
        web2 = containers.Server(images.minimal(images.DEBIAN_13), "web2", 2)
        self.addCleanup(web2.close)
        web2.boot()
        web1.run(FIFTY_FILES)
        return web1, web2

    def test_the_deb_on_debian_13(self):
        web1, web2 = servers = self.debian_12_and_13()
        pages.Reader(servers).follow(FIRST_STEPS)
        self.assert_syncs(web2, web1)
        self.assertEqual("", web2.run("dpkg --verify syncline"))
        web2.run(HAS_FIREWALL_PROFILES)
        self.assert_has_the_alert_program(web2, "/usr")

    def test_the_tarball_on_debian_13(self):
        web1, web2 = servers = self.debian_12_and_13()
        reader = pages.Reader(servers)
        reader.follow(pages.steps("cli/manual/install.md", "The tarball"))
        reader.follow(FIRST_STEPS_WITHOUT_APT_ON_WEB2)
        self.assert_syncs(web2, web1)
        self.assert_short_name_finds_the_service(web2)
        self.assert_has_the_alert_program(web2, "/usr/local")

    def remove_what_stays(self, server, advice):
        """Types the commands that a removal has printed. Only the site's own lines may remain."""
        server.run("\n".join(re.findall(r"(?m)^ +(rm -r .*?)\r?$", advice)))
        self.assertEqual(
            "",
            server.run(
                "find /etc /srv /usr /var /home -name '*syncline*' "
                "! -path '/var/log/*' ! -path '/var/cache/*'"
            ),
        )

    def test_a_purge_says_what_stays_and_how_to_remove_it(self):
        web1, web2 = self.pair()
        odd = r'''"/home/site/it's \"100%\" \\ \$(odd)"'''
        web2.run(f"mkdir -p {odd}; echo mine > {odd}/a; syncline folder add {odd} --name odd")
        web1.run("echo new > /srv/uploads/7.jpg")
        web2.wait_for("grep new /srv/uploads/7.jpg; grep -rx 7 /var/lib/syncline/work")
        web2.write("/etc/nginx/sites-available/shop", SITE)
        web2.write("/etc/nginx/snippets/syncline.conf", "# syncline\n")
        web2.write("/etc/systemd/system/synclined.service.d/override.conf", "")
        advice = web2.run("apt purge syncline")
        print(advice[advice.index("syncline: the following stays") :])
        self.assertIn("/etc/nginx/sites-available/shop:3: include snippets/syncline.conf;", advice)
        web2.run("grep -rx 7 /var/lib/syncline/work")
        self.remove_what_stays(web2, advice)
        self.assertEqual(
            f"50\nmine\n{SITE}",
            web2.run(f"ls /srv/uploads | wc -l; cat {odd}/a /etc/nginx/sites-available/shop"),
        )

    def test_the_life_of_the_rpm(self):
        web1, web2 = servers = self.fresh("web1", "web2")
        web1.run(FIFTY_FILES)
        web2.install("apt install -y --no-install-recommends rpm")
        web2.run(f"{RPM} -i syncline-*.rpm; ! systemctl is-active synclined")
        pages.Reader(servers).follow(FIRST_STEPS_WITHOUT_APT_ON_WEB2)
        self.assert_syncs(web2, web1)
        self.assert_short_name_finds_the_service(web2)
        before = web2.run(NODE_PID)
        bring_rebuilt_packages(web2)
        upgrade = web2.run(f"{RPM} -U syncline-*.rpm")  # refuses a package that is not newer
        self.assertNotIn("stays", upgrade)
        self.assertNotEqual(before, web2.run(NODE_PID))
        self.assert_syncs(web2, web1)
        web2.run(f"{RPM} -e syncline; ! systemctl is-active synclined")
        web2.run(f"{RPM} -i syncline-*.rpm; {RPM} --verify syncline")
        web2.run(HAS_FIREWALL_PROFILES)
        self.assert_has_the_alert_program(web2, "/usr")
        self.assert_syncs(web2, web1)
        self.remove_what_stays(web2, web2.run(f"{RPM} -e syncline"))
        web2.run("test -s /srv/uploads/50.jpg")
