"""`scripts/soak year`: fourteen months of a small site, in which no safeguard may act.

Servers reboot, are killed, are replaced, and are away for longer than each period after which the
others forget something. SYNCLINE_YEAR_STRIDE=N lets the site work only on every Nth day.
"""
import os
import shutil

import e2e_case
import leaping_farm
from leaping_farm import DAY, HOUR

DAYS = 420
STRIDE = int(os.environ.get("SYNCLINE_YEAR_STRIDE", "1"))
PAGES = [f"uploads/pages/{n}.html" for n in range(10)]


class Year(leaping_farm.LeapingFarmTest):
    def setUp(self):
        super().setUp()
        self.day = 0
        self.photos, self.sessions, self.caches, self.deleted = [], [], [], []

    def anyone(self):
        return self.random.choice(self.running())

    def clean_up(self):
        """What users and cron jobs remove. A few sessions last for days."""
        for path in [path for path in self.sessions if self.random.random() < 0.9]:
            self.delete(self.anyone(), path)
            self.sessions.remove(path)
        for _ in range(min(3, len(self.photos))):
            self.deleted.append(self.photos.pop(self.random.randrange(len(self.photos))))
            self.delete(self.anyone(), self.deleted[-1])
        while len(self.caches) > 2:
            node, directory = self.anyone(), self.caches.pop(0)
            for path in [path for path in self.expected if path.startswith(directory + "/")]:
                self.delete(node, path)
            shutil.rmtree(node.folder.parent / directory)

    def work(self):
        self.clean_up()
        for path in self.sessions + self.random.sample(PAGES, 3):
            self.write(self.anyone(), path)
        for _ in range(8):
            self.photos.append(f"uploads/{self.day // 30}/{self.random.getrandbits(48):x}.jpg")
            self.write(self.anyone(), self.photos[-1], self.random.choice([5_000] * 15 + [300_000]))
        node = self.anyone()
        self.caches.append(f"uploads/cache/{self.random.getrandbits(48):x}")
        for n in range(10):
            self.write(node, f"{self.caches[-1]}/{n}.html")
        for _ in range(20):
            self.sessions.append(f"sessions/sess_{self.random.getrandbits(96):x}")
            self.write(self.anyone(), self.sessions[-1])
        self.wait_replicated()

    def reboot(self):
        """Every third one is a crash of the node."""
        node = self.anyone()
        if self.random.random() < 1 / 3:
            node.kill9()
        else:
            node.stop()
        node.start()
        self.wait_calm()

    def live_until(self, last_day):
        while self.day < last_day:
            days = min(STRIDE, last_day - self.day)
            self.work()
            is_new_month = (self.day + days) // 30 > self.day // 30
            if is_new_month:
                self.reboot()
                self.assert_files_are_right()
                self.say(f"day {self.day + days}: {len(self.expected)} files")
            self.pass_time(days * DAY)
            self.day += days
            self.assert_safeguards_kept_still()

    def be_away(self, *nodes, days=0, hours=0):
        """The site works between two departures, so that the servers miss different changes."""
        for node in nodes:
            self.work()
            node.stop()
        self.work()
        if hours:
            self.pass_time(hours * HOUR)
        self.live_until(self.day + days)
        for node in nodes:
            self.start(node)
        self.assert_healthy_after_return()
        self.say(
            f"day {self.day}: {' and '.join(node.name for node in nodes)} back after {days} days "
            f"and {hours} hours"
        )

    def replace(self, old):
        new = self.farm.new_node()
        new.join(old.invite())
        self.start(new)
        self.add_sessions(new)
        self.wait_calm()
        old.command("cluster", "leave")
        if old.running():
            old.stop()
        self.assert_healthy_after_return()
        return new

    def assert_has_forgotten(self, path):
        """Otherwise the year would show nothing about records that are missing."""
        for node in self.running():
            self.until(
                lambda: self.leap(1) or self.has_forgotten(node, path),
                f"{node.name} has forgotten {path}",
            )

    def test_no_safeguard_acts(self):
        web1, web2, web3 = self.farm.nodes
        self.live_until(2)
        self.be_away(web3, hours=2)
        self.be_away(web2, days=3)
        self.be_away(web1, web3, days=9)
        self.live_until(70)
        self.assert_has_forgotten(self.deleted[0])
        self.be_away(web1, days=45)
        self.live_until(130)
        web4 = self.replace(web2)
        self.live_until(150)
        last_deleted = self.deleted[-1]
        self.be_away(web4, days=200)
        self.live_until(DAYS)
        self.assert_has_forgotten(last_deleted)
        self.be_away(web3, hours=2)


if __name__ == "__main__":
    e2e_case.main()
