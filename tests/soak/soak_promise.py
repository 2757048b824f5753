"""Visitors whose next request needs their last one's files: appended chunks, forms and sessions."""
import concurrent.futures
import contextlib
import itertools
import math
import time

from farm import model_site
from farm.model_site import KB

CHUNKS, CHUNK_BYTES = 6, 16 * KB
FIRST_CHUNK_BYTES = 64 * 1024  # makes its client an uploader
# Some uploads begin with a chunk that makes the file too large for a mere reader to wait for.
LARGE_CHUNK_BYTES, LARGE_EVERY = 300 * KB, 4
CHUNK_PAUSES_S = (0, 0, 0.6)  # the long one lets a kill or a cut fall between two chunks
RETRY_PAUSE_S = 0.25
SESSION_STEPS, SESSION_PAUSE_S = 4, 0.5
CUSTOMERS, FORM_PAUSE_S = 6, 0.15
OVERLAPPING, OVERLAP_MS = 2, 20


class Period:
    """Something that goes on from time to time, and excuses some answers. One thread enters it."""

    def __init__(self):
        self._end = -math.inf

    @contextlib.contextmanager
    def during(self):
        self._end = math.inf
        try:
            yield
        finally:
            self._end = time.perf_counter()

    def since(self, moment):
        """Returns whether it has gone on at some time after that perf_counter()."""
        return self._end > moment


def form(files):
    """Returns the body and the headers of a POST. `files` has (path, bytes)."""
    boundary = "a-boundary-that-noise-does-not-contain"
    head = '--{}\r\nContent-Disposition: form-data; name="files[]"; filename="{}"\r\n\r\n'
    body = b"".join(
        head.format(boundary, path).encode() + content + b"\r\n" for path, content in files
    )
    return body + f"--{boundary}--\r\n".encode(), {
        "Content-Type": f"multipart/form-data; boundary={boundary}"
    }


def look_again(visitors, file, visitor, began):
    """Asks the application for the size of a file that this visitor has uploaded since `began`."""
    answer = visitors.request(
        "second request", f"/?size={file.path}", lambda status, _: status == 200, headers=visitor
    )
    if answer and answer.content != b"%d" % file.size:
        visitors.judge(
            "stale view",
            visitors.may_be_stale(visitor, began),
            f"{answer.server} says {answer.content[:40]} of {file.path}, "
            f"which has {file.size} bytes",
        )


def append_chunks(visitors, source):
    for number in itertools.count():
        first = LARGE_CHUNK_BYTES if number % LARGE_EVERY == 0 else FIRST_CHUNK_BYTES
        ends = [first + chunk * CHUNK_BYTES for chunk in range(CHUNKS)]
        file = model_site.File(f"documents/appended-{number // 100}/{number}.mp4", ends[-1])
        visitor, began = {"User-Agent": f"appender {number}"}, time.perf_counter()
        for start, end in zip([0, *ends], ends):
            if visitors.ends_within(source.choice(CHUNK_PAUSES_S)):
                return
            if not _append(visitors, file, start, end, visitor, began):
                break
        else:
            visitors.appended.append(file)
            look_again(visitors, file, visitor, began)


def _append(visitors, file, start, end, visitor, began):
    """Returns whether the chunk is in its place. Repeats a refused one, as upload widgets do."""
    body, headers = form([(file.path, file.content()[start:end])])
    while True:
        with visitors.no_chunks:
            answer = visitors.request(
                "chunk",
                "/?append=1",
                lambda status, _: status == 201,
                body,
                headers | visitor,
                may_refuse=lambda: visitors.has_met_accident(visitor, began),
            )
        if not answer or answer.status == 201:
            break
        if visitors.ends_within(RETRY_PAUSE_S):
            return False
    if answer and answer.content != b"%d" % end:
        visitors.judge(
            "short file",
            visitors.has_moved_without_barrier(visitor, began),
            f"{file.path} has {answer.content[:40]} bytes on {answer.server}, not {end}",
        )
        return False
    return bool(answer)


def _session_of(name):
    return {"Cookie": f"PHPSESSID={name}", "User-Agent": name}


def _is_ok(status, _):
    return status == 200


def count_in_session(visitors, _):
    for number in itertools.count():
        if visitors.ends_within(SESSION_PAUSE_S):
            return
        with visitors.no_sessions:
            _count_in_a_row(visitors, _session_of(f"counter{number}"))
            if visitors.has_affinity:
                _count_at_once(visitors, _session_of(f"tabs{number}"))


def _count_in_a_row(visitors, visitor):
    began = time.perf_counter()
    for step in range(1, SESSION_STEPS + 1):
        answer = visitors.request("session step", "/?count=1", _is_ok, headers=visitor)
        if not answer:
            return
        if answer.content != b"%d" % step:
            visitors.judge(
                "lost session step",
                visitors.may_be_stale(visitor, began),
                f"step {step} of {visitor['User-Agent']} counts {answer.content[:40]} on "
                f"{answer.server}",
            )
            return


def _count_at_once(visitors, visitor):
    """PHP's lock puts the requests in a row, if they meet on one server."""

    def step(_):
        return visitors.request(
            "overlapping step", f"/?count=1&ms={OVERLAP_MS}", _is_ok, headers=visitor
        )

    began = time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor(OVERLAPPING) as pool:
        answers = list(pool.map(step, range(OVERLAPPING)))
    if all(answers) and {answer.content for answer in answers} != {
        b"%d" % (n + 1) for n in range(OVERLAPPING)
    }:
        has_moved = len({answer.server for answer in answers}) > 1 and visitors.outage.since(began)
        visitors.judge(
            "overlap on two servers", has_moved, f"{visitor['User-Agent']} has got {answers}"
        )


def send_forms(visitors, source):
    """Customers who stay for the whole month send small multipart forms, as "add to cart" does."""
    body, headers = form([("", b"")])
    while not visitors.ends_within(FORM_PAUSE_S):
        visitor = _session_of(f"customer{source.randrange(CUSTOMERS)}")
        began = time.perf_counter()
        visitors.request(
            "form",
            "/?count=1",
            _is_ok,
            body,
            headers | visitor,
            may_refuse=lambda: visitors.has_met_accident(visitor, began),
        )
