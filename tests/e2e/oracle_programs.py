"""Real programs that change a folder, as shell commands. Each must succeed in any order."""
import os
import shutil
import subprocess

RELEASES = 3

# $RELEASE is a tree, $RELEASE.tar and $RELEASE.zip hold it, and $TAG is its commit in $GIT_DIR.
PROGRAMS = {
    "tar": 'rm -rf tar; mkdir tar; tar -xf "$RELEASE.tar" -C tar',
    "unzip": 'rm -rf zip; unzip -q "$RELEASE.zip" -d zip',
    "rsync": 'rsync -ac --delete --force "$RELEASE/" rsync/',
    "git checkout": 'mkdir -p git; git --work-tree=git checkout -qf "$TAG"',
    "package update": 'mkdir -p pkg; mkdir pkg.new; tar -xf "$RELEASE.tar" -C pkg.new;'
    "mv -T pkg pkg.old; mv -T pkg.new pkg; rm -r pkg.old",
    "cache clear": 'mkdir -p cache; mv -T cache old; cp -a "$RELEASE" cache; rm -r old',
    "uninstall": "mkdir -p pkg; mv -T pkg old; rm -r old; rm -rf tar zip",
    "sed -i": 'find . -path ./git -prune -o -type f -name 0.php -exec sed -i "1s/.*/$TAG/" {} +',
    "logrotate": 'mkdir -p log; echo "$TAG" >>log/moved; echo "$TAG" >>log/copied;'
    'printf "rotate 3\\n%s {\\ncreate\\n}\\n%s {\\ncopytruncate\\n}\\n"'
    ' "$PWD/log/moved" "$PWD/log/copied" >"$STATE/conf";'
    'logrotate -f -s "$STATE/status" "$STATE/conf"',
}


def _shell(script, directory, **variables):
    environment = {
        "PATH": os.environ["PATH"] + ":/usr/sbin",
        "GIT_CONFIG_NOSYSTEM": "1",
        **variables,
    }
    done = subprocess.run(
        ["sh", "-ec", script],
        cwd=directory,
        env=environment,
        umask=0o022,
        capture_output=True,
        text=True,
        timeout=120,
    )
    if done.returncode != 0 or done.stderr:
        raise AssertionError(f"in {directory}: {script}: status {done.returncode}: {done.stderr}")


class Programs:
    """Makes the releases of a small package in `directory`, and runs programs that install them."""

    def __init__(self, directory, random):
        self.directory = directory
        for number in range(RELEASES):
            release = directory / f"v{number}"
            for part in ("src", "src/lib/deep", f"only{number}/sub"):
                (release / part).mkdir(parents=True)
                for name in range(random.randrange(1, 5)):
                    (release / part / f"{name}.php").write_text(f"{part}\n{random.randrange(2)}\n")
            (release / "large").write_bytes(bytes(300_000) + random.randbytes(100))
            (release / "index").symlink_to("src/0.php")
            if number % 2:  # a file in one release, a directory in the next
                (release / "config").write_text("one file\n")
            else:
                shutil.copytree(release / "src", release / "config")
            shutil.make_archive(release, "tar", release)
            shutil.make_archive(release, "zip", release)
            _shell(
                "git init -q; git add -A; git -c user.name=t -c user.email=t@example.org"
                f" commit -qm release; git tag v{number}",
                release,
                GIT_DIR=directory / "git",
                GIT_WORK_TREE=release,
            )

    def run(self, name, release, folder, user):
        """Runs PROGRAMS[name] in `folder`. Each `user` has a git index and logrotate state."""
        state = self.directory / user
        if not state.exists():
            shutil.copytree(self.directory / "git", state / "git")
        _shell(
            PROGRAMS[name],
            folder,
            RELEASE=self.directory / f"v{release}",
            TAG=f"v{release}",
            STATE=state,
            GIT_DIR=state / "git",
        )
