"""A deploy replaces the site's directory under a running node, which must leave the old one."""
import subprocess

import e2e_case
import needs
from farm import tree


class ReplacedSite(e2e_case.ClusterTest):
    """web2's folder is in `site`, which is a directory or a symlink to `releases/1`."""

    nodes = 0

    def begin(self, make_site, wrapper=()):
        self.one, self.two = self.farm.new_node(), self.farm.new_node()
        self.top = self.two.folder.parent
        self.deploy(f"mkdir -p releases/1/uploads releases/2; {make_site}")
        self.two.folder = self.top / "site/uploads"
        for name in ("photo", "deleted"):
            (self.one.folder / name).write_text(name)
        self.one.found()
        self.one.start()
        self.one.wait_ready()
        self.two.join(self.one.invite())
        with open(self.two.log, "ab") as log:
            run = [*wrapper, self.farm.binaries / "syncline", "run", "--home", self.two.home]
            self.two.process = self.two.host.popen(run, stdout=log, stderr=log)
        self.wait_equal()
        (self.one.folder / "deleted").unlink()
        self.wait_equal()

    def deploy(self, script):
        subprocess.run(["sh", "-ec", script], cwd=self.top, check=True)

    def wait_stopped(self):
        e2e_case.wait_until(
            lambda: "has stopped" in self.two.log.read_text(), "web2 notices", self.deadline(8)
        )

    def assert_syncs_the_new_directory(self):
        for node in self.farm.nodes:
            (node.folder / node.name).write_text("after the deploy")
        self.wait_equal(60)
        self.assertEqual({"photo", "web1", "web2"}, tree.contents(self.one.folder).keys())
        self.two.wait_ready(self.deadline(30))
        self.assertEqual([], self.two.status()["problems"])
        self.assertEqual(
            [["web2"]],
            [v["kept_on"] for v in self.two.json("history", "deleted")["versions"] if v["kept_on"]],
        )

    def test_uploads_that_are_moved_into_the_new_site_stay_in_service(self):
        self.begin("mv releases/1 site")
        (self.one.folder / "session").write_text("ends during the deploy")
        self.wait_equal()
        # The pause lets the node see the deletion while its folder is away.
        self.deploy(
            "mv site old; rm old/uploads/session; sleep 0.1; mv releases/2 site; "
            "mv old/uploads site"
        )
        self.assert_syncs_the_new_directory()
        self.assertNotIn("has stopped", self.two.log.read_text())

    def test_a_symlink_is_followed_to_the_next_release(self):
        """With the home on another mount, the history is found by the folder's path."""
        needs.root()
        needs.mounts()
        self.begin(
            "ln -s releases/1 site",
            ["unshare", "-m", "sh", "-ec", 'mount --bind "$4" "$4"; exec "$@"', "-"],
        )
        self.deploy("mv releases/1/uploads releases/2; ln -s releases/2 next; mv -T next site")
        self.assert_syncs_the_new_directory()
        self.two.command("history", str(self.top / "releases/2/uploads/deleted"))

    def test_a_release_without_the_uploads_stops_the_folder_and_deletes_nothing(self):
        self.begin("ln -s releases/1 site")
        self.deploy("mkdir releases/2/uploads; ln -s releases/2 next; mv -T next site")
        self.wait_stopped()
        self.assertFalse(self.two.ready())
        self.two.command("folder", "resume", "--restored")
        self.assert_syncs_the_new_directory()
        self.assertEqual({"photo"}, tree.contents(self.top / "releases/1/uploads").keys())


class ReleaseDirectories(e2e_case.ClusterTest):
    nodes = 0

    def setUp(self):
        super().setUp()
        self.node = self.farm.new_node()
        self.shell(
            "mkdir -p releases/1/uploads releases/2/uploads shared/uploads; "
            "ln -s releases/1 current"
        )

    def shell(self, script):
        define = f'syncline() {{ {self.farm.binaries}/syncline "$@" --home {self.node.home}; }}; '
        return subprocess.run(
            ["sh", "-ec", define + script], cwd=self.node.folder, capture_output=True, text=True
        )

    def test_init_and_doctor_warn_of_one_release(self):
        self.assertRegex(
            self.shell("syncline init $PWD/releases/1/uploads").stderr,
            "inside one release.*shared/uploads",
        )
        self.assertRegex(self.shell("syncline doctor").stdout, "note +deploys")
        self.assertRegex(
            self.shell("ln -sfn releases/2 current; syncline doctor").stdout,
            "bad +deploys .* old release",
        )
        self.assertNotIn("deploys", self.shell("syncline doctor $PWD/shared/uploads").stdout)

    def test_a_deploy_users_symlink_leads_to_a_shared_directory(self):
        needs.root()
        for init in (
            "syncline init $PWD/current/uploads",
            "cd current; syncline init $PWD/uploads",
        ):
            self.assert_refused(self.shell(f"chown -h 4321 current; {init}"), 1, "shared/uploads")


if __name__ == "__main__":
    e2e_case.main()
