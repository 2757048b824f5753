"""The systemd unit: what it keeps from an intruder, and that it is never in a site's way."""
import json

import containers
import images
import install_test
import pages
from install_test import NODE_PID, RPM

SITE = "/home/site/public_html"
FOLDER = f"{SITE}/uploads"
DROP_INS = "/etc/systemd/system/synclined.service.d"
SECRETS = (
    "/etc/ssh/ssh_host_ed25519_key",
    "/etc/ssl/private/site.key",
    "/etc/letsencrypt/archive/site/privkey1.pem",
    "/root/.ssh/id_ed25519",
    "/root/.aws/credentials",
    "/root/.my.cnf",
    "/etc/krb5.keytab",
    "/run/docker.sock",
)
READ_ONLY = ("/etc/x", "/usr/bin/x", "/usr/lib/x", "/usr/local/bin/x")
AS_SITE = "setpriv --reuid=www-data --regid=www-data --clear-groups"


def can(server, command):
    """Tries a command as root, with the node's view of the files."""
    pid = server.run(NODE_PID)
    server.run(f"{pid}nsenter -t $MainPID -m true")
    return server.attempt(f"{pid}nsenter -t $MainPID -m {command}").returncode == 0


class Confinement(containers.ServerTest):
    def pair(
        self,
        release=images.DEBIAN_12,
        folder=FOLDER,
        before="true",
        install=lambda server: server.run("dpkg -i syncline_*.deb"),
    ):
        web1, web2 = self.both = self.servers(images.minimal(release), "web1", "web2")
        web1.run("dpkg -i syncline_*.deb")
        install(web2)
        for server in self.both:
            server.run(f"{before}; mkdir -p {folder}; chown -R www-data: {folder}/..")
        token = pages.REAL_TOKEN.search(web1.run(f"syncline init {folder}"))[0]
        web2.run(f"echo {token} | syncline cluster join - {folder}")
        return self.both

    def add_folder(self, folder):
        for server in self.both:
            server.run(f"mkdir -p '{folder}'; syncline folder add '{folder}'")

    def assert_syncs(self, folder=FOLDER):
        for writer, reader in (self.both, self.both[::-1]):
            install_test.Install.assert_syncs(self, writer, reader, folder)

    def delete_a_file(self, folder=FOLDER):
        """Afterwards only web2's history has the file."""
        web1, web2 = self.both
        web1.run(f"echo precious > {folder}/deleted")
        web2.wait_for(f"grep precious {folder}/deleted")
        web1.run(f"rm {folder}/deleted")
        web2.wait_for(f"test ! -e {folder}/deleted")

    def assert_undeletes(self, folder=FOLDER):
        web1, web2 = self.both
        web2.wait_for("syncline ready")

        def problems():
            return json.loads(web2.run("syncline status --json"))["problems"]

        # After an upgrade, a server that is ready may still be copying a history to its new place.
        containers.wait_until(
            lambda: all(problem["kind"] != "lost_history" for problem in problems()), problems, 60
        )
        self.assertEqual([], problems())
        web2.run(f"syncline restore {folder}/deleted")
        web1.wait_for(f"grep precious {folder}/deleted")

    def try_an_intruder(self, release):
        plant = "; ".join(f"mkdir -p $(dirname {path}); echo secret: >> {path}" for path in SECRETS)
        _, web2 = self.pair(release, before=plant)
        self.assertTrue(can(web2, "grep -q . /etc/passwd") and can(web2, "touch /srv/x"))
        secrets = (*SECRETS, "/etc/shadow", "/etc/gshadow")
        self.assertEqual([], [path for path in secrets if can(web2, f"grep -q . {path}")])
        self.assertEqual([], [path for path in READ_ONLY if can(web2, f"touch {path}")])
        for before in ("true", "systemctl daemon-reexec"):  # that makes the sockets anew
            web2.run(before)
            self.assertFalse(
                can(web2, "test -e /run/systemd/private") or can(web2, "systemd-run true")
            )
        web2.halt(orderly=True)
        web2.boot()
        self.assert_syncs()

    def test_an_intruder_on_debian_12(self):
        self.try_an_intruder(images.DEBIAN_12)

    def test_an_intruder_on_debian_13(self):
        self.try_an_intruder(images.DEBIAN_13)

    def test_folders_are_added_without_a_restart_and_work_after_one(self):
        _, web2 = self.pair()
        pid = web2.run(NODE_PID)
        web2.run("mkdir /data; mount -t tmpfs -o mode=755 disk /data")
        folders = (
            "/data/docs",
            "/home/other/100% media",
            "/usr/share/site/files",
            "/usr/local/www/pictures",
            "/tmp/trial",
            "/root/notes",
            "/app/public",
        )
        for folder in folders:
            self.add_folder(folder)
            self.assert_syncs(folder)
        self.assertIn(
            "ReadWritePaths=", web2.run("mkdir /etc/site; ! syncline folder add /etc/site")
        )
        self.assertEqual(pid, web2.run(NODE_PID))
        web2.run(f"test ! -e {DROP_INS}; systemctl restart synclined")
        for folder in folders:
            self.assert_syncs(folder)
        self.assertEqual(
            "",
            web2.run(
                "find /app /home /usr/share/site /usr/local/www -path '*/.syncline/*' "
                "! -name folder"
            ),
        )

    def test_the_history_is_out_of_the_way_of_backups_and_deploys(self):
        _, web2 = self.pair()
        self.delete_a_file()
        web2.run(f"{AS_SITE} tar -cf /tmp/site.tar -C {SITE} .")
        web2.run(f"find {SITE} -mindepth 1 -maxdepth 1 ! -name uploads -exec rm -r {{}} +")
        self.assert_undeletes()

    def try_deploys(self, switch):
        """`switch` makes the directory `next` the site, and leaves the old one at `old`."""
        _, web2 = self.both
        self.delete_a_file()
        prepare = "cd /home/site; rm -rf old; mkdir next"
        web2.run(f"{prepare}; {switch}; mv old/uploads {SITE}")
        self.assert_syncs()
        for carry_over in (
            f"cp -a {FOLDER} next; touch -d yesterday next/uploads/.syncline/folder",
            "mkdir next/uploads",
        ):
            web2.run(f"{prepare}; {carry_over}; {switch}")
            web2.wait_for("! syncline ready")
            web2.run("syncline folder resume --restored")
            self.assert_syncs()
        self.assert_undeletes()

    def test_a_site_is_replaced_by_a_rename(self):
        self.pair()
        self.try_deploys(f"mv {SITE} old; mv next {SITE}")

    def test_a_site_is_replaced_by_a_symlink(self):
        self.pair(before=f"mkdir -p /home/site/first; ln -s first {SITE}")
        self.try_deploys(
            f"ln -s $(readlink {SITE}) old; new=$(date +%s%N); mv next $new; "
            f"ln -s $new link; mv -T link {SITE}"
        )

    def try_an_upgrade(self, install):
        _, web2 = self.pair(install=install)
        web2.run(f"mkdir -p {DROP_INS}")
        web2.write(f"{DROP_INS}/own.conf", "[Service]\nBindReadOnlyPaths=/mnt\n")
        self.delete_a_file()
        pid = web2.run(NODE_PID)
        install(web2)
        self.assertNotEqual(pid, web2.run(NODE_PID))
        self.assert_undeletes()
        web2.run(f"grep /mnt {DROP_INS}/own.conf")

    def test_the_deb_restarts_the_node_and_keeps_the_history(self):
        self.try_an_upgrade(lambda server: server.run("dpkg -i syncline_*.deb"))

    def test_the_rpm_restarts_the_node_and_keeps_the_history(self):
        def install(server):
            server.install("apt install -y --no-install-recommends rpm")
            server.run(f"{RPM} -U --force syncline-*.rpm")

        self.try_an_upgrade(install)

    def test_the_tarball_restarts_the_node_and_keeps_the_history(self):
        self.try_an_upgrade(
            lambda server: pages.Reader([server]).follow(
                pages.steps("cli/manual/install.md", "With the tarball")
            )
        )

    def test_a_server_joins_with_a_private_key_file(self):
        web1, web2 = self.both = self.servers(images.minimal(images.DEBIAN_12), "web1", "web2")
        web1.run(f"dpkg -i syncline_*.deb; mkdir -p {FOLDER}; syncline init {FOLDER}")
        web2.write("/etc/keys/farm", web1.run("syncline key issue 2> /dev/null"))
        web2.write(
            f"{DROP_INS}/farm.conf",
            "[Unit]\nConditionPathExists=\n[Service]\nEnvironment=SYNCLINE_KEY_FILE=/etc/keys/farm "
            f"SYNCLINE_DISCOVER={web1.address} SYNCLINE_FOLDER={FOLDER}\n",
        )
        web2.run(
            f"mkdir -p {FOLDER}; chmod -R go= /etc/keys; dpkg -i syncline_*.deb; "
            "systemctl start synclined"
        )
        self.assert_syncs()
        self.assertEqual("700\n", web2.run("stat -c %a /var/lib/syncline"))
