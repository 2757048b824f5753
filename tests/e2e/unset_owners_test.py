"""A node cannot set an owner or a group: every server says so, and the node sets it once it can."""
import os
import shutil
import subprocess

import e2e_case
import needs

AS_NOBODY = [
    "setpriv",
    "--reuid=nobody",
    "--regid=nogroup",
    "--groups=www-data",
    "--pdeathsig=KILL",
]


def as_site(script, directory):
    return (
        subprocess.run(
            ["sh", "-ec", script],
            cwd=directory,
            user="www-data",
            group="www-data",
            extra_groups=[],
            umask=0o022,
            capture_output=True,
        ).returncode
        == 0
    )


@e2e_case.own_folders
class UnsetOwners(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        needs.root()
        super().setUp()
        self.a, self.b = self.farm.nodes
        self.programs = self.farm.directory / "bin"  # the build may be closed to other users
        self.programs.mkdir()
        for name in ("syncline", "synclined"):
            shutil.copy(self.farm.binaries / name, self.programs)

    def restart(self, node, prefix=(), user="root"):
        node.stop()
        subprocess.run(
            [
                "chown",
                "-R",
                user,
                node.home,
                *node.folder.parent.glob("*/.syncline*"),
                *node.folder.parent.glob(".syncline*"),
            ],
            check=True,
        )
        with open(node.log, "ab") as log:
            node.process = node.host.popen(
                [*prefix, self.programs / "syncline", "run", "--home", node.home],
                stdout=log,
                stderr=log,
            )
        node.wait_ready(self.deadline(30))

    def wait_told(self, words):
        """Every status names a problem with these words, or with None no problem."""
        for node in self.farm.nodes:

            def is_so():
                text = node.cli("status").stdout
                return (
                    words in text
                    if words
                    else "2 of 2 servers ready" in text and "problem" not in text
                )

            e2e_case.wait_until(is_so, lambda: node.cli("status").stdout, self.deadline(20))

    def assert_fixed(self, paths):
        def owners():
            return {(node.folder / path).owner() for node in self.farm.nodes for path in paths}

        e2e_case.wait_until(
            lambda: owners() == {"www-data"}, lambda: f"owners: {owners()}", self.deadline(30)
        )
        self.wait_told(None)
        self.assertTrue(as_site("echo b > 2026/05/b.jpg", self.b.folder))
        self.wait_equal(30)
        self.assertEqual([], self.a.conflicts())

    def test_a_node_without_root(self):
        for node in self.farm.nodes:
            shutil.chown(node.folder, "nobody", "www-data")
            node.folder.chmod(0o2775)
            self.restart(node, AS_NOBODY, "nobody")
        self.assertTrue(
            as_site(
                "mkdir -p 2026/05; mkdir -m 777 open; cd 2026/05; touch $(seq 1100)", self.a.folder
            )
        )
        self.wait_equal(30)
        told = (
            "! on web2: 2026: www-data cannot write to this directory and 1 more: "
            "Syncline cannot set owners"
        )
        self.wait_told(told)
        self.restart(self.b, AS_NOBODY, "nobody")
        self.wait_told(told)
        self.assertFalse(as_site("echo b > 2026/05/b.jpg", self.b.folder))
        for node in self.farm.nodes:
            self.restart(node)
        self.assert_fixed(["2026", "2026/05", "open", "2026/05/1", "2026/05/999"])

    def test_a_user_that_is_created_later(self):
        needs.mounts()
        passwd = self.farm.directory / "passwd"
        with open("/etc/passwd") as lines:
            passwd.write_text("".join(line for line in lines if not line.startswith("www-data:")))
        self.restart(
            self.b,
            [
                "unshare",
                "--mount",
                "sh",
                "-ec",
                f'mount --bind {passwd} /etc/passwd; exec "$@"',
                "sh",
            ],
        )
        subprocess.run(
            "mkdir -p ../2026/05; echo a > ../2026/05/a.jpg; chown -R www-data: ../2026; "
            "mv ../2026 .",
            shell=True,
            cwd=self.a.folder,
            check=True,
        )
        self.wait_told(
            "www-data cannot write to this directory and 1 more: that user does not exist"
        )
        (self.a.folder / ".synclineignore").write_text("/2026/\n")
        self.wait_told(None)
        (self.a.folder / ".synclineignore").write_text("/cache/\n")
        self.wait_told(
            "www-data cannot write to this directory and 1 more: that user does not exist"
        )
        shutil.copyfile("/etc/passwd", passwd)
        self.assert_fixed(["2026", "2026/05", "2026/05/a.jpg"])

    def restart_with_groups(self):
        """Gives web2 a list of groups of its own, at first without www-data."""
        needs.mounts()
        self.groups = self.farm.directory / "group"
        self.forget_group()
        self.restart(
            self.b,
            [
                "unshare",
                "--mount",
                "sh",
                "-ec",
                f'mount --bind {self.groups} /etc/group; exec "$@"',
                "sh",
            ],
        )

    def forget_group(self):
        with open("/etc/group") as lines:
            self.groups.write_text(
                "".join(line for line in lines if not line.startswith("www-data:"))
            )

    def move_in(self, script):
        """Runs the script in an empty directory, and moves its files into web1's folder."""
        subprocess.run(
            f"mkdir ../draft; cd ../draft; {script}; mv * {self.a.folder}; rmdir ../draft",
            shell=True,
            cwd=self.a.folder,
            check=True,
        )
        self.a.command("wait", self.a.folder, "--timeout", "50s")

    def assert_repaired(self, paths):
        def rights(node):
            found = [(node.folder / path).lstat() for path in paths]
            acls = [
                os.getxattr(node.folder / path, name)
                for path in paths
                for name in os.listxattr(node.folder / path, follow_symlinks=False)
            ]
            return [(each.st_gid, oct(each.st_mode)) for each in found], acls

        before = rights(self.a)
        shutil.copyfile("/etc/group", self.groups)
        e2e_case.wait_until(
            lambda: rights(self.b) == before,
            lambda: f"{rights(self.b)} is {before}",
            self.deadline(30),
        )
        self.wait_told(None)
        self.b.command("verify")
        self.assertEqual(before, rights(self.a))
        self.assertEqual([], self.a.conflicts())

    def test_a_group_that_is_known_late(self):
        self.restart_with_groups()
        self.move_in("touch public; ln -s public link; chgrp -h www-data public link")
        self.b.command("verify")
        self.wait_told(None)
        self.move_in("mkdir -m 2770 d; touch d/a; chmod 640 d/a; chgrp -R www-data d")
        told = "! on web2: d: the group www-data lacks its rights to this path and 1 more"
        self.wait_told(told)
        self.assertEqual(0o600, (self.b.folder / "d/a").stat().st_mode & 0o777)
        self.restart_with_groups()
        self.wait_told(told)
        done = self.b.cli("verify")
        self.assertEqual(1, done.returncode)
        self.assertIn("the group www-data lacks its rights", done.stdout)
        self.assert_repaired(["public", "link", "d", "d/a"])

    def test_roots_directory_whose_group_is_known_late(self):
        """Without its group, the directory must not count as a private one of root's."""
        for node in self.farm.nodes:
            shutil.chown(node.folder, "backup", "backup")
        self.restart_with_groups()
        self.move_in("mkdir -m 2770 d d/e; touch d/e/a; chgrp -R www-data d")
        self.wait_told("! on web2: d: the group www-data lacks its rights")
        self.assertTrue((self.b.folder / "d/e/a").exists())
        read = subprocess.run(
            ["cat", "d/e/a"],
            cwd=self.b.folder,
            user="backup",
            group="backup",
            extra_groups=[],
            capture_output=True,
        )
        self.assertNotEqual(0, read.returncode)
        self.restart_with_groups()
        self.assert_repaired(["d", "d/e", "d/e/a"])

    def test_the_sites_private_directory_in_roots_folder_without_owners(self):
        self.a.command("config", "set", "owners", "off")
        for node in self.farm.nodes:
            shutil.chown(node.folder, group="www-data")
            node.folder.chmod(0o775)
            e2e_case.wait_until(
                lambda: "new attributes are in force" in node.log.read_text(),
                "the setting applies",
                self.deadline(30),
            )
        self.move_in("mkdir -m 700 d; touch d/a; chown -R www-data: d")
        self.assertEqual("www-data", (self.b.folder / "d/a").group())
        (self.a.folder / "d").chmod(0o770)
        e2e_case.wait_until(
            lambda: as_site("touch d/b", self.b.folder), "the group may write", self.deadline(30)
        )

    def test_a_group_that_files_get_from_their_directory_during_an_outage(self):
        for node in self.farm.nodes:
            shutil.chown(node.folder, group="www-data")
        self.restart_with_groups()
        shutil.copyfile("/etc/group", self.groups)
        self.move_in("touch before; chmod 640 before; chgrp www-data before")
        e2e_case.wait_until(
            lambda: (self.b.folder / "before").stat().st_mode & 0o777 == 0o640,
            "the group is known",
            self.deadline(30),
        )
        self.forget_group()
        names = []

        def arrives_closed():  # the node remembers the group for some seconds
            names.append(f"during{len(names)}")
            self.move_in(f"touch {names[-1]}; chmod 640 *; chgrp www-data *")
            return (self.b.folder / names[-1]).stat().st_mode & 0o777 == 0o600

        e2e_case.wait_until(
            arrives_closed,
            "a file arrives without its group's rights",
            self.deadline(30),
            interval=1,
        )
        self.wait_told(f"{names[-1]}: the group www-data lacks its rights to this path, because")
        self.assert_repaired(["before", *names])

    def test_a_group_in_an_acl_that_is_known_late(self):
        needs.program("setfacl")
        self.restart_with_groups()
        self.move_in(
            "mkdir d; touch a; chmod 600 a; setfacl -m g:www-data:r a; setfacl -dm g:www-data:rwx d"
        )
        self.wait_told("a: the group www-data lacks its rights to this path and 1 more")
        self.assert_repaired(["a", "d"])


if __name__ == "__main__":
    e2e_case.main()
