"""A member that has been taken over invents other members."""
import subprocess

import e2e_case


class HostileMember(e2e_case.ClusterTest):
    def invent(self, count, admission):
        attacker = self.farm.nodes[2]
        attacker.stop()
        subprocess.run(
            [e2e_case.BINARIES / "invent-members", attacker.home, str(count), admission], check=True
        )
        attacker.start()

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(30))

    def restart_and_sync(self, name):
        first, second, _ = self.farm.nodes
        first.stop()
        first.start()
        (first.folder / name).write_text("x")
        self.until((second.folder / name).exists, "the restarted node syncs")

    def test_a_flood_of_members_stops_nobody_and_evict_lists_them(self):
        first = self.farm.nodes[0]

        def members():
            return len(first.json("cluster", "members")["members"])

        self.invent(2000, "unsigned")
        self.until(
            lambda: "ignoring 2000 of the listed servers" in first.log.read_text(), "a warning"
        )
        self.restart_and_sync("one")
        first.wait_ready(self.deadline(30))
        self.assertEqual(3, members())

        self.invent(2000, "signed")
        self.until(lambda: members() == 1024, "the list is full")
        self.restart_and_sync("two")
        listed = first.command("cluster", "evict", "web3", "--yes").splitlines()[2:]
        self.assertEqual(1021, len(listed))
        ghost_id, ghost_name = listed[0].split()
        evicted = first.json("cluster", "evict", ghost_id, "--yes")
        self.assertEqual((ghost_name, []), (evicted["name"], evicted["admitted"]))


if __name__ == "__main__":
    e2e_case.main()
