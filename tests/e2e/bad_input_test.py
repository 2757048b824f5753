"""Bad input to a command: one clear line on standard error, the right exit status, and the node
goes on.
"""
import contextlib
import http.client
import os
import re
import resource
import shutil
import socket
import subprocess
import threading
import time

import e2e_case

NOBODY = 65534


class OlderNode(e2e_case.ClusterTest):
    nodes = 0

    def test_any_request_that_it_does_not_know_advises_a_restart(self):
        node = self.farm.new_node()
        node.home.mkdir(0o700)
        listener = socket.create_server(str(node.home / "control.sock"), family=socket.AF_UNIX)
        self.addCleanup(listener.close)

        def refuse():
            with listener.accept()[0] as client:
                client.makefile().readline()
                client.sendall(b'{"ok":false,"code":"unsupported","error":"no such request"}\n')

        threading.Thread(target=refuse, daemon=True).start()
        self.assert_refused(node.cli("members"), 1, "no such request", "syncline restart")


class Join(e2e_case.ClusterTest):
    nodes = 1

    def newcomer_is_refused(self, token, *words):
        node = self.farm.new_node()
        done = node.cli("cluster", "join", token, node.folder, *node._addresses())
        self.assert_refused(done, 1, *words)
        self.assertFalse((node.home / "config.toml").exists(), "half a home was left behind")
        self.assertFalse((node.folder / ".syncline").exists(), "the folder was marked")
        self.assertEqual(200, self.farm.nodes[0].http("/healthz")[0], "the inviter goes on")

    def test_unknown_token(self):
        good = self.farm.nodes[0].invite()
        self.newcomer_is_refused("hello", "token")
        self.newcomer_is_refused(good[: len(good) // 2], "token")
        middle = len(good) // 2
        other = "A" if good[middle] != "A" else "B"
        self.newcomer_is_refused(good[:middle] + other + good[middle + 1 :], "token")

    def test_token_of_an_inviter_that_forgot_it(self):
        inviter = self.farm.nodes[0]
        token = inviter.invite()
        home = self.farm.directory / "old-home"
        shutil.move(inviter.home, home)  # founded anew: another cluster at the same address
        inviter.kill9()
        shutil.rmtree(inviter.folder / ".syncline")
        inviter.found()
        inviter.start()
        inviter.wait_ready()
        self.newcomer_is_refused(token)

    def test_an_endless_line_instead_of_a_token(self):
        node = self.farm.new_node()
        words = ["cluster", "join", "-", node.folder, "--home", node.home]
        with open("/dev/zero", "rb") as zeros:
            done = subprocess.run(
                ["prlimit", "--cpu=5", self.farm.binaries / "syncline", *words],
                stdin=zeros,
                capture_output=True,
                text=True,
            )
        self.assert_refused(done, 1, "longer than 8192 bytes")

    def test_expired_token(self):
        token = self.farm.nodes[0].invite("--ttl", "1s")
        time.sleep(1.1)  # lets the token expire
        self.newcomer_is_refused(token, "expired")

    def test_used_token(self):
        inviter = self.farm.nodes[0]
        token = inviter.invite()
        self.farm.new_node().join(token)
        self.newcomer_is_refused(token, "token")
        self.assertEqual(2, len(inviter.json("cluster", "members")["members"]))

    def test_token_for_two(self):
        inviter = self.farm.nodes[0]
        token = inviter.invite("--uses", "2")
        self.farm.new_node().join(token)
        self.farm.new_node().join(token)
        self.newcomer_is_refused(token, "token")

    def test_inviter_is_down(self):
        token = self.farm.nodes[0].invite()
        self.farm.nodes[0].stop()
        node = self.farm.new_node()
        started = time.monotonic()
        self.assert_refused(node.cli("cluster", "join", token, node.folder, *node._addresses()), 1)
        self.assertLess(time.monotonic() - started, self.deadline(20))


class Http(e2e_case.ClusterTest):
    nodes = 1

    def test_deeply_nested_json_with_a_small_stack(self):
        node, limits = self.farm.nodes[0], resource.getrlimit(resource.RLIMIT_STACK)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_STACK, limits)
        resource.setrlimit(resource.RLIMIT_STACK, (2 << 20, limits[1]))
        node.stop()
        node.start()
        node.wait_ready()
        # About as deep as a request's 64 KiB allow. The sanitizers need more stack for each level.
        depth = int(32_000 / e2e_case.SLOWER)
        # The fields after the nested one make the parser copy it.
        body = '{"x":%s,"path":"a","nodes":"none"}' % (depth * "[" + depth * "]")
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", node.http_port, self.deadline(10))
        ) as client:
            client.request("POST", "/v1/wait", body, {"Content-Type": "application/json"})
            self.assertIn(b"nodes must be", client.getresponse().read())
        self.assertEqual(200, node.http("/healthz")[0])

    def test_slow_strangers_delay_no_health_check(self):
        node, limits = self.farm.nodes[0], resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        node.stop()
        config = node.home / "config.toml"
        config.write_text(
            config.read_text().replace(f"127.0.0.1:{node.http_port}", f"0.0.0.0:{node.http_port}")
        )
        node.start()
        node.wait_ready()

        def connect(source, target):
            # The settings for HAProxy give a check 2 s.
            client = socket.create_connection(
                (target, node.http_port), self.deadline(2), (source, 0)
            )
            self.addCleanup(client.close)
            return client

        for _ in range(4):
            for _ in range(500):
                connect("127.0.0.66", "127.0.0.2").sendall(b"G")
            for source, target in ("127.0.0.1", "127.0.0.1"), ("127.0.0.3", "127.0.0.2"):
                check = connect(source, target)
                check.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
                self.assertEqual(b"HTTP/1.1 200", check.recv(12), source)


class Home(e2e_case.ClusterTest):
    nodes = 0

    def init(self, node, folder, **options):
        return self.farm.syncline(
            "init", folder, *node._addresses(), "--home", node.home, **options
        )

    def test_folder_missing_or_no_directory(self):
        node = self.farm.new_node()
        self.assert_refused(self.init(node, node.folder / "missing"), 1, "missing")
        (node.folder / "file").write_text("x")
        self.assert_refused(self.init(node, node.folder / "file"), 1, "director")
        self.assertFalse((node.home / "config.toml").exists())

    def test_folder_not_writable(self):
        node = self.farm.new_node()
        node.folder.chmod(0o555)
        options = {}
        # Root may write anywhere, so run as another user, with binaries that this user can read.
        if os.geteuid() == 0:
            binaries = self.farm.directory / "bin"
            shutil.copytree(
                self.farm.binaries,
                binaries,
                ignore=lambda _, names: set(names) - {"syncline", "synclined"},
            )
            self.farm.binaries = binaries
            os.chown(node.home.parent, NOBODY, NOBODY)
            options = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        self.assert_refused(self.init(node, node.folder, **options), 1, str(node.folder))
        node.folder.chmod(0o755)

    def test_folder_of_another_cluster(self):
        first, second = self.farm.new_node(), self.farm.new_node()
        first.found()
        self.assert_refused(self.init(second, first.folder), 1, "cluster")
        self.assert_refused(self.init(first, second.folder), 1, "already")  # the home is taken

    def test_broken_config(self):
        node = self.farm.new_node()
        node.found()
        config = node.home / "config.toml"
        good = config.read_text()
        for broken, what in (
            ("listen = = 3", None),
            ('no_such_key = "x"', "no_such_key"),
            ('listen = "nonsense"', None),
            ("a" + 400_000 * ".a" + " = 1", "at most 8 parts"),
        ):
            lines = [
                line
                for line in good.splitlines()
                if "listen" not in broken or not re.match(r"listen\s*=", line)
            ]
            config.write_text("\n".join([broken, *lines]) + "\n")
            done = node.cli("run", timeout=20)
            self.assert_refused(done, 1, "config.toml:1", *([what] if what else []))
        config.write_text(good)

    def test_home_without_a_node(self):
        node = self.farm.new_node()
        self.assert_refused(node.cli("run"), 1)
        self.assert_refused(node.cli("status"), 1)

    def test_key_of_another_node(self):
        node, other = self.farm.new_node(), self.farm.new_node()
        node.found()
        other.found()
        shutil.copy(other.home / "identity", node.home / "identity")
        self.assert_refused(node.cli("run", timeout=20), 1, str(node.home))

    def test_port_in_use(self):
        node = self.farm.new_node()
        node.found()
        for kind, port in ((socket.SOCK_DGRAM, node.port), (socket.SOCK_STREAM, node.http_port)):
            with socket.socket(socket.AF_INET, kind) as taken:
                taken.bind(("127.0.0.1", port))
                if kind == socket.SOCK_STREAM:
                    taken.listen()
                done = node.cli("run", timeout=20)
            self.assertEqual(1, done.returncode, done.stderr)
            self.assertIn(str(port), done.stderr.strip().splitlines()[-1])

    def test_a_second_node_with_the_same_home(self):
        node = self.farm.new_node()
        node.found()
        node.start()
        node.wait_ready()
        self.assert_refused(node.cli("run", timeout=20), 1, str(node.process.pid))
        self.assertTrue(node.ready())


if __name__ == "__main__":
    e2e_case.main()
