"""Both modes of the Helm chart beside somebody's Deployment, in Kubernetes with two nodes."""
import concurrent.futures
import hashlib
import os
import random
import shutil
import subprocess
import threading
import time
import unittest

import project
from kubernetes import BUSYBOX, PATIENCE, Kubernetes, Traffic
from kubernetes_site import TOKEN, SiteTest, get, ready_since

LOGS = project.ROOT / "build" / "kubernetes-check"  # stays until the next run
MB = 1000_000
FOLDER_MB = int(os.environ.get("FOLDER_MB", "1000"))
LAST_MB = min(FOLDER_MB, 10)
CLUSTER = Kubernetes(LOGS)


def photo(number):
    return random.Random(number).randbytes(MB)


def fill_disk(root):
    """The DaemonSet's folder is on every disk already. Emulated nodes would copy it for long."""
    (root / "srv/sidecar").mkdir()
    machine, archive = root / "srv/machine/site/uploads", root / "srv/syncline/uploads"
    (machine / "photos").mkdir(parents=True)
    for number in range(FOLDER_MB):
        (machine / f"photos/{number:05}").write_bytes(photo(number))
    shutil.copytree(machine, archive)
    project.run("chown", "-R", "33:33", machine, archive.parent)
    archive.parent.chmod(0o2775)  # or the kubelet changes every mode


def setUpModule():
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(mode=0o700)
    unittest.addModuleCleanup((LOGS / "disk").unlink, missing_ok=True)
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.start(fill_disk)


class Sidecar(SiteTest):
    chart = site = "sidecar"
    # Each pod writes one file when it starts, and one as its last act. It waits for neither.
    APPLICATION = """
        upload() { seq 2000 | sed "s|^|$1 |" > /$1; }
        trap 'upload uploads/last-$HOSTNAME; exit' TERM
        upload media/first-$HOSTNAME
        httpd -p 8080 -h /
        sleep 1000d & wait
    """

    def assert_all_files_are_there(self, after, new_pods):
        pods = self.wait_for_site(after, new_pods)
        files = [f"media/first-{pod}" for pod in self.seen]
        files += [f"uploads/last-{pod}" for pod in self.seen - pods.keys()]
        for file in files:
            text = "".join(f"{file} {line}\n" for line in range(1, 2001))
            for name, pod in pods.items():
                self.until(
                    lambda: get(f"http://{pod['status']['podIP']}:8080/{file}") == text,
                    f"{name} has {file}",
                )
        self.say(f"{after}: both pods have all {len(files)} files")

    def assert_metrics_and_budget(self):
        address = self.pods("app.kubernetes.io/name=syncline")[0]["status"]["podIP"]
        self.assertIn(
            address,
            self.in_chart("get", "endpointslices", "-l", "kubernetes.io/service-name=farm-metrics"),
        )
        url = f"http://{address}:7441/metrics"
        self.assertEqual(401, get(url))
        self.assertIn("\nsyncline_ready 1", get(url, Authorization=f"Bearer {TOKEN}"))
        self.until(
            lambda: self.in_chart(
                "get",
                "poddisruptionbudget/farm-members",
                "-o",
                "jsonpath={.status.expectedPods} {.status.disruptionsAllowed}",
            )
            == "3 1",
            "the budget",
        )

    def test_pods_come_and_go(self):
        self.make_namespace(self.chart, "restricted")
        self.install(self.APPLICATION, {"metrics": {"enabled": True}})
        self.bootstrap()
        self.assert_all_files_are_there("the installation", new_pods=2)
        self.assertEqual(2, len({pod["spec"]["nodeName"] for pod in self.pods()}))
        self.assert_metrics_and_budget()
        for update in (1, 2):
            self.in_site("rollout", "restart", "deployment/web")
            self.assert_all_files_are_there(f"rolling update {update}", new_pods=2)
        self.in_site("delete", "pod", self.pods()[0]["metadata"]["name"])
        self.assert_all_files_are_there("a deleted pod", new_pods=1)
        self.in_site("scale", "deployment/web", "--replicas=0")
        self.until(lambda: not self.pods(), "no web pod")
        self.in_chart("delete", "pod/farm-archive-0")  # now only its volume has the files
        self.in_site("scale", "deployment/web", "--replicas=2")
        self.assert_all_files_are_there("zero pods and a new archive pod", new_pods=2)


class DaemonSet(SiteTest):
    chart, site = "syncline", "site"
    # /cgi-bin/site?read=PATH fetches on a miss, and answers with the digest. ?write=PATH waits at
    # the barrier. After ?last=N, the pod's last act is to write N MB. Like every hook, it goes on
    # after a fetch's 504, which says that a minority was silent.
    APPLICATION = r"""
        mkdir -p /www/cgi-bin
        cat > /www/cgi-bin/site <<'END'
#!/bin/sh
refuse() { printf 'Status: 503\r\n\r\n'; exit; }
ask() { wget -q -O /dev/null "$@" || refuse; }
fetch() { said=$(wget -q -O /dev/null $1 2>&1) || echo "$said" | grep -q ' 504' || refuse; }
path=${QUERY_STRING#*=} node=http://127.0.0.1:7441/v1
case $QUERY_STRING in
  read=*)
    [ -e /$path ] || fetch $node/fetch/$path
    [ -e /$path ] || { printf 'Status: 404\r\n\r\n'; exit; }
    answer=$(md5sum < /$path) ;;
  write=*)
    ask --header 'Syncline-Method: PUT' --header 'Syncline-Type: image/png' $node/barrier?long=1
    printf %s $path > /$path
    ask --post-data "{\"path\": \"${path#*/}\", \"timeout_ms\": 60000}" $node/wait ;;
  last=*) echo $path > /www/last ;;
esac
printf 'Content-Type: text/plain\r\n\r\n%s' "${answer%% *}"
END
        chmod +x /www/cgi-bin/site
        last() { cat $(ls /uploads/photos/* | head -n $(cat /www/last)) > /media/last; }
        trap '[ ! -e /www/last ] || last; exit' TERM
        httpd -p 8080 -h /www
        sleep 1000d & wait
    """

    def visit(self, pod, query):
        return get(f"http://{pod['status']['podIP']}:8080/cgi-bin/site?{query}", PATIENCE)

    def assert_has(self, pod, path, data):
        self.assertEqual(
            hashlib.md5(data).hexdigest(),
            self.visit(pod, f"read={path}"),
            f"{path} on {pod['spec']['nodeName']}",
        )

    def move_in(self):
        """Runs the command of the manual, as root and with files of root."""
        old = LOGS / "old-uploads"
        (old / "2026").mkdir(parents=True, exist_ok=True)
        (old / "2026/old.jpg").write_bytes(photo(-1)[:50_000])
        page = (project.ROOT / "cli/manual/containers.md").read_text()
        (command,) = (block for block in page.split("```")[1::2] if "kubectl run move-in" in block)
        command = command.replace("/srv/uploads", str(old))
        command = command.replace("kubectl ", f"kubectl -n {self.chart} ")
        command = command.replace(
            "=busybox", f"={BUSYBOX} --image-pull-policy=Never --pod-running-timeout=9m"
        )
        subprocess.run(["bash", "-ec", command], check=True, timeout=PATIENCE)

    def assert_site_waits_for_its_files(self):
        def relays_refuse():
            addresses = [pod["status"].get("podIP") for pod in self.pods()]
            return len(addresses) == 2 and all(
                each
                and get(f"http://{each}:7441/healthz") == "ok\n"
                and get(f"http://{each}:7441/readyz") == 503
                for each in addresses
            )

        self.until(relays_refuse, "both machines run, and are not ready")
        for pod in self.pods():
            self.assertIn("waiting", pod["status"]["containerStatuses"][0]["state"])

    def assert_site_is_shut_in(self, pod):
        found = self.in_site(
            "exec",
            pod,
            "-c",
            "app",
            "--",
            "sh",
            "-c",
            "stat -c %u:%g /uploads/2026 /uploads/2026/old.jpg; "
            "find / -path /proc -prune -o -path /sys -prune -o "
            r"\( -name key -o -name identity -o -name '*.sock' \) -print",
        )
        self.assertEqual(["33:33", "33:33"], found.split())

    def assert_deployment_copies_nothing(self):
        with Traffic() as traffic:
            self.in_site("rollout", "restart", "deployment/web")
            pods = self.wait_for_site("a rolling update", new_pods=2)
        self.say(f"a rolling update with {FOLDER_MB} MB has moved {traffic.bytes} bytes")
        self.assertLess(traffic.bytes, MB)
        for pod in pods.values():
            self.assert_has(pod, f"uploads/photos/{FOLDER_MB - 1:05}", photo(FOLDER_MB - 1))
        return pods

    def assert_update_fails_no_read(self, pods):
        ended, seconds = threading.Event(), []

        def repeat(writer, reader):
            while not ended.wait(2):
                path = f"uploads/2026/{time.monotonic_ns()}"
                self.assertEqual("", self.visit(writer, f"write={path}"), path)
                began = time.monotonic()
                self.assert_has(reader, "uploads/2026/old.jpg", photo(-1)[:50_000])
                self.assert_has(reader, path, path.encode())
                self.assertEqual(404, self.visit(reader, f"read={path}-missing"))
                seconds.append(time.monotonic() - began)

        one, other = pods.values()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            visitors = [pool.submit(repeat, one, other), pool.submit(repeat, other, one)]
            try:
                self.in_chart("rollout", "restart", "daemonset/farm-machine")
                self.in_chart("rollout", "status", "daemonset/farm-machine")
            finally:
                ended.set()
            for visitor in visitors:
                visitor.result()
        self.assertEqual(
            sorted(map(ready_since, pods.values())),
            sorted(str(ready_since(pod)) for pod in self.pods()),
        )
        self.say(
            f"an update of the DaemonSet has failed none of {len(seconds)} uploads and "
            f"{3 * len(seconds)} reads; the longest wait was {max(seconds):.0f} s"
        )

    def assert_drain_hands_over(self, pods):
        stays, goes = sorted(pods.values(), key=lambda pod: pod["spec"]["nodeName"])
        self.assertEqual("", self.visit(goes, f"last={LAST_MB}"))
        self.addCleanup(self.in_site, "uncordon", "node2")
        with Traffic() as traffic:
            self.in_site("drain", "node2", "--ignore-daemonsets", "--delete-emptydir-data")
        with CLUSTER.frozen("node2"):
            self.assert_has(stays, "media/last", b"".join(map(photo, range(LAST_MB))))
        self.assertGreater(traffic.bytes, LAST_MB * MB / 2)  # so the count above means something
        self.say(f"a drained machine has handed over {traffic.bytes} bytes")

    def test_a_deployment_copies_nothing(self):
        self.make_namespace(self.chart, "baseline")
        self.make_namespace(self.site, "restricted")
        self.install(
            self.APPLICATION,
            {
                "mode": "daemonSet",
                "daemonSet": {
                    "path": "/srv/machine",
                    "siteNamespace": self.site,
                    "holdSeconds": 300,
                },
            },
        )
        self.assert_site_waits_for_its_files()
        self.say("the site waits")
        self.move_in()
        self.bootstrap()
        pods = self.wait_for_site("the installation", new_pods=2)
        self.say("the site runs")
        self.assertEqual(2, len({pod["spec"]["nodeName"] for pod in pods.values()}))
        for name, pod in pods.items():
            self.assert_has(pod, "uploads/2026/old.jpg", photo(-1)[:50_000])
            self.assert_site_is_shut_in(name)
        pods = self.assert_deployment_copies_nothing()
        self.assert_update_fails_no_read(pods)
        self.assert_drain_hands_over(pods)
