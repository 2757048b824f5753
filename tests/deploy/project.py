"""Where the files under test are. Importing this makes the tests' other modules importable."""
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
DEPLOY = ROOT / "scripts" / "deploy"
IMAGE_FILE = ROOT / "build" / "packages" / "syncline-image.tar"
IMAGE = "localhost/syncline:latest"
WORDPRESS_IMAGE = "localhost/wordpress-and-database:latest"
sys.path += [str(ROOT / "scripts" / "lib"), str(ROOT / "tests" / "package"), str(DEPLOY)]


def attempt(*command, input="", timeout=600, **options):
    """Returns the ended process, even if it has failed."""
    return subprocess.run(
        list(map(str, command)),
        input=input,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=timeout,
        **options,
    )


def run(*command, **options):
    """Returns the standard output of a command that must succeed."""
    done = attempt(*command, **options)
    if done.returncode != 0:
        raise AssertionError(
            f"{' '.join(done.args)}: exit status {done.returncode}\n"
            f"{done.stdout[-4000:]}{done.stderr[-4000:]}"
        )
    return done.stdout
