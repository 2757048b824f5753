"""The Helm chart, and its sidecar in somebody's Deployment, in Kubernetes with two nodes."""
import json
import os
import shutil
import time
import unittest
import urllib.error
import urllib.request

import project
from farm.cluster import wait_until
from kubernetes import BUSYBOX, PATIENCE, Kubernetes, kubectl

LOGS = project.ROOT / "build" / "kubernetes-check"  # stays after a failure
TOKEN = "a-token-for-the-metrics"
VALUES = {"image": project.IMAGE, "imagePullPolicy": "Never", "metrics": {"enabled": True},
          "sidecar": {"mountPath": "/uploads"},
          # An emulated node can take more than 10 s to start a probe's process.
          "probeSeconds": 20, "probeTimeoutSeconds": 60, "handOverSeconds": 120}
DISK = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "archive"}, "spec": {
    "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
    "local": {"path": "/srv/archive"},
    "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
        {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node1"]}]}]}}}}
# Each pod writes one file when it starts, and one as its last act. It waits for neither.
APPLICATION = """
upload() { seq 2000 | sed "s/^/$1 /" > /uploads/$1; }
trap 'upload last-$HOSTNAME; exit' TERM
upload first-$HOSTNAME
httpd -p 8080 -h /uploads
sleep 1000d & wait
"""
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {
    "replicas": 0, "progressDeadlineSeconds": PATIENCE, "selector": {"matchLabels": {"app": "web"}},
    "template": {"metadata": {"labels": {"app": "web"}}, "spec": {
        "topologySpreadConstraints": [{
            "maxSkew": 1, "topologyKey": "kubernetes.io/hostname",
            "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "web"}},
            "matchLabelKeys": ["pod-template-hash"]}],
        "containers": [{
            "name": "app", "image": BUSYBOX, "imagePullPolicy": "Never",
            "command": ["sh", "-c", APPLICATION],
            "readinessProbe": {"tcpSocket": {"port": 8080}, "timeoutSeconds": 10},
            "securityContext": {"runAsUser": 33, "runAsGroup": 33, "runAsNonRoot": True,
                                "allowPrivilegeEscalation": False,
                                "capabilities": {"drop": ["ALL"]},
                                "seccompProfile": {"type": "RuntimeDefault"}}}]}}}}


def get(url, **headers):
    """Returns the text, or the status of an error. 0 is no answer."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, headers=headers), timeout=60) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return 0


def pods(label):
    return json.loads(kubectl("get", "pods", "-l", label, "-o", "json"))["items"]


def report():
    asked = (("get", "pods", "-o", "wide"), ("get", "events", "--field-selector=type=Warning"),
             ("logs", "-l", "syncline/farm", "-c", "syncline", "--prefix", "--tail=20"))
    return "".join("\n" + project.attempt("kubectl", *arguments).stdout for arguments in asked)


class Chart(unittest.TestCase):
    def setUp(self):
        self.began, self.seen = time.monotonic(), set()  # the names of all web pods so far
        shutil.rmtree(LOGS, ignore_errors=True)
        LOGS.mkdir(mode=0o700)
        cluster = Kubernetes(LOGS)
        self.addCleanup(cluster.close)
        cluster.start()
        self.say("two nodes are ready")

    def say(self, text):
        print(f"{time.monotonic() - self.began:5.0f} s: {text}", flush=True)

    def until(self, condition, what):
        return wait_until(condition, lambda: what + report(), PATIENCE, interval=5)

    def install(self):
        kubectl("label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
        key = project.run(os.path.join(os.environ["SYNCLINE_BIN"], "syncline"), "key", "new")
        kubectl("create", "secret", "generic", "syncline", "--from-file=key=/dev/stdin",
                f"--from-literal=http-token={TOKEN}", input=key)
        for thing in (DISK, DEPLOYMENT):
            kubectl("apply", "-f", "-", input=json.dumps(thing))
        project.run("helm", "lint", "--strict", project.DEPLOY / "chart", "--set=image=any")
        project.run("helm", "install", "farm", project.DEPLOY / "chart", "-f", "-",
                    input=json.dumps(VALUES))
        patch = kubectl("get", "configmap", "farm-sidecar", "-o", "jsonpath={.data.patch}")
        kubectl("patch", "deployment", "web", "--patch", patch)
        kubectl("scale", "deployment/web", "--replicas=2")

    def assert_all_files_are_there(self, after, new_pods):
        """Waits for two ready pods, of which `new_pods` are new, with the files of all so far."""
        def settled():
            found = pods("app=web")
            ready = {pod["metadata"]["name"]: pod["status"]["podIP"] for pod in found
                     if any(c["type"] == "Ready" and c["status"] == "True"
                            for c in pod["status"].get("conditions", []))}
            done = len(found) == len(ready) == 2 and len(ready.keys() - self.seen) == new_pods
            return ready if done else None

        addresses = self.until(settled, f"two ready pods after {after}")
        self.seen |= addresses.keys()
        files = [f"first-{pod}" for pod in self.seen]
        files += [f"last-{pod}" for pod in self.seen - addresses.keys()]
        for file in files:
            text = "".join(f"{file} {line}\n" for line in range(1, 2001))
            for pod, address in addresses.items():
                self.until(lambda: get(f"http://{address}:8080/{file}") == text,
                           f"{pod} has {file}")
        self.say(f"{after}: both pods have all {len(files)} files")

    def assert_metrics_and_budget(self):
        address = pods("app.kubernetes.io/name=syncline")[0]["status"]["podIP"]
        self.assertIn(address, kubectl("get", "endpointslices", "-l",
                                       "kubernetes.io/service-name=farm-metrics"))
        url = f"http://{address}:7441/metrics"
        self.assertEqual(401, get(url))
        self.assertIn("\nsyncline_ready 1", get(url, Authorization=f"Bearer {TOKEN}"))
        self.until(lambda: kubectl(
            "get", "poddisruptionbudget/farm-members", "-o",
            "jsonpath={.status.expectedPods} {.status.disruptionsAllowed}") == "3 1", "the budget")

    def test_pods_come_and_go(self):
        self.install()
        self.assert_all_files_are_there("the installation", new_pods=2)
        self.assertEqual(2, len({pod["spec"]["nodeName"] for pod in pods("app=web")}))
        self.assert_metrics_and_budget()
        for update in (1, 2):
            kubectl("rollout", "restart", "deployment/web")
            self.assert_all_files_are_there(f"rolling update {update}", new_pods=2)
        kubectl("delete", "pod", pods("app=web")[0]["metadata"]["name"])
        self.assert_all_files_are_there("a deleted pod", new_pods=1)
        kubectl("scale", "deployment/web", "--replicas=0")
        self.until(lambda: not pods("app=web"), "no web pod")
        kubectl("delete", "pod/farm-archive-0")  # now only its volume has the files
        kubectl("scale", "deployment/web", "--replicas=2")
        self.assert_all_files_are_there("zero pods and a new archive pod", new_pods=2)
        self.doCleanups()
        shutil.rmtree(LOGS)
