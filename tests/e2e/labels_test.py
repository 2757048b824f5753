"""What arrives gets the SELinux label of its directory.

Root can set labels on a system without SELinux. tests/deploy/selinux_enforcing.py has a policy.
"""
import os
import re
import subprocess
import unittest

import e2e_case
import needs

LABEL = "security.selinux"
READ_ONLY = b"system_u:object_r:httpd_sys_content_t:s0\0"
WRITABLE = b"system_u:object_r:httpd_sys_rw_content_t:s0\0"


def label(path):
    has_one = LABEL in os.listxattr(path, follow_symlinks=False)
    return os.getxattr(path, LABEL, follow_symlinks=False) if has_one else None


class Pair(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        needs.that(not os.path.exists("/sys/fs/selinux/enforce"), "a system without SELinux")
        super().setUp()
        self.writer, self.node = self.farm.nodes[0], self.farm.new_node()

    def join(self):
        self.node.join(self.writer.invite())
        self.node.start()
        self.farm.wait_linked(self.deadline(30))

    def change(self, script):
        subprocess.run(["sh", "-ec", script], cwd=self.writer.folder, check=True)
        self.wait_equal()


class MixedLabels(Pair):
    """As with WordPress, the top of the folder is read-only, and a subdirectory is writable."""

    def setUp(self):
        needs.root()
        super().setUp()
        os.setxattr(self.node.folder, LABEL, READ_ONLY)
        self.join()
        self.change("mkdir open")
        os.setxattr(self.node.folder / "open", LABEL, WRITABLE)

    def assert_labels(self):
        top = self.node.folder
        found = {path: label(path) for path in top.rglob("*") if ".syncline" not in path.parts}
        wanted = {
            path: WRITABLE if path.is_relative_to(top / "open") else READ_ONLY for path in found
        }
        self.assertEqual(wanted, found)

    def test_new_and_changed_entries(self):
        for script in (
            "echo 1 >small; head -c 3M /dev/urandom >large; ln -s small link; mkdir -p a/b kind",
            "echo 2 >small; echo 2 >>large; cp large a/b/copy; ln -sfn a link; rmdir kind; : >kind",
        ):
            self.change(f"{script}; cd open; {script}")
            self.assert_labels()

    def test_renames_between_the_labels(self):
        self.change("mkdir -p in/a open/out/a")
        self.change("for file in f in/a/f open/g open/out/a/f; do echo $file >$file; done")
        self.change("mv f in open; mv open/g open/out .")
        self.assert_labels()

    def test_a_restored_file(self):
        self.change("echo precious >open/file")
        self.change("rm open/file")
        self.node.command("restore", self.node.folder / "open/file")
        self.wait_equal(also=(self.node.folder / "open/file").exists)
        self.assert_labels()

    def test_the_marker_which_the_site_s_backup_reads(self):
        marker = self.node.folder / ".syncline/folder"
        self.assertEqual([READ_ONLY, READ_ONLY], [label(marker.parent), label(marker)])


class NoLabels(Pair):
    def test_no_system_call_asks_for_a_label(self):
        needs.program("strace")
        self.join()
        calls = self.farm.directory / "calls"
        command = ["strace", "-f", "-o", calls, "-p", str(self.node.process.pid)]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as tracer:
            try:
                needs.that("attached" in tracer.stderr.readline(), "the right to trace a process")
                self.change("mkdir -p a/b; echo 1 >a/b/file; ln -s b a/link")
                self.change("echo 2 >a/b/file")
                self.change("mv a c")
            finally:
                tracer.terminate()
        self.assertIn("renameat2", calls.read_text())
        self.assertEqual([], [line for line in calls.read_text().splitlines() if LABEL in line])


class Unit(unittest.TestCase):
    def test_it_hides_no_path_on_which_red_hat_s_policy_forbids_a_mount(self):
        """The service would end with 226/NAMESPACE. Debian's policy does not show that."""
        unit = (e2e_case.ROOT / "scripts/packaging/synclined.service").read_text()
        hidden = " ".join(re.findall(r"^InaccessiblePaths=(.*)", unit, re.MULTILINE))
        self.assertIn("/etc/ssh", hidden)
        self.assertNotRegex(hidden, r"/etc/g?shadow|/etc/krb5\.keytab|/run/docker\.sock")


if __name__ == "__main__":
    e2e_case.main()
