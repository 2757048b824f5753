"""`syncline doctor` advises the barrier if uploads are appended in chunks, and only then."""
import json
import os

import e2e_case
from two_folders import MEDIA, TwoFoldersTest, media
from watching import request

CHUNK = 500_000


def findings(node):
    return [d for d in json.loads(node.cli("doctor", "--json").stdout) if d["check"] == "uploads"]


class ChunkedUploads(TwoFoldersTest):
    def append(self, path, sizes):
        path.parent.mkdir(exist_ok=True)
        for size in sizes:
            with open(path, "ab") as file:
                file.write(os.urandom(size))
            self.web1.command("wait", path, "--timeout", "50s")

    def test_uploads_that_are_renamed_or_stay(self):
        part = media(self.web1) / "buffer/a.part"
        self.append(part, [CHUNK, CHUNK, 1234])
        part.chmod(0o640)
        self.settle()
        part.rename(media(self.web1) / "a.jpg")
        self.settle()
        self.assertEqual([], findings(self.web1), "one file may be chance")

        self.append(part, [CHUNK, CHUNK, CHUNK, 77])
        part.rename(media(self.web1) / "b.jpg")
        self.append(media(self.web1) / "c.jpg", [CHUNK, CHUNK, 99])
        self.settle()
        for node in self.farm.nodes:
            (found,) = findings(node)
            self.assertEqual("note", found["grade"])
            self.assertRegex(found["text"], f"^3 files in the folder {MEDIA} .*488 KiB.*no request")
            self.assertIn("barrier.md", found["cures"][0])

        request(self.web1, "/v1/barrier", **{"Syncline-Client": "192.0.2.1"})
        self.assertEqual(["ok"], [found["grade"] for found in findings(self.web1)])

    def test_logs_databases_and_replaced_photos_are_no_uploads(self):
        for name in "ab":
            self.append(self.web1.folder / f"{name}.log", [70_001, 113, 80_020, 97])
            self.append(self.web1.folder / f"{name}.tar", [10240 * n for n in (7, 9, 11)])
        for sizes, suffix in ([65536 * n for n in (1, 2, 2, 3)], "db"), ([CHUNK, 700_001], "jpg"):
            for size in sizes:
                self.put({self.web1.folder / f"{n}.{suffix}": os.urandom(size) for n in "ab"})
        for node in self.farm.nodes:
            self.assertEqual([], findings(node))


if __name__ == "__main__":
    e2e_case.main()
