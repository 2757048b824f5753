"""A real Kubernetes: the control plane runs here, and two kubelets in qemu without KVM.

A kubelet changes the settings of its kernel, so each has a kernel of its own. Node N has the
address 10.23.0.N and the pods 10.26.N.0/24. There is no kube-proxy: only headless Services work.
"""
import contextlib
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import threading

import project
import containers
import emulator
import image
import images
from farm.cluster import die_with_parent, wait_until

HERE = "10.23.0.254"
NODES = (1, 2)
PATIENCE = 1200  # seconds; the nodes are emulated
BUSYBOX = "localhost/busybox:latest"

INIT = """#!/bin/sh
# The first process of a node. The kernel's command line sets $number.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mount --mkdir -t devpts devpts /dev/pts
mount -o remount,rw /
mount --make-rshared /
modprobe -a virtio_net overlay bridge veth
echo node$number >/proc/sys/kernel/hostname
echo 1 >/proc/sys/net/ipv4/ip_forward
ip link set lo up
ip link set eth0 up
ip address add 10.23.0.$number/24 dev eth0
ip route add default via 10.23.0.254
other=$((3 - number))
ip route add 10.26.$other.0/24 via 10.23.0.$other
sed -i s/NUMBER/$number/ /etc/cni/net.d/pods.conflist
containerd --log-level warn &
for file in /images/*.tar; do
  until ctr --namespace k8s.io images import $file; do sleep 1; done
done
# Its statistics alone would keep an emulated processor busy.
kubelet --config /etc/kubelet.yaml --kubeconfig /etc/kubeconfig --node-ip 10.23.0.$number \\
  --housekeeping-interval 50s
"""
NODE_FILES = {
    "init": INIT,
    "etc/resolv.conf": "",
    "etc/containerd/config.toml": f"""version = 2
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{BUSYBOX}"
        cni.bin_dir = "/usr/lib/cni"
        """,
    "etc/cni/net.d/pods.conflist": json.dumps(
        {
            "cniVersion": "1.0.0",
            "name": "pods",
            "plugins": [
                {
                    "type": "bridge",
                    "isDefaultGateway": True,
                    "ipam": {"type": "host-local", "subnet": "10.26.NUMBER.0/24"},
                }
            ],
        }
    ),
    "etc/kubelet.yaml": json.dumps(
        {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "clusterDomain": "cluster.local",
            "clusterDNS": [HERE],
            "makeIPTablesUtilChains": False,
            "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [],
            "runtimeRequestTimeout": "10m",
            "localStorageCapacityIsolation": False,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
        }
    ),
}


def kubectl(*arguments, **options):
    return project.run("kubectl", *arguments, timeout=2 * PATIENCE, **options)


def _mac(number):
    return f"02:00:00:00:01:0{number}"


class Traffic:
    """In a `with` block, counts the `bytes` of all frames between the two nodes."""

    def __enter__(self):
        self.bytes, self._ended = 0, threading.Event()
        all_protocols = socket.htons(3)
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, all_protocols)
        self._socket.bind(("node1", 0))
        self._socket.settimeout(0.2)
        self._thread = threading.Thread(target=self._count)
        self._thread.start()
        return self

    def _count(self):
        head, nodes = bytearray(12), set(map(_mac, NODES))
        while not self._ended.is_set():
            with contextlib.suppress(TimeoutError):
                size = self._socket.recv_into(head, len(head), socket.MSG_TRUNC)
                if {head[:6].hex(":"), head[6:].hex(":")} == nodes:
                    self.bytes += size

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join()
        self._socket.close()


class Kubernetes:
    """Keeps all its files in `directory`, with a log for each process."""

    def __init__(self, directory):
        self._directory, self._processes = directory, {}

    def start(self, fill_disk):
        """fill_disk(root) adds files to the disk with which both nodes start."""
        system = images.kubernetes_node()
        containers.enter_test_network()
        self._write_credentials()
        self._make_disk(system, fill_disk)
        for number in NODES:
            self._start_node(number)
        self._start_control_plane()
        for number in NODES:
            self._wait_for("wait", "--for=condition=Ready", f"node/node{number}")

    def close(self):
        for process in self._processes.values():
            process.kill()
            process.wait()

    @contextlib.contextmanager
    def frozen(self, node):
        self._processes[node].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._processes[node].send_signal(signal.SIGCONT)

    def _spawn(self, *command, log=None):
        name = log or command[0]
        with open(self._directory / f"{name}.log", "wb") as file:
            self._processes[name] = subprocess.Popen(
                command,
                cwd=self._directory,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                preexec_fn=die_with_parent,
            )

    def _wait_for(self, *arguments):
        def succeeds():
            ended = [name for name, each in self._processes.items() if each.poll() is not None]
            assert not ended, f"{ended} ended; see the logs in {self._directory}"
            return project.attempt("kubectl", *arguments).returncode == 0

        wait_until(succeeds, f"kubectl {' '.join(arguments)}", PATIENCE, interval=5)

    def _write_credentials(self):
        token = secrets.token_hex()
        (self._directory / "tokens").write_text(f"{token},admin,admin,system:masters\n")
        project.run("openssl", "genrsa", "-out", self._directory / "accounts.key")
        self._kubeconfig = self._directory / "kubeconfig"
        self._kubeconfig.touch(0o600)
        self._kubeconfig.write_text(
            json.dumps(
                {
                    "apiVersion": "v1",
                    "kind": "Config",
                    "current-context": "test",
                    "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
                    "users": [{"name": "admin", "user": {"token": token}}],
                    "clusters": [
                        {
                            "name": "test",
                            "cluster": {
                                "server": f"https://{HERE}:6443",
                                "insecure-skip-tls-verify": True,
                            },
                        }
                    ],
                }
            )
        )
        os.environ.update(
            KUBECONFIG=str(self._kubeconfig), KUBECACHEDIR=str(self._directory / "cache")
        )

    def _write_busybox_image(self, path):
        """The image of the test's application. Asleep, it also holds each pod's namespaces."""
        tree = self._directory / "busybox"
        (tree / "bin").mkdir(parents=True)
        shutil.copy(shutil.which("busybox"), tree / "bin")
        for name in set(project.run("busybox", "--list").split()) - {"busybox"}:
            (tree / "bin" / name).symlink_to("busybox")
        image.write_archive(path, BUSYBOX, tree, {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000d"]})

    def _make_disk(self, system, fill_disk):
        root = self._directory / "root"
        project.run("cp", "-a", system, root)
        (root / "images").mkdir()
        for name, text in NODE_FILES.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        (root / "init").chmod(0o755)
        fill_disk(root)
        shutil.copy(self._kubeconfig, root / "etc")
        shutil.copy(shutil.which("kubelet"), root / "usr/bin")
        shutil.copy(project.IMAGE_FILE, root / "images")
        self._write_busybox_image(root / "images/busybox.tar")
        emulator.make_disk(root, self._directory)

    def _start_node(self, number):
        tap = f"node{number}"
        emulator.add_tap(tap)
        project.run("ip", "route", "add", f"10.26.{number}.0/24", "via", f"10.23.0.{number}")
        self._spawn(*emulator.command(tap, _mac(number), f"init=/init number={number}"), log=tap)

    def _start_control_plane(self):
        self._spawn("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
        self._spawn(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--cert-dir=certificates",
            f"--advertise-address={HERE}",
            "--service-cluster-ip-range=10.27.0.0/24",
            "--token-auth-file=tokens",
            "--kubelet-preferred-address-types=InternalIP",
            "--service-account-issuer=test",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
            "--disable-admission-plugins=ServiceAccount",
        )
        self._wait_for("get", "--raw=/readyz")
        alone = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        self._spawn("kube-controller-manager", *alone, "--node-monitor-grace-period=10m")
        self._spawn("kube-scheduler", *alone)
        (self._directory / "Corefile").write_text(
            ". {\n kubernetes cluster.local {\n  kubeconfig kubeconfig test\n }\n}\n"
        )
        self._spawn("coredns")
