"""One node of three fails. Uploads to the other two go on, and unknown URLs are answered at once.

The node stays down for 2.5 s. SYNCLINE_FAILOVER_FULL=1 runs 1,800 uploads, with 12 s of outage.
"""
import concurrent.futures
import os
import time

import e2e_case

RATE = 60  # uploads a second
BEFORE, DOWN, AFTER = (9, 12, 9) if os.environ.get("SYNCLINE_FAILOVER_FULL") else (0.5, 2.5, 1)


def timed(node, *request):
    """Returns (status, body, seconds) of one HTTP request."""
    began = time.monotonic()
    return *node.http(*request), time.monotonic() - began


def p99(answers):
    return sorted(seconds for _, _, seconds in answers)[len(answers) * 99 // 100]


class Failover(e2e_case.ClusterTest):
    many_files = True

    def upload(self, number):
        node = self.farm.nodes[number % 2]
        (node.folder / f"u{number}").write_bytes(os.urandom(16384))
        wait = {"path": f"u{number}", "nodes": "all", "timeout_ms": int(self.deadline(2000))}
        return timed(node, "/v1/wait", wait)

    def fetch(self, number):
        """Asks the first node for a file that the second node has just been given."""
        (self.farm.nodes[1].folder / f"f{number}").write_text("fresh")
        status, _, seconds = timed(self.farm.nodes[0], f"/v1/fetch/uploads/f{number}")
        file = self.farm.nodes[0].folder / f"f{number}"
        return status, file.exists() and file.read_text(), seconds

    def load(self, fail, recover):
        """Returns the answers to uploads, to unknown URLs, and to reads of fresh files."""
        uploads, misses, fetches = [], [], []
        outage = range(int(BEFORE * RATE), int((BEFORE + DOWN) * RATE))
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(400) as pool:
            for number in range(outage.stop + AFTER * RATE):
                due = began + number / RATE * e2e_case.SLOWER
                time.sleep(max(0, due - time.monotonic()))  # paces the load
                if number == outage.start:
                    fail()
                if number == outage.stop:
                    recover()
                uploads.append(pool.submit(self.upload, number))
                if number in outage:
                    misses += [
                        pool.submit(timed, self.farm.nodes[0], f"/v1/fetch/uploads/{name}{number}")
                        for name in "xy"
                    ]
                    if number % 6 == 0:
                        fetches.append(pool.submit(self.fetch, number))
        return [[each.result() for each in futures] for futures in (uploads, misses, fetches)]

    def check(self, fail, recover, reason):
        uploads, misses, fetches = self.load(fail, recover)
        failed = [answer for answer in uploads if answer[0] != 200]
        unserved = [answer for answer in fetches if answer[:2] != (204, "fresh")]
        self.say(
            f"{self._testMethodName}: {len(failed)} of {len(uploads)} uploads failed, "
            f"p99 {p99(uploads):.2f} s; unknown URLs p99 {p99(misses):.2f} s, in the second "
            f"half {p99(misses[len(misses) // 2:]):.3f} s; "
            f"{len(unserved)} of {len(fetches)} fresh files not served"
        )
        self.assertEqual([], failed[:3] + unserved[:3])
        self.assertLessEqual(max(p99(uploads), p99(misses)), self.deadline(1.5))
        self.assertEqual(504, misses[0][0], "only the missing member can say that it lacks a file")
        for node in self.farm.nodes[:2]:
            log = node.log.read_text()
            self.assertRegex(log, f"connection to web3 is down: .*{reason}")
            self.assertNotRegex(
                log, "connection to web[12] is down: .*(pings|port)", "a false alarm"
            )
        self.wait_equal()


class Process(Failover):
    def test_killed(self):
        third = self.farm.nodes[2]
        self.check(third.kill9, third.start, "port is closed")

    def test_stopped(self):
        third = self.farm.nodes[2]
        self.check(third.stop, third.start, "stopping")


class Cable(Failover):
    links_can_be_cut = True

    def test_cut(self):
        third = self.farm.nodes[2]
        self.check(lambda: self.farm.isolate(third), lambda: self.farm.reunite(third), "pings")


if __name__ == "__main__":
    e2e_case.main()
