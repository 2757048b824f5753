"""An empty answer says what was searched, and names the path that may have been meant."""
import unicodedata

import e2e_case

PHOTO = "2026/my photo.jpg"
COMPOSED = "2026/Café Việt.jpg"
DECOMPOSED = unicodedata.normalize("NFD", "2026/Müller ガ.jpg")


class SearchTest(e2e_case.ClusterTest):
    def setUp(self):
        super().setUp()
        self.node = self.farm.nodes[0]

    def upload_and_delete(self, folder, *paths):
        for path in paths:
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_text(path)
        self.node.command("wait", folder)
        for path in paths:
            (folder / path).unlink()
        self.node.command("wait", folder)

    def said(self, *command, **options):
        done = self.node.cli(*command, **options)
        return done.stdout + done.stderr


class NothingFound(SearchTest):
    nodes = 1

    def test_a_pasted_path_gets_a_suggestion(self):
        self.upload_and_delete(self.node.folder, PHOTO, COMPOSED, DECOMPOSED)
        pasted = {
            "2026/my%20photo.jpg": PHOTO,
            "2026/my%2520photo.jpg": PHOTO,
            "2026/my+photo.jpg": PHOTO,
            "/wp-content/uploads/2026/my photo.jpg": PHOTO,
            "https://example.com/uploads/2026/my%20photo.jpg?ver=2#top": PHOTO,
            "GET /uploads/2026/my%20photo.jpg HTTP/1.1": PHOTO,
            " 2026/my photo.jpg ": PHOTO,
            "2026\\my photo.jpg": PHOTO,
            unicodedata.normalize("NFD", COMPOSED): COMPOSED,
            unicodedata.normalize("NFC", DECOMPOSED): DECOMPOSED,
            "2026/Caf\\xC3\\xA9 Vi%E1%BB%87t.jpg": COMPOSED,
        }
        for typed, known in pasted.items():
            for command in (["deleted"], ["history"], ["explain"], ["history", "purge", "--yes"]):
                for cwd in ("/", self.node.folder):
                    with self.subTest(typed=typed, command=command, cwd=cwd):
                        self.assertIn(
                            f"did you mean {known} in the folder uploads?",
                            self.said(*command, typed, cwd=cwd),
                        )
        self.assertEqual(3, len(self.node.json("deleted")))
        self.assertNotIn("did you mean", self.said("deleted", "2026/another.jpg"))
        self.assertNotIn("did you mean", self.said("deleted", PHOTO, "--since", "0 seconds ago"))

    def test_a_rewind_names_the_known_path_too(self):
        self.upload_and_delete(self.node.folder, "my files/a.txt")
        for typed in ("my files ", "my%20files"):
            self.assertIn(
                "did you mean my files in the folder uploads?",
                self.said("rewind", typed, "--to", "0 seconds ago", "--dry-run"),
            )

    def test_a_pattern_is_looked_up_in_every_folder(self):
        media = self.node.folder.with_name("media")
        self.node.command("folder", "add", media)
        self.upload_and_delete(media, "docs/offer.pdf")
        for pattern in ("*.pdf", "docs/offer.pdf", "/docs/offer.pdf", "media/docs"):
            found = self.node.json("deleted", pattern)
            self.assertEqual(
                [("media", "docs/offer.pdf")], [(e["folder"], e["path"]) for e in found]
            )
        self.assertIn(
            "searched: *.png in the folders uploads, media, as far back",
            self.said("deleted", "*.png"),
        )
        self.assertIn(
            "searched: *.pdf in the folder uploads, ",
            self.said("deleted", "*.pdf", "--folder", "uploads"),
        )
        self.assertIn(
            "searched: docs/offer.pdf in the folder uploads\n"
            "did you mean docs/offer.pdf in the folder media?",
            self.said("history", "docs/offer.pdf", "--folder", "uploads"),
        )
        self.assertRegex(
            self.said("history", "docs/offer.pdf"),
            "(?s)docs/offer.pdf in the folder media:\nversion .* deleted ",
        )
        self.assertIn("add --folder", self.said("history", "unknown.pdf"))

    def test_a_leading_slash_means_the_same_in_all_commands(self):
        self.upload_and_delete(self.node.folder, PHOTO)
        for command in ("history", "explain"):
            self.assertEqual(PHOTO, self.node.json(command, "/" + PHOTO)["path"])
        self.assertEqual(
            [PHOTO], [entry["path"] for entry in self.node.json("deleted", "/" + PHOTO)]
        )
        for command in (["history"], ["explain"], ["deleted"], ["history", "purge", "--yes"]):
            self.assert_refused(self.node.cli(*command, "/elsewhere/a.jpg"), 1, "is not inside")
        self.assertEqual(1, self.node.cli("history", "purge", "/", "--yes").returncode)
        self.node.command("history", "purge", "/" + PHOTO, "--yes")
        self.assertEqual([], self.node.json("deleted"))

    def test_a_period_in_the_future_is_refused(self):
        self.assert_refused(self.node.cli("deleted", "--since", "2099-01-01 10:00"), 1, "future")


class Restoring(SearchTest):
    nodes = 2  # only another server keeps the contents of a deleted file

    def test_one_miss_does_not_stop_a_list_and_a_known_path_gets_no_suggestion(self):
        self.upload_and_delete(self.node.folder, PHOTO)
        self.assertEqual(1, self.node.cli("restore", PHOTO, "2026/nope", cwd="/").returncode)
        self.assertTrue((self.node.folder / PHOTO).exists())
        (self.node.folder / "s.css").write_text("current")
        self.node.command("wait", self.node.folder)
        self.assertNotIn("did you mean", self.said("restore", "s.css"))
        backwards = ("--deleted-from", "1m", "--deleted-until", "2m")
        self.assertIn("ends before it begins", self.said("restore", "uploads", *backwards))

    def test_more_paths_than_fit_a_request_are_refused_in_words(self):
        directory = "/".join(3 * [250 * "d"])
        (self.node.folder / directory).mkdir(parents=True)
        paths = [f"{directory}/{n:04}" for n in range(1_340)]  # they fit only while relative
        self.upload_and_delete(self.node.folder, *paths)
        for typed in (paths, [self.node.folder / path for path in paths]):
            self.assert_refused(self.node.cli("restore", *typed), 1, "MiB of paths")

    def test_a_pattern_is_restored_in_every_folder_that_has_a_history(self):
        media, sessions = (self.node.folder.with_name(name) for name in ("media", "sessions"))
        for node in self.farm.nodes:
            for folder in (media, sessions):
                node.command("folder", "add", node.folder.with_name(folder.name))
            node.wait_ready(self.deadline(30))
        self.node.command("config", "set", "disposable", "true", "--folder", "sessions", "--yes")
        self.upload_and_delete(media, "offer.pdf", "a.txt")
        self.upload_and_delete(self.node.folder, "b.txt")
        self.assertIn("media/offer.pdf: back", self.node.command("restore", "*.pdf"))
        self.assertTrue((media / "offer.pdf").exists())
        self.node.command("restore", "*.txt")
        self.assertTrue((media / "a.txt").exists() and (self.node.folder / "b.txt").exists())
        self.assert_refused(self.node.cli("restore", "*.png"), 1, "folder uploads", "folder media")


if __name__ == "__main__":
    e2e_case.main()
