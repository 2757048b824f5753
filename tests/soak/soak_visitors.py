"""The site's visitors: uploads, reads and page views through the balancer.

None tries twice, except with a chunk that was refused.
"""
import collections
import contextlib
import functools
import http.client
import itertools
import random
import threading
import time

from farm import model_site
from farm.cluster import wait_until
from farm.model_site import KB
from soak_farm import URI
from soak_promise import Period, append_chunks, count_in_session, form, look_again, send_forms

READERS = 2
# Pauses between two requests of one visitor, in seconds.
READ_PAUSE_S, PAGE_PAUSE_S, UPLOAD_PAUSE_S = 0.1, 0.1, 0.25
PAGES = 200
SESSIONS_AT_ONCE, VIEWS_A_SESSION = 10, 5
REDIRECTS = 5  # each server may fetch the file and redirect once; browsers follow twenty
REQUEST_S = 90  # longer than the balancer's own limit

Answer = collections.namedtuple("Answer", "status content server")


class Catalogue:
    """The files that the site links to, and the versions of each that a reader may get."""

    def __init__(self):
        self._versions = {}  # by path, the newest last
        self._paths = []
        self._locks = {}

    def add(self, files):
        for file in files:
            self._locks[file.path] = threading.Lock()
            self._versions[file.path] = [file]
            self._paths.append(file.path)

    def newest(self):
        return [self._versions[path][-1] for path in list(self._paths)]

    def any_path(self, source):
        """Prefers new files, as visitors do."""
        return source.choice(self._paths[-50:] if source.random() < 0.5 else self._paths)

    @contextlib.contextmanager
    def reading(self, path):
        with self._locks[path]:
            yield self._versions[path]

    @contextlib.contextmanager
    def rewriting(self, file):
        """Keeps readers away: on the writer's own disk, a file is partial while it is written."""
        with self._locks[file.path]:
            self._versions[file.path] = [*self._versions[file.path], file]
            yield

    def forget_older(self, files):
        """From now on, an older version of these files is a wrong answer."""
        for file in files:
            self._versions[file.path] = [file]


class Visitors:
    """Threads that run from start() to stop(). `fail(text)` is called for each failed request.

    `media` are uploaded evenly over `seconds`, and small documents in between.
    """

    def __init__(self, catalogue, media, seconds, fail, has_affinity, has_optional_steps):
        self.seconds = collections.defaultdict(list)  # of each good request, by kind
        self.served_by = collections.Counter()
        self.no_uploads = threading.Lock()  # whoever holds it delays the next upload
        self.no_chunks = threading.Lock()
        self.no_sessions = threading.Lock()
        self.outage = Period()  # a server is down or cut off
        self.accidents = collections.defaultdict(Period)  # kills and cuts, by the server's name
        self.has_affinity, self._has_optional_steps = has_affinity, has_optional_steps
        self.appended = []  # the files whose every chunk was taken
        self.excused = collections.Counter()  # refusals and outdated answers, by kind
        self._catalogue, self._media, self._month_s, self._fail = catalogue, media, seconds, fail
        self._stopped = threading.Event()
        self._no_requests = threading.Lock()
        self._began = {}  # by thread: perf_counter() at the start of its open request
        self._servers = collections.defaultdict(set)  # that have answered, by User-Agent
        self._only_copies = {}  # by path: the server that took the upload during its accident
        works = [
            self._upload,
            self._view_pages,
            *[self._read_around] * READERS,
            *(
                functools.partial(work, self)
                for work in (append_chunks, count_in_session, send_forms)
            ),
        ]
        self._threads = [
            threading.Thread(target=self._guarded, args=(work, random.Random(number)), daemon=True)
            for number, work in enumerate(works)
        ]

    def start(self):
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    @contextlib.contextmanager
    def paused(self):
        """Lets the open requests end, and delays new ones until the end of the block."""
        with self.no_uploads, self._no_requests:
            wait_until(lambda: not self._began, "the open requests end", REQUEST_S)
            yield

    def have_all_begun_after(self, moment):
        """Returns whether no request from before that perf_counter() is still open."""
        return all(began > moment for began in list(self._began.values()))

    def ends_within(self, seconds):
        """Pauses a visitor. Returns True if it shall go home."""
        return self._stopped.wait(seconds)

    def has_met_accident(self, visitor, moment):
        """Returns whether a server of this visitor was killed or cut off after that moment."""
        return any(
            self.accidents[name].since(moment)
            for name in list(self._servers[visitor["User-Agent"]])
        )

    def has_moved_without_barrier(self, visitor, moment):
        """Returns whether a server's coming or going since that moment has moved this visitor to a
        server that did not wait for the visitor's files.
        """
        has_moved = len(self._servers[visitor["User-Agent"]]) > 1 and self.outage.since(moment)
        return has_moved and not self._has_optional_steps

    def may_be_stale(self, visitor, moment):
        return self.has_met_accident(visitor, moment) or self.has_moved_without_barrier(
            visitor, moment
        )

    def judge(self, kind, is_excused, text):
        if is_excused:
            self.excused[kind] += 1
        else:
            self._fail(f"{kind}: {text}")

    def _guarded(self, work, source):
        try:
            work(source)
        except Exception as error:  # a visitor that has gone must not pass for a content one
            self._fail(f"a visitor has ended: {error!r}")

    def request(
        self,
        kind,
        target,
        is_good,
        body=None,
        headers={},
        may_refuse=lambda: False,
        may_miss=lambda: False,
    ):
        """Returns the Answer if `is_good(status, content)` holds, if it is 503 and `may_refuse()`
        holds, or if it is a miss that no cache keeps and `may_miss()` holds. Else fails, and
        returns None. Follows the redirect of fetch on miss.
        """
        with self._no_requests:
            started = self._began[threading.get_ident()] = time.perf_counter()
        try:
            for _ in range(1 + REDIRECTS):
                with contextlib.closing(
                    http.client.HTTPConnection("127.0.0.1", timeout=REQUEST_S)
                ) as connection:
                    connection.request("POST" if body else "GET", target, body, headers)
                    answer = connection.getresponse()
                    content = answer.read()
                if answer.status != 307:
                    break
        except (OSError, http.client.HTTPException) as error:
            self._fail(f"{kind} {target}: {error!r}")
            return None
        finally:
            del self._began[threading.get_ident()]
        server = answer.getheader("X-Served-By", "the balancer")
        self._servers[headers.get("User-Agent")].add(server)
        if answer.status == 503 and self._has_optional_steps and may_refuse():
            self.excused[f"refused {kind}"] += 1
            return Answer(answer.status, content, server)
        is_passing_miss = answer.status == 503 or (
            answer.status == 301 and "no-store" in answer.getheader("Cache-Control", "")
        )
        if not self._has_optional_steps:
            is_passing_miss = answer.status == 404
        if is_passing_miss and may_miss():
            self.excused["read of an unreachable upload"] += 1
            return Answer(answer.status, content, server)
        if not is_good(answer.status, content):
            said = (
                content[:200].decode(errors="replace")
                if answer.status == 500
                else f"{len(content)} bytes"
            )
            self._fail(f"{kind} {target}: {answer.status} from {server}, {said}")
            return None
        self.seconds[kind].append(time.perf_counter() - started)
        self.served_by[server] += 1
        return Answer(answer.status, content, server)

    def read(self, path):
        """Somebody else reads each time, so any server may be asked."""
        began, holder = time.perf_counter(), self._only_copies.get(path)
        with self._catalogue.reading(path) as versions:
            self.request(
                "read",
                URI + path,
                lambda status, content: status == 200
                and any(content == file.content() for file in versions),
                headers={"User-Agent": f"reader {random.randrange(PAGES)}"},
                may_miss=lambda: holder and self.accidents[holder].since(began),
            )

    def _read_around(self, source):
        while not self._stopped.wait(READ_PAUSE_S):
            self.read(self._catalogue.any_path(source))

    def _view_pages(self, source):
        for view in itertools.count():
            if self._stopped.wait(PAGE_PAUSE_S):
                return
            visitor = view // VIEWS_A_SESSION + source.randrange(SESSIONS_AT_ONCE)
            self.request(
                "page",
                f"/?page={source.randrange(PAGES)}",
                lambda status, _: status == 200,
                headers={
                    "Cookie": f"PHPSESSID=visitor{visitor}",
                    "User-Agent": f"visitor {visitor}",
                },
            )

    def _upload(self, source):
        started, done = time.monotonic(), 0
        for number in itertools.count():
            if self._stopped.wait(UPLOAD_PAUSE_S):
                return
            if done < len(self._media) * min(1, (time.monotonic() - started) / self._month_s):
                files = model_site.with_thumbnails([self._media[done]])
                done += 1
            else:
                files = [
                    model_site.File(
                        f"documents/{number // 100}/{number}.pdf",
                        source.randrange(10 * KB, 120 * KB),
                    )
                ]
            self._upload_and_show(files, {"User-Agent": f"uploader {number}"}, source)

    def _upload_and_show(self, files, visitor, source):
        body, headers = form([(file.path, file.content()) for file in files])
        with self.no_uploads:
            began = time.perf_counter()
            answer = self.request(
                "upload",
                f"/?upload={files[0].path}",
                lambda status, _: status == 201,
                body,
                headers | visitor,
                may_refuse=lambda: self.has_met_accident(visitor, began),
            )
            if not answer or answer.status != 201:
                return
            if self.accidents[answer.server].since(began):
                self._only_copies |= {file.path: answer.server for file in files}
            self._catalogue.add(files)
        # Other visitors see the upload at once, mostly on other servers.
        steps = [
            lambda: self.read(files[-1].path),
            lambda: self.read(files[0].path),
            lambda: look_again(self, files[0], visitor, began),
        ]
        for step in source.sample(steps, len(steps)):  # only the first one races with the upload
            step()
