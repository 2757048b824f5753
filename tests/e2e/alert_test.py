"""The alert program, further hooks, and `syncline hook test`, with receivers on loopback."""
import json
import os
import pwd
import re
import subprocess
import tomllib

import e2e_case
import needs
from farm import manual
from farm.alert_receivers import MailServer, Webhook, make_certificate
from watching import WatchingTest, configure

ALERT = str(e2e_case.ROOT / "scripts/packaging/alert")
USER = pwd.getpwuid(os.geteuid()).pw_name
MAIL = [ALERT, "mail", "syncline@example.com", "ops@example.com, boss@example.com"]


class AlertTest(WatchingTest):
    def setUp(self):
        needs.program("curl")
        super().setUp()
        self.mail, self.chat = self.started_receiver(MailServer), self.started_receiver(Webhook)
        self.tmp = self.farm.directory / "tmp"
        self.tmp.mkdir()

    @property
    def web1(self):
        return self.farm.nodes[0]

    def started_receiver(self, kind, tls=None):
        receiver = kind(tls)
        self.addCleanup(receiver.close)
        return receiver

    def certificate(self):
        """Returns a server's context, and the line of curl's file that trusts it."""
        needs.program("openssl")
        file = self.farm.directory / "certificate.pem"
        return make_certificate(file), f'cacert = "{file}"\n'

    def config(self, text):
        """Returns curl's arguments for a file with this text."""
        file = self.farm.directory / "secrets.curl"
        file.write_text(text)
        return ["--config", str(file)]

    def with_own_tmp(self, command):
        """No other run of a test may find the time of this one's last conflict."""
        return ["/usr/bin/env", f"TMPDIR={self.tmp}", *command]

    def write_hooks(self, node=None, **sections):
        """Replaces the sections [hooks.NAME] of web1 or `node`. Each is a command, or a dict of
        settings.
        """
        file = (node or self.web1).home / "config.toml"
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
        self.install(
            mail=self.with_own_tmp([*MAIL, self.mail.url]),
            chat=self.with_own_tmp([ALERT, "webhook", self.chat.url]),
        )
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

    def test_a_hundred_conflicts_cause_one_mail_from_each_server(self):
        example = manual.blocks("cli/manual/monitoring.md", "Alerts")[0]
        hook = tomllib.loads(example)["hooks"]["mail"]
        # The wrapper counts the calls, so that the test knows when no further mail can come.
        calls = self.farm.directory / "calls"
        calls.touch()
        counting = ["/bin/sh", "-c", '"$@" && echo "$SYNCLINE_EVENT" >>"$0"', str(calls)]
        command = self.with_own_tmp([*counting, ALERT, *hook["command"][1:-1], self.mail.url])
        for node in self.farm.nodes:
            self.write_hooks(node, mail={"command": command, "events": hook["events"]})
        first, second = self.farm.nodes
        for node in (first, second):
            node.stop()
            for number in range(100):
                (node.folder / f"{number}.txt").write_text(node.name)
        for node in (first, second):
            node.start()
        e2e_case.wait_until(
            lambda: calls.read_text().count("conflict") >= 200,
            lambda: f"200 calls, not {calls.read_text().count('conflict')}",
            self.deadline(120),
        )
        mails = [mail for mail in self.mail.mails if "conflict" in mail.message["Subject"]]
        self.assertEqual(2, len(mails))
        self.assertEqual({"web1:", "web2:"}, {mail.text.split()[2] for mail in mails})
        advice = re.search("run: syncline (.*)", mails[0].text)[1].split()
        self.assertEqual(100, len(first.json(*advice)))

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
        self.mail.starttls, trust = self.certificate()
        secrets = self.config(f'url = "{self.mail.url}"\nuser = "me:secret"\n{trust}')
        configure(self.web1, command=["/bin/true"], user=USER)
        self.install(
            mail={"command": [*MAIL, *secrets], "events": ["joined"]},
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
            "no_scheme": ({"command": [*MAIL, self.chat.address]}, "smtp://HOST"),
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


class Program(AlertTest):
    """Calls the program as Syncline does, without a node."""

    nodes = 0

    def call(self, *command, event="test", message="text", time="12:00:00", path=None):
        values = {"EVENT": event, "MESSAGE": message, "TIME": f"2027-01-01T{time}.000Z"}
        values |= {"REPORTER": "web1", "SERVER": "web2", "FOLDER": "uploads"}
        variables = {f"SYNCLINE_{name}": value for name, value in values.items()}
        variables["PATH"] = path or os.environ["PATH"]
        return subprocess.run(
            self.with_own_tmp(command), env=variables, capture_output=True, text=True, input=""
        )

    def deliver(self, *command, **event):
        done = self.call(*command, **event)
        self.assertEqual((0, ""), (done.returncode, done.stdout + done.stderr))

    def refuse(self, command, *words, **event):
        done = self.call(*command, **event)
        self.assert_refused(done, 2, *words)
        self.assertNotIn("s3cret", done.stdout + done.stderr)


class Logins(Program):
    def logins(self):
        """Returns the ways to give curl the mail server with a login, as texts of its file."""
        netrc = self.farm.directory / "netrc"
        netrc.write_text("machine 127.0.0.1 login me password s3cret\n")
        included = self.farm.directory / "included.curl"
        included.write_text("-u me:s3cret\n")
        url = f"url = {self.mail.url}\n"
        return [
            f"url = smtp://me:s3cret@{self.mail.address}\n",
            f"{url}user = me:s3cret\n",
            f"{url}user = me:s3cret\nssl\n--no-ssl-reqd\n",
            f"{url}user = me:\noauth2-bearer = s3cret\n",
            f"{url}netrc-file = {netrc}\n",
            f"{url}config = {included}\n",
        ]

    def test_a_login_waits_for_starttls(self):
        self.mail.starttls, trust = self.certificate()
        for login in self.logins():
            with self.subTest(login):
                self.deliver(*MAIL, *self.config(login + trust))
                self.assertIn("s3cret", self.mail.mails.pop().login[-1])
                self.assertEqual(0, self.mail.logins_in_the_clear)

    def test_a_login_is_not_sent_without_tls_or_to_an_unverified_server(self):
        for self.mail.starttls, cause in ((None, "no TLS"), (self.certificate()[0], "certificate")):
            for login in self.logins():
                with self.subTest(login, cause=cause):
                    self.refuse([*MAIL, *self.config(login)], cause)
        self.assertEqual((0, []), (self.mail.logins_in_the_clear, self.mail.mails))

    def test_a_mistake_in_the_arguments_does_not_expose_the_login(self):
        server = [self.mail.url, "--user", "me:s3cret"]
        self.refuse([*MAIL, *server, "--user-agent"], "lacks its value")
        self.refuse([*MAIL, *server, "--next", *server, "--next", *server], "--next")
        self.refuse([*MAIL, *server, "--no-such-option"], "--no-such-option")
        self.refuse([*MAIL, "--config", "/no/such/file"], "/no/such/file")
        self.refuse([*MAIL, *self.config("user = me:s3cret\n")], "no server")
        self.assertEqual((0, []), (self.mail.logins_in_the_clear, self.mail.mails))

    def test_smtps_takes_a_login(self):
        tls, trust = self.certificate()
        server = self.started_receiver(MailServer, tls)
        self.deliver(*MAIL, server.url, *self.config(f"user = me:s3cret\n{trust}"))
        self.assertEqual([["me", "s3cret"]], [mail.login for mail in server.mails])

    def test_a_mail_without_a_login_uses_starttls_where_it_can(self):
        self.mail.starttls, trust = self.certificate()
        self.deliver(*MAIL, self.mail.url)  # as to a local server with a self-signed certificate
        self.refuse([*MAIL, self.mail.url, "--ssl-reqd"], "certificate")
        self.mail.insists_on_tls = True
        self.deliver(*MAIL, self.mail.url, *self.config(trust))
        self.assertEqual(2, len(self.mail.mails))

    def test_a_webhook_gets_a_login_only_over_https(self):
        tls, trust = self.certificate()
        secure = self.started_receiver(Webhook, tls)
        for login in ("user = me:s3cret\n", 'header = "authorization: Bearer s3cret"\n'):
            with self.subTest(login):
                self.deliver(ALERT, "webhook", secure.url, *self.config(login + trust))
                self.refuse([ALERT, "webhook", self.chat.url, *self.config(login)], "https://")
        self.refuse([ALERT, "webhook", f"http://me:s3cret@{self.chat.address}/"], "https://")
        self.assertEqual((2, 0), (len(secure.posts), len(self.chat.posts)))


class Recipients(Program):
    def test_each_way_to_list_recipients_reaches_exactly_them(self):
        a, b = "a@example.com", "b@example.com"
        for arguments, expected in (
            ([a, b], {a: "", b: ""}),
            ([f"{a} {b}"], {a: "", b: ""}),
            ([f" {a};\n{b}, "], {a: "", b: ""}),
            ([f"Web Team <{a}>"], {a: "Web Team"}),
            ([f'"Team, \\"Web\\"" <{a}>, {b} (on call)'], {a: 'Team, "Web"', b: ""}),
            ([f"<{a}>", f"Büro $(id) * <{b}>"], {a: "", b: "Büro $(id) *"}),
            (["root"], {"root": ""}),
        ):
            with self.subTest(arguments):
                self.deliver(ALERT, "mail", "Web Farm <s@example.com>", *arguments, self.mail.url)
                mail = self.mail.mails.pop()
                self.assertEqual(("s@example.com", [*expected]), (mail.sender, mail.recipients))
                shown = {to.addr_spec: to.display_name for to in mail.message["To"].addresses}
                self.assertEqual(expected, shown)
                self.assertEqual("Web Farm <s@example.com>", mail.message["From"])
                self.assertRegex(mail.message["Message-ID"], r"@example.com>$")
                self.assertTrue(mail.data.isascii())

    def test_arguments_that_could_lose_a_mail_are_refused(self):
        a, b, url = "a@example.com", "b@example.com", self.mail.url
        for arguments, cause in (
            ([a, "", url], "recipients"),
            ([a, f"Web Team {a}", url], "recipients"),
            ([a, f"Web Team <{a}", url], "recipients"),
            ([a, f"{a} Web <{b}>", url], "recipients"),
            ([a, f"<{a}> <{b}>", url], "recipients"),
            ([a, f"{a}\r\nBcc: {b}", url], "recipients"),
            ([a, *self.config(f"url = {url}\n")], "recipients"),
            ([f"{a}, {b}", a, url], "sender"),
            ([a, a, b], "mail server is missing"),
            ([a, a, url, b], "one mail server"),
            ([a, a, "root", url], "one mail server"),
            ([a, a, url, url], "one mail server"),
        ):
            with self.subTest(arguments):
                self.refuse([ALERT, "mail", *arguments], cause)
        self.assertEqual([], self.mail.mails)

    def test_a_closed_mailbox_silences_nobody_else_but_fails_the_test(self):
        both = ["ops@example.com", "boss@example.com"]
        self.mail.starttls, trust = self.certificate()
        command = [*MAIL, self.mail.url, *self.config(f"user = me:s3cret\n{trust}")]
        for closed, other in (both, reversed(both)):
            with self.subTest(closed):
                self.mail.refusals = {closed: "550-sorry\r\n550 no such mailbox"}
                done = self.call(*command, event="unhealthy")
                self.assert_refused(done, 0, f"refused {closed} (550 no such mailbox), but")
                self.assertEqual([other], self.mail.mails.pop().recipients)
                self.refuse(command, closed)
        self.mail.refusals = dict.fromkeys(both, "450 try later")
        self.refuse(command, "450 try later", event="unhealthy")

    def test_two_webhooks_get_the_alert_and_a_broken_one_silences_nobody_else(self):
        other = self.started_receiver(Webhook)
        command = [ALERT, "webhook", f"{self.chat.url}/s3cret", other.url]
        self.deliver(*command)
        self.assertEqual((1, self.chat.posts), (len(other.posts), other.posts))
        self.chat.status = 404
        self.assert_refused(self.call(*command, event="unhealthy"), 0, "webhook 1", "status 404")
        self.assertEqual(2, len(other.posts))
        self.refuse(command, "webhook 1", "status 404")
        other.close()
        self.refuse(command, "status 404", "webhook 2", "connect", event="unhealthy")

    def test_a_curl_without_smtp_is_named(self):
        curl = self.tmp / "curl"
        curl.write_text("#!/bin/sh\necho 'Protocols: file ftp ftps http https'\n")
        curl.chmod(0o755)
        path = f"{self.tmp}:{os.environ['PATH']}"
        self.refuse([*MAIL, self.mail.url], "no SMTP", "libcurl-full", path=path)


class ChatServices(Program):
    def shown(self, kind, message):
        """Checks the form that the service's documentation asks for, and returns the text."""
        self.deliver(ALERT, kind, self.chat.url, message=message)
        post = self.chat.posts.pop()
        if kind == "discord":
            self.assertEqual({"parse": []}, post["allowed_mentions"])
            self.assertLessEqual(len(post["content"]), 2000)
            self.assertNotRegex(re.sub(r"\\.", "", post["content"]), r"[][*_`]")
            return re.sub(r"\\(.)", r"\1", post["content"])
        if kind == "teams":
            (attachment,) = post["attachments"]
            self.assertEqual("message", post["type"])
            self.assertEqual("application/vnd.microsoft.card.adaptive", attachment["contentType"])
            self.assertEqual("AdaptiveCard", attachment["content"]["type"])
            return attachment["content"]["body"][0]["inlines"][0]["text"]
        if kind == "google-chat":
            self.assertEqual(["text"], list(post))
            return post["text"]
        self.assertEqual(message, post["message"])
        self.assertNotIn("<", post["text"])
        return post["text"].replace("&lt;", "<\u200b").replace("&gt;", ">")

    def test_a_name_stays_text_and_mentions_nobody(self):
        name = 'ü "q" \\ %s $(id) *a_b* [x](y) @channel @everyone <!here> <users/all> <@1> <at>'
        for kind in ("webhook", "discord", "google-chat", "teams"):
            with self.subTest(kind):
                text = self.shown(kind, name)
                self.assertNotRegex(text, r"@\w|<users")
                self.assertEqual(f"Syncline on web1: {name}", text.replace("\u200b", ""))

    def test_a_long_name_is_cut_and_the_advice_stays(self):
        for kind in ("discord", "google-chat", "teams"):
            for name in ("*" * 940, "@" * 4000, "€" * 1300, "a" + "€" * 1300 + "a"):
                with self.subTest(kind, name=name[:2]):
                    text = self.shown(kind, f"{name}; see: syncline status")
                    self.assertLessEqual(len(text), 2000)
                    self.assertRegex(text, "^Syncline on web1: .*; see: syncline status$")

    def test_an_unknown_service_is_refused_with_the_known_ones(self):
        self.refuse([ALERT, "telegram", self.chat.url], "discord, google-chat or teams")


class Conflicts(Program):
    def is_sent(self, time, event="conflict", kind="webhook"):
        before = len(self.chat.posts)
        self.deliver(ALERT, kind, self.chat.url, event=event, time=time)
        return len(self.chat.posts) > before

    def test_only_conflicts_within_ten_minutes_of_a_delivered_one_are_left_out(self):
        self.chat.status = 503
        self.refuse([ALERT, "webhook", self.chat.url], "503", event="conflict")
        self.chat.status = 200
        self.assertTrue(self.is_sent("12:00:00"))
        self.assertIn("\nFurther conflicts within 10 minutes", self.chat.posts[0]["text"])
        self.assertFalse(self.is_sent("12:09:59"))
        self.assertTrue(self.is_sent("12:09:59", event="unhealthy"))
        self.assertTrue(self.is_sent("12:09:59", kind="discord"), "another hook")
        self.assertTrue(self.is_sent("12:10:00"))
        self.assertTrue(self.is_sent("11:00:00"), "the clock was set back")
        self.assertFalse(self.is_sent("11:00:01"))

    def test_hooks_that_start_at_the_same_moment_each_keep_their_time(self):
        """Neither hook sees the other's directory before it makes its own."""
        self.assertTrue(self.is_sent("12:00:00"))
        (directory,) = self.tmp.iterdir()
        hidden = directory.rename(self.farm.directory / directory.name)
        self.assertTrue(self.is_sent("12:00:00", kind="discord"))
        hidden.rename(directory)
        self.assertFalse(self.is_sent("12:00:01"))
        self.assertFalse(self.is_sent("12:00:01", kind="discord"))

    def test_a_time_that_is_damaged_or_not_private_silences_nothing(self):
        needs.root()
        self.assertTrue(self.is_sent("12:00:00"))
        (file,) = self.tmp.glob("*/*")
        file.write_text("1 +\n")
        self.assertTrue(self.is_sent("12:00:01"))
        os.chown(file.parent, pwd.getpwnam("nobody").pw_uid, -1)
        self.assertTrue(self.is_sent("12:00:02"))
        self.assertFalse(self.is_sent("12:00:03"))
        self.tmp = self.tmp / "missing"
        done = self.call(ALERT, "webhook", self.chat.url, event="conflict")
        self.assertEqual((0, 4), (done.returncode, len(self.chat.posts)))


if __name__ == "__main__":
    e2e_case.main()
