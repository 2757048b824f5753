"""The node compares a conflict's versions, and finds conflicts, for the command and the page."""
import e2e_case
from many_conflicts_test import ConflictsTest


def price_list(price):
    return b"".join(
        [b"tea," + price + b"\n", *(b"item %d\n" % n for n in range(30_000)), price + b"\n"]
    )


class Comparing(ConflictsTest):
    def write(self, node, paths, text):
        """`paths` gives the loser's and the winner's bytes for each path."""
        for path, (loser, winner) in paths.items():
            (node.folder / path).write_bytes(loser if text == "loser" else winner)
        node.command("wait", node.folder, "--nodes", "1", "--timeout", "50s")

    def diff(self, path):
        self.await_loser(path)
        return self.one.command("conflicts", "diff", path)

    def test_versions_that_differ_look_different(self):
        filler = b"." * 3_000
        self.make_conflicts(
            {
                "latin": (b"M\xfcller\n", b"M\xf6ller\n"),
                "utf16": ("Müller\r\n".encode("utf-16"), "Möller\r\n".encode("utf-16")),
                "endings": (b"a\r\n", b"a\n"),
                "prices": (price_list(b"3.00"), price_list(b"3.20")),
                "line": (filler + b"x\n", filler + b"y\n"),
                "binary": (b"\0a", b"\0b"),
                "large": (b"a\n" * (9 << 20), b"b\n"),
            }
        )
        self.assertTrue(self.diff("latin").endswith("@@\n-M\\xf6ller\n+M\\xfcller\n"))
        self.assertTrue(self.diff("utf16").endswith("@@\n-Möller\n+Müller\n"))
        self.assertIn("with LF in the current version, and with CRLF", self.diff("endings"))
        changed = [line for line in self.diff("prices").splitlines()[2:] if line[0] in "+-"]
        self.assertEqual(["-tea,3.20", "+tea,3.00", "-3.20", "+3.00"], changed)
        self.assertIn(f"+{filler.decode()}x\n", self.diff("line"))
        brief = self.one.ask("diff", id=self.await_loser("line"), brief=True)
        self.assertTrue(brief["hunks"].endswith("\n+…" + "." * 100 + "x\n"), brief)
        self.assertTrue(self.diff("binary").endswith("the contents differ\n"))
        self.assertIn("were not compared", self.diff("large"))
        self.assertFalse(self.one.json("conflicts", "diff", "large")["compared"])

    def test_names_that_differ_look_different(self):
        names = ["a", "a ", "a\u00a0", "a\udcfc", "a\udcf6"]
        self.make_conflicts({name: (b"1", b"2") for name in names})
        shown = {row.split()[1] for row in self.one.command("conflicts").splitlines()[1:]}
        self.assertEqual({"a", "a\\x20", "a\\u{00a0}", "a\\xfc", "a\\xf6"}, shown)

    def test_a_winner_from_the_losers_server_is_explained(self):
        self.make_conflicts({"a": (b"1", b"2")})
        self.assertEqual("", self.one.cli("conflicts").stderr)
        self.until(lambda: (self.two.folder / "a").read_bytes() == b"2", "web2 has the winner")
        (self.two.folder / "a").write_bytes(b"3")
        self.two.command("wait", "a")
        self.assertIn(
            "a was changed on both web1 and web2, and later again on web2",
            self.one.cli("conflicts").stderr,
        )

    def test_search_and_pages_begin_with_the_newest(self):
        self.make_conflicts({f"old-{n}.jpg": (b"1", b"2") for n in range(300)})
        self.make_conflicts({"recent.JPG": (b"1", b"2"), "recent.txt": (b"1", b"2")})

        def page(**fields):
            reply = self.one.ask("conflicts", newest_first=True, **fields)
            self.assertEqual(302, reply["total"])
            return reply["matching"], [conflict["path"] for conflict in reply["conflicts"]]

        self.assertEqual((301, ["recent.JPG"]), page(search=".jpg", limit=1))
        self.assertEqual((1, ["old-7.jpg"]), page(search="uploads/OLD-7."))
        self.assertEqual((1, ["old-7.jpg"]), page(search=self.await_loser("old-7.jpg")))
        pages = [page(offset=offset, limit=125)[1] for offset in (0, 125, 250, 375)]
        self.assertEqual([125, 125, 52, 0], [len(each) for each in pages])
        self.assertEqual(page()[1], sum(pages, []))


if __name__ == "__main__":
    e2e_case.main()
