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

    def __init__(self, address):
        self._address = address
        self.confirmed = []  # (path in the folder, model_site.File)
        self.uploads, self.reads = collections.Counter(), collections.Counter()  # by status
        self.wrong = []  # reads of a confirmed upload that got 404 or other bytes
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=work)
                         for work in (self._upload_site, self._read_newest, self._read_any)]

    def start(self):
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def request(self, method, path, *body_and_headers):
        """Returns (status, body), and follows nginx's redirect after a fetch. 0 is no answer."""
        connection = http.client.HTTPConnection(self._address, timeout=60)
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
        status, body = self.request("GET", f"/uploads/{path}")
        self.reads[status] += 1
        if status == 404 or (status == 200 and body != file.content()):
            self.wrong.append((path, status))

    def _upload(self, file):
        head = ('--boundary\r\nContent-Disposition: form-data; name="file"; '
                f'filename="{file.path.rpartition("/")[2]}"\r\n\r\n')
        # Each file has a visitor of its own: one whose server was killed is refused for minutes.
        status, body = self.request(
            "POST", "/upload.php", head.encode() + file.content() + b"\r\n--boundary--\r\n",
            {"Content-Type": "multipart/form-data; boundary=boundary",
             "User-Agent": f"visitor {self.uploads.total()}"})
        self.uploads[status] += 1
        if status == 201:
            self.confirmed.append((body.decode().strip().removeprefix("/uploads/"), file))
            self.read(*self.confirmed[-1])  # at once, and from the balancer's next server

    def _upload_site(self):
        for file in model_site.with_thumbnails(model_site.archive(PHOTOS, "compose")):
            if self._stopping.wait(UPLOAD_PAUSE):
                return
            self._upload(file)

    def _keep_reading(self, choose):
        while not self._stopping.wait(READ_PAUSE):
            if self.confirmed:
                self.read(*choose(self.confirmed))

    def _read_newest(self):
        self._keep_reading(lambda confirmed: confirmed[-1])

    def _read_any(self):
        self._keep_reading(random.Random(1).choice)
