"""The manual's line installs the barrier for one pool of a real PHP-FPM, and for no other."""
import glob
import os
import re
import subprocess

import e2e_case
import needs
from farm.web_server import program

POOL = "[{name}]\nlisten = {top}/{name}.sock\npm = static\npm.max_children = 1\n"


class Pool(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        self.php_fpm = glob.glob("/usr/sbin/php-fpm*")
        needs.that(self.php_fpm, "php-fpm")
        needs.program("cgi-fcgi")
        super().setUp()
        self.top = self.farm.directory

    def start_php(self, line_of_gallery):
        config = self.top / "php-fpm.conf"
        config.write_text(
            f"[global]\nerror_log = {self.top}/php.log\n"
            + POOL.format(name="gallery", top=self.top)
            + f"{line_of_gallery}\n"
            + POOL.format(name="forum", top=self.top)
        )
        as_root = ["--allow-to-run-as-root"] if os.geteuid() == 0 else []
        php = subprocess.Popen([self.php_fpm[0], "-n", "-F", "-y", config, *as_root])
        self.addCleanup(php.wait)
        self.addCleanup(php.terminate)
        e2e_case.wait_until((self.top / "forum.sock").exists, "PHP listens", self.deadline(30))

    def upload(self, pool):
        request = {
            "REQUEST_METHOD": "PUT",
            "CONTENT_TYPE": "image/png",
            "REMOTE_ADDR": "192.0.2.1",
            "SCRIPT_FILENAME": self.top / "index.php",
        }
        client = [program("cgi-fcgi"), "-bind", "-connect", self.top / f"{pool}.sock"]
        answer = subprocess.check_output(client, env=request, input="", text=True)
        return answer.partition("\n\n")[2].strip()

    def test_only_the_pool_with_the_line_asks_and_refuses(self):
        (node,) = self.farm.nodes
        barrier = self.top / "barrier.php"
        barrier.write_text(node.command("lb", "nginx", "--barrier", "--part=php"))
        (self.top / "index.php").write_text("stored")
        manual = (e2e_case.ROOT / "cli/manual/barrier.md").read_text()
        line = re.search(r"(?m)^php_value\[auto_prepend_file\].*", manual)[0]
        self.assertIn(line, barrier.read_text())
        self.start_php(line.replace("/etc/syncline/barrier.php", str(barrier)))

        self.assertEqual("stored", self.upload("forum"))
        self.assertEqual(0, node.status()["barriers"]["current"])
        self.assertEqual("stored", self.upload("gallery"))
        self.assertEqual(1, node.status()["barriers"]["current"])
        node.stop()
        self.assertEqual("Service Unavailable", self.upload("gallery"))
        self.assertEqual("stored", self.upload("forum"))


if __name__ == "__main__":
    e2e_case.main()
