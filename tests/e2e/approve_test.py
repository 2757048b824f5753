"""What `approve` says of the servers, and what the recovery commands say of an archive."""
import shutil
import signal

import e2e_case
from farm import tree

FILES = {f"d/{n}": f"file {n:03}".encode() * 20 for n in range(60)}


def alarms(node):
    return node.status()["folders"][0]["alarms"]


class MassChange(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(60))

    def set(self, **settings):
        for key, value in settings.items():
            self.one.command("config", "set", key, value)
            for node in self.farm.nodes:
                self.until(lambda: node.command("config", "get", key) == f"{value}\n", key)

    def write_files(self):
        (self.one.folder / "d").mkdir()
        for path, contents in FILES.items():
            (self.one.folder / path).write_bytes(contents)
        self.wait_equal()

    def delete_files(self):
        shutil.rmtree(self.one.folder / "d")
        for node in self.farm.nodes:
            self.until(lambda: [alarm["files"] for alarm in alarms(node)] == [60], "the alarm")


class Approve(MassChange):
    def setUp(self):
        super().setUp()
        self.set(protect_after_seconds=0, mass_change="hold", mass_change_files=10)
        self.write_files()
        self.delete_files()
        self.until(lambda: alarms(self.one)[0]["held_on"] == ["web2"], "web2 holds")

    def test_the_confirmed_plan_ends_the_alarm_everywhere(self):
        plan = self.one.ask("approve", dry_run=True)
        self.assertEqual(("web1", 60), (plan["server"], plan["files"]))
        self.assertTrue(alarms(self.two))
        self.assertTrue(self.one.ask("approve", plan=plan["plan"])["complete"])
        self.assertEqual([], alarms(self.two))
        self.wait_equal()
        self.assertEqual({}, tree.contents(self.two.folder))

    def test_a_reject_that_has_left_the_alarm_open_is_not_checked_as_complete(self):
        def follow(**fields):
            reply = self.two.ask("rewind", **fields)
            while not reply["done"]:
                reply = self.two.ask("rewind", run=reply["run"])
            return reply

        self.one.command("folder", "pause")
        self.until(lambda: self.two.status()["peers"][0]["state"] == "paused", "web2 knows")
        run = follow(action="reject")["run"]
        verdict = follow(run=run)
        self.assertFalse(verdict["complete"])
        commands = {each["cause"]: each["command"] for each in verdict["left"]}
        self.one.command("folder", "resume", "--yes")
        self.until(lambda: not follow(run=run)["servers"], "web1 has the files")
        # The alarm may have ended by itself meanwhile, because its change has been undone.
        self.two.cli(*commands["the alarm is still open"].split()[1:], "--yes")
        self.assertEqual([], alarms(self.two))
        self.assertTrue(follow(run=run)["complete"])

    def test_a_server_that_hangs_is_named(self):
        self.two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.two.process.send_signal, signal.SIGCONT)
        verdict = self.one.ask("approve")
        self.assertFalse(verdict["complete"])
        self.assertEqual(["web2"], [server["name"] for server in verdict["servers"]])


if __name__ == "__main__":
    e2e_case.main()
