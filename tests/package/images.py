"""Fresh Debian systems, made by debootstrap and kept in build/images. Remove that to renew them."""
import os
import pathlib
import shutil
import subprocess

CACHE = pathlib.Path(__file__).resolve().parents[2] / "build" / "images"
DEBIAN_12, DEBIAN_13 = "bookworm", "trixie"


def _run_quietly(*command):
    done = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
        stderr=subprocess.STDOUT,
        env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"},
    )
    if done.returncode != 0:
        raise RuntimeError(f"{command} failed:\n{done.stdout[-3000:]}")


def _mirror():
    """Returns a list with this system's Debian mirror; if it is empty, debootstrap chooses one."""
    return subprocess.check_output(
        ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"], text=True
    ).split()[:1]


def _cached(name, create, packages):
    """Calls create(directory) and installs the packages there, unless the image exists."""
    image, partial = CACHE / name, CACHE / f"{name}.partial"
    if image.exists():
        return image
    print(f"making {image}; this takes a minute or two", flush=True)
    CACHE.mkdir(mode=0o700, parents=True, exist_ok=True)  # images hold set-user-ID programs
    shutil.rmtree(partial, ignore_errors=True)
    create(partial)
    shutil.copy("/etc/hosts", partial / "etc")
    policy = partial / "usr/sbin/policy-rc.d"  # no service may start in this machine's network
    policy.write_text("#!/bin/sh\nexit 101\n")
    policy.chmod(0o755)
    _run_quietly(
        "unshare",
        "--pid",
        "--fork",
        "--mount",
        "chroot",
        partial,
        "sh",
        "-ec",
        "mount -t proc -o ro proc /proc; apt-get update; "
        "apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "
        f"{packages}; apt-get clean",
    )
    policy.unlink()
    (partial / "etc/machine-id").write_text("")
    return partial.rename(image)


def minimal(release):
    """Returns the root of a system that has systemd and little else."""
    return _cached(
        release,
        lambda root: _run_quietly("debootstrap", "--variant=minbase", release, root, *_mirror()),
        "systemd-sysv dbus",
    )


def web_server():
    """Returns the root of a Debian 12 with a web farm's software."""
    return _cached(
        "web",
        lambda root: _run_quietly("cp", "-a", minimal(DEBIAN_12), root),
        "nginx-light haproxy php-fpm php-mysql php-gd mariadb-server wordpress mediawiki "
        "wordpress-theme-twentytwentythree dokuwiki bash-completion zsh fish",
    )


def older_farm():
    """Returns the root of a Debian 13 with the software of a farm that uses rsync."""
    return _cached(
        "older-farm",
        lambda root: _run_quietly("cp", "-a", minimal(DEBIAN_13), root),
        "nginx-light haproxy php-fpm rsync cron ca-certificates",
    )


def managed_server():
    """Returns the root of a Debian 12 that Ansible can manage, with a site's servers and restic."""
    return _cached(
        "managed",
        lambda root: _run_quietly("cp", "-a", minimal(DEBIAN_12), root),
        "openssh-server python3-apt xz-utils restic nginx-light php8.2-fpm",
    )


def kubernetes_node():
    """Returns the root of a Debian 12 with a kernel, and with what a kubelet needs."""
    return _cached(
        "kubernetes",
        lambda root: _run_quietly("cp", "-a", minimal(DEBIAN_12), root),
        "linux-image-cloud-amd64 tiny-initramfs kmod iproute2 iptables containerd "
        "containernetworking-plugins",
    )


def selinux_server():
    """Returns the root of a Debian 12 with a kernel, Debian's SELinux policy, Apache and PHP."""
    return _cached(
        "selinux",
        lambda root: _run_quietly("cp", "-a", minimal(DEBIAN_12), root),
        "linux-image-cloud-amd64 tiny-initramfs kmod udev openssh-server selinux-policy-default "
        "policycoreutils-python-utils apache2 libapache2-mod-php",
    )


if __name__ == "__main__":  # before the tests, which have no way out of their network
    minimal(DEBIAN_13)
    web_server()
    older_farm()
