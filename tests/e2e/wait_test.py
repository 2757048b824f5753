"""`syncline wait` and POST /v1/wait: what an application asks after an upload."""
import concurrent.futures
import json
import os

import e2e_case


class Wait(e2e_case.ClusterTest):
    links_can_be_cut = True

    def answer(self, done):
        return json.loads(done.stdout)

    def test_all_have_it(self):
        first = self.farm.nodes[0]
        for i in range(30):
            (first.folder / f"p{i}").write_bytes(os.urandom(1000 * i))
            done = first.cli("wait", f"p{i}", "--json")
            self.assertEqual(0, done.returncode, done.stderr)
            self.assertEqual({"web1", "web2", "web3"}, set(self.answer(done)["have"]))
            for node in self.farm.nodes[1:]:  # no polling: it is there when wait has returned
                self.assertEqual(
                    (first.folder / f"p{i}").read_bytes(), (node.folder / f"p{i}").read_bytes()
                )
        absolute = first.cli("wait", first.folder / "p3", "--nodes", "majority", "--durable")
        self.assertEqual(0, absolute.returncode, absolute.stderr)

    def test_a_worker_finds_what_another_server_has_closed(self):
        first, worker, _ = self.farm.nodes
        (first.folder / "d").mkdir()
        for arguments in (["d/job"], ["d/job"], ["d"], [], ["--folder", "uploads"]):
            content = os.urandom(6 << 20)
            (first.folder / "d/job").write_bytes(content)
            worker.command("wait", *arguments, "--timeout", "50s")
            self.assertTrue(content == (worker.folder / "d/job").read_bytes(), arguments)
        (first.folder / "d").rename(first.folder / "e")
        self.assertEqual(200, worker.http("/v1/wait", {"timeout_ms": 50_000}, 60)[0])
        self.assertTrue((worker.folder / "e/job").exists())
        (first.folder / "e/job").unlink()
        self.assert_refused(worker.cli("wait", "e/job", "--timeout", "50s"), 1, "no such path")
        self.assertFalse((worker.folder / "e/job").exists())

    def test_a_deploy_is_on_all_servers_when_the_wait_for_the_root_returns(self):
        first = self.farm.nodes[0]
        for number in range(1500):
            file = first.folder / f"bin/{number % 30}/{number}.dll"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(os.urandom(400_000 if number % 100 == 0 else 3000))
        first.command("wait", first.folder, "--timeout", "5m", timeout=310)
        for node in self.farm.nodes[1:]:
            self.assertEqual(1500, len(list(node.folder.glob("bin/*/*.dll"))))
        for file in first.folder.glob("bin/7/*"):
            file.chmod(0o600)
        self.assertEqual(
            200,
            first.http("/v1/wait", {"path": "bin/7", "durable": True, "timeout_ms": 50_000}, 60)[0],
        )
        self.assertEqual(
            {0o600},
            {
                file.stat().st_mode & 0o777
                for node in self.farm.nodes
                for file in node.folder.glob("bin/7/*")
            },
        )

    def test_files_are_waited_for_whose_rule_has_just_been_removed(self):
        first = self.farm.nodes[0]
        (first.folder / ".synclineignore").write_text("/d/\n")
        first.command("wait", first.folder, "--timeout", "50s")
        (first.folder / "d").mkdir()
        (first.folder / "d/f").write_text("f")
        first.command("wait", first.folder, "--timeout", "50s")
        (first.folder / ".synclineignore").unlink()
        first.command("wait", first.folder, "--strict", "--timeout", "50s")
        self.assertEqual(3 * ["f"], [(node.folder / "d/f").read_text() for node in self.farm.nodes])

    def test_a_directory_that_is_too_deep_is_not_confirmed(self):
        first = self.farm.nodes[0]
        deepest = first.folder.joinpath(*130 * "a")
        deepest.mkdir(parents=True)
        (deepest / "f").write_text("f")
        self.assert_refused(first.cli("wait", "a", "--timeout", "50s"), 1, "no other server has")

    def test_over_a_symlink(self):
        first = self.farm.nodes[0]
        (first.folder / "sub").mkdir()
        (first.folder / "sub" / "x").write_text("x")
        link = self.farm.directory / "link"
        link.symlink_to(first.folder)
        for path in (link / "sub" / "x", f"{link}/sub/"):
            done = first.cli("wait", path)
            self.assertEqual(0, done.returncode, done.stderr)

    def test_changed_file(self):
        first, second, _ = self.farm.nodes
        for text in ("one", "two", "three"):
            (first.folder / "page").write_text(text)
            first.command("wait", "page")
            self.assertEqual(text, (second.folder / "page").read_text())

    def test_open_file_is_confirmed_only_after_its_close(self):
        first, second, _ = self.farm.nodes
        (first.folder / "page").write_text("old")
        first.command("wait", "page")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            with open(first.folder / "page", "wb", buffering=0) as file:
                file.write(b"new")
                patient = [
                    pool.submit(first.http, "/v1/wait", {"path": "page", "timeout_ms": 9000})
                    for _ in range(8)
                ]
                status, text = first.http("/v1/wait", {"path": "page", "timeout_ms": 200})
                self.assertEqual(
                    (504, {"web2", "web3"}), (status, set(json.loads(text)["lacking"]))
                )
            self.assertEqual(8 * [200], [each.result()[0] for each in patient])
        self.assertEqual("new", (second.folder / "page").read_text())

    def test_upload_while_another_server_changes_its_directory(self):
        first, second, _ = self.farm.nodes
        (first.folder / "d").mkdir()
        first.command("wait", "d")

        def keep_touching():
            for seconds in range(150):
                os.utime(second.folder / "d", (seconds, seconds))
                second.http("/v1/wait", {"path": "d"})  # publishes the new time at once

        (self.farm.directory / "upload").write_bytes(os.urandom(24 << 20))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(keep_touching)
            (self.farm.directory / "upload").rename(first.folder / "d/upload")
            status, text = first.http("/v1/wait", {"path": "d/upload", "timeout_ms": 60000}, 70)
        self.assertEqual(200, status, text)

    def test_a_path_that_is_not_there(self):
        self.assert_refused(self.farm.nodes[0].cli("wait", "nothing"), 1, "nothing")
        self.assert_refused(self.farm.nodes[0].cli("wait", "/etc/passwd"), 1, "passwd")
        self.assert_refused(self.farm.nodes[0].cli("wait", "../uploads"), 1)

    def test_too_many_nodes_asked_for(self):
        first = self.farm.nodes[0]
        (first.folder / "x").write_text("x")
        done = first.cli("wait", "x", "--nodes", "4", "--timeout", "1s")
        self.assertIn(done.returncode, (1, 3))
        self.assert_one_line(done.stderr)

    def test_cut_off(self):
        first, second, third = self.farm.nodes
        self.farm.isolate(third)
        (first.folder / "y").write_text("y")
        done = first.cli("wait", "y", "--nodes", "3", "--timeout", "500ms", "--json")
        self.assertEqual(3, done.returncode, done.stderr)
        self.assertIn("web3", done.stderr)
        self.assertIn("web3", self.answer(done)["lacking"] + self.answer(done)["absent"])
        self.assertEqual(0, first.cli("wait", "y", "--nodes", "majority").returncode)
        self.assertEqual(0, first.cli("wait", "y", "--nodes", "2").returncode)

        def all_but_the_absent():
            return first.cli("wait", "y", "--timeout", "200ms").returncode == 0

        e2e_case.wait_until(
            all_but_the_absent, "`all` does not count the one cut off", self.deadline(30)
        )
        self.assertRegex(
            first.command("wait", "y"),
            r"^confirmed by: web[12], web[12]\nNOT confirmed .*: web3\n$",
        )
        self.assert_refused(first.cli("wait", "y", "--strict"), 1, "not confirmed by web3")
        self.farm.reunite(third)
        self.farm.wait_linked(self.deadline(30))
        self.assertEqual(0, first.cli("wait", "y", "--nodes", "3", "--strict").returncode)
        self.assertEqual("y", (third.folder / "y").read_text())

    def test_no_server_is_said_to_confirm_a_file_that_it_lacks(self):
        first = self.farm.nodes[0]
        (first.folder / "release").mkdir()
        for link, target in (
            ("current", "release"),
            ("alias", "current"),
            ("away", "/etc"),
            ("loop", "loop"),
        ):
            (first.folder / link).symlink_to(target)
        (first.folder / "release/small").write_text("x")
        self.assertIn("web3", first.command("wait", "alias/", "--strict", "--timeout", "50s"))
        self.assertTrue(all((node.folder / "alias/small").exists() for node in self.farm.nodes))
        self.assert_refused(
            first.cli("wait", "away/", "--timeout", "50s"), 1, "/etc, which is not synced"
        )
        self.assert_refused(first.cli("wait", "loop/", "--timeout", "50s"), 1, "too many levels")

        first.command("config", "set", "upload", "16 KiB/s")
        (first.folder / "release/large").write_bytes(os.urandom(8 << 20))
        self.assert_refused(
            first.cli("wait", first.folder / "release", "--timeout", "1s"), 3, "web2"
        )
        self.assert_refused(
            first.cli("wait", f"{first.folder}/current/", "--timeout", "3s"), 3, "web2"
        )
        self.assertEqual(504, first.http("/v1/wait", {"path": "current/", "timeout_ms": 1000})[0])
        self.assertRegex(
            first.command("wait", "--folder", "uploads", "--timeout", "50s"),
            "^this server has the files written on: web",
        )
        self.assert_refused(
            first.cli("wait", "--folder", "uploads", "--nodes", "2"), 2, "need a PATH"
        )

    def test_http(self):
        first = self.farm.nodes[0]
        (first.folder / "z").write_text("z")
        code, body = first.http("/v1/wait", {"path": "z", "nodes": "all"})
        self.assertEqual(200, code, body)
        self.assertEqual({"web1", "web2", "web3"}, set(json.loads(body)["have"]))
        self.assertEqual(404, first.http("/v1/wait", {"path": "nothing"})[0])
        self.assertEqual(400, first.http("/v1/wait", {"path": 7})[0])
        self.farm.nodes[2].kill9()
        (first.folder / "w").write_text("w")
        code, body = first.http("/v1/wait", {"path": "w", "nodes": 3, "timeout_ms": 300})
        self.assertEqual(504, code, body)
        self.assertIn("web3", body)


if __name__ == "__main__":
    e2e_case.main()
