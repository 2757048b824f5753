"""`syncline backlog` names the files that a server does not have yet."""
import os

import e2e_case
from two_folders import MEDIA, TwoFoldersTest, media


def backlog(node, server, *options):
    (found,) = node.json("backlog", "--server", server, *options)
    return found


def paths(found):
    return sorted((change["folder"], change["path"]) for change in found["changes"])


class Backlog(TwoFoldersTest):
    many_files = True

    def until_count(self, node, server, count):
        self.until(
            lambda: backlog(node, server)["count"] == count,
            lambda: node.command("backlog"),
        )

    def until_empty(self, node):
        self.until_match(
            r"\Aweb. \(this server\): no backlog\nweb.: no backlog\n\Z",
            lambda: node.command("backlog"),
        )

    def test_a_folder_that_a_server_has_not_added(self):
        third = self.web1.folder.with_name("third")
        third.mkdir()
        self.web1.command("folder", "add", third)
        for node in self.farm.nodes:
            self.until_match(
                r"web2.*: all files of the folder third, which it has not added",
                lambda: node.command("backlog"),
            )
            self.assertEqual(["third"], backlog(node, "web2")["missing_folders"])
        self.web2.command("folder", "remove", "third")
        self.until_empty(self.web1)

    def test_a_server_that_is_down(self):
        self.put({self.web1.folder / "old.jpg": b"old", self.web1.folder / "stays.jpg": b"same"})
        self.until_empty(self.web1)
        self.web2.stop()
        (self.web1.folder / "old.jpg").unlink()
        (self.web1.folder / "line\nbreak").write_bytes(b"12345")
        names = [f"{number}.jpg" for number in range(1200)]  # more than two pages
        for name in names:
            (media(self.web1) / name).write_bytes(b"x")
        self.until_count(self.web1, "web2", 1202)

        found = backlog(self.web1, "web2", "--folder", "uploads")
        self.assertCountEqual(
            [("old.jpg", "deleted", 0, "web1"), ("line\nbreak", "file", 5, "web1")],
            [(c["path"], c["what"], c["size"], c["writer"]) for c in found["changes"]],
        )
        self.assertIn("uploads/line\\x0abreak\n", self.web1.command("backlog", "--all"))
        found = backlog(self.web1, "web2", "--folder", MEDIA, "--all")
        self.assertEqual(sorted((MEDIA, name) for name in names), paths(found))
        self.assertEqual(1200, found["bytes"])
        cut = self.web1.command("backlog", "--folder", MEDIA)
        self.assertEqual(100, cut.count(".jpg"))
        self.assertIn("and 1100 more", cut)
        self.assertEqual(1200, self.paste_advice(self.web1, cut).count(".jpg"))

        self.web1.stop()
        self.web1.start()
        self.web1.wait_answering()
        self.assertFalse(backlog(self.web1, "web2")["known"])
        self.assertIn("web2: unknown", self.web1.command("backlog"))
        self.web2.start()
        self.settle()
        self.until_empty(self.web1)

    def test_files_that_a_server_knows_of_and_lacks(self):
        self.web2.command("folder", "pause", "uploads")
        self.web2.command("folder", "pause", MEDIA)
        expected = []
        for folder in (self.web1.folder, media(self.web1)):
            for number in range(600):  # a page ends within each folder
                (folder / str(number)).write_bytes(os.urandom(10))
                expected.append((folder.name, str(number)))
        self.until_count(self.web2, "web2", 1200)
        found = backlog(self.web2, "web2", "--all")
        self.assertEqual(sorted(expected), paths(found))
        self.assertEqual({"folder_paused"}, {change["reason"] for change in found["changes"]})
        self.assertIn("the folder is paused", self.web2.command("backlog"))
        self.until_match(
            "web2: 1200 changes that this server cannot name; .* run on web2: syncline backlog",
            lambda: self.web1.command("backlog"),
        )

    def test_the_names_of_sessions_stay_secret(self):
        self.web1.command("config", "set", "disposable", "true", "--folder", MEDIA)
        self.until_empty(self.web1)
        self.web2.stop()
        (media(self.web1) / "sess_secret").write_text("x")
        self.until_count(self.web1, "web2", 1)
        self.assertNotIn("secret", self.web1.command("backlog", "--json"))

    def test_unknown_names_are_refused(self):
        self.assert_refused(self.web1.cli("backlog", "--server", "web9"), 1, "no server web9")
        self.assert_refused(self.web1.cli("backlog", "--folder", "nowhere"), 1, "nowhere")


if __name__ == "__main__":
    e2e_case.main()
