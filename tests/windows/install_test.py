"""Two Windows servers leave cwRsync: the installer, the commands of `import`, and the service."""
import json
import pathlib
import subprocess
import tempfile
import unittest
import zipfile

import wine
import e2e_case
from farm.ports import free_port

RSYNCD_CONF = """use chroot = false
strict modes = false
hosts allow = 127.0.0.1
log file = rsyncd.log

[uploads]
path = /cygdrive/c/inetpub/my site/uploads
read only = true
"""
CLIENT_BATCH = (
    r"""@ECHO OFF
SET CWRSYNCHOME=%PROGRAMFILES%\cwRsync
SET TARGET=/cygdrive/c/inetpub/my site/uploads
"%CWRSYNCHOME%\bin\rsync.exe" -avz --delete-after --exclude-from=/cygdrive/c/rules.txt """
    'app1::uploads/ "%TARGET%/"\n'
)
FOLDER = "inetpub/my site/uploads"


class Install(unittest.TestCase):
    def output(self, machine, *words, **options):
        done = machine.run(*words, **options)
        self.assertEqual(
            0,
            done.returncode,
            f"{words}: {done.stdout}{done.stderr}{machine.log.read_text()[-3000:]}",
        )
        return done.stdout

    def typed(self, machine, line, **options):
        (machine.drive_c / "typed.cmd").write_text(f"@echo off\n{line}\n", newline="\r\n")
        return self.output(machine, "cmd", "/c", "typed.cmd", cwd=machine.drive_c, **options)

    def install(self):
        machine = self.enterContext(wine.Machine())
        (machine.drive_c / FOLDER).mkdir(parents=True)
        self.output(machine, self.installer, "/S")
        return machine

    def setUp(self):
        packages = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([e2e_case.ROOT / "scripts/windows/pack", wine.BUILD, packages], check=True)
        (self.installer,), (archive,) = packages.glob("*-setup.exe"), packages.glob("*.zip")
        with zipfile.ZipFile(archive) as files:
            self.assertLess(
                {"Syncline/bin/syncline.exe", "Syncline/bin/synclined.exe"}, set(files.namelist())
            )
        self.app1, self.app2 = self.install(), self.install()

    def follow_import(self):
        (self.app1.drive_c / "rsyncd.conf").write_text(RSYNCD_CONF, newline="\r\n")
        (self.app1.drive_c / "pull.bat").write_text(CLIENT_BATCH, newline="\r\n")
        (self.app1.drive_c / "rules.txt").write_text("*.tmp\n", newline="\r\n")
        printed = self.typed(self.app1, "syncline import rsyncd.conf --client pull.bat --json")
        token = ""
        for line in json.loads(printed)["commands"]:
            print(line)
            if line.startswith("rem ") and " has its copy in " in line:
                (self.app2.drive_c / FOLDER).mkdir(parents=True, exist_ok=True)
            if line.startswith("rem "):
                server = self.app1 if "has the files" in line else self.app2
                continue
            if " init " in line or " join " in line:  # both servers have one address and host name
                line = line.replace(
                    ' "',
                    f" --name app{2 if token else 1} --http 127.0.0.1:0"
                    f' --listen 127.0.0.1:{free_port()} "',
                    1,
                )
            answer = self.typed(server, line, input=token + "\r\n")
            if " init " in line:
                token = answer.split("  echo ")[1].split()[0]

    def assert_syncs(self, name):
        for source, target in ((self.app1, self.app2), (self.app2, self.app1)):
            name += "x"
            self.typed(source, f'>"{FOLDER}/{name}" echo upload')
            wine.wait_until((target.drive_c / FOLDER / name).exists, f"{name} has arrived")

    def generate_lines(self):
        command = (
            "syncline lb haproxy --backend app --server app1=10.0.0.1 --server app2=10.0.0.2 "
            "--output-dir new\\lb"
        )
        for _ in range(2):
            self.typed(self.app1, command)
        lines = self.app1.drive_c / "new/lb/balancer/haproxy-changes.txt"
        self.assertIn("10.0.0.2", lines.read_text())
        lines.write_text("edited")
        self.assertIn("changes of yours", self.typed(self.app1, f"{command} 2>&1\nexit 0"))
        self.assertEqual("edited", lines.read_text())
        module = self.typed(
            self.app1,
            "syncline lb iis --server app1=10.0.0.1 --server app2=10.0.0.2 --fetch-on-miss",
        )
        self.assertIn(f'@"C:/{FOLDER}/"', module)

    def test_from_cwrsync_to_uninstall(self):
        (self.app1.drive_c / FOLDER / "excluded.tmp").write_text("stays here")
        self.follow_import()
        self.assert_syncs("first")
        self.assertIn("server app1 syncs C:/" + FOLDER, self.app1.log.read_text())
        self.generate_lines()

        self.app2.power_off()
        self.app2.boot()
        self.assert_syncs("after a reboot")
        with wine.Application(self.app2, self.app2.drive_c) as event_log:
            event_log("load", r"C:\Program Files\Syncline\bin\synclined.exe")
            # No pipe: Wine's desktop inherits it, and stays for as long as the application runs.
            with open(self.app2.log, "ab") as log:
                installer = self.app2.popen(self.installer, "/S", stdout=log, stderr=log)
            self.assertEqual(0, installer.wait(3 * wine.PATIENCE))
        self.assert_syncs("after an update")
        self.assertFalse((self.app2.drive_c / FOLDER / "excluded.tmp").exists())

        self.typed(self.app1, "synclined service stop")
        self.assertIn("net start Syncline", self.typed(self.app1, "syncline status 2>&1\nexit 0"))
        (self.app1.drive_c / "ProgramData/Syncline/config.toml").write_text("broken")
        self.typed(self.app1, "synclined service start\nif errorlevel 1 exit 0\nexit 1")
        self.assertIn("config.toml:1", self.app1.log.read_text())

        self.output(self.app2, r"C:\Program Files\Syncline\uninstall.exe", "/S")
        programs = self.app2.drive_c / "Program Files/Syncline/bin"
        wine.wait_until(lambda: not programs.exists(), "the programs are gone")
        self.assertNotIn("Syncline", self.typed(self.app2, "path\nnet start"))
        self.assertTrue((self.app2.drive_c / "ProgramData/Syncline/identity").exists())
        self.assertTrue((self.app2.drive_c / FOLDER / "firstx").exists())


if __name__ == "__main__":
    e2e_case.main()
