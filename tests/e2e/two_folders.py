"""Two servers with the folders `uploads` and `my media`, on which printed commands are pasted."""
import os
import re
import subprocess

from watching import WatchingTest

MEDIA = "my media"


def media(node):
    return node.folder.with_name(MEDIA)


class TwoFoldersTest(WatchingTest):
    def setUp(self):
        super().setUp()
        self.web1, self.web2 = self.farm.nodes
        for node in self.farm.nodes:
            media(node).mkdir()
            node.command("folder", "add", media(node))
        self.settle()

    def settle(self):
        for node in self.farm.nodes:
            self.until(lambda: node.cli("wait").returncode == 0, f"{node.name} has all files")

    def put(self, files):
        """Replaces the contents of these files, by their paths, and waits until web2 has them."""
        for path, content in files.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            draft = self.farm.directory / "draft"
            draft.write_bytes(content)
            draft.rename(path)
        self.settle()

    def paste(self, node, command):
        """Runs a printed command in a shell, and returns its output."""
        path = f"{self.farm.binaries}:{os.environ['PATH']}"
        variables = os.environ | {"SYNCLINE_HOME": str(node.home), "PATH": path}
        done = subprocess.run(command, shell=True, env=variables, capture_output=True, text=True)
        self.assertEqual(0, done.returncode, f"{command}: {done.stderr}")
        return done.stdout

    def paste_advice(self, node, output):
        return self.paste(node, re.search(r"run: (syncline .*)", output)[1])
