"""A real Apache never serves a private file, whatever careful applications do on three servers."""
import functools
import http.client
import itertools
import os
import shutil
import time

import e2e_case
from farm import ports, web_server

DENY = "Require all denied\n"


class Protection(e2e_case.ClusterTest):
    def start_apache(self):
        """Serves each server's folder under /0/, /1/ and /2/."""
        self.port = ports.free_port()
        lines = [f"Listen 127.0.0.1:{self.port}"]
        for number, node in enumerate(self.farm.nodes):
            lines += [f"Alias /{number} {node.folder}", f"<Directory {node.folder}>"]
            lines += ["AllowOverride All", "Require all granted", "</Directory>"]
        directory = self.farm.nodes[0].folder.parent / "apache"
        for above in (*directory.parents[:2], *(node.folder.parent for node in self.farm.nodes)):
            above.chmod(above.stat().st_mode | 0o055)
        site = {"file": "sites-available/site.conf", "text": "\n".join(lines) + "\n"}
        apache = web_server.WebServer("apache", directory, [site])
        apache.start()
        self.addCleanup(apache.stop)
        e2e_case.wait_until(apache.listening(self.port), apache.log, self.deadline(60))

    def status_of(self, number, path):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        try:
            connection.request("GET", f"/{number}/{path}")
            return connection.getresponse().status
        finally:
            connection.close()

    def assert_nothing_is_served(self):
        """Apache may find a directory without a rule, and then a file that has come since."""
        for number, node in enumerate(self.farm.nodes):
            for directory, _, names in os.walk(node.folder):
                for name in (name for name in names if name.startswith("secret")):
                    path = os.path.relpath(f"{directory}/{name}", node.folder)
                    is_served = all(self.status_of(number, path) == 200 for _ in range(2))
                    self.assertFalse(is_served, f"{node.name} serves {path}")
                    self.asked += 1

    def step(self, node, name):
        """Like a careful application, it writes only where it sees the rule."""
        private = sorted(rule.parent for rule in node.folder.glob("private*/.htaccess"))
        action = self.random.randrange(12) if private else 0
        if action < 3:
            (node.folder / f"private{name}").mkdir()
            (node.folder / f"private{name}/.htaccess").write_text(DENY)
            return
        directory = self.random.choice(private)
        if action < 7:
            ending = "log" if action == 3 else "pdf"
            writer = open(directory / f"secret{name}.{ending}", "w")
            writer.write("private")
            writer.flush()
            self.writers.append(writer)
        elif action < 9:
            directory.rename(node.folder / f"private{name}")
        else:
            aside = node.folder.parent / f"removed{name}"
            directory.rename(aside)
            shutil.rmtree(aside)

    def test_random_work(self):
        self.writers, self.asked = [], 0
        first = self.farm.nodes[0]
        first.command("ignore", "add", "*.log")
        (first.folder / "public.txt").write_text("public")
        self.wait_equal()
        self.start_apache()
        self.assertEqual([200] * 3, [self.status_of(n, "public.txt") for n in range(3)])
        for name in range(120):
            try:
                self.step(self.random.choice(self.farm.nodes), name)
            except FileNotFoundError:  # another server has just removed the directory
                pass
            if self.writers and self.random.random() < 0.3:
                self.writers.pop(self.random.randrange(len(self.writers))).close()
            time.sleep(self.random.choice((0, 0, 0.02, 0.1)))  # varies the races
            self.assert_nothing_is_served()
        for writer in self.writers:
            writer.close()

        def has_settled():
            self.assert_nothing_is_served()
            files = [
                sorted(str(path.relative_to(node.folder)) for path in node.folder.glob("*/*.pdf"))
                for node in self.farm.nodes
            ]
            return all(a == b for a, b in itertools.pairwise(files))

        e2e_case.wait_until(has_settled, "all servers have the same files", self.deadline(90))
        self.assertGreater(self.asked, 100)


@e2e_case.own_folders
class Restoring(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.first, self.second = self.farm.nodes
        self.private = self.first.folder / "private"
        self.private.mkdir(0o700)
        (self.private / ".htaccess").write_text(DENY)
        (self.private / "a.pdf").write_text("private")
        self.wait_equal()

    def remove(self):
        shutil.rmtree(self.private)
        self.wait_equal()

    def test_a_file_comes_back_with_its_rule_and_its_mode(self):
        self.remove()
        done = self.second.command("restore", "*.pdf")
        self.assertIn("private/.htaccess comes back", done)
        self.assertEqual(DENY, (self.private / ".htaccess").read_text())
        self.assertEqual(0o700, self.private.stat().st_mode & 0o777)

    def test_wait_covers_the_deliberate_deletion_of_a_rule(self):
        (self.private / ".htaccess").unlink()
        self.second.command("wait")
        self.assertEqual(["a.pdf"], os.listdir(self.second.folder / "private"))

    def test_a_wider_directory_needs_a_yes(self):
        self.remove()
        self.private.mkdir()
        self.private.chmod(0o755)
        self.wait_equal()
        asked = self.second.cli("restore", "private/a.pdf")
        self.assertIn("has mode 755 now, but had mode 700", asked.stdout + asked.stderr)
        self.assertNotEqual(0, asked.returncode)
        self.assertEqual([], os.listdir(self.private))
        self.second.command("restore", "private/a.pdf", "--yes")
        self.assertEqual([".htaccess", "a.pdf"], sorted(os.listdir(self.private)))

    def test_a_conflict_comes_back_with_its_rule(self):
        self.second.stop()
        (self.second.folder / "private/a.pdf").write_text("edited")
        time.sleep(0.05)  # the removal must have a later date
        shutil.rmtree(self.private)
        self.first.command("wait", self.first.folder, "--nodes", "1")
        self.second.start()
        self.wait_equal()
        e2e_case.wait_until(
            lambda: self.second.cli("conflicts", "restore", "private/a.pdf").returncode == 0,
            "the conflict is restored",
            self.deadline(60),
        )
        self.assertEqual("edited", (self.private / "a.pdf").read_text())
        self.assertEqual(DENY, (self.private / ".htaccess").read_text())

    def test_a_pattern_for_hidden_files_needs_its_exception(self):
        refused = self.first.cli("ignore", "add", ".*")
        self.assertIn("`+ .htaccess`", refused.stderr)
        (self.first.folder / ".synclineignore").write_text(".*\n")
        check = functools.partial(self.first.cli, "status", "--check")
        e2e_case.wait_until(lambda: "not safe" in check().stdout, "it warns", self.deadline(60))
        self.first.command("ignore", "add", "+ .htaccess")
        e2e_case.wait_until(lambda: check().returncode == 0, "it is content", self.deadline(60))


if __name__ == "__main__":
    e2e_case.main()
