"""Podman with a store of its own in build/images. It sees none of this machine's containers."""
import ctypes
import functools
import json
import os
import pathlib
import resource
import shutil
import tempfile
import unittest

import project
import containers
import images

STORE = images.CACHE / "podman"
PATIENCE = containers.PATIENCE
_CLONE_NEWNS = 0x20000


@functools.cache
def configure():
    """Moves this process into a mount namespace, so that Podman's mounts and locks end with it."""
    if ctypes.CDLL(None).unshare(_CLONE_NEWNS) != 0:
        raise PermissionError("these tests need root, with the right to make namespaces")
    project.run("mount", "--make-rprivate", "/")
    for directory in ("/run/containers", "/run/libpod", "/dev/shm"):
        project.run("mount", "--mkdir", "-t", "tmpfs", "none", directory)
    if (containers.CGROUPS / "unified").exists():  # crun refuses a mix of both versions
        project.run("mount", "--bind", containers.CGROUPS / "unified", containers.CGROUPS)
    STORE.mkdir(parents=True, exist_ok=True)
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    (STORE / "storage.conf").write_text(
        f"""
        [storage]
        driver = "overlay"
        graphroot = "{STORE}/storage"
        runroot = "/run/containers/storage"
        """
    )
    # No cgroups, journal or raised limits: a machine for tests may have none to give.
    (STORE / "containers.conf").write_text(
        f"""
        [containers]
        cgroups = "disabled"
        log_driver = "k8s-file"
        default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
        [engine]
        runtime = "crun"
        cgroup_manager = "cgroupfs"
        events_logger = "file"
        [network]
        network_backend = "netavark"
        network_config_dir = "/run/containers/networks"
        """
    )
    os.environ.update(
        CONTAINERS_CONF=str(STORE / "containers.conf"),
        CONTAINERS_STORAGE_CONF=str(STORE / "storage.conf"),
    )


def podman(*arguments, **options):
    return project.run("podman", *arguments, **options)


def build(context, tag, *options):
    """Needs the network only for steps that are not in the cache."""
    podman(
        "build",
        "--pull-never",
        "--layers",
        "--network=host",
        "--isolation=chroot",
        "--format=docker",
        f"--tag={tag}",
        *options,
        context,
        timeout=3600,
    )


def remove_all():
    podman("rm", "--all", "--force", "--time=0")
    podman("volume", "rm", "--all", "--force")
    podman("network", "prune", "--force")


class Container:
    """One run of a container. `data` is its volume, as this machine sees it."""

    def __init__(self, name):
        (facts,) = json.loads(podman("container", "inspect", name))
        (network,) = facts["NetworkSettings"]["Networks"].values()
        self.id, self.pid, self.address = facts["Id"], facts["State"]["Pid"], network["IPAddress"]
        self.data = next(
            pathlib.Path(mount["Source"])
            for mount in facts["Mounts"]
            if mount["Destination"] == "/data"
        )
        self.folder = self.data / "uploads"

    def syncline(self, *arguments):
        return podman("exec", self.id, "syncline", *arguments)

    def ready(self):
        return project.attempt("podman", "exec", self.id, "syncline", "ready").returncode == 0

    def report(self):
        asked = (
            project.attempt("podman", "exec", self.id, "syncline", "status"),
            project.attempt("podman", "logs", "--tail=25", self.id),
        )
        return f"\n--- {self.id[:12]}\n" + "".join(done.stdout + done.stderr for done in asked)


class PodmanTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        containers.enter_test_network()
        configure()
        containers.clean_up_on_signals(self)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="syncline-deploy-"))
        self.addCleanup(shutil.rmtree, self.directory)
        self.addCleanup(remove_all)

    def new_key(self, path):
        path.write_text(podman("run", "--rm", "--network=none", project.IMAGE, "key", "new"))
        path.chmod(0o644)
        return path
