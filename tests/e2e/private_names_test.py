"""Without the token, the HTTP port names no file, because every local user can call it."""
import json

import e2e_case

SECRET = "salary-8f3a9c"


class PrivateNames(e2e_case.ClusterTest):
    nodes = 2

    def assert_only_with_token(self, node, path, body=None):
        e2e_case.wait_until(
            lambda: SECRET in node.http(path, body, token=True)[1],
            lambda: f"{path} names the file: {node.http(path, body, token=True)}",
            self.deadline(30),
        )
        code, text = node.http(path, body, token=False)
        self.assertEqual(node.http(path, body, token=True)[0], code)
        self.assertNotIn(SECRET, text)
        self.assertNotIn(str(node.folder), text)
        return text

    def test_a_file_on_its_way(self):
        first, second = self.farm.nodes
        first.command("config", "set", "upload", "100 KiB/s")
        (first.folder / SECRET).write_bytes(self.random.randbytes(20_000_000))
        status = json.loads(self.assert_only_with_token(second, "/v1/status"))
        self.assertEqual([20_000_000], [transfer["size"] for transfer in status["transfers"]])
        self.assertNotIn(SECRET, second.http("/metrics")[1])

    def test_a_file_that_cannot_be_synced(self):
        first, second = self.farm.nodes
        directory = first.folder / "invoices" / SECRET
        for _ in range(130):
            directory /= "d"
        directory.mkdir(parents=True)
        self.assert_only_with_token(first, "/v1/status")
        self.assert_only_with_token(second, "/v1/status")
        self.assert_only_with_token(first, "/v1/wait", {"path": "invoices", "timeout_ms": 5000})
        self.assert_only_with_token(first, "/v1/handover", {})


if __name__ == "__main__":
    e2e_case.main()
