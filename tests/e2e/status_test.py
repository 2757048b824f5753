"""`status`, /metrics and the files for Prometheus tell the truth about every server."""
import datetime
import json
import os
import re
import subprocess
import time

import e2e_case
import needs
from watching import WatchingTest, configure


class Status(WatchingTest):
    def says(self, node, pattern):
        return self.until_match(pattern, lambda: node.cli("status").stdout)

    def test_json_is_the_nodes_reply(self):
        """The other tests read that reply without the command."""

        def without_digits(status):  # times and counters change from one moment to the next
            return re.sub(r"\d+", "0", json.dumps(status))

        first, second = self.farm.nodes
        self.upload(first, "a.jpg")
        second.command("folder", "pause")
        self.until(
            lambda: without_digits(second.json("status")) == without_digits(second.ask("status")),
            lambda: f"{second.json('status')} is like {second.ask('status')}",
        )

    def test_what_a_peer_lacks_and_why(self):
        first, second = self.farm.nodes
        self.says(
            second,
            r"\A2 of 2 servers ready, nothing behind, no conflicts\n\n"
            r"server  state  backlog  since  address\n"
            r"web1    ready        0  \d+s +127.0.0.1\n"
            r"web2    ready        0  \d+s +127.0.0.1  \(this server\)\n\n"
            r"folder   state  files  size  path\n"
            r"uploads  ok         0   0 B  \S+\n\Z",
        )
        second.command("folder", "pause")
        self.says(
            first, r"(?s)\A1 of 2 servers ready.*! on web2: paused: [^\n]*syncline folder resume"
        )
        for node in (first, second):
            self.assertEqual(
                1, node.command("status").count("by an administrator"), "it is printed once"
            )
        self.upload(first, "known-but-not-shown", nodes=1)
        self.until(
            lambda: first.status()["peers"][0]["pending"], "web2 tells what it does not show"
        )
        second.command("folder", "resume")
        self.says(first, r"\A2 of 2 servers ready, nothing behind")

        second.stop()
        for n in range(30):
            self.upload(first, f"new{n}", nodes=1)
        # The folder's own time is a change, too.
        self.assertIn(int(self.says(first, r"web2 +down +(\d+)")[1]), range(30, 62))
        self.assertRegex(first.http("/metrics")[1], r"syncline_peer_behind_entries\{.*\} [3-6]\d\n")
        first.stop()
        first.start()
        self.says(first, r"(?s)\? behind.*web2 +down +\? ")
        self.assertIsNone(first.status()["peers"][0]["behind"])
        self.assertRegex(first.http("/metrics")[1], r"(?i)syncline_peer_behind_entries\{.*\} nan\n")

    def test_check_exits_like_a_nagios_plugin(self):
        first, second = self.farm.nodes

        def until_check(node, status, pattern, *options):
            def outcome():
                done = node.cli("status", "--check", *options)
                return f"{done.returncode} {done.stdout}"

            self.until_match(rf"\A{status} SYNCLINE {pattern}[^\n]*\n\Z", outcome)

        until_check(first, 0, "OK - 2 of 2 servers ready")
        until_check(first, 3, "UNKNOWN - this server has no folder named typo", "--folder", "typo")
        self.assertEqual(3, first.cli("status", "--check", "--typo").returncode)
        second.command("folder", "pause")
        until_check(second, 2, "CRITICAL - .*web2 is paused")
        until_check(first, 1, "WARNING - 1 of 2 servers ready.*web2 is paused")
        second.stop()
        until_check(second, 2, "CRITICAL - Syncline is not running")

    def test_conflicts_warn_for_a_week(self):
        first, second = self.farm.nodes

        def until_check(pattern, *options):
            self.until_match(pattern, lambda: first.cli("status", "--check", *options).stdout)

        def keeps_causing_conflicts():
            return [problem["kind"] for problem in first.status()["problems"]] == [
                "repeated_conflicts"
            ]

        for n in range(4):
            second.stop()
            (second.folder / "log").write_text(f"loser {n}")
            written = time.time()
            self.until(lambda: time.time() > written + 0.02, "the clock has moved on")
            self.upload(first, "log", f"winner {n}".encode(), nodes=1)
            known = {conflict["id"] for conflict in first.conflicts()}
            second.start()
            self.until(
                lambda: {conflict["id"] for conflict in first.conflicts()} - known,
                "there is a new conflict",
            )
            self.wait_equal(30)
        self.until(keeps_causing_conflicts, "status names the log")

        self.restart_days_ahead(6, self.farm.nodes)
        until_check("WARNING - 2 of 2 servers ready, nothing behind, 3 conflicts, 2 problems")
        self.assertRegex(first.http("/metrics")[1], r"syncline_folder_recent_conflicts\{.*\} 3\n")

        self.restart_days_ahead(8, self.farm.nodes)
        for options in ([], ["--folder", "uploads"]):
            until_check("OK - 2 of 2 servers ready, nothing behind, 3 conflicts\n", *options)
        self.assertRegex(first.http("/metrics")[1], r"syncline_folder_recent_conflicts\{.*\} 0\n")
        self.assertRegex(first.http("/metrics")[1], r"syncline_folder_conflicts\{.*\} 3\n")
        self.assertRegex(
            first.cli("doctor").stdout, r"ok +conflicts +3 open, none from the last week"
        )
        first.command(
            "conflicts", "restore", first.conflicts()[0]["id"], "--as", first.folder / "kept"
        )
        self.assertRegex((first.folder / "kept").read_text(), "loser")

    def test_a_server_that_is_gone_for_good(self):
        first, second = self.farm.nodes
        second.kill9()
        self.says(first, r"web2 +down")
        self.restart_days_ahead(29, [first])
        self.assertNotIn("evict", self.says(first, r"(?s).*web2 +down +\? +29d.*")[0])
        self.restart_days_ahead(31, [first])
        self.says(
            first,
            r"(?s)web2 +down +\? +31d.*no connection to it for 31 days.* "
            r"syncline cluster evict web2\n",
        )

        self.restart_days_ahead(31, [second])
        self.farm.wait_linked(self.deadline(30))
        second.stop()
        self.says(first, r"web2 +down")
        self.restart_days_ahead(32, [first])
        self.assertNotIn("evict", self.says(first, r"(?s).*web2 +down +\? +1d.*")[0])

    def test_a_server_that_was_off_itself_advises_no_eviction(self):
        first, second = self.farm.nodes
        first.stop()
        second.stop()
        self.restart_days_ahead(45, [first])
        self.assertNotIn("evict", self.says(first, r"(?s).*web2 +down +\? +\d+s.*")[0])

    def test_status_and_verify_of_one_folder(self):
        first = self.farm.nodes[0]
        media = self.farm.directory / "media"
        media.mkdir()
        (media / "film").write_text("film")
        os.mkfifo(first.folder / "pipe")
        for name in ("a", "b"):
            self.upload(first, name)
        first.command("folder", "add", media)
        self.says(first, r"(?s)media +ok +1 .*uploads: pipe")
        self.assertNotRegex(first.command("status", "--folder", "media"), "uploads|pipe")
        self.assertIn("pipe", first.command("status", "--folder", "uploads"))
        self.assertEqual(
            ["media"], [f["name"] for f in first.json("status", "--folder", "media")["folders"]]
        )
        for options, files in (([], 3), (["--folder", "media"], 1), (["--folder", "uploads"], 2)):
            self.assertEqual(
                files, json.loads(first.cli("verify", "--json", *options).stdout)["files"]
            )
        for command in ("status", "verify"):
            self.assert_refused(first.cli(command, "--folder", "typo"), 1, "no folder named typo")

    def test_times_are_local(self):
        first = self.farm.nodes[0]
        since = datetime.datetime.fromisoformat(first.status()["folders"][0]["history"]["since"])
        text = first.cli("status", "--verbose", env={**os.environ, "TZ": "EAST-9"}).stdout
        self.assertIn(f"history since {since + datetime.timedelta(hours=9):%F %T}: ", text)

    def test_all_commands_use_the_same_zone(self):
        first = self.farm.nodes[0]

        def output(*words):
            done = first.cli(*words, env={**os.environ, "TZ": "EAST-9"})
            return done.stdout + done.stderr

        self.upload(first, "a")
        (first.folder / "a").unlink()
        self.until_match("deleted .* a", lambda: output("deleted"))
        for command in (
            "deleted",
            "history a",
            "events",
            "rewind uploads --to now --dry-run",
            "rewind uploads --to 2100-01-01",
            "rewind uploads --to 1d",
        ):
            text = output(*command.split())
            self.assertRegex(text, r"\.\d{3}\+09:00", command)
            self.assertNotRegex(text, r"\.\d{3}Z", command)
        earliest = text.split()[-1]
        first.command("rewind", "uploads", "--to", earliest, "--dry-run")
        self.assertRegex(output("explain", "a"), r"deleted on web1 at [\d-]+ [\d:]+\n")
        self.assertRegex(output("deleted", "--json"), r"\.\d{3}Z")

    def test_readyz_names_a_stop_once(self):
        first = self.farm.nodes[0]
        first.stop()
        first.folder.rename(self.farm.directory / "away")
        first.start()
        self.until_match(r"\Anot ready: stopped: (?!stopped)", lambda: first.http("/readyz")[1])

    def test_drain_names_a_folder_that_only_this_server_has(self):
        first = self.farm.nodes[0]
        (self.farm.directory / "media").mkdir()
        first.command("folder", "add", self.farm.directory / "media")
        for command in (["drain"], ["cluster", "leave"]):
            self.assert_refused(
                first.cli(*command), 1, "web2 does not sync the folder media", "folder pause"
            )
            self.says(first, r"web1 +ready")
        first.command("folder", "pause", "media")
        self.assertIn("drained", first.command("drain"))

    def test_progress_of_a_first_sync_and_of_a_large_file(self):
        first, second = self.farm.nodes
        second.stop()
        first.stop()
        configure(first, upload="500 KiB/s")
        for n in range(1000):
            (first.folder / str(n)).write_bytes(os.urandom(20_000))
        first.start()
        self.says(first, r"uploads +ok +1,000 ")
        second.start()
        for node in (second, first):
            self.says(node, r"\[[#.]{20}\] +[1-9]\d? % +1,0\d\d +\d+[sm].* changes for web2")
        film = self.farm.directory / "film.mp4"
        film.write_bytes(os.urandom(50 << 20))
        os.utime(film, (1e9, 1e9))  # a new upload would pass the small files
        film.rename(first.folder / film.name)
        first.stop()
        configure(first, upload="5 MiB/s")
        first.start()
        self.says(second, r"\] +[1-9]\d? % +50 MiB +\d+[sm].* film.mp4 from web1, .*B/s")
        self.until(lambda: second.status()["totals"]["pending"] == 1, "only the film is left")
        before = second.status()["progress"]["bytes_left"]
        self.until(
            lambda: 0 < first.status()["peers"][0]["progress"]["bytes_left"] < before,
            "the sender sees the film advance",
        )

    def test_every_alert_and_panel_names_series_that_a_node_exports(self):
        node = self.farm.nodes[0]
        node.command("drain")  # an alert names this state
        samples = re.findall(r"(?m)^(syncline_\w+)(\S*) ", node.http("/metrics")[1])
        for file in ("alerts", "dashboard"):
            # An alert's description may name a histogram, whose samples have longer names.
            text = re.sub(r"description: .*", "", node.command("monitoring", file))
            named = re.findall(r"(syncline_\w+)(?:\{(.*?)\})?", text)
            self.assertGreater(len(named), 10)
            for name, selector in named:
                labels = re.findall(r'\w+="[^"]*"', selector.replace('\\"', '"'))
                found = [has for each, has in samples if each == name]
                self.assertTrue(
                    any(all(label in has for label in labels) for has in found),
                    f"{file}: no sample of {name} has {labels}",
                )

    def test_metrics_and_the_files_for_prometheus(self):
        needs.program("promtool")
        first, second = self.farm.nodes
        self.says(first, r"\A2 of 2")
        self.upload(first, "a")
        self.until_match(
            r"syncline_upload_everywhere_seconds_count 1\n", lambda: first.http("/metrics")[1]
        )
        metrics = first.http("/metrics")[1]
        self.assertIn('syncline_upload_everywhere_seconds_bucket{le="60"} 1\n', metrics)
        self.assertIn("syncline_uploads_total 1\n", metrics)
        self.assertIn("syncline_upload_arrival_seconds_count 1\n", second.http("/metrics")[1])
        self.until(
            lambda: any(m["median_us"] for m in second.status()["minutes"]),
            "web2 hears how long it took",
        )

        self.restart(second, http=f"0.0.0.0:{second.http_port}")
        self.until_match(
            "credentials_file: syncline-web2.token", lambda: first.command("monitoring", "scrape")
        )
        files = {
            name: first.command("monitoring", name) for name in ("scrape", "alerts", "dashboard")
        }
        for node in self.farm.nodes:
            self.assertIn(f'["127.0.0.1:{node.http_port}"]', files["scrape"])
        for name in re.findall(r"syncline_\w+", files["alerts"] + files["dashboard"]):
            self.assertRegex(metrics, rf"\b{name}\b")
        for name in ("syncline_barriers_total", "syncline_barrier_wait_seconds"):
            self.assertIn(name, files["alerts"])
            self.assertIn(name, files["dashboard"])
        summaries = re.findall(r"summary: .*", files["alerts"])
        self.assertCountEqual(set(summaries), summaries, "no alert fires twice")
        queries = [
            {
                "record": f"panel{panel['id']}{t['refId']}",
                "expr": t["expr"].replace("$__rate_interval", "1m"),
            }
            for panel in json.loads(files["dashboard"])["panels"]
            for t in panel["targets"]
        ]
        files["queries"] = json.dumps({"groups": [{"name": "dashboard", "rules": queries}]})
        for name, text in {**files, "syncline-web2.token": "secret"}.items():
            (self.farm.directory / name).write_text(text)
        for check in (["metrics"], ["config", "scrape"], ["rules", "alerts", "queries"]):
            subprocess.run(
                ["promtool", "check", *check],
                cwd=self.farm.directory,
                input=metrics.encode(),
                check=True,
            )


if __name__ == "__main__":
    e2e_case.main()
