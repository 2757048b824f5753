"""scripts/soak in short: every event of the model site's month, with few photos and no pauses."""
import concurrent.futures
import subprocess
import sys
import tempfile
import unittest

import e2e_case
import needs
from farm.cluster import die_with_parent

SOAK = e2e_case.ROOT / "tests" / "soak" / "soak.py"


class Soak(unittest.TestCase):
    def test_a_month_of_the_model_site(self):
        needs.machines()
        # The reboots last far longer than this month, and the visitors fill the history meanwhile.
        # So the disks are as large as those of a longer month.
        command = [
            sys.executable,
            "-B",
            SOAK,
            "--binaries",
            e2e_case.BINARIES,
            "--minutes",
            "0.2",
            "--patience",
            str(60 * e2e_case.SLOWER),
            "--folder-percent",
            "2",
            "--directory",
            e2e_case.directory(True) or tempfile.gettempdir(),
        ]

        def play(name, *options):
            logs = e2e_case.ROOT / "build" / "soak" / name
            return subprocess.Popen(
                [*command, "--output", logs, *options],
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                preexec_fn=die_with_parent,
            )

        # Both months run side by side, because each mostly waits for reboots.
        months = {
            "default": play("default"),
            "optional steps": play("optional-steps", "--optional-steps"),
        }
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for name, (output, _) in zip(
                months, pool.map(subprocess.Popen.communicate, months.values())
            ):
                print(f"--- {name}\n{output}", flush=True)
        self.assertEqual(
            [],
            [name for name, month in months.items() if month.returncode != 0],
            "see the lines with FAILED",
        )


if __name__ == "__main__":
    e2e_case.main()
