"""A mail server and a webhook on loopback, which keep what they receive."""
import base64
import email
import email.message
import email.policy
import http.server
import json
import pathlib
import socketserver
import ssl
import subprocess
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


def make_certificate(file: pathlib.Path) -> ssl.SSLContext:
    """Writes a self-signed certificate for 127.0.0.1, and returns a server's context with it."""
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
    words = [*request.split(), "-addext", "subjectAltName=IP:127.0.0.1"]
    subprocess.run([*words, "-keyout", file, "-out", file], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    return context


class _Receiver(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(
        self, handler: type[socketserver.BaseRequestHandler], tls: ssl.SSLContext | None
    ) -> None:
        super().__init__(("127.0.0.1", 0), handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _SmtpSession(socketserver.StreamRequestHandler):
    server: "MailServer"

    def reply(self, text: str) -> None:
        self.connection.sendall(text.encode() + b"\r\n")

    def read_data(self) -> bytes:
        self.reply("354 go on")
        lines = []
        while (line := self.rfile.readline()) not in (b".\r\n", b""):
            lines.append(line.removeprefix(b"."))
        return b"".join(lines)

    @property
    def is_encrypted(self) -> bool:
        return isinstance(self.connection, ssl.SSLSocket)

    def handle(self) -> None:
        try:
            self.converse()
        except (ssl.SSLError, ConnectionError):
            pass  # the client does not trust the certificate
        finally:
            self.connection.close()

    def converse(self) -> None:
        mail = Mail("", [], [], b"")
        self.reply("220 test")
        while line := self.rfile.readline().decode().strip():
            verb, address = line[:4].upper(), line.partition("<")[2].partition(">")[0]
            answer = "250 ok"
            if verb == "EHLO":
                offer = "250-STARTTLS\r\n" if self.server.starttls and not self.is_encrypted else ""
                answer = f"250-test\r\n{offer}250 AUTH PLAIN XOAUTH2"
            elif verb == "STAR" and self.server.starttls:
                self.reply("220 go on")
                self.connection = self.server.starttls.wrap_socket(self.request, server_side=True)
                self.rfile = self.connection.makefile("rb")
                continue
            elif verb == "AUTH":
                self.server.logins_in_the_clear += not self.is_encrypted
                self.reply("334 ")
                login = base64.b64decode(self.rfile.readline()).decode()
                mail.login.extend(login.split("\0")[-2:])
                answer = "235 ok"
            elif verb == "MAIL" and self.server.insists_on_tls and not self.is_encrypted:
                answer = "530 send STARTTLS first"
            elif verb == "MAIL":
                mail = mail._replace(sender=address)
            elif verb == "RCPT":
                answer = self.server.refusals.get(address, self.server.answer_to_recipient)
                if answer.startswith("2"):
                    mail.recipients.append(address)
            elif verb == "DATA":
                self.server.mails.append(mail._replace(data=self.read_data()))
            elif verb == "QUIT":
                answer = "221 bye"
            self.reply(answer)


class MailServer(_Receiver):
    """With `tls`, it speaks TLS from the first byte."""

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        self.mails: list[Mail] = []
        self.starttls: ssl.SSLContext | None = None
        self.insists_on_tls = False
        self.logins_in_the_clear = 0
        self.refusals: dict[str, str] = {}  # the answers to single recipients
        self.answer_to_recipient = "250 ok"
        super().__init__(_SmtpSession, tls)
        self.url = f"{'smtps' if tls else 'smtp'}://{self.address}"


class _WebhookRequest(http.server.BaseHTTPRequestHandler):
    server: "Webhook"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status if self.headers["Content-Type"] == "application/json" else 415
        if status == 200:
            self.server.posts.append(json.loads(body.decode()))
        self.send_response(status)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Webhook(_Receiver):
    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        self.posts: list[dict[str, Any]] = []
        self.status = 200
        super().__init__(_WebhookRequest, tls)
        self.url = f"{'https' if tls else 'http'}://{self.address}/alerts"
