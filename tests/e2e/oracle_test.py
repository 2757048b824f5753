#!/usr/bin/env python3
"""Applications must find a synced folder exactly as they would find an ordinary one.

Short by default. `scripts/soak oracle` sets SYNCLINE_ORACLE_BURSTS, _ROUNDS and _MINUTES.
"""
import concurrent.futures
import os
import stat
import time

import e2e_case
import oracle_bursts
import oracle_programs
from e2e_case import tree
from oracle_twin import assert_same, describe

BURSTS = int(os.environ.get("SYNCLINE_ORACLE_BURSTS", "30"))
ROUNDS = int(os.environ.get("SYNCLINE_ORACLE_ROUNDS", "2"))
MINUTES = float(os.environ.get("SYNCLINE_ORACLE_MINUTES", "0"))


class Oracle(e2e_case.ClusterTest):
    many_files = True

    def wait_indexed(self, node):
        """Waits until the node has nothing to do and its index counts what its folder holds."""

        def differences():
            entries = tree.snapshot(node.folder).values()
            sizes = [size for mode, size, _, _ in entries if stat.S_ISREG(mode)]
            expected = {
                "state": "ok",
                "pending": 0,
                "files": len(sizes),
                "bytes": sum(sizes),
                "directories": 1 + sum(stat.S_ISDIR(entry[0]) for entry in entries),
            }
            found = node.status()["folders"][0]
            return [
                f"{key} {found[key]}, not {value}"
                for key, value in expected.items()
                if found[key] != value
            ]

        e2e_case.wait_until(
            lambda: not differences(),
            lambda: f"{node.name} knows its tree: {differences()}",
            self.deadline(20),
        )


class OneNode(Oracle):
    nodes = 1

    def test_a_node_without_peers_never_changes_the_tree(self):
        (node,) = self.farm.nodes
        twin = self.farm.directory / "twin"
        twin.mkdir()
        for root in (twin, node.folder):  # a node stops if a scan finds its folder empty
            (root / "stays").touch()
        for burst in range(BURSTS):
            operations, expected = oracle_bursts.rehearse(self.random, twin)
            outcomes = oracle_bursts.play(node.folder, operations)
            left = tree.snapshot(node.folder)
            for (function, paths, _), wanted, got in zip(operations, expected, outcomes):
                self.assertEqual(wanted, got, f"burst {burst}: {function.__name__} {paths}")
            self.wait_indexed(node)
            assert_same(left, tree.snapshot(node.folder), f"after burst {burst}")
            assert_same(describe(twin), describe(node.folder), f"during burst {burst}")
        self.assertEqual([], node.conflicts())
        self.say(f"{BURSTS} bursts: no change by the node")


class OwnDirectories(Oracle):
    """Three applications work at once, each on its own node and in a directory of its own."""

    def test_edits_that_keep_size_and_mtime(self):
        nodes = self.farm.nodes
        for node in nodes:
            (node.folder / node.name).mkdir()
        for number in range(ROUNDS):
            plans = [oracle_bursts.edits(self.random, 200) for _ in nodes]
            with concurrent.futures.ThreadPoolExecutor() as pool:
                written = list(pool.map(self.play, nodes, plans))
            self.wait_equal(60)
            for node, expected in zip(nodes, written):
                assert_same(expected, describe(node.folder / node.name), f"round {number}")
        self.assertEqual([], nodes[0].conflicts())
        self.say(f"{ROUNDS} rounds: equal trees, no conflict")

    def play(self, node, operations):
        oracle_bursts.play(node.folder / node.name, operations)
        return describe(node.folder / node.name)


class ThreeNodes(Oracle):
    """In each round every node runs programs in a site of its own. Then the sites change hands."""

    links_can_be_cut = True
    sites = ("site1", "site2", "site3")
    faults = (("kill",), ("cut",), ("cut", "kill"), ())

    def test_real_programs_with_kills_and_cuts(self):
        self.twin = self.farm.directory / "twin"
        self.programs = oracle_programs.Programs(self.farm.directory / "programs", self.random)
        for root in (self.twin, self.farm.nodes[0].folder):
            for site in (*self.sites, "stays"):
                (root / site).mkdir(0o755, parents=True)
            for number in range(200):  # a node stops if a scan finds half of its folder missing
                (root / "stays" / str(number)).touch()
        self.judge("at the start")
        end = time.monotonic() + 60 * MINUTES
        rounds = 0
        while rounds < len(self.faults) - 1 or time.monotonic() < end:
            self.play_round(self.faults[rounds % len(self.faults)])
            rounds += 1
            self.judge(f"after round {rounds}")
        self.say(f"{rounds} rounds: equal trees, nothing came back, no program failed")

    def play_round(self, faults):
        cut, killed = self.random.choices(self.farm.nodes, k=2)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = []
            for node, site in zip(self.random.sample(self.farm.nodes, 3), self.sites):
                names = self.random.sample(2 * list(oracle_programs.PROGRAMS), 9)
                plan = [(name, self.random.randrange(oracle_programs.RELEASES)) for name in names]
                running.append(pool.submit(self.run_programs, node, site, plan))
            if "cut" in faults:
                time.sleep(self.random.random() / 5)
                self.farm.isolate(cut)
            if "kill" in faults:
                time.sleep(self.random.random() / 2)
                killed.kill9()
                killed.start()
            for programs in running:
                programs.result()
        self.farm.reunite(cut)
        self.farm.wait_linked(self.deadline(60))

    def run_programs(self, node, site, plan):
        for name, release in plan:
            self.programs.run(name, release, self.twin / site, f"twin of {site}")
            self.programs.run(name, release, node.folder / site, site)
            assert_same(
                describe(self.twin / site),
                describe(node.folder / site),
                f"{node.name}, {site}, after {name}",
            )

    def judge(self, when):
        self.wait_equal(30)
        for node in self.farm.nodes:
            self.wait_indexed(node)
            assert_same(describe(self.twin), describe(node.folder), f"{node.name} {when}")


if __name__ == "__main__":
    e2e_case.main()
