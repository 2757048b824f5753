"""Brings about each case of cli/manual/recovery.md, and types what the page says."""
import datetime
import os
import pathlib
import re
import subprocess
import unittest.mock

import e2e_case
import needs
from farm import manual, tree

DAY = 86400
LOOKS = ("syncline status", "syncline conflicts", "journalctl")  # repeated until they show the text


def steps(heading):
    return manual.steps("cli/manual/recovery.md", heading)


def now():
    return datetime.datetime.now(datetime.timezone.utc)


class BadDay(e2e_case.ClusterTest):
    nodes = 0
    many_files = True

    def begin(self, servers=3):
        """Forms a cluster with 50 files. `self.expected` follows what it should hold."""
        self.expected, self.words = {}, {}
        first = self.farm.form(servers)[0]
        for name in ("prices.txt", *(f"{i % 3}/{i}.jpg" for i in range(49))):
            self.write(first, name, self.random.randbytes(2000))
        self.wait_equal()
        self.words["10:42"] = now().isoformat(timespec="milliseconds")
        first.command("wait", "prices.txt")
        return self.farm.nodes

    def write(self, node, name, data):
        (node.folder / name).parent.mkdir(exist_ok=True)
        (node.folder / name).write_bytes(data)
        self.expected[name] = tree.digest(data)

    def delete(self, node, name):
        (node.folder / name).unlink()
        del self.expected[name]

    def type(self, node, command):
        """Runs a command of the page with this node's paths, and stands in for systemd."""
        if command.startswith("journalctl"):
            return self.as_on_the_page(node.log.read_text())
        if command == "systemctl stop synclined":
            node.stop()
            return ""
        if command == "systemctl start synclined":
            node.start()
            node.wait_ready(self.deadline(30))
            return ""
        paths = {"/srv/uploads": str(node.folder), "/var/lib/syncline": str(node.home)}
        for shown, real in {**paths, **self.words}.items():
            command = command.replace(shown, real)
        if joins := command.startswith("syncline join"):
            command = " ".join([command, *node._addresses()])
        done = node.host.run(
            ["bash", "-c", command],
            self.deadline(60),
            input="",
            env={"PATH": f"{self.farm.binaries}:{os.environ['PATH']}", "SYNCLINE_HOME": node.home},
        )
        if not command.startswith(LOOKS):
            self.assertEqual(0, done.returncode, f"{command}: {done.stdout}{done.stderr}")
        if token := manual.REAL_TOKEN.search(done.stdout):
            self.words[manual.TOKEN] = token[0]
        if joins and "--dry-run" not in command:
            node.start()
        return self.as_on_the_page(done.stdout)

    def as_on_the_page(self, output):
        """Gives the nodes in the output the paths and addresses that they have in the manual."""
        for node in self.farm.nodes:
            output = output.replace(str(node.folder), "/srv/uploads")
            output = output.replace(str(node.home), "/var/lib/syncline")
            its_row = rf"(?m)^({node.name} .*)127\.0\.0\.1"
            output = re.sub(its_row, rf"\g<1>10.0.0.{node.number}", output)
        return output

    def follow(self, page_steps):
        for name, command, lines in page_steps:
            (node,) = (node for node in self.farm.nodes if node.name == name)
            if command.startswith(LOOKS):
                e2e_case.wait_until(
                    lambda: manual.shows(self.type(node, command), lines),
                    lambda: f"{lines} in {self.type(node, command)}",
                    self.deadline(30),
                )
            else:
                output = self.type(node, command)
                self.assertTrue(manual.shows(output, lines), f"{command}: {output}")

    def assert_all_is_well(self, conflicts=()):
        self.farm.wait_linked(self.deadline(60))
        first = self.farm.nodes[0]
        self.wait_equal(also=lambda: tree.contents(first.folder) == self.expected)
        e2e_case.wait_until(
            lambda: {c["path"] for c in first.conflicts()} == set(conflicts),
            lambda: f"conflicts at {conflicts}: {first.conflicts()}",
            self.deadline(20),
        )


class Mistakes(BadDay):
    def test_deleted_folder(self):
        web1, _, web3 = self.begin()
        self.type(web1, "rm -rf /srv/uploads/*")
        self.write(web3, "since.jpg", b"stays")
        self.wait_equal()
        self.follow(steps("The folder was deleted"))
        self.assert_all_is_well()

    def test_encrypted_uploads(self):
        web1, _, web3 = self.begin()
        for i, name in enumerate(self.expected):
            if i % 2:
                (web1.folder / name).unlink()
                name += ".locked"
            (web1.folder / name).write_bytes(self.random.randbytes(2016))
        self.write(web3, "honest.jpg", b"comes back")
        self.wait_equal()
        self.follow(steps("The uploads were encrypted"))
        self.assert_all_is_well()

    def test_two_clusters(self):
        self.begin(2)
        web3 = self.farm.new_node()
        self.write(web3, "lonely.jpg", b"mine")
        web3.found()
        self.type(web3, "systemctl start synclined")
        self.follow(steps("There are two clusters by mistake"))
        self.assert_all_is_well()

    def test_lost_keys(self):
        web1, _, web3 = self.begin()
        web3.kill9()
        (web3.home / "identity").unlink()
        self.assert_refused(web3.cli("run"), 1, "identity", "recovery.md")
        self.write(web1, "here.jpg", b"1")
        self.write(web3, "there.jpg", b"3")
        e2e_case.wait_until(
            lambda: not all(peer["linked"] for peer in web1.status()["peers"]),
            "web3 is down, so that its eviction asks no question",
            self.deadline(60),
        )
        self.follow(steps("The keys are lost"))
        self.assert_all_is_well()


class Disks(BadDay):
    def test_dead_disk(self):
        web1, _, web3 = self.begin()
        self.write(web3, "its-own.jpg", self.random.randbytes(1 << 20))
        self.type(
            web1, "chmod 775 /srv/uploads; chown www-data /srv/uploads /srv/uploads/* || true"
        )
        self.wait_equal()
        rights = "stat -c '%U %a' /srv/uploads /srv/uploads/1 /srv/uploads/prices.txt"
        before = self.type(web1, rights)
        self.type(web3, "mv /srv/uploads /srv/uploads.dead && mkdir -m 755 /srv/uploads")
        self.write(web1, "meanwhile.jpg", b"new")
        e2e_case.wait_until(
            lambda: not web3.ready(), "web3 notices the empty mount point", self.deadline(20)
        )
        self.assert_refused(web3.cli("folder", "resume"), 1, "--restored")
        self.follow(steps("A disk has died"))
        web3.wait_ready(self.deadline(30))
        self.assert_contents(self.expected, web3)
        self.assert_all_is_well()
        for node in self.farm.nodes:
            e2e_case.wait_until(
                lambda: self.type(node, rights) == before,
                lambda: f"{node.name}: {self.type(node, rights)}",
                self.deadline(20),
            )

    def restore_old_backup(self, tar_options):
        web1, _, web3 = self.begin()
        web3.stop()
        tar = f"tar -C {web3.home.parent} --format=posix -f /srv/uploads.tar"
        self.type(web3, f"{tar} -c {tar_options}")
        web3.start()
        self.write(web1, "prices.txt", b"of today")
        self.write(web3, "today.jpg", b"new")
        self.wait_equal()
        web3.stop()
        self.type(
            web3, f"cd {web3.home.parent} && rm -r $({tar} -t | cut -d/ -f1 | uniq) && {tar} -x"
        )
        return web3

    def test_restored_folder(self):
        web1, _, web3 = self.begin()
        self.words["/mnt/backup"] = str(web3.folder.with_name("backup"))
        self.type(web3, "cp -a /srv/uploads /mnt/backup")
        self.write(web1, "prices.txt", b"of today")
        self.write(web3, "today.jpg", b"new")
        self.wait_equal()
        self.follow(steps("A backup was restored"))
        self.assert_all_is_well()

    def test_restored_machine(self):
        web3 = self.restore_old_backup("uploads home")
        web3.start()
        web3.wait_ready(self.deadline(30))
        # The old file is listed if the catch-up was faster than the scan: see tests/sim/KNOWN.md.
        self.assert_all_is_well(
            {conflict["path"] for conflict in web3.conflicts()} & {"prices.txt"}
        )

    def test_restored_backup_without_the_marker(self):
        web3 = self.restore_old_backup("--exclude=.syncline uploads")
        web3.start()
        self.answer_who_is_right(web3, "the cluster")
        self.assert_all_is_well()

    @e2e_case.own_folders
    def test_full_disk(self):
        needs.user_namespaces()
        web1, _, web3 = self.begin()
        web3.stop()
        script = (
            f"cd {web3.folder} && mount -t tmpfs -o size=1m none {web3.folder} && "
            f"cp -a . {web3.folder} && exec {self.farm.binaries}/syncline run --home {web3.home}"
        )
        with open(web3.log, "ab") as log:
            web3.process = web3.host.popen([*needs.NAMESPACES, "sh", "-c", script], stdout=log)
        web3.wait_ready(self.deadline(30))
        self.write(web1, "film.mp4", self.random.randbytes(2 << 20))
        self.follow(steps("A disk is full"))
        inside = ["nsenter", "-t", str(web3.process.pid), "-U", "-m", "--preserve-credentials"]
        subprocess.run([*inside, "test", "!", "-e", web3.folder / "film.mp4"], check=True)
        subprocess.run(
            [*inside, "mount", "--options-mode=ignore", "-o", "remount,size=99m", web3.folder],
            check=True,
        )
        compare = [*inside, "diff", "-r", "-x", ".syncline", web1.folder, web3.folder]
        e2e_case.wait_until(
            lambda: web3.ready() and subprocess.run(compare, capture_output=True).returncode == 0,
            "web3 has caught up",
            self.deadline(60),
        )
        self.assert_contents(self.expected, web1)

    def test_files_can_be_removed_from_a_disk_without_a_free_block(self):
        needs.machines()
        needs.program("mkfs.ext4")
        web1, web2 = self.begin(2)
        web1.command("config", "set", "protect_after_seconds", "0")  # or the history gives way
        web2.stop()
        image = self.farm.directory / "disk"
        site = web2.folder.stat()
        script = (
            f"PATH=$PATH:/usr/sbin:/sbin; mkfs.ext4 -E root_owner={site.st_uid}:{site.st_gid}"
            f" -q -b 4096 -N 2000 -d {web2.folder} {image} 16m"
            f" && mount -o loop {image} {web2.folder} && rmdir {web2.folder}/lost+found && "
            f"exec {self.farm.binaries}/syncline run --home {web2.home}"
        )
        with open(web2.log, "ab") as log:
            web2.process = web2.host.popen(
                ["unshare", "--mount", "sh", "-c", script], stdout=log, stderr=log
            )
        self.farm.wait_linked(self.deadline(30))
        disk = pathlib.Path(f"/proc/{web2.process.pid}/root{web2.folder}")
        (web1.folder / ".synclineignore").write_text("ballast\n")
        e2e_case.wait_until(
            (disk / ".synclineignore").exists, "web2 has the rule", self.deadline(30)
        )
        copies = [f"copy{number}" for number in range(200)]
        for name in copies:
            (web1.folder / name).write_bytes(b"x" * 4096)
        e2e_case.wait_until(
            lambda: all((disk / name).exists() for name in copies),
            "web2 has the copies",
            self.deadline(60),
        )
        # A new rule starts a scan, and a scan that misses most files stops the folder (KNOWN.md).
        e2e_case.wait_until(
            lambda: all(
                folder["rules"] == 1 and folder["state"] == "ok"
                for node in (web1, web2)
                for folder in node.status()["folders"]
            ),
            "the scans for the rule have ended",
            self.deadline(30),
        )
        with open(disk / "ballast", "wb", buffering=0) as ballast:
            with self.assertRaises(OSError):
                while True:
                    os.posix_fallocate(ballast.fileno(), ballast.seek(0, os.SEEK_END), 4096)
        for name in copies:
            (web1.folder / name).unlink()
        e2e_case.wait_until(
            lambda: not any((disk / name).exists() for name in copies),
            lambda: f"the copies are gone: {web2.command('status')}",
            self.deadline(60),
        )

    def test_damaged_index(self):
        web3 = self.begin()[2]
        web3.stop()
        (web3.home / "index" / "data.mdb").write_bytes(self.random.randbytes(1 << 16))
        self.type(web3, "systemctl start synclined")
        self.follow(steps("The index is damaged"))
        self.assert_all_is_well()


class Time(BadDay):
    links_can_be_cut = True

    def begin_with_clocks(self):
        """Every node finds the offset of its clock in a file that is named after its process."""
        self.enterContext(
            unittest.mock.patch.dict(
                os.environ,
                {
                    "LD_PRELOAD": str(self.farm.binaries / "shifted-clock.so"),
                    "SHIFTED_CLOCKS": str(self.farm.directory),
                    "ASAN_OPTIONS": "verify_asan_link_order=0",
                },
            )
        )
        return self.begin()

    def set_clock(self, node, seconds_ahead):
        with open(self.farm.directory / str(node.process.pid), "a") as file:
            file.truncate(seconds_ahead)
        ahead = datetime.datetime.fromisoformat(node.status()["now"]) - now()
        self.assertAlmostEqual(seconds_ahead, ahead.total_seconds(), delta=600)

    def test_split_for_a_week(self):
        web1, _, web3 = self.begin_with_clocks()
        during, after = steps("The network was split for a week")
        self.farm.isolate(web3)
        self.follow([during])
        for day, node in ((1, web1), (7, web3)):
            for each in self.farm.nodes:
                self.set_clock(each, day * DAY)
            self.delete(node, f"1/{day}.jpg")
            for name in (f"day-{day}.jpg", "prices.txt"):
                self.write(node, name, f"of day {day}".encode())
                node.command("wait", name, "--nodes", "1")
        self.farm.reunite(web3)
        self.follow([after])
        self.assert_all_is_well(["prices.txt"])

    def test_wrong_clock(self):
        web1, _, web3 = self.begin_with_clocks()
        self.set_clock(web3, 400 * DAY)
        self.write(web3, "future.jpg", b"refused at first")
        self.follow(steps("A clock is wrong"))
        self.assertFalse((web1.folder / "future.jpg").exists())
        self.set_clock(web3, 0)
        self.assert_all_is_well()
        for node in self.farm.nodes:
            e2e_case.wait_until(
                lambda: not node.status()["problems"],
                lambda: f"no problem stays: {node.status()['problems']}",
                self.deadline(20),
            )


if __name__ == "__main__":
    e2e_case.main()
