"""Somebody's Deployment, and what a test needs to install the chart beside it and to watch both."""
import json
import os
import time
import unittest
import urllib.error
import urllib.request

import project
from farm.cluster import wait_until
from kubernetes import BUSYBOX, PATIENCE, kubectl

TOKEN = "a-token-for-the-metrics"
VALUES = {
    "image": project.IMAGE,
    "imagePullPolicy": "Never",
    "archive": {"size": "10Gi"},
    "sidecar": {"mountPath": "/uploads"},
    "moreFolders": [{"name": "media", "mountPath": "/media"}],
    # An emulated node can take more than 10 s to start a probe's process.
    "probeSeconds": 20,
    "probeTimeoutSeconds": 60,
    "handOverSeconds": 120,
}


def disk(name):
    """Returns a volume for an archive, at /srv/NAME on node1."""
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name},
        "spec": {
            "capacity": {"storage": "10Gi"},
            "accessModes": ["ReadWriteOnce"],
            "storageClassName": name,
            "local": {"path": f"/srv/{name}"},
            "nodeAffinity": {
                "required": {
                    "nodeSelectorTerms": [
                        {
                            "matchExpressions": [
                                {
                                    "key": "kubernetes.io/hostname",
                                    "operator": "In",
                                    "values": ["node1"],
                                }
                            ]
                        }
                    ]
                }
            },
        },
    }


def deployment(script):
    """Returns a Deployment without pods. The script must listen at 8080, and may write to /www."""
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {
            "replicas": 0,
            "progressDeadlineSeconds": PATIENCE,
            "selector": {"matchLabels": {"app": "web"}},
            "template": {
                "metadata": {"labels": {"app": "web"}},
                "spec": {
                    "topologySpreadConstraints": [
                        {
                            "maxSkew": 1,
                            "topologyKey": "kubernetes.io/hostname",
                            "whenUnsatisfiable": "DoNotSchedule",
                            "matchLabelKeys": ["pod-template-hash"],
                            "labelSelector": {"matchLabels": {"app": "web"}},
                        }
                    ],
                    "volumes": [{"name": "www", "emptyDir": {}}],
                    "containers": [
                        {
                            "name": "app",
                            "image": BUSYBOX,
                            "imagePullPolicy": "Never",
                            "command": ["sh", "-c", script],
                            "volumeMounts": [{"name": "www", "mountPath": "/www"}],
                            "readinessProbe": {"tcpSocket": {"port": 8080}, "timeoutSeconds": 10},
                            "securityContext": {
                                "runAsUser": 33,
                                "runAsGroup": 33,
                                "runAsNonRoot": True,
                                "allowPrivilegeEscalation": False,
                                "capabilities": {"drop": ["ALL"]},
                                "seccompProfile": {"type": "RuntimeDefault"},
                            },
                        }
                    ],
                },
            },
        },
    }


def get(url, timeout=60, **headers):
    """Returns the text, or the status of an error. 0 is no answer."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, headers=headers), timeout=timeout) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return 0


def ready_since(pod):
    """Returns None if the pod is not ready."""
    return next(
        (
            each["lastTransitionTime"]
            for each in pod["status"].get("conditions", [])
            if each["type"] == "Ready" and each["status"] == "True"
        ),
        None,
    )


class SiteTest(unittest.TestCase):
    """The chart goes into the namespace `chart`, and the Deployment into `site`."""

    chart = site = None

    def setUp(self):
        self.began, self.seen = time.monotonic(), set()  # the names of all web pods so far

    def say(self, text):
        print(f"{time.monotonic() - self.began:5.0f} s: {text}", flush=True)

    def until(self, condition, what):
        return wait_until(condition, lambda: what + self.report(), PATIENCE, interval=5)

    def report(self):
        asked = (
            ("get", "pods", "-A", "-o", "wide"),
            ("get", "events", "-A", "--field-selector=type=Warning"),
            (
                "logs",
                "-n",
                self.chart,
                "-l",
                "syncline/farm",
                "-c",
                "syncline",
                "--prefix",
                "--tail=20",
            ),
        )
        return "".join("\n" + project.attempt("kubectl", *arguments).stdout for arguments in asked)

    def in_chart(self, *arguments, **options):
        return kubectl("-n", self.chart, *arguments, **options)

    def in_site(self, *arguments, **options):
        return kubectl("-n", self.site, *arguments, **options)

    def pods(self, label="app=web"):
        return json.loads(kubectl("get", "pods", "-A", "-l", label, "-o", "json"))["items"]

    def make_namespace(self, name, standard):
        kubectl("create", "namespace", name)
        self.addCleanup(kubectl, "delete", "namespace", name, "--wait=false")
        self.addCleanup(kubectl, "delete", "-n", name, "deploy,sts,ds,pods", "--all", "--force")
        kubectl("label", "namespace", name, f"pod-security.kubernetes.io/enforce={standard}")

    def printed(self, key):
        return self.in_chart("get", "configmap", "farm-sidecar", "-o", f"jsonpath={{.data.{key}}}")

    def install(self, script, values):
        key = project.run(os.path.join(os.environ["SYNCLINE_BIN"], "syncline"), "key", "new")
        self.in_chart(
            "create",
            "secret",
            "generic",
            "syncline",
            "--from-file=key=/dev/stdin",
            f"--from-literal=http-token={TOKEN}",
            input=key,
        )
        for thing in (disk(self.chart), deployment(script)):
            self.in_site("apply", "-f", "-", input=json.dumps(thing))
        project.run(
            "helm",
            "install",
            "-n",
            self.chart,
            "farm",
            project.DEPLOY / "chart",
            f"--set=archive.storageClass={self.chart}",
            "-f",
            "-",
            input=json.dumps(VALUES | values),
        )
        self.in_site("patch", "deployment", "web", "--patch", self.printed("patch"))
        self.in_site("scale", "deployment/web", "--replicas=2")
        self.until(lambda: self.on_archive("status").returncode == 0, "the archive runs")

    def on_archive(self, *arguments):
        return project.attempt(
            "kubectl", "-n", self.chart, "exec", "farm-archive-0", "--", "syncline", *arguments
        )

    def bootstrap(self):
        done = self.on_archive("bootstrap")
        self.assertEqual(0, done.returncode, done.stderr)

    def wait_for_site(self, after, new_pods):
        """Waits for two ready pods, of which `new_pods` are new. Returns {name: pod}."""

        def settled():
            found = self.pods()
            ready = {pod["metadata"]["name"]: pod for pod in found if ready_since(pod)}
            done = len(found) == len(ready) == 2 and len(ready.keys() - self.seen) == new_pods
            return ready if done else None

        pods = self.until(settled, f"two ready pods after {after}")
        self.seen |= pods.keys()
        return pods
