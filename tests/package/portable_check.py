"""The shipped programs on systems that are not Debian 12: an older glibc, another processor, and
certificates in another place. A check before a release; `scripts/test portable` runs it.
"""
import http.server
import os
import pathlib
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

import hardening  # noqa: E402
from farm import cluster  # noqa: E402  (the path is set above)

PACKAGES = {"x86_64": ROOT / "build/packages", "aarch64": ROOT / "build/packages/arm64"}
BUILDS = {"x86_64": ROOT / "build/linux-amd64", "aarch64": ROOT / "build/linux-arm64"}
PROGRAMS = ("syncline", "synclined")
# Together they look up users and hosts, throw exceptions, and use most of the node's system calls.
END_TO_END = ("first_steps", "attributes", "bad_input", "large_file", "kill9")
PATIENCE = 180  # seconds; the emulator is slow
LARGE = 24 << 20  # bytes; up to 16 MiB, a new file that does not compress gets no delta signature


def run(*command, **options):
    done = subprocess.run(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options
    )
    assert done.returncode == 0, f"{command}: exit status {done.returncode}\n{done.stdout}"
    return done.stdout


def package(processor, pattern):
    (found,) = PACKAGES[processor].glob(pattern)
    return found


def old_system(processor):
    """Returns the root of conda-forge's glibc 2.34."""
    return ROOT / f"build/glibc-2.34/{processor}-conda-linux-gnu/sysroot"


def files_below(top):
    return {
        str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*") if path.is_file()
    }


class PackageTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="syncline-portable-"))
        self.directory.chmod(0o755)  # some tests run the programs as another user
        self.addCleanup(shutil.rmtree, self.directory)

    def unpack(self, processor):
        """Returns the directory with the contents of the tarball."""
        top = self.directory / processor
        top.mkdir()
        run("tar", "-xf", package(processor, "*-linux-*.tar.gz"), "-C", top, "--strip-components=1")
        return top


class Contents(PackageTest):
    def test_all_three_packages_hold_the_same_programs_and_notices(self):
        for processor, packages in PACKAGES.items():
            run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=packages)
            tarball, deb, rpm = (
                self.unpack(processor),
                *(self.directory / f"{processor}.{kind}" for kind in ("deb", "rpm")),
            )
            run("dpkg-deb", "--extract", package(processor, "*.deb"), deb)
            rpm.mkdir()
            run("sh", "-ec", 'rpm2archive - < "$0" | tar -xz', package(processor, "*.rpm"), cwd=rpm)
            expected = files_below(tarball)
            self.assertTrue(files_below(rpm / "usr") == expected)
            for name in ("bin/syncline", "bin/synclined", "share/doc/syncline/NOTICES.txt"):
                self.assertTrue((deb / "usr" / name).read_bytes() == expected[name], name)
            self.assertEqual(0, hardening.main(["--shipped", *(tarball / "bin").iterdir()]))
            summed = (packages / "SHA256SUMS").read_text().split()[1::2]
            for pattern in ("*.deb", "*.rpm", "*-linux-*.tar.gz", "LIBRARIES.txt", "NOTICES.txt"):
                self.assertIn(package(processor, pattern).name, summed)

    def test_the_check_of_the_programs_can_fail(self):
        # Debian 12's own library, because libstdc++.so.6 may lead to that of the newer compiler.
        said = hardening.main(["--shipped", "/usr/lib/x86_64-linux-gnu/libstdc++.so.6.0.30"])
        self.assertIn("needs libgcc_s.so.1", said)
        self.assertIn("needs GLIBC_2.36 (arc4random)", said)
        shutil.copy("/bin/true", self.directory / "synclined")
        self.assertIn("follow the wall clock", hardening.main([self.directory / "synclined"]))

    def test_every_library_that_the_compiler_read_is_listed_with_its_licence(self):
        for processor, build in BUILDS.items():
            # This machine has each header too, and so knows its package.
            read = {
                re.sub(r".*/prefix/include/", "/usr/include/", os.path.normpath(line.strip()))
                for line in run("ninja", "-C", build, "-t", "deps").splitlines()
            }
            headers = [
                path for path in read if re.match("/usr/(?!local/)", path) and os.path.exists(path)
            ]
            owners = set(re.findall(r"(?m)^(\S+): /", run("dpkg-query", "--search", *headers)))
            sources = set(run("dpkg-query", "-W", "-f=${source:Package} ", *owners).split())
            sources -= {"glibc", "linux"}  # the server has these
            sources = {name for name in sources if not name.startswith("gcc-")} | {"gcc"}
            self.assertGreater(len(sources), 15)
            listed = dict(
                re.findall(r"(?m)^(\S+) +(\d\S*)$", package(processor, "LIBRARIES.txt").read_text())
            )
            self.assertEqual(set(), sources - listed.keys())
            notices = package(processor, "NOTICES.txt").read_text()
            for name, version in listed.items():
                self.assertRegex(notices, re.escape(f"= {name} {version} =") + r"=+\n\n.")
            self.assertIn("TERMS AND CONDITIONS FOR USE", notices)  # Apache's licence in full

    def test_rpmlint_finds_nothing(self):
        for processor in PACKAGES:
            rpm = package(processor, "*.rpm")
            self.assertEqual(processor, run("rpm", "-qp", "--queryformat", "%{ARCH}", rpm))
            self.assertIn("glibc >= 2.34", run("rpm", "-qp", "--requires", rpm))
            said = run("rpmlint", "--config", ROOT / "tests/package/rpmlint.toml", rpm)
            self.assertIn(" 0 errors, 0 warnings", said)


class OldGlibc(PackageTest):
    def test_end_to_end(self):
        programs, libraries = self.unpack("x86_64") / "bin", self.directory / "lib"
        libraries.mkdir()
        for name in hardening.PARTS_OF_GLIBC - {"ld-linux-aarch64.so.1"}:
            shutil.copy(old_system("x86_64") / "lib64" / name, libraries)
        loader = libraries / "ld-linux-x86-64.so.2"
        self.assertIn("version 2.34", run(loader, "--version"))
        for program in PROGRAMS:
            run("patchelf", "--set-interpreter", loader, programs / program)
            run("patchelf", "--set-rpath", libraries, programs / program)
        with cluster.Cluster(programs) as farm:
            maps = pathlib.Path(f"/proc/{farm.form(1)[0].process.pid}/maps").read_text()
        self.assertEqual({str(libraries)}, set(re.findall(r" (/\S+)/\S+\.so\b", maps)))
        for name in END_TO_END:
            with self.subTest(name):
                run(
                    sys.executable,
                    "-B",
                    ROOT / f"tests/e2e/{name}_test.py",
                    env=os.environ | {"SYNCLINE_BIN": str(programs)},
                )


class LongHeaders(PackageTest):
    def test_lb_check_reads_an_answer_with_a_long_header(self):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(404)
                self.send_header("Content-Security-Policy", "img-src " + "cdn.example " * 5000)
                self.send_header("Content-Length", "0")
                self.end_headers()

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}/uploads/"
        done = subprocess.run(
            [self.unpack("x86_64") / "bin/syncline", "lb", "check", url]
            + ["--home", self.directory / "none"],
            capture_output=True,
            text=True,
            timeout=PATIENCE,
        )
        self.assertIn("Sending requests to see which servers get them", done.stderr)


class Certificates(PackageTest):
    def serve_https(self, certificate):
        """Returns the port, and a list to which every request adds an entry."""
        requests = []

        class Handler(http.server.BaseHTTPRequestHandler):  # refuses every method
            def log_message(self, *_):
                requests.append(self.path)

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.handle_error = lambda *_: None  # a client that distrusts us hangs up
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port, requests

    def test_lb_check_trusts_what_the_system_trusts(self):
        syncline, certificate = self.unpack("x86_64") / "bin/syncline", self.directory / "own.pem"
        run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ed25519",
            "-nodes",
            "-subj",
            "/CN=test",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            certificate,
            "-out",
            certificate,
        )
        port, requests = self.serve_https(certificate)
        for bundle, trusted in (
            ("/etc/elsewhere.crt", False),
            ("/etc/pki/tls/certs/ca-bundle.crt", True),
            ("/etc/ssl/certs/ca-certificates.crt", True),
        ):
            requests.clear()
            done = subprocess.run(
                [
                    "unshare",
                    "--map-root-user",
                    "--mount",
                    "sh",
                    "-ec",
                    f"mount -t tmpfs none /etc; install -D {certificate} {bundle}; "
                    f"env -i {syncline} lb check https://127.0.0.1:{port}/uploads/ "
                    f"--home {self.directory}/none",
                ],
                capture_output=True,
                text=True,
                timeout=PATIENCE,
            )
            self.assertEqual(trusted, bool(requests), f"{bundle}: {done.stdout}{done.stderr}")


class ArmNode(cluster.Node):
    """A node whose programs are in the directory `programs`."""

    def __init__(self, farm, programs):
        super().__init__(farm, len(farm.nodes) + 1)
        self.syncline = programs / "syncline"
        farm.nodes.append(self)

    def cli(self, *arguments, input=""):
        return self.host.run(
            [self.syncline, *map(str, arguments), "--home", self.home], PATIENCE, input=input
        )

    def start(self):
        with open(self.log, "ab") as log:
            self.process = self.host.popen(
                [self.syncline, "run", "--home", self.home], stdout=log, stderr=log
            )


class TwoProcessors(PackageTest):
    def emulated_programs(self):
        """Returns a directory with scripts that run the programs for arm64, on glibc 2.34."""
        programs, system = self.unpack("aarch64") / "bin", old_system("aarch64")
        # With its option -L, QEMU would redirect "/", from which Syncline walks to its folder. So
        # QEMU runs the loader. It is copied here, because syncline looks for synclined beside
        # the running executable.
        loader = shutil.copy(system / "lib64/ld-linux-aarch64.so.1", programs / "loader")
        for name in PROGRAMS:
            real = (programs / name).rename(programs / f"{name}-arm64")
            command = ["qemu-aarch64", loader, "--library-path", system / "lib64", real]
            (programs / name).write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
            (programs / name).chmod(0o755)
        return programs

    def test_an_arm64_node_in_a_cluster_with_an_x86_64_one(self):
        with cluster.Cluster(self.unpack("x86_64") / "bin") as farm:
            try:
                (intel,) = farm.form(1)
                arm = ArmNode(farm, self.emulated_programs())
                self.assertIn("--no-such", arm.cli("status", "--no-such").stderr)  # an exception
                (intel.folder / "before the join").write_bytes(os.urandom(100_000))
                arm.join(intel.invite())
                arm.start()
                farm.wait_linked(PATIENCE)
                self.assertIn(
                    str(old_system("aarch64").resolve() / "lib64/libc.so.6"),
                    pathlib.Path(f"/proc/{arm.process.pid}/maps").read_text(),
                )
                for writer, reader in ((intel, arm), (arm, intel)):
                    self.exchange(farm, writer, reader)
                self.assertEqual(0, arm.stop(PATIENCE))
                (intel.folder / "before the join").unlink()
                arm.start()
                farm.wait_equal(PATIENCE)
                self.assertFalse((arm.folder / "before the join").exists())
                self.assertEqual([], intel.conflicts())
            except AssertionError:
                print(farm.report(), file=sys.stderr)
                raise

    def exchange(self, farm, writer, reader):
        """Sends files of every kind. Both processors must compute the same hashes and deltas."""
        top = writer.folder / f"from {writer.name} \u00e4\u4e16"
        top.mkdir()
        for size in (0, 1, 1023, 1024, 70_000, LARGE):
            (top / str(size)).write_bytes(os.urandom(size))
        (top / "text").write_text("compresses well\n" * 100_000)
        (top / "link").symlink_to("text")
        farm.wait_equal(PATIENCE)
        received = reader.wire_bytes()[1]
        large = top / str(LARGE)
        (writer.home / "edited").write_bytes(b"inserted" + large.read_bytes())
        (writer.home / "edited").rename(large)
        (top / "1023").rename(top / "renamed")
        (top / "1024").chmod(0o600)
        (top / "1").unlink()
        farm.wait_equal(PATIENCE)
        self.assertEqual(b"inserted", (reader.folder / top.name / large.name).read_bytes()[:8])
        received = reader.wire_bytes()[1] - received
        print(f"an insertion into {LARGE >> 20} MiB cost {reader.name} {received} bytes")
        self.assertLess(received, 1 << 20)
