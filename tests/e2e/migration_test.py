"""`syncline import` answers every option of an rsync job. tutorial_test.py walks the migration."""
import json
import re
import shlex

import e2e_case

COMMON = """-v -q -c -a -r -R -b --backup-dir=hunter2/old --suffix=.bak -u -l -L \
--copy-unsafe-links --safe-links -H -p -o -g -D -t
-S -n -W -x -B 700 -e 'sshpass -p hunter2 ssh' --rsync-path='echo hunter2|sudo -S rsync' \
-C --existing --delete --delete-excluded
--delete-after --ignore-errors --max-delete=100 --partial --force --numeric-ids \
--timeout=60 --progress
--password-file=/etc/rsync.password --exclude=*.tmp -zAXkKhi --bwlimit=1000 --no-motd \
--frobnicate=hunter2""".replace(
    "hunter2/old", "/old"
)


class Import(e2e_case.ClusterTest):
    nodes = 0

    def conf(self, folder):
        path = self.farm.directory / "rsyncd.conf"
        path.write_text(
            "uid = nobody\nhosts allow = 127.0.0.0/8 app3.example.org\n[uploads]\n"
            f"  path = {folder}\n"
            "  auth users = joe\n  secrets file = /etc/rsyncd.secrets\n"
            "  read only = yes\njoe:hunter2\n"
        )
        return path

    def test_every_option_is_answered(self):
        line = " ".join(
            [
                "RSYNC_PASSWORD=hunter2 rsync",
                *COMMON.split("\n"),
                "joe:hunter2@app1::uploads/ /cygdrive/c/uploads/",
            ]
        )
        arguments = ["import", self.conf("/srv/uploads"), "--client", line]
        text, printed = self.farm.syncline(*arguments), self.farm.syncline(*arguments, "--json")
        self.assert_refused(text, 1, "no commands")
        self.assertEqual([], json.loads(printed.stdout)["commands"])
        self.assertNotIn("hunter2", text.stdout + printed.stdout)
        answers = {answer["option"]: answer for answer in json.loads(printed.stdout)["answers"]}
        for word in shlex.split(COMMON):
            letters = re.fullmatch(r"-([A-Za-z]+)", word)
            for option in (
                [f"-{letter}" for letter in letters[1]]
                if letters
                else [word.split("=")[0]]
                if word[0] == "-"
                else []
            ):
                self.assertIn(option, answers)
                self.assertEqual(
                    option == "--frobnicate",
                    answers[option]["answer"] == "unknown",
                    answers[option],
                )
                self.assertIn(option, text.stdout)
        self.assertEqual("taken over", answers["--exclude"]["answer"])

    def test_what_it_prints_can_be_run(self):
        node = self.farm.new_node()
        conf = self.conf(node.folder)
        printed = json.loads(
            self.farm.syncline("import", "-", "--json", input=conf.read_text()).stdout
        )
        (init,) = [
            command for command in printed["commands"] if command.startswith("syncline init ")
        ]
        done = self.farm.syncline(*shlex.split(init)[1:], "--home", node.home)
        self.assertEqual(0, done.returncode, done.stderr)

    def test_bad_input(self):
        self.assert_refused(
            self.farm.syncline("import", self.farm.directory / "nothing"),
            1,
            "nothing",
            "no such file",
        )
        self.assertEqual(2, self.farm.syncline("import").returncode)


if __name__ == "__main__":
    e2e_case.main()
