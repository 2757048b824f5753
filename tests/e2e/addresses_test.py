"""Servers with networks of their own, set up with the default addresses, get new ones."""
import json
import pathlib
import re
import subprocess
import sys

import e2e_case
import needs
from farm.web_server import program
from watching import configure

sys.path.insert(0, str(e2e_case.ROOT / "tests" / "bench"))
import network  # noqa: E402  (the path is set above)


class Addresses(e2e_case.ClusterTest):
    nodes = 0

    def setUp(self):
        needs.that(network.may_have_namespaces(), "root with the right to make network namespaces")
        self.network = network.Namespaces(3)
        self.addCleanup(self.network.close)
        super().setUp()
        self.farm.hosts = self.network.hosts
        self.uploads = 0

    def ip(self, host, command):
        subprocess.run([program("ip"), "-n", host.namespace, *command.split()], check=True)

    def move(self, host, address):
        self.ip(host, "addr flush dev eth0 scope global")
        self.ip(
            host,
            f"addr add {address}/64 dev eth0 nodad"
            if ":" in address
            else f"addr add {address}/24 dev eth0",
        )

    def form(self, count):
        for _ in range(count):
            node, founder = self.farm.new_node(), self.farm.nodes[0]
            words = ["init"] if node is founder else ["join", founder.invite()]
            node.command(
                *words, node.folder, "--name", node.name, "--http", f"127.0.0.1:{node.http_port}"
            )
            node.start()
            node.wait_ready(self.deadline(30))
        self.farm.wait_linked(self.deadline(30))
        return self.farm.nodes

    def assert_syncs(self):
        self.farm.wait_linked(self.deadline(30))
        self.uploads += 1
        for node in self.farm.nodes:
            (node.folder / f"{node.name}-{self.uploads}").write_text("x")
        self.wait_equal(30)

    def wait_published(self, node, *addresses):
        for other in self.farm.nodes:

            def listed():
                return next(
                    m["addresses"]
                    for m in other.json("members")["members"]
                    if m["name"] == node.name
                )

            e2e_case.wait_until(
                lambda: listed() == list(addresses),
                lambda: f"{other.name} lists {listed()}",
                self.deadline(20),
            )

    def test_one_after_the_other(self):
        first, second, third = self.form(3)
        for node in (first, second):
            node.stop()
            self.move(node.host, f"10.77.0.1{node.number}")
            node.start()
            self.farm.wait_linked(self.deadline(30))
            self.wait_published(node, f"10.77.0.1{node.number}:7440")
        self.say("the third moves while it runs, and has a bridge for containers")
        self.ip(third.host, "addr flush dev eth0 scope global")
        self.ip(third.host, "addr add 172.17.0.1/16 dev eth0")
        self.ip(third.host, "addr add 10.77.0.13/24 dev eth0")
        self.wait_published(third, "10.77.0.13:7440", "172.17.0.1:7440")
        self.assert_syncs()

    def give_two_networks(self, private):
        """The public address comes first on each interface. `private` matches the other one."""
        for number, host in enumerate(self.network.hosts, 1):
            self.move(host, f"198.51.100.{number}")
            self.ip(host, "addr add 172.17.0.1/16 dev eth0")  # the same everywhere, as with Docker
            self.ip(host, f"addr add {private.format(number)}/24 dev eth0")

    def wait_balanced_at(self, pattern):
        expected = [pattern.format(node.number) for node in self.farm.nodes]
        for node in self.farm.nodes:

            def balanced():
                return re.findall(
                    r"server web\d ([\d.]+):80 check inter", node.command("lb", "haproxy")
                )

            e2e_case.wait_until(
                lambda: balanced() == expected,
                lambda: f"{node.name} names {balanced()}",
                self.deadline(20),
            )

    def test_the_private_network_is_preferred(self):
        self.give_two_networks("10.77.0.{}")
        first, *_ = self.form(3)
        self.wait_balanced_at("10.77.0.{}")
        self.assertIn("10.77.0.2:7440", [peer["address"] for peer in first.status()["peers"]])

    def test_a_private_address_that_is_late_at_boot_is_used_again(self):
        self.give_two_networks("10.77.0.{}")
        first, second = self.form(2)
        self.wait_balanced_at("10.77.0.{}")
        for node in (second, first):
            address = f"10.77.0.{node.number}"
            node.stop()
            self.ip(node.host, f"addr del {address}/24 dev eth0")
            node.start()
            self.assert_syncs()
            self.ip(node.host, f"addr add {address}/24 dev eth0")
            e2e_case.wait_until(
                lambda: all(
                    f"{address}:7440" in n.command("members", "--json") for n in (first, second)
                ),
                "the address is published again",
                self.deadline(20),
            )
        for node in (first, second):
            node.stop()
            node.start()
            self.assert_syncs()
        self.wait_balanced_at("10.77.0.{}")
        self.assertEqual("10.77.0.2:7440", first.status()["peers"][0]["address"])

    def test_a_private_network_that_a_server_has_left_is_not_balanced_at(self):
        self.give_two_networks("10.77.0.{}")
        _, second = self.form(2)
        self.wait_balanced_at("10.77.0.{}")
        second.stop()
        self.ip(second.host, "addr del 10.77.0.2/24 dev eth0")
        second.start()
        self.assert_syncs()
        self.wait_balanced_at("198.51.100.{}")

    def test_a_network_that_works_stays_until_another_is_chosen(self):
        def restart_and_expect(network):
            for node, other in (nodes, nodes[::-1]):
                complaints = other.log.read_text().count("no answer from")
                node.stop()
                # After that, the other node rarely dials, so the starting one chooses the address.
                e2e_case.wait_until(
                    lambda: other.log.read_text().count("no answer from") > complaints,
                    "the other node has backed off",
                    self.deadline(30),
                )
                node.start()
                self.farm.wait_linked(self.deadline(30))
            self.assertEqual(
                [f"{network}.2:7440", f"{network}.1:7440"],
                [n.status()["peers"][0]["address"] for n in nodes],
            )

        for number, host in enumerate(self.network.hosts, 1):
            self.move(host, f"198.51.100.{number}")
        nodes = self.form(2)
        for node in nodes:
            self.ip(node.host, f"addr add 10.8.0.{node.number}/24 dev eth0")
            self.wait_published(
                node, f"198.51.100.{node.number}:7440", f"10.8.0.{node.number}:7440"
            )
        restart_and_expect("198.51.100")
        for node in nodes:
            configure(node, listen=f"10.8.0.{node.number}:7440")
        restart_and_expect("10.8.0")

    def test_private_networks_that_are_not_connected_are_not_used(self):
        self.give_two_networks("10.77.{}.1")
        self.form(2)
        self.assert_syncs()
        self.wait_balanced_at("198.51.100.{}")

    def test_doctor_objects_to_listening_on_loopback(self):
        def objections(node):
            return [
                f["text"]
                for f in json.loads(node.cli("doctor", "--json").stdout)
                if "loopback" in f["text"]
            ]

        _, second = self.form(2)
        self.assertEqual([], objections(second))
        second.stop()
        configure(second, listen="localhost:7440")
        second.start()
        second.wait_answering()
        self.assertRegex("".join(objections(second)), r"listens on (127.0.0.1|\[::1]):7440")

    def test_a_node_remembers_where_it_heard_a_peer(self):
        first, second = self.form(2)
        second.stop()
        config = second.home / "config.toml"
        config.write_text('advertise = ["10.77.0.2:7440"]\n' + config.read_text())
        self.move(second.host, "10.77.0.12")
        second.start()
        self.assert_syncs()
        self.say("only the first knows where the second is, and only from memory")
        first.stop()
        self.move(first.host, "10.77.0.11")
        first.start()
        self.assert_syncs()

    def test_all_at_once(self):
        first, second = self.form(2)
        for node in (first, second):
            node.stop()
        for node in (first, second):
            self.move(node.host, f"10.77.0.1{node.number}")
            node.start()
        e2e_case.wait_until(
            lambda: "run: syncline cluster address web2 HOST" in first.cli("status").stdout,
            lambda: first.cli("status").stdout,
            self.deadline(20),
        )
        for words, complaint in (
            (("web9", "10.77.0.12"), "no server web9"),
            (("web1", "10.77.0.12"), "this server"),
            (("web2", "no such"), "HOST:PORT"),
            (("web2", "0.0.0.0"), "cannot connect to"),
        ):
            self.assertIn(complaint, first.cli("cluster", "address", *words).stderr)
        self.assertIn(
            "connecting to web2 at 10.77.0.12:7440",
            first.command("cluster", "address", "web2", "10.77.0.12"),
        )
        self.assert_syncs()
        self.assertEqual(
            {"name": "web2", "address": "10.77.0.12:7440", "linked": True},
            first.json("cluster", "address", "web2", "fd77::2"),
        )

    def test_only_ipv6(self):
        needs.that(pathlib.Path("/proc/sys/net/ipv6").exists(), "IPv6")
        for number, host in enumerate(self.network.hosts, 1):
            with host.inside():
                pathlib.Path("/proc/sys/net/ipv6/conf/eth0/disable_ipv6").write_text("0")
            self.move(host, f"fd77::{number}")
        first, second = self.form(2)
        self.wait_published(second, "[fd77::2]:7440")
        self.assert_syncs()
        self.assertIn(
            "server web1 [fd77::1]:80",
            first.command("lb", "haproxy", "--app-server", "nginx", "--part", "balancer"),
        )

    def test_the_web_page_stays_on_loopback_if_http_is_opened_for_prometheus(self):
        node = self.farm.new_node()
        node.command("init", node.folder, "--http", f"{node.host.address}:{node.http_port}")
        node.start()
        node.wait_ready(self.deadline(30))
        self.assertRegex(node.command("ui"), rf"^http://127\.0\.0\.1:{node.http_port}/#token=")


if __name__ == "__main__":
    e2e_case.main()
