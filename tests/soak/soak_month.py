"""What happens to the model site in a month. Each event ends when the farm has digested it."""
import concurrent.futures
import contextlib
import dataclasses
import os
import re
import shlex
import subprocess
import time

from farm import model_site
from farm.clock import mark
from farm.cluster import wait_until
from farm.model_site import CACHE, KB, SESSIONS
from soak_farm import AS_SITE_USER, NETWORK, OWN_MOUNT, SITE_USER, as_site_user
from soak_visitors import PAGES, Catalogue

DAYS = 30
CRAWLED_AT_ONCE = 50  # pages; a crawler fills the cache over hours, and only the flush is a burst
RULES = "/local.php\n"
# What the site's cleaning jobs spare. They know nothing of Syncline's working files.
_TOP_NAMES = ("20*", "documents", "assets", "local.php", ".synclineignore")
_NOT_MEDIA = " ".join(
    f"! -name '{name}'" for name in ("*.jpg", "*.mp4", "*.pdf", "*.css", "*.php", ".synclineignore")
)
_SPARED = " ".join(f"--exclude='/{name}'" for name in (*_TOP_NAMES, CACHE, SESSIONS))
# Shell commands, run in the folder. $SCRATCH is a directory outside it.
ROOTS_JOBS = (
    "find . -mindepth 1 -type d -empty -delete",
    "find . -type f -empty -delete",
    f"find . -type f {_NOT_MEDIA} -size +100k -delete",
    f"find . -type f {_NOT_MEDIA} ! -newermt '2 seconds ago' -delete",
    f"chown -R {SITE_USER}: .",
    "chmod -R u=rwX,g=rwX,o=rX .",
    f'mkdir -p "$SCRATCH/empty" && rsync -r --delete {_SPARED} "$SCRATCH/empty/" .',
    'git init -q --bare "$SCRATCH/git" && git --git-dir="$SCRATCH/git" --work-tree=. '
    f"clean -qfdx {_SPARED}",
    "printf '%s\\n' \"e $PWD - - - 2s\" "
    + " ".join(f'"x $PWD/{name}"' for name in _TOP_NAMES)
    + " | systemd-tmpfiles --clean -",
)
SITES_JOBS = (
    "tar -cf - . | wc -c",
    "du -s .",
    "php -n -r 'foreach (new RecursiveIteratorIterator("
    'new RecursiveDirectoryIterator(".")) as $file);\'',
)
# Debian's cron job, and the one that php.ini suggests, which takes Syncline's marker first.
SESSION_CLEANERS = (
    "find . -ignore_readdir_race -depth -mindepth 1 -name 'sess_*' -type f "
    "! -newerct '1 second ago' -delete",
    "find . -type f ! -newerct '1 second ago' | sort | xargs -r rm",
)
# What any job says of a folder in which sessions and cached pages come and go.
_CHURN = re.compile(
    r"No such file|changed as we read it|removed before we read it|File shrank|Directory not empty"
    r"|file has vanished|some files vanished|Exiting with failure status"
    r"|^Stack trace|^#\d|^  thrown in|^$"
)


@dataclasses.dataclass(frozen=True)
class Site:
    """The files of the month, in proportion to the number of photos at its start."""

    photos: int

    def _archive(self):
        return model_site.archive(self.photos, "archive")

    def _this_month(self):
        return model_site.month(self.photos // model_site.PHOTOS_A_MONTH + 1)

    def linked_at_start(self):
        return [
            *model_site.with_thumbnails(self._archive()),
            *model_site.videos(self._archive()),
            *self.assets("first"),
        ]

    def at_start(self):
        return [
            *self.linked_at_start(),
            *(model_site.cached_page(n) for n in range(min(PAGES, self.photos))),
            *(model_site.session(f"old{n}") for n in range(self.photos)),
        ]

    def assets(self, release):
        return [
            model_site.File(f"assets/{n % 10}/style-{n}.css", 2 * KB + n * 997 % (30 * KB), release)
            for n in range(self.photos)
        ]

    def album(self):
        return model_site.album(self.photos * 3 // 10, f"{self._this_month()}/album", "album")

    def uploads(self):
        photos = model_site.album(self.photos // 2, self._this_month(), "uploads")
        return sorted([*photos, *model_site.videos(photos)], key=lambda file: file.path)


class Month:
    """The events. Each raises AssertionError if the farm does not recover from it by itself."""

    has_shop = True  # a second application, with its sessions in a folder of their own

    def __init__(self, farm, site, day_s):
        self.farm, self.site, self.day_s = farm, site, day_s
        self.catalogue = Catalogue()
        self.visitors = None  # set before the first event
        self._before_optimiser = None
        self._last_backup = None

    def events(self):
        """Returns (day, title, function) in order."""
        return [
            (1, "web3's node is killed", lambda: self.kill(self.farm.nodes[2])),
            (2, "web2 imports an album", self.import_album),
            (4, "web1 is cut off", lambda: self.cut(self.farm.nodes[0])),
            (5, "web1 regenerates all thumbnails", self.regenerate_thumbnails),
            (6, "session cleaners on all servers", self.clean_sessions),
            (8, "web2 optimises the album", self.optimise),
            (9, "all servers flush their caches", self.flush_caches),
            (11, "a deployment", self.deploy),
            (13, "root's cron jobs", self.cron_jobs),
            (15, "a deployment replaces the site's directory", self.replace_site),
            (16, "a backup by the site's user", self.back_up),
            (18, "a backup lands on web3, and web2 reboots", self.reboot_beside_backup),
            *(
                (
                    20 + index,
                    f"web{index + 1} gets a new address",
                    lambda index=index: self.move(index),
                )
                for index in range(3)
            ),
            (25, "web1 is lost, and web4 replaces it", self.replace),
            *(
                (
                    day,
                    "a plugin rotates its nightly backup",
                    lambda day=day: self.rotate_backup(day),
                )
                for day in range(26, DAYS)
            ),
        ]

    def set_up(self):
        first = self.farm.new_server()
        with as_site_user():
            model_site.write(first.folder, self.site.at_start())
            (first.folder / ".synclineignore").write_text(RULES)
        self.catalogue.add(self.site.linked_at_start())
        first.found()
        first.start()
        first.wait_ready(self.farm.patience)
        self.farm.nodes.append(first)
        for _ in range(2):
            self.farm.join(self.farm.new_server())
        self.farm.put_behind_balancer(self.farm.nodes)
        self._wait_everywhere(self.site.linked_at_start())
        for server in self.farm.nodes:
            _write_settings(server)
        if self.has_shop:
            self._set_up_shop()

    def _set_up_shop(self):
        """Follows cli/manual/barrier.md."""
        for server in self.farm.nodes:
            _add_shop(server)
        for setting in (("days", "0", "--yes"), ("mass_change", "off"), ("disposable", "true")):
            self.farm.nodes[0].command("config", "set", *setting, "--folder", "shop")
        self.farm.wait_linked(self.farm.patience)

    # The site's own work.

    def import_album(self):
        for photo in self.site.album():
            files = model_site.with_thumbnails([photo])
            with as_site_user():
                model_site.write(self.farm.nodes[1].folder, files)
            self.catalogue.add(files)
        self._wait_everywhere(model_site.with_thumbnails(self.site.album()))

    def regenerate_thumbnails(self):
        server = self.farm.nodes[0]
        old = [file for file in self.catalogue.newest() if model_site.is_thumbnail(file)]
        self._wait_everywhere(old)
        self._rewrite(
            [file.rewritten("regenerated", 1.05) for file in old],
            lambda file: model_site.write(server.folder, [file]),
        )

    def optimise(self):
        folder = self.farm.nodes[1].folder

        def replace(file):  # by way of a temporary file, as jpegoptim does
            temporary = folder / f"{file.path}.tmp"
            temporary.write_bytes(file.content())
            temporary.rename(folder / file.path)

        self._before_optimiser = mark()
        self._rewrite([photo.rewritten("optimised", 0.7) for photo in self.site.album()], replace)

    def deploy(self):
        """Rewrites the assets, replaces the ignore file on every server, and purges the cache."""
        last = self.farm.nodes[-1]
        self._rewrite(
            self.site.assets("second"), lambda file: model_site.write(last.folder, [file])
        )
        for server in self.farm.nodes:
            rules = shlex.quote(RULES + "*.log\n")
            _job(
                server,
                f"printf %s {rules} | install -m 644 -o {SITE_USER} -g {SITE_USER} /dev/stdin "
                ".synclineignore",
            )
        _job(last, f"rm -rf {CACHE}", AS_SITE_USER)

    def replace_site(self):
        """Renames a new release into place, and moves the uploads into it. The web server is down
        meanwhile, but the node has to stay ready. A folder that is a mount cannot be moved.
        """
        for server in self.farm.nodes:
            if server.number == OWN_MOUNT:
                continue
            with self.visitors.outage.during():
                self._stop_site(server)
                server.in_service = True
                subprocess.run(
                    [
                        "sh",
                        "-ec",
                        "mkdir -p next/wp-content; cp www/index.php next; mv www old; mv next www; "
                        "mv old/wp-content/uploads www/wp-content; rm -r old",
                    ],
                    cwd=server.root.parent,
                    check=True,
                )
                self._assert_sends(server)
                server.start_site()
                self._wait_for_visitors(server)

    def clean_sessions(self):
        """The shop has no customers at night, so each cleaner leaves its folder empty."""
        shops = [_shop(server) for server in self.farm.nodes]
        for number, cleaner in enumerate(SESSION_CLEANERS):
            sessions = [model_site.File(f"sess_{number}x{n}", 400) for n in range(self.site.photos)]
            for index, server in enumerate(self.farm.nodes):
                with as_site_user():
                    model_site.write(_shop(server), sessions[index :: len(self.farm.nodes)])
            self._wait_everywhere(sessions, _shop)
            wait_until(
                lambda: all(
                    path.stat().st_ctime < time.time() - 2
                    for shop in shops
                    for path in shop.rglob("*")
                ),
                "the sessions have expired",
                self.farm.patience,
            )
            self._on_all_servers(lambda server: _job(server, f"cd {_shop(server)} && {cleaner}"))
            wait_until(
                lambda: all(
                    (shop / ".syncline/folder").exists() and not any(shop.glob("sess_*"))
                    for shop in shops
                ),
                "each server has its marker and no session",
                self.farm.patience,
            )
        morning = [model_site.File("sess_morning", 400)]
        with as_site_user():
            model_site.write(_shop(self.farm.nodes[0]), morning)
        self._wait_everywhere(morning, _shop)

    def flush_caches(self):
        """The cache has most of the folder's files, and visitors fill it again during the flush."""
        first = self.farm.nodes[0]
        pages = [
            model_site.File(f"{CACHE}/crawled/{n % 20}/{n}.html", KB)
            for n in range(first.status()["totals"]["files"] * 5 // 4)
        ]
        for start in range(0, len(pages), CRAWLED_AT_ONCE):
            with as_site_user():
                model_site.write(first.folder, pages[start : start + CRAWLED_AT_ONCE])
            self._wait_everywhere(pages[start : start + CRAWLED_AT_ONCE])

        def flush_during_a_scan(server):
            _job(server, f"rm -rf {CACHE}", AS_SITE_USER)
            server.command("folder", "resume", "uploads")  # only starts the hourly scan early

        self._on_all_servers(flush_during_a_scan)
        for server in self.farm.nodes:
            self._assert_sends(server)
        for server in self.farm.nodes:
            wait_until(
                lambda: server.status()["folders"][0]["behind_seconds"] == 0,
                f"{server.name} has caught up",
                self.farm.patience,
                interval=0.2,
            )
            assert not (
                server.folder / CACHE / "crawled"
            ).exists(), f"flushed pages are back on {server.name}"

    def rotate_backup(self, day):
        """Nobody has told Syncline to ignore the backups."""
        folder, backup = self.farm.nodes[0].folder, model_site.File(
            f"backups/{day}.zip", self.farm.folder_bytes // 20
        )
        with as_site_user():
            model_site.write(folder, [backup])
            if self._last_backup:
                (folder / self._last_backup.path).unlink()
        self._last_backup = backup
        self._wait_everywhere([backup])

    def _on_all_servers(self, job):
        """Calls job(server) for all servers at the same moment, as cron does."""
        with concurrent.futures.ThreadPoolExecutor(len(self.farm.nodes)) as pool:
            list(pool.map(job, self.farm.nodes))

    def _assert_sends(self, server):
        files = [model_site.File(f"documents/notes/{time.monotonic_ns()}.pdf", KB)]
        with as_site_user():
            model_site.write(server.folder, files)
        self._wait_everywhere(files)

    def cron_jobs(self):
        for command in ROOTS_JOBS:
            for server in self.farm.nodes:
                # An upload is empty at first, with or without us.
                no_chunks = (
                    self.visitors.no_chunks if "-empty" in command else contextlib.nullcontext()
                )
                # These jobs end sessions on a single server, too.
                ends_sessions = re.search("-empty|-newermt|tmpfiles", command)
                no_sessions = (
                    self.visitors.no_sessions if ends_sessions else contextlib.nullcontext()
                )
                with self.visitors.no_uploads, no_chunks, no_sessions:
                    _job(server, command)
        self._wait_everywhere(self.catalogue.newest())

    def back_up(self):
        """Leaves out the folder that is a mount of its own, where cli/manual/folders.md says that
        these jobs fail.
        """
        for command in SITES_JOBS:
            for server in self.farm.nodes:
                if server.number != OWN_MOUNT:
                    _job(server, command, AS_SITE_USER)

    # The machines.

    def kill(self, server):
        """The web server stays up, and goes on getting visitors until the balancer notices."""
        with self._accident(server):
            with self._uploads_are_everywhere():
                server.kill9()
            self._wait_given_up(server)
            server.start()

    def cut(self, server):
        with self._accident(server), contextlib.ExitStack() as line:
            with self._uploads_are_everywhere():
                line.enter_context(server.cut_off())
            self._wait_given_up(server)

    @contextlib.contextmanager
    def _accident(self, server):
        with self.visitors.outage.during(), self.visitors.accidents[server.name].during():
            server.in_service = False
            yield
            self.farm.wait_linked(self.farm.patience)
            server.in_service = True
            self._wait_for_visitors(server)

    @contextlib.contextmanager
    def _uploads_are_everywhere(self):
        """Readers must find every file that the site links to. Chunks and sessions go on."""
        with self.visitors.no_uploads:
            self._wait_everywhere(self.catalogue.newest()[-50:])
            yield

    def _wait_given_up(self, server):
        time.sleep(self.day_s / 4)
        wait_until(
            lambda: self.farm.balancer.has_given_up(server),
            f"the balancer misses {server.name}",
            self.farm.patience,
        )

    def _wait_redispatched(self, address):
        """A request that the balancer has already assigned keeps sending its SYN to `address`."""
        balancer = self.farm.balancer
        earlier = balancer.pending_connections(address)
        wait_until(
            lambda: earlier.isdisjoint(balancer.pending_connections(address)),
            f"the balancer's connections to {address} time out",
            self.farm.patience,
        )

    def reboot(self, server, new_address=None):
        with self.visitors.outage.during():
            self._reboot(server, new_address)

    def reboot_beside_backup(self):
        backup = model_site.File(
            "documents/nightly.zip", min(1 << 30, self.farm.folder_bytes // 10)
        )
        with as_site_user():
            model_site.write(self.farm.nodes[2].folder, [backup])
        self.reboot(self.farm.nodes[1])
        self._wait_everywhere([backup])

    def _reboot(self, server, new_address):
        old_address = server.host.address
        self._stop_site(server)
        status = server.stop(self.farm.patience)
        server.power_off()
        server.set_address(new_address or old_address)
        # No real machine boots between two checks. One that did would get visitors while unready.
        self._wait_given_up(server)
        self._wait_redispatched(old_address)
        server.power_on()
        self.farm.wait_linked(self.farm.patience)
        server.in_service = True
        if new_address:
            self.farm.balancer.follow(old_address, new_address)
        self._wait_for_visitors(server)
        assert status == 0, f"the node of {server.name} ended with status {status}"

    def move(self, index):
        server = self.farm.nodes[index]
        self.reboot(server, f"{NETWORK}.{100 + server.number}")

    def replace(self):
        """The only event that needs commands: `cluster evict`, `invite`, `join`, `folder add`
        and `lb`.
        """
        lost = self.farm.nodes[0]
        with self.visitors.outage.during(), self.visitors.accidents[lost.name].during():
            self._replace(lost)

    def _replace(self, lost):
        self._stop_site(lost)
        # The site does not wait for its uploads, so one of the last instant would be lost.
        self._wait_everywhere(self.catalogue.newest()[-50:])
        self.farm.nodes = self.farm.nodes[1:]
        lost.kill9()
        lost.power_off()
        lost.disk.image.unlink()
        time.sleep(self.day_s / 4)
        self.farm.nodes[0].command("cluster", "evict", lost.name, "--yes")
        new = self.farm.new_server()
        self.farm.join(new)
        if self.has_shop:
            new.wait_ready(self.farm.patience)
            _add_shop(new)
        self.farm.put_behind_balancer([new])
        _write_settings(new)
        self._wait_for_visitors(new)

    def _stop_site(self, server):
        # nginx resets the connections that it has not accepted yet, with or without Syncline, and
        # the balancer repeats neither a POST nor a page.
        with self.visitors.paused():
            server.stop_site()

    # The end, when the visitors have gone.

    def check_history(self):
        """The optimiser's originals have outlived the cron jobs, reboots and the lost server."""
        server, album = self.farm.nodes[0], self.site.album()
        directory = os.path.dirname(album[0].path)
        server.command(
            "restore",
            directory,
            "--at",
            self._before_optimiser,
            "--as",
            "./restored",
            timeout=self.farm.patience,
        )
        lost = [
            photo.path
            for photo in album
            if not (copy := server.folder / "restored" / os.path.basename(photo.path)).exists()
            or copy.read_bytes() != photo.content()
        ]
        assert (
            not lost
        ), f"the history has lost {len(lost)} of {len(album)} originals, the first: {lost[0]}"

    def check_appended(self):
        assert self.visitors.appended, "no upload in chunks has come to its end"
        self._wait_everywhere(self.visitors.appended)

    def check_trees(self):
        for server in self.farm.nodes:
            settings = server.folder / "local.php"
            assert (
                settings.read_text() == server.name
            ), f"{settings} is ignored, but has become that of {settings.read_text()}"
            settings.unlink()
        self._wait_everywhere(self.catalogue.newest())
        self.farm.wait_equal(self.farm.patience)
        for server in self.farm.nodes:
            foreign = {
                file.path
                for file in self.catalogue.newest()
                if (server.folder / file.path).owner() != SITE_USER
            }
            assert not foreign, (
                f"{len(foreign)} files on {server.name} are not {SITE_USER}'s, "
                f"such as {min(foreign)}"
            )

    def _rewrite(self, files, write):
        for file in files:
            with self.catalogue.rewriting(file), as_site_user():
                write(file)
        self._wait_everywhere(files)
        self.catalogue.forget_older(files)

    def _wait_everywhere(self, files, folder_of=lambda server: server.folder):
        for server in self.farm.nodes:
            left = {file.path: file for file in files}

            def has_all():
                for path in list(left):
                    if model_site.wrong(folder_of(server), [left[path]]):
                        return False
                    del left[path]
                return True

            wait_until(has_all, lambda: f"{server.name} has {next(iter(left))}", self.farm.patience)

    def _wait_for_visitors(self, server):
        """Also outwaits older requests: their retries must not meet the next event's outage."""
        now, before = time.perf_counter(), self.visitors.served_by[server.name]
        wait_until(
            lambda: self.visitors.have_all_begun_after(now),
            "the older requests end",
            self.farm.patience,
        )
        wait_until(
            lambda: self.visitors.served_by[server.name] > before,
            f"{server.name} gets visitors",
            self.farm.patience,
        )


def _shop(server):
    return server.home.with_name("shop")


def _add_shop(server):
    subprocess.run(
        ["install", "-d", "-m", "700", "-o", SITE_USER, "-g", SITE_USER, _shop(server)], check=True
    )
    server.command("folder", "add", _shop(server))


def _write_settings(server):
    with as_site_user():
        (server.folder / "local.php").write_text(server.name)


def _job(server, command, prefix=()):
    """Runs a shell command in the folder. It may complain of nothing but the site's own churn."""
    done = subprocess.run(
        [*prefix, "bash", "-o", "pipefail", "-c", command],
        cwd=server.folder,
        capture_output=True,
        text=True,
        env={**os.environ, "LC_ALL": "C", "SCRATCH": str(server.directory)},
    )
    said = (done.stderr + (done.stdout if command.startswith("php") else "")).splitlines()
    complaints = [line for line in said if not _CHURN.search(line)]
    assert not complaints and (
        done.returncode == 0 or said
    ), f"on {server.name}, `{command}` says: {complaints[:3] or done.returncode}"
