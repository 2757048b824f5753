"""The alert program, further hooks, and `syncline hook test`, with receivers on loopback."""
import json
import os
import pwd
import re

import e2e_case
import needs
from farm.alert_receivers import MailServer, Webhook
from watching import WatchingTest, configure

ALERT = str(e2e_case.ROOT / "scripts/packaging/alert")
USER = pwd.getpwuid(os.geteuid()).pw_name
MAIL = [ALERT, "mail", "syncline@example.com", "ops@example.com, boss@example.com"]


class AlertTest(WatchingTest):
    def setUp(self):
        needs.program("curl")
        super().setUp()
        self.web1 = self.farm.nodes[0]
        self.mail, self.chat = MailServer(), Webhook()
        self.addCleanup(self.mail.close)
        self.addCleanup(self.chat.close)

    def write_hooks(self, **sections):
        """Replaces web1's sections [hooks.NAME]. Each is a command, or a dict of settings."""
        file = self.web1.home / "config.toml"
        text = file.read_text().partition("\n[hooks.")[0]
        for name, section in sections.items():
            settings = section if isinstance(section, dict) else {"command": section}
            text += f"\n[hooks.{name}]\n"
            text += "".join(
                f"{k} = {json.dumps(v)}\n" for k, v in ({"user": USER} | settings).items()
            )
        file.write_text(text)

    def install(self, **sections):
        self.write_hooks(**sections)
        self.restart(self.web1)


class Events(AlertTest):
    def posts(self, event):
        return [post for post in self.chat.posts if post["event"] == event]

    def test_a_name_stays_text_in_a_mail_and_in_json(self):
        self.install(mail=[*MAIL, self.mail.url], chat=[ALERT, "webhook", self.chat.url])
        name = os.fsdecode('ü "q" \\ %s $(id) <!channel>\r\nBcc: x@y\r\n.\r\n'.encode() + b"\xff")
        shown = 'uploads/ü "q" \\ %s $(id) <!channel>\\x0d\\x0aBcc: x@y\\x0d\\x0a.\\x0d\\x0a\ufffd '
        self.make_conflicts({name: (b"1", b"2")})

        (post,) = self.until(lambda: self.posts("conflict"), lambda: self.chat.posts)
        self.assertIn(shown, post["message"])
        self.assertIn("&lt;!channel&gt;", post["text"])
        self.assertEqual(("web1", "web2"), (post["reporter"], post["server"]))
        (mail,) = self.until(
            lambda: [m for m in self.mail.mails if "conflict" in m.message["Subject"]], "a mail"
        )
        self.assertEqual("Syncline on web1: conflict (web2)", mail.message["Subject"])
        self.assertIn(shown, mail.text)
        self.assertEqual("syncline@example.com", mail.sender)
        self.assertCountEqual(["ops@example.com", "boss@example.com"], mail.recipients)
        self.assertRegex(mail.data, rb"\A([ -~]{,200}\r\n)+\Z")
        self.web1.command(*re.search("see: syncline (.*)", mail.text)[1].split())
        self.assertEqual([], self.posts("written"))

    def test_a_failing_alert_holds_up_no_other_hook_and_arrives_later(self):
        made = self.farm.directory / "thumbnail"
        configure(self.web1, command=["/usr/bin/touch", str(made)], user=USER, events=["written"])
        self.chat.status = 503
        self.install(
            mail={"command": [*MAIL, self.mail.url], "events": ["unhealthy"]},
            chat={"command": [ALERT, "webhook", self.chat.url], "events": ["unhealthy"]},
        )
        self.farm.nodes[1].kill9()
        self.until_match(r"\[hooks.chat\]: the hook fails", lambda: self.web1.command("status"))
        self.assertIn("later events wait", self.web1.cli("hook", "test", "chat").stdout)
        (self.web1.folder / "a.jpg").write_text("photo")
        self.until(made.exists, "the thumbnail is made")
        self.until(lambda: self.mail.mails, "the mail arrives")
        self.assertIn("web2 is down", self.mail.mails[0].text)

        self.web1.stop()
        self.chat.status = 200
        self.web1.start()
        self.until(lambda: self.posts("unhealthy"), "the webhook gets the event")
        self.assertIn("web2 is down", self.posts("unhealthy")[0]["text"])
        self.assertEqual(1, sum("web2 is down" in mail.text for mail in self.mail.mails))


class TestCommand(AlertTest):
    nodes = 1

    def outcomes(self, status):
        done = self.web1.cli("hook", "test", "--json")
        self.assertEqual(status, done.returncode, done.stdout + done.stderr)
        return {hook["name"]: hook for hook in json.loads(done.stdout)["hooks"]}

    def test_each_hook_gets_one_event_whatever_it_listens_to(self):
        self.assert_refused(self.web1.cli("hook", "test"), 1, "syncline restart")
        secrets = self.farm.directory / "mail.curl"
        secrets.write_text(f'url = "{self.mail.url}"\nuser = "me:secret"\n')
        configure(self.web1, command=["/bin/true"], user=USER)
        self.install(
            mail={"command": [*MAIL, "--config", str(secrets)], "events": ["joined"]},
            chat={"command": [ALERT, "webhook", self.chat.url], "events": ["joined"]},
        )
        self.assertEqual({"hook", "mail", "chat"}, set(self.outcomes(0)))
        self.assertEqual([["me", "secret"]], [mail.login for mail in self.mail.mails])
        self.assertIn("mail: ", self.web1.command("hook", "test", "mail"))
        self.assertEqual(2, len(self.mail.mails))
        self.assertEqual(["test"], [post["event"] for post in self.chat.posts])
        self.assert_refused(self.web1.cli("hook", "test", "male"), 1, "hook, chat, mail")

    def test_an_alert_that_is_not_delivered_is_a_failure(self):
        self.mail.answer_to_recipient = "550 relay not permitted"
        self.chat.status = 301
        sections = {
            "rejected": ({"command": [*MAIL, self.mail.url]}, "550"),
            "redirected": ({"command": [ALERT, "webhook", self.chat.url]}, "HTTP status 301"),
            "no_scheme": ({"command": [*MAIL, self.chat.address]}, "not supported"),
            "no_server": ({"command": MAIL}, "too few arguments"),
            "hangs": ({"command": ["/bin/sleep", "99"], "timeout_seconds": 1}, "within 1 s"),
            "missing": ({"command": ["/no/such/program"]}, "cannot run"),
            "no_user": ({"command": ["/bin/true"], "user": "no-such-user"}, "there is no user"),
        }
        self.install(**{name: s | {"events": ["joined"]} for name, (s, _) in sections.items()})
        outcomes = self.outcomes(1)
        for name, (_, cause) in sections.items():
            with self.subTest(name):
                self.assertTrue(outcomes[name]["failure"])
                self.assertIn(cause, outcomes[name]["failure"] + outcomes[name]["errors"])
        self.assertRegex(self.web1.cli("hook", "test", "rejected").stdout, r"failed: .*\n  .*550")
        self.assertEqual([], self.web1.status()["problems"])

    def test_a_wrong_section_is_refused_with_its_line(self):
        self.web1.stop()
        for sections, cause in (
            ({"a": {"events": ["joined"]}}, r"\[hooks.a\] needs a command"),
            ({"a": {"command": ["/bin/true"], "user": ""}}, "name of a user"),
            ({"a": {"comand": ["/bin/true"]}}, 'unknown key "hooks.a.comand"'),
            ({"hook": ["/bin/true"]}, r"such as \[hooks.mail\]"),
            ({f"h{n}": ["/bin/true"] for n in range(9)}, "at most 8"),
        ):
            with self.subTest(cause):
                self.write_hooks(**sections)
                self.assertRegex(self.web1.cli("run").stderr, rf"config.toml:\d+: .*{cause}")


if __name__ == "__main__":
    e2e_case.main()
