"""Visitors of the site in scripts/deploy/compose: they upload the model site, and read it back."""
import collections
import http.client
import random
import threading

import project  # noqa: F401  (sets the path)
from farm import model_site

PHOTOS = 200  # with their thumbnails, at most 330 MiB
UPLOAD_PAUSE, READ_PAUSE = 0.3, 0.05  # seconds


class Visitors:
    """One uploader and two readers. `confirmed` has the files that got 201, at their new paths."""

    PREFIX = "/uploads/"

    def __init__(self, address):
        self.address = address
        self.confirmed = []  # (path in the folder, model_site.File)
        self.uploads, self.reads = collections.Counter(), collections.Counter()  # by status
        self.wrong = []  # reads of a confirmed upload that got an error or other bytes
        self._stopping = threading.Event()
        self._threads = [
            threading.Thread(target=work)
            for work in (self._upload_site, self._read_newest, self._read_any)
        ]

    def start(self):
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def request(self, method, path, *body_and_headers):
        """Returns (status, body), and follows nginx's redirect after a fetch. 0 is no answer."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        try:
            for _ in range(10):
                connection.request(method, path, *body_and_headers)
                answer = connection.getresponse()
                body = answer.read()
                if answer.status != 307:
                    break
            return answer.status, body
        except (OSError, http.client.HTTPException):
            return 0, b""
        finally:
            connection.close()

    def read(self, path, file):
        status, body = self.request("GET", self.PREFIX + path)
        self.reads[status] += 1
        if status != 200 or body != file.content():
            self.wrong.append((path, status))

    def post_file(self, url, file, **headers):
        head = (
            '--boundary\r\nContent-Disposition: form-data; name="file"; '
            f'filename="{file.path.rpartition("/")[2]}"\r\n\r\n'
        )
        # Each file has a visitor of its own: one whose server was killed is refused for minutes.
        return self.request(
            "POST",
            url,
            head.encode() + file.content() + b"\r\n--boundary--\r\n",
            {
                "Content-Type": "multipart/form-data; boundary=boundary",
                "User-Agent": f"visitor of {file.path}",
                **headers,
            },
        )

    def files(self):
        return model_site.with_thumbnails(model_site.archive(PHOTOS, "compose"))

    def send(self, file):
        """Returns the status, and with 201 the file's URL."""
        status, body = self.post_file("/upload.php", file)
        return status, body.decode().strip()

    def _upload_site(self):
        for file in self.files():
            if self._stopping.wait(UPLOAD_PAUSE):
                return
            status, url = self.send(file)
            self.uploads[status] += 1
            if status == 201:
                self.confirmed.append((url.partition(self.PREFIX)[2], file))
                self.read(*self.confirmed[-1])  # at once, and from the balancer's next server

    def _keep_reading(self, choose):
        while not self._stopping.wait(READ_PAUSE):
            if self.confirmed:
                self.read(*choose(self.confirmed))

    def _read_newest(self):
        self._keep_reading(lambda confirmed: confirmed[-1])

    def _read_any(self):
        self._keep_reading(random.Random(1).choice)
