"""Upgrades the model site's servers under load, as cli/manual/install.md says."""
import pathlib

from farm import manual, model_site
from farm.cluster import wait_until
from soak_farm import as_site_user
from soak_month import Month

DELETED_FILES = 5


class Upgrade(Month):
    """The farm begins with the programs of an older release, and ends with those in `binaries`.

    No event counts as an outage. The balancer and the web servers keep the older release's lines.
    """

    has_shop = False

    def __init__(self, farm, site, day_s, binaries):
        super().__init__(farm, site, day_s)
        self._binaries = binaries
        self._deleted = [
            model_site.File(f"documents/old/{number}.pdf", 50 * model_site.KB)
            for number in range(DELETED_FILES)
        ]

    def events(self):
        return [
            (1, "web2 imports an album", self.import_album),
            (3, "web2 optimises the album", self.optimise),
            (5, "web3 deletes documents", self.delete),
            (7, "web1 is upgraded", lambda: self.upgrade(self.farm.nodes[0])),
            (10, "both releases rewrite files", self.rewrite_everywhere),
            (13, "web2 is upgraded", lambda: self.upgrade(self.farm.nodes[1])),
            (18, "web3 is upgraded", lambda: self.upgrade(self.farm.nodes[2])),
            (22, "web1 restarts behind the old lines", lambda: self.upgrade(self.farm.nodes[0])),
        ]

    def delete(self):
        folder = self.farm.nodes[2].folder
        with as_site_user():
            model_site.write(folder, self._deleted)
        self._wait_everywhere(self._deleted)
        for file in self._deleted:
            (folder / file.path).unlink()
        copies = [server.folder / file.path for server in self.farm.nodes for file in self._deleted]
        wait_until(
            lambda: not any(copy.exists() for copy in copies),
            "the documents are gone",
            self.farm.patience,
        )

    def rewrite_everywhere(self):
        for server in self.farm.nodes:
            self._rewrite(
                self.site.assets(server.name)[server.number :: 10],
                lambda file: model_site.write(server.folder, [file]),
            )

    def upgrade(self, server):
        """Types the manual's commands. The web server runs on meanwhile."""
        for _, command, _ in manual.steps("cli/manual/install.md", "On each server"):
            program, *arguments = command.split()
            if command.startswith("apt install"):
                self._install(server)
            else:
                assert program == "syncline", f"this check cannot type `{command}`"
                server.command(*arguments, timeout=self.farm.patience)
        program = pathlib.Path(f"/proc/{server.process.pid}/exe").readlink()
        assert program.parent == self._binaries, f"{server.name} still runs {program}"
        wait_until(
            lambda: _shows_all_as_ready(server.status()),
            lambda: f"all are ready; {server.name} says: {server.cli('status').stdout}",
            self.farm.patience,
        )
        self._wait_for_visitors(server)

    def _install(self, server):
        """Does what the package does. The new node is not ready until its first scan has ended."""
        server.in_service = False
        status = server.stop(self.farm.patience)
        server.binaries = self._binaries
        server.start()
        server.wait_ready(self.farm.patience)
        server.in_service = True
        assert status == 0, f"the old node of {server.name} ended with status {status}"

    def check_history(self):
        """Restores what the older release has replaced and deleted."""
        super().check_history()
        self.farm.nodes[1].command(
            "restore", *(file.path for file in self._deleted), timeout=self.farm.patience
        )
        self._wait_everywhere(self._deleted)


def _shows_all_as_ready(status):
    return status["ready"] and all(peer["linked"] and peer["ready"] for peer in status["peers"])
