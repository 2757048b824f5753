"""POST /v1/handover covers all that was written before it, whoever else asks meanwhile."""
import concurrent.futures
import os
import threading

import e2e_case
from farm import tree


class HandOver(e2e_case.ClusterTest):
    nodes = 2

    def test_beside_a_pod_that_never_stops_asking(self):
        first, second = self.farm.nodes
        done = threading.Event()

        def pester():
            while not done.wait(0.01):
                first.http("/v1/handover", {}, timeout=0.1)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(pester)
            try:
                for change in (
                    lambda path: path.write_bytes(self.random.randbytes(5 << 20)),
                    lambda path: path.chmod(0o600),
                    lambda path: os.truncate(path, 10),
                    lambda path: path.rename(path.with_name(".a.jpg.tmp")),
                ):
                    change(first.folder / "a.jpg")
                    self.assertEqual(
                        200, first.http("/v1/handover", {}, timeout=self.deadline(30))[0]
                    )
                    self.assert_contents(tree.contents(first.folder), second)
                    for name in tree.contents(first.folder):
                        self.assertEqual(
                            (first.folder / name).stat().st_mode,
                            (second.folder / name).stat().st_mode,
                        )
            finally:
                done.set()


if __name__ == "__main__":
    e2e_case.main()
