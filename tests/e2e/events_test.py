"""Events and the hook: nothing is missed, and a name is never a command."""
import fcntl
import json
import os
import pwd
import signal
import subprocess

import e2e_case
import needs
from watching import WatchingTest, configure, http_token, request


def events(node, *options):
    return [json.loads(line) for line in node.command("events", "--json", *options).splitlines()]


class Events(WatchingTest):
    def until_event(self, node, **fields):
        return self.until(
            lambda: [e for e in events(node) if fields.items() <= e.items()],
            lambda: f"{fields} in {events(node)}",
        )[0]

    def test_each_type_and_the_cursor(self):
        first, second = self.farm.nodes
        self.upload(first, "a.jpg", b"12345")
        self.until_event(first, type="written", path="a.jpg", server="web1")
        cursor = self.until_event(
            second, type="arrived", folder="uploads", path="a.jpg", size=5, server="web1"
        )["cursor"]
        (first.folder / "a.jpg").unlink()
        self.until_event(second, type="deleted")
        self.assertEqual(
            ["deleted"], [e["type"] for e in events(second, "--since", cursor) if e["path"]]
        )
        self.assertEqual(events(second)[0], events(second, "--since", "yesterday")[0])
        self.assertEqual([], events(second, "--since", "2999-01-01"))
        self.assertEqual("lost", events(second, "--since", 1)[0]["type"])
        self.assert_refused(second.cli("events", "--since", 2 * cursor), 1, "cursor")

        self.assertEqual(401, request(second, "/v1/events")[0])
        self.assertEqual(400, request(second, "/v1/events?since=x", http_token(second))[0])
        body = request(second, f"/v1/events?since={cursor - 1}", http_token(second))[1]
        self.assertEqual(cursor, json.loads(body)["events"][0]["cursor"])

        self.make_conflicts({"c": (b"1", b"2")})
        for node in self.farm.nodes:
            self.until_event(
                node, type="conflict", path="c", server="web2", text=first.conflicts()[0]["id"]
            )
        second.kill9()
        self.until_match("unhealthy +web2 +down", lambda: first.command("events"))
        second.start()
        self.until_event(first, type="healthy", server="web2")

    def test_a_variable_replaces_the_token(self):
        node, token = self.farm.nodes[0], "one-word-for-all-servers"
        node.stop()
        node.variables["SYNCLINE_HTTP_TOKEN"] = token + "\n"  # as from a file in a Secret
        node.start()
        node.wait_ready(self.deadline(30))
        self.assertEqual(200, request(node, "/v1/events", token)[0])
        self.assertEqual(401, request(node, "/v1/events", http_token(node))[0])

    def test_a_follower_gets_every_file_once_across_kill9_and_a_rename(self):
        first, second = self.farm.nodes
        output = self.farm.directory / "followed"
        with open(output, "w") as file:
            follower = subprocess.Popen(
                [
                    e2e_case.BINARIES / "syncline",
                    "events",
                    "--follow",
                    "--since",
                    "0",
                    "--json",
                    "--home",
                    second.home,
                ],
                stdout=file,
            )
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        self.until(output.read_text, "the follower is connected")

        def until_seen(kind, directory):
            def seen():
                followed = map(json.loads, output.read_text().split("\n")[:-1])
                return sorted(
                    e["path"]
                    for e in followed
                    if e["type"] == kind and e["path"].startswith(directory)
                )

            wanted = sorted(f"{directory}/{n}" for n in range(600))
            self.until(
                lambda: seen() == wanted,
                lambda: f"{kind}: {len(seen())}, {set(wanted) - set(seen())}",
            )

        draft = self.farm.directory / "old"
        draft.mkdir()
        for n in range(600):
            (draft / str(n)).write_text(str(n))
        draft.rename(first.folder / "old")
        e2e_case.wait_until(
            lambda: any(second.folder.glob("old/*")), "a file arrives", self.deadline(30), 0.001
        )
        second.kill9()
        second.start()
        until_seen("arrived", "old")
        self.wait_equal()
        (first.folder / "old").rename(first.folder / "new")
        until_seen("arrived", "new")
        until_seen("deleted", "old")


class Hook(WatchingTest):
    def install(
        self, script, user=pwd.getpwuid(os.geteuid()).pw_name, events=("arrived",), **settings
    ):
        """Gives web2 a hook, which runs in the returned directory."""
        place = self.farm.directory / "a $place; for the hook"
        place.mkdir()
        place.chmod(0o777)
        (place / "hook").write_text(f'#!/bin/sh\ncd "$1"\n{script}\n')
        (place / "hook").chmod(0o755)
        self.restart(
            self.farm.nodes[1],
            command=[str(place / "hook"), str(place)],
            user=user,
            events=events,
            **settings,
        )
        return place

    def test_it_runs_as_its_user_with_nothing_of_the_node(self):
        needs.root()
        place = self.install(
            "id -u > user; id -G > groups; ls -l /proc/self/fd > open; env > environment\n"
            'printf %s "$SYNCLINE_FILE" > name; touch done',
            user="nobody",
        )
        name = "-rf $(touch hacked) `touch hacked`;\n'\".jpg"
        self.upload(self.farm.nodes[0], name)
        self.until((place / "done").exists, "the hook has run")
        nobody = pwd.getpwnam("nobody")
        self.assertEqual(
            [str(nobody.pw_uid), str(nobody.pw_gid), str(self.farm.nodes[1].folder / name)],
            [(place / file).read_text().strip() for file in ("user", "groups", "name")],
        )
        self.assertEqual(
            4, (place / "open").read_text().count("->"), "0, 1, 2 and the one that ls reads"
        )
        self.assertNotIn("SYNCLINE_BIN", (place / "environment").read_text())
        self.assertFalse((place / "hacked").exists())

    def test_a_stored_former_name_of_an_event_selects_it(self):
        first = self.farm.nodes[0]
        seen = (
            self.install(
                'echo "$SYNCLINE_EVENT $SYNCLINE_SERVER" >> seen', events=("unwell", "healthy")
            )
            / "seen"
        )
        seen.touch()
        first.kill9()
        self.until_match("unhealthy web1", seen.read_text)
        first.start()
        self.until_match(r"\bhealthy web1", seen.read_text)

    def test_the_error_output_of_a_successful_call_reaches_the_log(self):
        first, second = self.farm.nodes
        self.install('echo "curl: (6) no host" >&2; echo "for $SYNCLINE_PATH" >&2')
        self.upload(first, "a")
        line = r"the hook wrote to standard error at event \d+: hook_stderr="
        self.until_match(rf"{line}curl: \(6\) no host\n.*{line}for a\n", second.log.read_text)

    def test_a_failure_is_repeated_across_kill9_and_a_hang_is_given_up(self):
        first, second = self.farm.nodes
        place = self.install(
            'test "$SYNCLINE_PATH" = hang && sleep 600\n'
            "test -e fail && echo CDN is away >&2 && exit 7\n"
            'echo "$SYNCLINE_PATH" >> log',
            timeout_seconds=int(self.deadline(1)),
        )
        self.upload(first, "a")
        self.until((place / "log").exists, "the hook has run")
        (place / "fail").touch()
        self.upload(first, "hang")
        self.upload(first, "b")
        self.upload(first, "c")
        self.until_match(
            "on web2: the hook fails.*exit status 7\n", lambda: first.command("status")
        )
        self.until_match("(?s)was skipped: arrived hang.*CDN is away", second.log.read_text)
        second.kill9()
        (place / "fail").unlink()
        second.start()
        self.until_match(r"\A(a\n)+(b\n)+c\n", (place / "log").read_text)
        self.assertEqual([], second.status()["problems"])

    def test_a_program_that_is_kept_from_starting_does_not_stop_the_node(self):
        first, second = self.farm.nodes
        place = self.install("touch done")
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with open(place / "hook") as program:  # the owner's lease blocks exec() for 45 s
            fcntl.fcntl(program, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            self.upload(first, "a", nodes=1)
            self.until(
                lambda: fcntl.fcntl(program, fcntl.F_GETLEASE) != fcntl.F_WRLCK, "exec() waits"
            )
            self.assertEqual(200, second.http("/healthz")[0])
            self.assertFalse((place / "done").exists())
        self.until((place / "done").exists, "the hook has run")
        (place / "hook").unlink()
        self.upload(first, "b")
        self.until_match(
            "the hook fails.*cannot run .*No such file", lambda: second.command("status")
        )

    def test_a_join_is_an_alarm_and_overtakes_a_hanging_call(self):
        first, second = self.farm.nodes
        place = self.install(
            'echo "$SYNCLINE_EVENT $SYNCLINE_SERVER $SYNCLINE_TEXT" >> log\n'
            'test "$SYNCLINE_EVENT" = joined || sleep 600',
            events=["arrived", "joined"],
        )
        self.upload(first, "hang")
        self.until((place / "log").exists, "the hook hangs")
        self.farm.new_node().join(first.invite())
        self.until_match(
            r"joined web3 admitted by web1, at 127\.0\.0\.1", (place / "log").read_text
        )
        self.assertEqual(0, second.stop())
        second.start()
        second.wait_ready(self.deadline(30))
        for node, joined in ((first, ["web2", "web3"]), (second, ["web3"])):
            self.assertEqual(joined, [e["server"] for e in events(node) if e["type"] == "joined"])

    def test_bad_settings_are_refused(self):
        node = self.farm.nodes[1]
        node.stop()
        for settings, word in (
            ({"command": "echo hi"}, "list"),
            ({"command": ["echo"]}, "absolute"),
            ({"command": ["/bin/true"]}, "user"),
            ({"events": ["arived"]}, "arrived"),
        ):
            configure(node, **settings)
            self.assert_refused(node.cli("run"), 1, "config.toml", word)


if __name__ == "__main__":
    e2e_case.main()
