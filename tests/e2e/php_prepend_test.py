"""The barrier shares PHP's auto_prepend_file with other software, and can be removed again. The
test follows the manual and the packages' advice with a real PHP.
"""
import re
import subprocess

import e2e_case
from farm.web_server import program
from lb_farm import ScriptedNode


class Prepend(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.top, self.node = self.farm.directory / "machine", ScriptedNode()
        self.addCleanup(self.node.stop)
        hook = self.farm.nodes[0].command(
            "lb", "nginx", "--barrier", "--part=php", f"--http-port={self.node.server_port}"
        )
        self.write("etc/syncline/barrier.php", hook)
        self.write("www/index.php", "page")
        self.ini = self.write(
            "etc/php/8.2/fpm/conf.d/syncline.ini", "auto_prepend_file = /etc/syncline/barrier.php\n"
        )

    def write(self, name, text):
        """Writes a file below `top`, and moves the system's paths in its text there too."""
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(re.sub(r"(?<!\w)/(etc|var|srv|usr|opt)/", rf"{self.top}\g<0>", text))
        return path

    def upload(self):
        """Returns the body of the answer, and whether PHP has asked the node."""
        self.node.asked.clear()
        request = {
            "REQUEST_METHOD": "PUT",
            "CONTENT_TYPE": "image/png",
            "REDIRECT_STATUS": "200",
            "DOCUMENT_ROOT": self.top / "www",
            "SCRIPT_FILENAME": self.top / "www/index.php",
            "PHP_INI_SCAN_DIR": self.ini.parent,
            "TMPDIR": self.top,
        }
        done = subprocess.run(
            [program("php-cgi")], env=request, input="", capture_output=True, text=True
        )
        return done.stdout.partition("\n\n")[2], bool(self.node.asked)

    def test_a_firewall_plugin_and_the_barrier_both_run(self):
        self.assertEqual(("page", True), self.upload())
        firewall = self.write("www/firewall.php", "<?php echo 'checked ';")
        (self.top / "www/.user.ini").write_text(f"auto_prepend_file = '{firewall}'\n")
        self.assertEqual(("checked page", False), self.upload())
        lines = re.search(
            r"(?s)```php\n(.*?)```", (e2e_case.ROOT / "cli/manual/barrier.md").read_text()
        )[1]
        self.write("www/firewall.php", f"<?php\n{lines}echo 'checked ';")
        self.assertEqual(("checked page", True), self.upload())
        (self.top / "etc/syncline/barrier.php").unlink()
        self.assertEqual(("checked page", False), self.upload())

    def test_the_commands_after_a_removal_leave_php_working(self):
        self.write("www/.user.ini", "auto_prepend_file = /etc/syncline/barrier.php\n")
        self.write(
            "etc/php-fpm.d/shop.conf", "php_admin_value[open_basedir] = /etc/syncline:/srv/shop\n"
        )
        other = self.write("etc/syncline/barrier.lua", "")
        functions = self.write(
            "functions.sh", (e2e_case.ROOT / "scripts/packaging/scriptlets.sh").read_text()
        )
        advice = subprocess.check_output(
            ["sh", "-ec", f". {functions}; say_what_stays ''"], text=True
        )
        self.assertIn(f"{self.ini}:1:", advice)
        self.assertNotIn("open_basedir", advice)
        for command in re.findall(rf"(?m)^ +((?:rm -r|truncate -s 0) '?{self.top}/.*)$", advice):
            subprocess.run(command, shell=True, check=True)
        self.assertEqual(("page", False), self.upload())
        self.assertFalse(other.exists())


if __name__ == "__main__":
    e2e_case.main()
