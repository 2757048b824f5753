"""A mail server and a webhook on loopback, which keep what they receive."""
import base64
import email
import email.message
import email.policy
import http.server
import json
import socketserver
import threading
from typing import Any, NamedTuple


class Mail(NamedTuple):
    sender: str
    recipients: list[str]
    login: list[str]  # the user and the password, if the client has sent them
    data: bytes

    @property
    def message(self) -> email.message.Message:
        return email.message_from_bytes(self.data, policy=email.policy.default)

    @property
    def text(self) -> str:
        body = self.message.get_payload(decode=True)
        assert isinstance(body, bytes)
        return body.decode()


class _Receiver(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, handler: type[socketserver.BaseRequestHandler]) -> None:
        super().__init__(("127.0.0.1", 0), handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _SmtpSession(socketserver.StreamRequestHandler):
    server: "MailServer"

    def reply(self, text: str) -> None:
        self.wfile.write(text.encode() + b"\r\n")

    def read_data(self) -> bytes:
        self.reply("354 go on")
        lines = []
        while (line := self.rfile.readline()) not in (b".\r\n", b""):
            lines.append(line.removeprefix(b"."))
        return b"".join(lines)

    def handle(self) -> None:
        mail = Mail("", [], [], b"")
        self.reply("220 test")
        while line := self.rfile.readline().decode().strip():
            verb, address = line[:4].upper(), line.partition("<")[2].partition(">")[0]
            answer = "250 ok"
            if verb == "EHLO":
                answer = "250-test\r\n250 AUTH PLAIN"
            elif verb == "AUTH":
                self.reply("334 ")
                mail.login.extend(base64.b64decode(self.rfile.readline()).decode().split("\0")[1:])
                answer = "235 ok"
            elif verb == "MAIL":
                mail = mail._replace(sender=address)
            elif verb == "RCPT":
                mail.recipients.append(address)
                answer = self.server.answer_to_recipient
            elif verb == "DATA":
                self.server.mails.append(mail._replace(data=self.read_data()))
            elif verb == "QUIT":
                answer = "221 bye"
            self.reply(answer)


class MailServer(_Receiver):
    def __init__(self) -> None:
        self.mails: list[Mail] = []
        self.answer_to_recipient = "250 ok"
        super().__init__(_SmtpSession)
        self.url = f"smtp://{self.address}"


class _WebhookRequest(http.server.BaseHTTPRequestHandler):
    server: "Webhook"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status if self.headers["Content-Type"] == "application/json" else 415
        if status == 200:
            self.server.posts.append(json.loads(body.decode()))
        self.send_response(status)
        self.end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Webhook(_Receiver):
    def __init__(self) -> None:
        self.posts: list[dict[str, str]] = []
        self.status = 200
        super().__init__(_WebhookRequest)
        self.url = f"http://{self.address}/alerts"
