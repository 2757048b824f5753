"""The Compose file under load: with its sample site, and with Debian's WordPress."""
import json
import os
import re
import shutil
import urllib.parse
import urllib.request

import project
import podman
import wordpress
from compose_farm import SITE, ComposeTest
from farm import manual, model_site
from farm.cluster import wait_until
from podman import PATIENCE
from visitors import Visitors

PAGE = "cli/manual/containers.md"
UPLOADS = wordpress.Editors.PREFIX


class SampleSite(ComposeTest):
    def test_it_loses_nothing_while_servers_come_and_go(self):
        self.visitors = Visitors(SITE)
        self.scale(3)
        self.start_visitors()
        self.assert_nothing_failed("3 replicas")
        for count in (8, 2):
            self.scale(count)
            self.assert_nothing_failed(f"{count} replicas")
        for update in (1, 2):
            self.roll()
            self.assert_nothing_failed(f"rolling update {update}")
        self.assert_a_kill_loses_nothing()
        self.assert_the_web_page_answers()

        # In a new cluster, chance decides whether the archive's owner of the folder wins.
        os.chown(self.running("archive")[0].folder, 0, 0)
        folder = self.running("web")[0].folder
        wait_until(lambda: folder.stat().st_uid == 0, self.report, PATIENCE)
        # All containers go, and only the volumes stay.
        self.compose("down")
        self.scale(1)
        self.assertEqual(33, self.running("web")[0].folder.stat().st_uid)
        for upload in self.visitors.confirmed:
            self.visitors.read(*upload)
        self.assertEqual([], self.visitors.wrong)
        wait_until(
            lambda: self.visitors.request("GET", "/uploads/unknown.jpg")[0] == 404,
            self.report,
            PATIENCE,
            interval=0.2,
        )
        self.assert_one_copy_is_not_confirmed()

    def assert_the_web_page_answers(self):
        url = urllib.parse.urlsplit(self.running("archive")[0].syncline("ui").strip())
        browser = Visitors(url.netloc)
        self.assertEqual(200, browser.request("GET", "/")[0])
        question = ("POST", "/ui/ask", json.dumps({"request": "status"}))
        self.assertEqual(401, browser.request(*question)[0])
        token = {"Authorization": "Bearer " + url.fragment.removeprefix("token=")}
        status, body = browser.request(*question, token)
        self.assertEqual(200, status, body)

    def assert_one_copy_is_not_confirmed(self):
        """The archive takes no uploads now, but the web server is linked and ready."""
        (archive,), (web,) = self.running("archive"), self.running("web")
        archive.syncline("folder", "pause", "uploads")
        file = model_site.File("alone.jpg", 1000)
        self.assertEqual(
            (503, "the file could not be stored; send it again"), self.visitors.send(file)
        )
        # No server will ever get an ignored file, so nobody waits for it.
        (web.folder / ".synclineignore").write_text("*.jpg\n")
        wait_until(lambda: self.visitors.send(file)[0] == 201, self.report, PATIENCE, interval=0.5)


class WordPress(ComposeTest):
    def setUp(self):
        super().setUp()
        self.visitors = wordpress.Editors(SITE)
        wordpress.put_into(self.farm)
        site = self.farm / "site"
        shutil.copy(project.ROOT / "tests/deploy/hacked.php", site)
        self.copies = [
            "wp-config.php~",
            "wp-config.php.bak",
            "wp-config.php.txt",
            "wp-config.PHP",
            "wp-config.inc",
            "wp-config.module",
            ".env",
            ".git/config.txt",
        ]
        (site / ".git").mkdir()
        for name in self.copies:
            (site / name).write_text(wordpress.CONFIG)
        self.follow("Run your application")
        built = re.search(r"UPLOADS: (\S+)", self.compose("config"))[1]
        podman.build(self.farm, wordpress.IMAGE, "--target=web", f"--build-arg=UPLOADS={built}")

    def follow(self, heading):
        """Types the section's first commands."""
        commands = manual.blocks(PAGE, heading)[0].replace("docker compose", "docker-compose")
        project.run("bash", "-eo", "pipefail", "-c", commands, cwd=self.farm)

    def hack(self, command, path="/hacked.php", **headers):
        status, body = self.visitors.request("POST", path, command, headers)
        self.assertEqual(200, status, body)
        return json.loads(body)

    def test_it_runs_unchanged_and_safely_while_servers_come_and_go(self):
        self.scale(3)
        self.move_old_uploads_in()
        wait_until(
            lambda: self.visitors.request("GET", "/wp-admin/install.php")[0] == 200,
            self.report,
            PATIENCE,
            interval=0.5,
        )
        self.visitors.install_and_log_in()
        self.assert_pages_work()
        self.assert_sessions_work()
        self.assert_php_is_no_member()
        self.assert_no_source_is_sent_and_no_upload_runs()
        self.start_visitors()
        self.assert_nothing_failed("3 replicas")
        for count in (6, 2):
            self.scale(count)
            self.assert_nothing_failed(f"{count} replicas")
        self.roll()
        self.assert_nothing_failed("a rolling update")
        self.assert_a_kill_loses_nothing()

    def move_old_uploads_in(self):
        old = model_site.album(2, "2019/01", "old")
        model_site.write(self.farm / "old-uploads", old)
        self.follow("Copy existing uploads in")
        self.visitors.confirmed += [(file.path, file) for file in old]

    def assert_pages_work(self):
        status, item = self.visitors.add_media(wordpress.Picture("first.png"))
        self.assertEqual(201, status, item)
        thumbnail = item["media_details"]["sizes"]["thumbnail"]["source_url"]
        for path, expected in {
            "/": 200,
            "/sample-page/": 200,
            "/wp-admin": 301,
            "/none/": 404,
            "/wp-includes/js/jquery/jquery.js": 200,
            f"{UPLOADS}none.png": 404,
            urllib.parse.urlsplit(thumbnail).path: 200,
        }.items():
            self.assertEqual(expected, self.visitors.request("GET", path)[0], path)
        # The node refuses this visitor, so a 409 shows that the barrier was asked.
        for path in ("/", "/sample-page/", "/wp-login.php", "/index.php/a"):
            refused = {"User-Agent": "syncline-lb-check/refuse"}
            self.assertEqual(409, self.visitors.request("GET", path, None, refused)[0], path)
        self.assertEqual("/a/b.png", self.hack("true", "/hacked.php/a/b.png")["path_info"])

    def assert_sessions_work(self):
        self.assertEqual(1, len({self.hack("true")["server"] for _ in range(6)}), "a visitor stays")
        self.assert_the_cookie_keeps_a_visitor()
        answers = [
            self.hack("true", Cookie="PHPSESSID=one", **{"User-Agent": f"browser {number}"})
            for number in range(20)
        ]
        self.assertEqual(list(range(1, 21)), [answer["requests"] for answer in answers])
        self.assertGreater(len({answer["server"] for answer in answers}), 1)

    def assert_the_cookie_keeps_a_visitor(self):
        with urllib.request.urlopen(f"http://{SITE}/hacked.php", b"true") as answer:
            (cookie,) = [
                line.partition(";")[0]
                for line in answer.headers.get_all("Set-Cookie")
                if line.startswith("syncline_server=")
            ]
            server = json.load(answer)["server"]
        for number in range(10):
            moved = {"Cookie": cookie, "X-Forwarded-For": f"192.0.2.{number}"}
            self.assertEqual(server, self.hack("true", **moved)["server"])

    def assert_php_is_no_member(self):
        self.key.chmod(0o644)  # even then
        for attack in (
            "cat $SYNCLINE_KEY_FILE",
            "cat /proc/1/root$SYNCLINE_KEY_FILE",
            "ls /data/home",
            "cat /data/home/identity",
            "mv /data/home /data/mine",
            "/opt/syncline/bin/syncline config set days 0 --yes",
            "kill -0 1",
            "touch /var/www/site/new.php",
            "rm /tmp/nginx.conf",
            "rm /tmp/syncline-barrier.php",
        ):
            answer = self.hack(attack)
            self.assertNotEqual(0, answer["status"], attack)
            self.assertRegex(answer["output"], "denied|not permitted|Read-only|root|sudo", attack)
        self.key.chmod(0o600)
        self.assertRegex(
            self.hack("cat /proc/self/status")["output"],
            r"(?s)Uid:\t33\t33\t33\t.*CapPrm:\t0+\n.*NoNewPrivs:\t1",
        )
        self.assertEqual(0, self.hack("touch /data/uploads/2019/01/writable")["status"])

    def assert_no_source_is_sent_and_no_upload_runs(self):
        planted = ["a.php", "a.PHP", "a.phtml", "a.php.png", "d/index.php", "link.txt", "key.txt"]
        answer = self.hack(
            f"""set -e; cd /var/www/site{UPLOADS}; mkdir d
            for name in {" ".join(planted[:-2])} b.png; do echo '<?php echo 6*7,"!";' >$name; done
            ln -s /var/www/site/wp-config.php link.txt; ln -s $SYNCLINE_KEY_FILE key.txt"""
        )
        self.assertEqual(0, answer["status"], answer)
        for server in self.running("web"):
            wait_until(
                lambda: all(
                    (server.folder / name).is_symlink() or (server.folder / name).exists()
                    for name in planted + ["b.png"]
                ),
                self.report,
                PATIENCE,
            )
        paths = (
            [f"/{name}" for name in self.copies]
            + [UPLOADS + name for name in planted]
            + [
                "/wp-config.php",
                "/wp-config.php/",
                "/wp-config.php/a.css",
                "/wp-config.ph%70",
                "/wp-config.php%20",
                "/wp-config.php%0a",
                "/wp-config.php%0a.css",
                f"{UPLOADS}d/",
                f"{UPLOADS}a.php/b",
                f"{UPLOADS}b.png/c.php",
                f"/index.php/..{UPLOADS}a.php",
                "/wp-content//uploads/a.php",
                f"{UPLOADS}.syncline/folder",
                f"{UPLOADS}../home/cluster",
            ]
        )
        for path in paths:
            status, body = self.visitors.request("GET", path)
            self.assertIn(status, (200, 301, 403, 404), path)
            for secret in ("<?php", wordpress.DATABASE_PASSWORD, "42!", self.key.read_text()[:40]):
                self.assertNotIn(secret.encode(), body, path)
            self.assertFalse(status == 200 and path.startswith(UPLOADS), path)
