"""The WebDAV suite litmus gives the same result through the balancer as on one plain Apache."""
import pathlib
import re
import subprocess

import e2e_case
import needs
from farm.ports import free_port
from farm.web_server import APACHE_MODULES, WebServer, parts_of

SITE = """LoadModule dav_module {modules}/mod_dav.so
LoadModule dav_fs_module {modules}/mod_dav_fs.so
Listen {port}
DavLockDB locks
<VirtualHost *:{port}>
    {ours}
    Alias /uploads/ {folder}/
    <Location /uploads/>
        Dav On
    </Location>
</VirtualHost>"""


class WebDav(e2e_case.ClusterTest):
    def serve(self, kind, port, parts):
        server = WebServer(kind, self.farm.directory / str(port), parts)
        self.addCleanup(server.stop)
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(15))
        return port

    def apache(self, port, folder, parts=()):
        files = [
            pathlib.Path(part["file"]).name for part in parts if "conf-available" in part["file"]
        ]
        ours = "\n".join(f"Include conf-available/{file}" for file in files)
        text = SITE.format(modules=APACHE_MODULES, port=port, folder=folder, ours=ours)
        return self.serve("apache", port, [*parts, {"file": "sites-available/dav", "text": text}])

    def litmus(self, port):
        done = subprocess.run(
            ["litmus", "-k", f"http://127.0.0.1:{port}/uploads/"],
            text=True,
            errors="replace",
            capture_output=True,
            cwd=self.farm.directory,
        )
        return re.findall(r"summary for.*|\w+\.* (?:FAIL|WARNING|SKIPPED)", done.stdout)

    def test_litmus(self):
        needs.program("litmus")
        alone = self.farm.directory / "alone"
        alone.mkdir()
        expected = self.litmus(self.apache(free_port(), alone))
        self.say("\n".join(expected))
        self.assertRegex("\n".join(expected), r"`basic'.* 0 failed")

        ports = {node.name: free_port() for node in self.farm.nodes}
        servers = [f"--server={name}=127.0.0.1:{port}" for name, port in ports.items()]
        front = free_port()
        for node in self.farm.nodes:
            node.wait_ready()
            printed = node.json(
                "lb",
                "haproxy",
                "--app-server=apache",
                "--barrier",
                "--fetch-on-miss",
                "--checks=app",
                "--listen",
                front,
                *servers,
            )
            self.apache(ports[node.name], node.folder, parts_of(printed, node.name))
        self.assertEqual(expected, self.litmus(self.serve("haproxy", front, parts_of(printed))))


if __name__ == "__main__":
    e2e_case.main()
