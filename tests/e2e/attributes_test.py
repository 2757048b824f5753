"""Owners, ACLs, extended attributes, holes and links, judged by rsync and getfacl."""
import grp
import os
import pwd
import subprocess
from pathlib import Path

import e2e_case
import needs
from e2e_case import tree
from watching import configure

# A filter rule makes rsync compare system.* as well.
COMPARE = ["rsync", "-aAXOnic", "--delete", "--exclude=/.syncline/", "--filter=-x system.*"]

TREE = """
mkdir -p shared/inner closed plain
echo a > shared/inner/before-the-default
setfacl -m g:mail:rx,d:u:nobody:rwx,d:g:mail:r shared
echo b > shared/inherits
echo c > closed/private; chmod 600 closed/private; chown -R daemon:mail closed; chmod 2750 closed
echo d > granted; chmod 600 granted; setfacl -m u:www-data:rw,u:4321:r,g:adm:- granted
echo e > numbered; chown 4321:8765 numbered
echo f > read-only; chmod 444 read-only
: > empty; chown www-data: empty
ln -s granted link; chown -h nobody:adm link
echo head > sparse; truncate -s 24M sparse; echo middle >> sparse; truncate -s 32M sparse
truncate -s 200K small-hole
for i in $(seq 100); do echo $i > plain/$i; done; chown -R www-data: plain; chown www-data: .
"""


def shell(script, directory):
    return subprocess.check_output(["sh", "-ec", script], cwd=directory, text=True)


def rights(path):
    stat = path.lstat()
    return (
        pwd.getpwuid(stat.st_uid).pw_name,
        grp.getgrgid(stat.st_gid).gr_name,
        stat.st_mode & 0o777,
    )


class Attributes(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        needs.root()
        needs.program("setfacl")
        super().setUp()
        self.a, self.b = self.farm.nodes

    def wait_for(self, expected, find):
        def is_so():
            try:
                return find() == expected
            except (OSError, subprocess.CalledProcessError):  # a file is on its way
                return False

        try:
            e2e_case.wait_until(is_so, "", self.deadline(30), interval=0.1)
        except AssertionError:
            self.assertEqual(expected, find())

    def wait_like(self, source, *options):
        for node in self.farm.nodes:
            command = [*COMPARE, *options, f"{source}/", f"{node.folder}/"]
            self.wait_for("", lambda: subprocess.check_output(command, text=True))

    def spread(self, node, path):
        node.command("wait", path, "--nodes", "2")

    def restart(self, node, prefix=(), **settings):
        node.stop()
        configure(node, **settings)
        with open(node.log, "ab") as log:
            command = [*prefix, self.farm.binaries / "syncline", "run", "--home", node.home]
            node.process = node.host.popen(command, stdout=log, stderr=log)
        node.wait_ready(self.deadline(30))
        self.farm.wait_linked(self.deadline(30))

    def test_a_touch_on_a_server_that_is_behind_brings_nothing_back(self):
        shell("echo old | tee edited removed rewritten", self.a.folder)
        self.wait_equal(30)
        self.b.stop()
        shell("echo new | tee edited rewritten; rm removed", self.a.folder)
        self.a.command("wait", "rewritten", "--nodes", "1")
        self.a.stop()
        self.b.start()
        self.b.wait_ready(self.deadline(60))
        shell("touch edited removed; echo old > rewritten", self.b.folder)
        self.a.start()
        self.wait_equal(30)
        self.assertEqual(
            {"edited": tree.digest(b"new\n"), "rewritten": tree.digest(b"old\n")},
            tree.contents(self.a.folder),
        )

    def test_a_tree_written_by_rsync_is_equal_everywhere(self):
        source = self.farm.directory / "source"
        source.mkdir()
        shell(TREE, source)
        for path in ("read-only", "shared", "sparse"):
            os.setxattr(source / path, "user.origin", b"\0binary\xff" * 100)
        os.setxattr(source / "empty", "user.empty", b"")
        copy = ["rsync", "-aAXS", f"{source}/"]
        subprocess.run([*copy, self.a.folder], check=True)
        late = self.farm.new_node()
        late.join(self.a.invite())
        late.start()
        self.wait_like(source)
        for node in (self.b, late):
            for name in ("sparse", "small-hole"):
                self.assertLess((node.folder / name).stat().st_blocks * 512, 64 << 10)

        self.say("only attributes change, from another server")
        shell(
            "setfacl -b granted; setfacl -k shared; setfacl -m u:bin:r plain plain/1; "
            "chown -h bin:bin link closed numbered",
            source,
        )
        os.removexattr(source / "shared", "user.origin")
        os.setxattr(source / "read-only", "user.origin", b"new")
        subprocess.run([*copy, self.b.folder], check=True)
        self.wait_like(source)

        self.say("changes while the node is down; a copy and an edit keep their holes")
        self.a.stop()
        for folder in (source, self.a.folder):
            shell("setfacl -m d:u:bin:r closed; chgrp adm plain plain/2; cp -a sparse copy", folder)
        self.a.start()
        self.wait_like(source)
        shell("echo tail >> sparse", self.a.folder)
        self.spread(self.a, "sparse")
        self.wait_like(self.a.folder)
        for name in ("sparse", "copy"):
            self.assertLess((self.b.folder / name).stat().st_blocks * 512, 64 << 10)
        self.assertEqual([], self.a.conflicts())

    def test_chown_on_all_servers_at_once_reads_no_file_again(self):
        count, size = 600, 300_000
        shell(
            f"mkdir ../in; seq {count} | split -l 1 -a 4 - ../in/; truncate -s {size} ../in/*; "
            "mv ../in .",
            self.a.folder,
        )
        self.wait_like(self.a.folder)

        def read_bytes():
            return sum(
                int(Path(f"/proc/{node.process.pid}/io").read_text().split()[1])
                for node in self.farm.nodes
            )

        before = read_bytes()
        shell(f"chown -R daemon {self.a.folder}/in & chown -R daemon {self.b.folder}/in; wait", "/")
        for node in self.farm.nodes:  # the last changes that each server has heard of
            shell(f"touch in/end-{node.name}; chmod 640 in/aaaa", node.folder)
            self.spread(node, f"in/end-{node.name}")
        self.wait_equal()
        self.assertLess(read_bytes() - before, count * size / 10)

    def with_other_accounts(self):
        """A prefix for a command that knows no `mail`, and `daemon` by the number 4001."""
        needs.mounts()
        shell(
            "for f in passwd group; do "
            "sed '/^mail:/d; s/^daemon:x:1:/daemon:x:4001:/' /etc/$f > $f; done",
            self.farm.directory,
        )
        script = f"for f in passwd group; do mount --bind {self.farm.directory}/$f /etc/$f; done"
        return ["unshare", "--mount", "sh", "-ec", script + '; exec "$@"', "sh"]

    def test_owners_travel_by_name_and_an_unknown_one_is_not_fought_over(self):
        self.restart(self.b, prefix=self.with_other_accounts())
        shell("install -d -o www-data -g www-data ../d; mv ../d .", self.a.folder)
        self.spread(self.a, "d")
        shell(
            "install -o daemon -g daemon -m 640 /etc/passwd d/known; "
            "install -o mail -g mail -m 640 /etc/passwd d/unknown; cp -a d/unknown d/given",
            self.a.folder,
        )
        self.spread(self.a, "d/known")
        self.spread(self.a, "d/unknown")
        known = (self.b.folder / "d/known").stat()
        self.assertEqual((4001, 4001, 0o100640), (known.st_uid, known.st_gid, known.st_mode))
        self.assertEqual(("www-data", "www-data", 0o600), rights(self.b.folder / "d/unknown"))
        self.spread(self.a, "d/given")
        shell("mv d/given d/moved", self.b.folder)
        self.wait_for(("mail", "mail", 0o640), lambda: rights(self.a.folder / "d/moved"))
        shell("chown bin d/moved", self.b.folder)
        self.wait_for(("bin", "mail", 0o640), lambda: rights(self.a.folder / "d/moved"))

        self.b.kill9()
        self.b.start()  # now it knows the user, which is no reason to publish a chown either
        self.b.wait_ready(self.deadline(30))
        shell("echo edit >> d/unknown", self.b.folder)
        self.spread(self.b, "d/unknown")
        for node in self.farm.nodes:
            self.wait_for(("mail", "mail", 0o640), lambda: rights(node.folder / "d/unknown"))
        shell("mv d/unknown d/renamed", self.b.folder)
        self.wait_for(("mail", "mail", 0o640), lambda: rights(self.a.folder / "d/renamed"))
        shell("chown bin d/renamed", self.b.folder)
        self.wait_for(("bin", "mail", 0o640), lambda: rights(self.a.folder / "d/renamed"))

    def test_a_file_that_is_renamed_while_it_gets_its_owner_stays_closed(self):
        self.restart(self.b, prefix=self.with_other_accounts())
        numbers = range(100, 400)
        shell(
            "mkdir ../d; for i in $(seq 100 399); do echo $i > ../d/$i; done; chmod 640 ../d/*; "
            "chown mail: ../d/*; mv ../d .",
            self.a.folder,
        )
        self.wait_for(len(numbers), lambda: len(list((self.b.folder / "d").iterdir())))
        self.b.stop()
        self.b.start()
        e2e_case.wait_until(
            lambda: rights(self.b.folder / "d/100")[0] == "mail",
            "web2 begins to set owners",
            self.deadline(30),
            interval=0,
        )
        for number in reversed(numbers):
            (self.b.folder / f"d/{number}").rename(self.b.folder / f"d/{number}.jpg")
        # A rename that the node takes for a new file spreads the stand-in: see folders.md.
        allowed = {("mail", "mail", 0o640), ("root", "root", 0o600)}
        self.wait_for(
            set(),
            lambda: {rights(self.a.folder / f"d/{number}.jpg") for number in numbers} - allowed,
        )

    def test_owners_travel_by_number_on_request(self):
        self.restart(self.a, owners="number")
        self.restart(self.b, self.with_other_accounts(), owners="number")
        shell("install -o daemon -g mail -m 640 /etc/passwd file", self.a.folder)
        self.wait_like(self.a.folder)

    @e2e_case.own_folders
    def test_what_is_turned_off_is_neither_applied_nor_removed_elsewhere(self):
        self.restart(self.b, owners="off", acls=False, xattrs=False, holes=False)
        here, there = self.a.folder / "file", self.b.folder / "file"
        shell(
            "truncate -s 1M file; chmod 600 file; chown bin: file; setfacl -m u:mail:rw file",
            self.a.folder,
        )
        os.setxattr(here, "user.kept", b"1")
        acl = shell("getfacl file", self.a.folder)
        self.spread(self.a, "file")
        self.assertEqual(("root", "root", 0o600), rights(there))  # not the mask's 660
        self.assertEqual([], os.listxattr(there))
        self.assertGreaterEqual(there.stat().st_blocks * 512, 1 << 20)
        shell("echo edit > file", self.b.folder)
        self.spread(self.b, "file")
        self.assertEqual(
            ("edit\n", acl, b"1"),
            (
                here.read_text(),
                shell("getfacl file", self.a.folder),
                os.getxattr(here, "user.kept"),
            ),
        )

    def test_a_copy_made_by_root_takes_the_owners_of_the_cluster(self):
        shell("mkdir d; echo x > d/file; chown -R www-data: d", self.a.folder)
        self.wait_like(self.a.folder)
        late = self.farm.new_node()
        subprocess.run(["rsync", "-rtp", self.a.folder / "d", late.folder], check=True)
        late.join(self.a.invite())
        late.start()
        self.wait_like(self.a.folder)
        self.assertEqual(["www-data"] * 2, [rights(late.folder / p)[0] for p in ("d", "d/file")])
        self.assertEqual([], self.a.conflicts())

    def test_all_names_of_a_file_follow_a_change(self):
        for script in (
            "mkdir d; echo x > a; ln a d/a; : > empty; ln empty d/empty; echo y > b",
            "echo more >> a; echo first > empty",
            "chown bin d/a; setfacl -m u:mail:r d/empty",
            "ln b d/b; echo through the new name >> d/b",
        ):
            shell(script, self.a.folder)
            self.wait_like(self.a.folder)

    def test_safe_links(self):
        self.restart(self.b, safe_links=True)
        shell("mkdir d; ln -s ../file d/inside; ln -s ../../etc d/outside", self.a.folder)
        shell("ln -s /etc/passwd local", self.b.folder)
        self.a.command("wait", "d/inside", "--strict")
        self.assert_refused(self.a.cli("wait", "d/outside"), 1, "never be replicated", self.b.name)
        self.assertEqual(409, self.a.http("/v1/wait", {"path": "d/outside"})[0])
        for node in self.farm.nodes:
            self.wait_for(
                True,
                lambda: all(
                    words in node.cli("status").stdout
                    for words in ("d/outside", "local", "points outside the folder")
                ),
            )
        self.assertEqual(["inside"], os.listdir(self.b.folder / "d"))
        self.assertFalse((self.a.folder / "local").is_symlink())
        self.assertTrue(self.b.ready())
        (self.a.folder / "d/outside").unlink()
        (self.b.folder / "local").unlink()
        self.wait_for(False, lambda: "points outside" in self.b.cli("status").stdout)


class Split(e2e_case.ClusterTest):
    nodes = 2
    links_can_be_cut = True

    def test_uploads_on_the_other_side_open_no_directory(self):
        needs.root()
        needs.program("setfacl")
        a, b = self.farm.nodes
        close = "chown daemon:mail $d; chmod 2750 $d; setfacl -m u:bin:rx,d:o:- $d"
        shell(f"mkdir closed removed renamed; for d in removed renamed; do {close}; done", a.folder)
        self.wait_equal()
        wanted = shell("getfacl renamed | tail -n +2", a.folder)

        def change(node, script, *paths):
            shell(script, node.folder)
            for path in paths:
                node.command("wait", path, "--nodes", "1")

        self.farm.isolate(a)
        change(b, "echo secret > removed/file", "removed/file")
        change(a, f"rmdir removed; mv renamed other; d=closed; {close}", "other", "closed")
        change(b, "echo secret | tee closed/file renamed/file", "closed/file", "renamed/file")
        self.farm.reunite(a)
        names = ("closed", "removed", "renamed")
        self.wait_equal(also=lambda: all((a.folder / name / "file").exists() for name in names))
        for name in names:
            self.assertEqual(wanted, shell(f"getfacl {name} | tail -n +2", a.folder), name)


class BootScripts(e2e_case.ClusterTest):
    """Boot scripts and Kubernetes' fsGroup change every owner and mode at each start."""

    links_can_be_cut = True
    FIX = "chown -R www-data: *; chmod -R g+w *"

    def setUp(self):
        needs.root()
        super().setUp()
        self.a, self.b, self.c = self.farm.nodes
        shell(
            "umask 022; mkdir -p gone/empty old/inner; "
            "for f in deleted edited secret kept gone/f old/inner/f; do echo old > $f; done",
            self.a.folder,
        )
        self.wait_equal()

    def work(self):
        shell("rm -r deleted gone; mv old new; chmod 600 secret; echo new > edited", self.a.folder)
        e2e_case.wait_until(
            lambda: tree.snapshot(self.a.folder) == tree.snapshot(self.b.folder),
            "the work has spread",
            self.deadline(30),
        )

    def expect_the_work(self, edited_mode):
        modes = {"edited": edited_mode, "secret": 0o620, "kept": 0o664}
        self.wait_equal(
            also=lambda: all(
                rights(self.a.folder / name)[2] == mode for name, mode in modes.items()
            )
        )
        for node in self.farm.nodes:
            self.assertEqual(
                ["edited", "kept", "new", "new/inner", "new/inner/f", "secret"],
                sorted(tree.snapshot(node.folder)),
            )
            self.assertEqual("new\n", (node.folder / "edited").read_text())
            self.assertEqual("www-data", rights(node.folder / "kept")[0])
            self.assertEqual([], node.conflicts())

    def test_a_server_that_was_down_undoes_nothing(self):
        self.c.stop()
        self.work()
        shell(self.FIX, self.c.folder)
        self.c.start()
        self.expect_the_work(0o644)

    def test_a_server_that_was_cut_off_undoes_nothing_and_closes_an_edit(self):
        self.farm.isolate(self.c)
        self.work()
        shell(f"{self.FIX}; chmod 600 edited", self.c.folder)
        for path in tree.snapshot(self.c.folder):
            self.c.command("wait", path, "--nodes", "1")
        self.farm.reunite(self.c)
        self.expect_the_work(0o600)

    def test_all_servers_at_once_cause_no_conflict(self):
        shell(
            "umask 022; for d in $(seq 10); do mkdir $d; for f in $(seq 30); do echo $f > $d/$f; "
            "done; done",
            self.a.folder,
        )
        self.wait_equal()
        scripts = [subprocess.Popen(["sh", "-ec", self.FIX], cwd=n.folder) for n in self.farm.nodes]
        self.assertEqual([0, 0, 0], [script.wait() for script in scripts])
        paths = [
            node.folder / path for node in self.farm.nodes for path in tree.snapshot(node.folder)
        ]
        for node in self.farm.nodes:
            for path in ("10/30", "secret", "old"):
                node.command("wait", path, "--nodes", "3")
        self.wait_equal()
        self.assertEqual(
            {("www-data", "www-data", 0o664), ("www-data", "www-data", 0o775)},
            set(map(rights, paths)),
        )
        self.assertEqual([[], [], []], [node.conflicts() for node in self.farm.nodes])


if __name__ == "__main__":
    e2e_case.main()
