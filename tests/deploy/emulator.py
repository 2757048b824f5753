"""Machines with a kernel of their own, in qemu without KVM, on the network of containers.py."""
import shutil

import project


def make_disk(root, directory, before_packing=lambda: None):
    """Turns the system at `root` into the files `kernel`, `initrd` and `disk`, and removes it."""
    (kernel,) = (root / "boot").glob("vmlinuz-*")
    # The package's own initrd has the drivers for this machine's disk, not for qemu's.
    options = "-o /initrd -m no -M no --include-modules=virtio_pci,virtio_blk".split()
    project.run("chroot", root, "mktirfs", *options, kernel.name.removeprefix("vmlinuz-"))
    kernel.rename(directory / "kernel")
    (root / "initrd").rename(directory / "initrd")
    before_packing()
    project.run("mkfs.ext4", "-q", "-d", root, directory / "disk", "20G")
    shutil.rmtree(root)


def add_tap(name):
    project.run("ip", "tuntap", "add", name, "mode", "tap")
    project.run("ip", "link", "set", name, "master", "farm", "up")


def command(tap, mac, kernel_options):
    """Returns the command that boots the files of make_disk(), in their directory.

    It leaves the disk unchanged, so several machines can share one.
    """
    return [
        *"qemu-system-x86_64 -accel tcg -m 2G -nographic -no-reboot".split(),
        *"-kernel kernel -initrd initrd -drive file=disk,format=raw,if=virtio,snapshot=on".split(),
        "-append",
        f"root=/dev/vda console=ttyS0 quiet panic=-1 mitigations=off {kernel_options}",
        "-nic",
        f"tap,ifname={tap},script=no,downscript=no,model=virtio,mac={mac}",
    ]
