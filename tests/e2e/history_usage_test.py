"""`syncline history usage` shows what takes the history's space, with commands that help."""
import os
import re

import e2e_case
from two_folders import MEDIA, TwoFoldersTest, media

KIB = 1024


class HistoryUsage(TwoFoldersTest):
    many_files = True

    def make_old_versions(self, sizes, count=1):
        """web2 gets `count` old versions of each file, because web1 replaces it so often."""
        for _ in range(count + 1):
            self.put({path: os.urandom(size) for path, size in sizes.items()})

    def usage(self, *options):
        return self.web2.json("history", "usage", *options)

    def listed(self, *options):
        return [(e["folder"], e["path"], e["bytes"] // KIB) for e in self.usage(*options)["paths"]]

    def until_listed(self, expected):
        self.until(lambda: self.listed() == expected, self.listed)

    def test_the_largest_directories_of_all_folders_and_their_commands(self):
        self.assertIn("takes no space", self.web2.command("history", "usage"))
        self.web1.command("config", "set", "mass_change", "off")
        cache = media(self.web1) / "site/page cache[1]"
        self.make_old_versions(
            {cache / f"{number}.html": 4 * KIB for number in range(600)}  # more than one step
            | {
                self.web1.folder / "2026/04/a.jpg": 100 * KIB,
                self.web1.folder / "2026/05/b.jpg": 200 * KIB,
                self.web1.folder / "2026-old.zip": 40 * KIB,
            }
        )
        self.make_old_versions({self.web1.folder / "2026/05/debug.log": 4 * KIB}, count=2)
        others = [
            ("uploads", "2026", 308),
            ("uploads", "2026/05", 208),
            ("uploads", "2026/04", 100),
            ("uploads", "2026-old.zip", 40),
            ("uploads", "2026/05/debug.log", 8),
        ]
        self.until_listed([(MEDIA, "site/page cache[1]", 2400), *others])
        kept = sum(folder["history"]["bytes"] for folder in self.web2.status()["folders"])
        self.assertEqual(kept, self.usage()["bytes"])
        self.assertEqual(others, self.listed("--folder", "uploads"))

        cut = self.web2.command("history", "usage", "--folder", "uploads", "--limit", 2)
        self.assertIn("the 2 largest of 5 paths", cut)
        whole = self.paste_advice(self.web2, cut)
        self.assertIn("debug.log", whole)
        self.assertNotIn("largest of", whole)

        purge, add_cache = re.findall(r"(?m)^    (.*)", self.web2.command("history", "usage"))[:2]
        self.paste(self.web2, purge + " --yes")
        self.until_listed(others)
        self.make_old_versions({cache / "1.html": 400 * KIB})
        self.assertEqual("", self.usage()["paths"][0]["rule"])
        self.assertIn("600 files", self.paste(self.web2, add_cache + " --yes"))
        self.until_listed(others)

    def test_no_command_runs_a_name_and_no_secret_is_shown(self):
        self.web1.command("config", "set", "disposable", "true", "--folder", MEDIA)
        self.make_old_versions(
            {self.web1.folder / "$(reboot) logs\n/a": KIB, media(self.web1) / "sess_secret": KIB}
        )
        self.until_listed([("uploads", "$(reboot) logs\n", 4)])
        output = self.web2.command("history", "usage")
        self.assertEqual(["#", "#"], re.findall(r"(?m)^    (\S+)", output))
        self.assertIn("uploads/$(reboot) logs\\x0a/\n", output)
        self.assert_refused(self.web2.cli("history", "usage", "--folder", "nowhere"), 1, "nowhere")

    def test_no_purge_is_advised_during_an_alarm(self):
        self.web1.command("config", "set", "mass_change_files", 5)
        self.web1.command("config", "set", "protect_after_seconds", 0)
        self.settle()
        self.make_old_versions({self.web1.folder / f"photos/{n}": 4 * KIB for n in range(30)})
        self.until_match("mass change", lambda: self.web2.command("status"))
        self.until_match("do not purge", lambda: self.web2.command("history", "usage"))
        self.assertEqual({""}, {entry["purge_path"] for entry in self.usage()["paths"]})


if __name__ == "__main__":
    e2e_case.main()
