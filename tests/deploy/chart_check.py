"""What the Helm chart renders. Needs helm and kubectl, but no cluster."""
import json
import pathlib
import tempfile
import unittest

import project

REQUIRED = ("image=registry/syncline:1",)
MODES = ("mode=sidecar", "mode=daemonSet")
WEB = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "template": {
            "spec": {
                "imagePullSecrets": [{"name": "own"}],
                "containers": [{"name": "app", "image": "site"}],
            }
        }
    },
}


def template(*settings):
    return (
        "helm",
        "template",
        "farm",
        project.DEPLOY / "chart",
        *(f"--set={setting}" for setting in settings),
    )


def objects_of(text):
    """Returns {"KIND/NAME": object}. kubectl is the parser of YAML."""
    lines = project.run(
        "kubectl",
        "patch",
        "--local",
        "-f",
        "-",
        "--type=merge",
        "--patch={}",
        "-o",
        'jsonpath={@}{"\\n"}',
        input=text,
    ).splitlines()
    return {f"{each['kind']}/{each['metadata']['name']}": each for each in map(json.loads, lines)}


def render(*settings):
    return objects_of(project.run(*template(*REQUIRED, *settings)))


def patched(objects):
    patch = objects["ConfigMap/farm-sidecar"]["data"]["patch"]
    return json.loads(
        project.run(
            "kubectl",
            "patch",
            "--local",
            "-f",
            "-",
            "--patch",
            patch,
            "-o",
            "json",
            input=json.dumps(WEB),
        )
    )


def pod_of(workload):
    return workload["spec"]["template"]["spec"]


def autoscaler_setting(workload, name):
    annotations = workload["spec"]["template"].get("metadata", {}).get("annotations", {})
    return annotations.get(f"cluster-autoscaler.kubernetes.io/{name}")


def variables_of(container):
    return {variable["name"]: variable.get("value") for variable in container["env"]}


def nodes_of(objects):
    """Returns the containers that run a node, the archive's first."""
    machine = objects.get("DaemonSet/farm-machine")
    other = pod_of(machine)["containers"] if machine else pod_of(patched(objects))["initContainers"]
    return pod_of(objects["StatefulSet/farm-archive"])["containers"] + other


class Chart(unittest.TestCase):
    def assert_refused(self, word, *settings):
        done = project.attempt(*template(*settings))
        self.assertNotEqual(0, done.returncode, settings)
        self.assertIn(word, done.stderr)

    def test_lint(self):
        for mode in MODES:
            project.run(
                "helm",
                "lint",
                "--strict",
                project.DEPLOY / "chart",
                "--set=" + ",".join((*REQUIRED, mode)),
            )

    def test_bad_values_are_refused(self):
        for word, setting in (
            ("sise", "archive.sise=1Ti"),
            ("size", "archive.size=200"),
            ("mode", "mode=daemonset"),
            ("path", "daemonSet.path=/var"),
            ("user", "user=0"),
            ("mountPath", "moreFolders[0].name=media"),
            ("name", "moreFolders[0].name=home,moreFolders[0].mountPath=/m"),
        ):
            self.assert_refused(word, *REQUIRED, setting)

    def test_the_archive_does_not_bootstrap_unless_told(self):
        for settings, wanted in (((), "false"), (("archive.bootstrap=true",), "true")):
            archive, other = map(variables_of, nodes_of(render(*settings)))
            self.assertEqual(wanted, archive["SYNCLINE_BOOTSTRAP"])
            self.assertEqual("true", archive["SYNCLINE_ARCHIVE"])
            self.assertFalse({"SYNCLINE_BOOTSTRAP", "SYNCLINE_ARCHIVE"} & other.keys())

    def test_settings_reach_every_pod(self):
        for mode in MODES:
            objects = render(
                mode,
                "imagePullSecrets[0].name=mine",
                "extraEnv[0].name=SYNCLINE_LOG",
                "extraEnv[0].value=debug",
                "moreFolders[0].name=media",
                "moreFolders[0].mountPath=/media",
            )
            site = pod_of(patched(objects))
            own = [pod_of(each) for each in objects.values() if each["kind"].endswith("Set")]
            move_in = json.loads(objects["ConfigMap/farm-sidecar"]["data"]["move-in"])["spec"]
            for pod in (site, move_in, *own):
                self.assertIn({"name": "mine"}, pod["imagePullSecrets"])
            self.assertIn({"name": "own"}, site["imagePullSecrets"])
            for variables in map(variables_of, nodes_of(objects)):
                self.assertEqual("debug", variables["SYNCLINE_LOG"])
                self.assertEqual(
                    variables["SYNCLINE_FOLDER"].replace("uploads", "media"),
                    variables["SYNCLINE_MORE_FOLDERS"],
                )
            self.assertEqual(
                ["uploads", "media"],
                [mount["subPath"] for mount in site["containers"][0]["volumeMounts"]],
            )

    def test_the_site_of_a_daemon_set_gets_neither_key_nor_home(self):
        objects = render("mode=daemonSet", "daemonSet.siteNamespace=site", "daemonSet.path=/mnt/a")
        self.assertEqual(
            [{"name": "syncline-data", "persistentVolumeClaim": {"claimName": "farm-site"}}],
            pod_of(patched(objects))["volumes"],
        )
        claim = objects["PersistentVolumeClaim/farm-site"]
        self.assertEqual("site", claim["metadata"]["namespace"])
        volume = objects[f"PersistentVolume/{claim['spec']['volumeName']}"]
        self.assertEqual("/mnt/a/site", volume["spec"]["hostPath"]["path"])

    def test_a_scale_down_leaves_the_machines_server_running(self):
        machine = render("mode=daemonSet")["DaemonSet/farm-machine"]
        self.assertEqual("false", autoscaler_setting(machine, "enable-ds-eviction"))

    def test_the_sidecars_volume_does_not_block_a_scale_down(self):
        for settings, volumes in (
            ((), "syncline-data"),
            (("sidecar.safeToEvictVolumes={tmp,cache}",), "syncline-data,tmp,cache"),
            (("mode=daemonSet",), None),
        ):
            site = patched(render(*settings))
            self.assertEqual(volumes, autoscaler_setting(site, "safe-to-evict-local-volumes"))

    def test_only_a_system_priority_class_gets_a_quota(self):
        for name, has_quota in (("", False), ("high", False), ("system-node-critical", True)):
            objects = render("mode=daemonSet", f"daemonSet.priorityClassName={name}")
            self.assertEqual(name, pod_of(objects["DaemonSet/farm-machine"])["priorityClassName"])
            self.assertEqual(has_quota, "ResourceQuota/farm-machine" in objects)
        (scope,) = objects["ResourceQuota/farm-machine"]["spec"]["scopeSelector"][
            "matchExpressions"
        ]
        self.assertEqual(["system-node-critical"], scope["values"])

    def test_the_network_policy_leaves_the_site_open_unless_told(self):
        self.assertNotIn("NetworkPolicy/farm-members", render())
        for site_pods in (False, True):
            objects = render("networkPolicy.enabled=true", f"networkPolicy.sitePods={site_pods}")
            selector = objects["NetworkPolicy/farm-members"]["spec"]["podSelector"]

            def selects(workload):
                labels = workload["spec"]["template"]["metadata"]["labels"]
                return selector["matchLabels"].items() <= labels.items() and all(
                    labels.get(each["key"]) in each["values"]
                    for each in selector.get("matchExpressions", [])
                )

            self.assertTrue(selects(objects["StatefulSet/farm-archive"]))
            self.assertEqual(site_pods, selects(patched(objects)))

    def test_the_component_does_what_the_patch_does(self):
        for mode in MODES:
            with tempfile.TemporaryDirectory() as directory:
                top = pathlib.Path(directory)
                (top / "syncline").mkdir()
                component = project.run(
                    *template(*REQUIRED, mode, "kustomizeFor=web"), "-s", "templates/component.yaml"
                )
                (top / "syncline/kustomization.yaml").write_text(component)
                (top / "web.json").write_text(json.dumps(WEB))
                (top / "kustomization.yaml").write_text(
                    "resources: [web.json]\ncomponents: [syncline]\n"
                )
                built = objects_of(project.run("kubectl", "kustomize", top))["Deployment/web"]
            self.assertEqual(patched(render(mode)), built)
