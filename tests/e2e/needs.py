"""What a test needs from the machine. Without it the test is skipped; with CI=true it fails."""
import ctypes
import os
import shutil
import subprocess
import unittest

# Runs a command as root of a new user namespace, where it may mount.
NAMESPACES = ["unshare", "--user", "--map-root-user", "--mount"]


def that(condition, what):
    """Ends the test unless the condition holds. `what` completes "this test needs ..."."""
    if condition:
        return
    if os.environ.get("CI") == "true":
        raise AssertionError(f"this test needs {what}, and CI=true allows no skips")
    print(f"\nskipped: needs {what}", flush=True)  # scripts/test collects these lines
    raise unittest.SkipTest(f"needs {what}")


def root():
    that(os.geteuid() == 0, "root")


def program(name):
    that(shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin"), name)


def _can_mount(prefix):
    command = [*prefix, "mount", "-t", "tmpfs", "none", "/tmp"]
    return subprocess.run(command, capture_output=True).returncode == 0


def mounts():
    """For `unshare --mount`."""
    that(_can_mount(["unshare", "--mount"]), "root with the right to mount")


def own_mounts():
    """Gives this process, and those that it starts from now on, a mount namespace of their own."""
    mounts()
    clone_newns = 0x20000
    that(ctypes.CDLL(None).unshare(clone_newns) == 0, "a mount namespace")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


def machines():
    """For servers with a network and a disk of their own."""
    mounts()
    veth = ["unshare", "--net", "sh", "-c", "PATH=$PATH:/usr/sbin:/sbin ip link add type veth"]
    that(subprocess.run(veth, capture_output=True).returncode == 0, "network namespaces")
    that(os.access("/dev/loop-control", os.W_OK), "loop devices")


def user_namespaces():
    """For NAMESPACES."""
    that(_can_mount(NAMESPACES), "user namespaces")
