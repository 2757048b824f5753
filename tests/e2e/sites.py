"""Two servers whose folder lies in a site's directories, to test who may choose a folder."""
import os
import subprocess

import e2e_case
import needs
from farm import tree

AS_SITE = ["setpriv", "--reuid=www-data", "--regid=www-data", "--clear-groups"]
WORDPRESS = "mkdir www; install -d -o www-data -g www-data www/wp-content www/wp-content/uploads"
UPLOADS = "www/wp-content/uploads"


class SiteTest(e2e_case.ClusterTest):
    """Scripts run in `self.top`, which stands for web2's "/". web1 has the same layout."""

    nodes = 0
    many_files = True  # a set-up syncs the disk

    def setUp(self):
        needs.root()
        super().setUp()
        self.one, self.two = self.farm.new_node(), self.farm.new_node()
        self.top = self.two.folder.parent

    def lay_out(self, layout, path):
        for node in (self.one, self.two):
            top = node.folder.parent
            node.folder.rmdir()
            self.root(layout, top)
            node.folder = top / path

    def begin(self, layout=WORDPRESS, path=UPLOADS, fill="true"):
        self.lay_out(layout, path)
        self.site(
            f"mkdir 2026; for i in 1 2 3; do echo $i >2026/$i.jpg; done; {fill}", self.one.folder
        )
        self.one.found()
        self.one.start()
        self.one.wait_ready(self.deadline(30))
        self.two.join(self.one.invite())
        self.two.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()

    def root(self, script, directory=None, prefix=()):
        return subprocess.run(
            [*prefix, "sh", "-ec", script],
            cwd=directory or self.top,
            check=True,
            text=True,
            stdout=subprocess.PIPE,
            env=os.environ | {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
        ).stdout

    def site(self, script, directory=None):
        return self.root(script, directory, AS_SITE)

    def site_can_read(self, path):
        return subprocess.run([*AS_SITE, "cat", path], capture_output=True).returncode == 0

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(40))

    def wait_for_status(self, *words, node=None):
        """Returns the output of `status` once it has all these words, however it is wrapped."""

        def said():
            return " ".join((node or self.two).cli("status").stdout.split())

        return self.until(
            lambda: all(word in (text := said()) for word in words) and said(),
            lambda: f"status says {words}: {said()}",
        )

    def restart(self, meanwhile="true"):
        self.two.stop()
        self.root(meanwhile)
        self.two.start()
        self.two.wait_answering()

    def configure_path(self, path):
        """Call it while web2 is stopped."""
        config = self.two.home / "config.toml"
        config.write_text(config.read_text().replace(f'"{self.two.folder}"', f'"{path}"'))
        self.two.folder = path

    def assert_syncs(self, writer=None):
        """Both servers are ready, take an upload from each other, and have nothing to report."""
        name = f"{self.random.random()}.jpg"
        self.two.wait_ready(self.deadline(40))
        for node in (self.one, self.two):
            (writer or self.site)(f"echo new >{node.name}-{name}", node.folder)
        self.until(
            lambda: tree.contents(self.one.folder) == tree.contents(self.two.folder),
            "the files are equal",
        )
        self.assertLessEqual(
            {f"web1-{name}", f"web2-{name}", "2026/1.jpg"}, tree.contents(self.two.folder).keys()
        )
        self.until(lambda: not self.two.status()["problems"], lambda: self.two.status()["problems"])
