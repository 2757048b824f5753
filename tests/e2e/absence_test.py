"""A server returns after the others have forgotten what they deleted while it was away."""
import os

import e2e_case
import leaping_farm


class Absence(leaping_farm.LeapingFarmTest):
    def test_two_hours_revive_no_session_and_restart_no_server(self):
        first, second, away = self.farm.nodes
        sessions = [f"sessions/sess_{node.name}_{n}" for node in self.farm.nodes for n in range(20)]
        for node in self.farm.nodes:
            self.write(node, f"uploads/{node.name}.css")
            self.write(node, f"sessions/sess_{node.name}_lasting")
            for path in (path for path in sessions if node.name in path):
                self.write(node, path)
        self.wait_replicated()
        away.stop()
        for path in sessions:
            self.delete(first, path)
        for _ in range(2):
            for node in self.farm.nodes:
                self.write(second, f"uploads/{node.name}.css")
            self.wait_replicated()
        second.stop()
        self.start(second)
        self.pass_time(2 * leaping_farm.HOUR)
        for node in (first, second):
            self.until(
                lambda: self.has_forgotten(node, sessions[0]),
                f"{node.name} has forgotten the sessions",
            )

        self.start(away)
        self.assertEqual(
            [],
            [path for path in sessions if (away.folder.parent / path).exists()],
            "it is ready with sessions that have ended",
        )
        self.assert_healthy_after_return()

    def test_an_old_cluster_takes_a_new_site_with_old_files(self):
        first = self.farm.nodes[0]
        self.write(first, "uploads/deleted.jpg")
        self.wait_replicated()
        self.delete(first, "uploads/deleted.jpg")
        for _ in range(3):
            self.pass_time(32 * 24 * leaping_farm.HOUR)
        self.until(
            lambda: self.has_forgotten(first, "uploads/deleted.jpg"), "the deletion is forgotten"
        )
        site = first.folder.with_name("new-site")
        site.mkdir()
        (site / "2001.jpg").write_text("old")
        os.utime(site / "2001.jpg", (1e9, 1e9))
        first.command("folder", "add", site)


if __name__ == "__main__":
    e2e_case.main()
