"""The examples for Windows farms, on .NET, Mono and PowerShell for Linux: scripts/test dotnet."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

import e2e_case  # noqa: E402  (the path is set above)
from examples_test import BYTES, EXAMPLES, Example, form, stand_in  # noqa: E402

os.environ.update(
    DOTNET_CLI_TELEMETRY_OPTOUT="1",
    POWERSHELL_TELEMETRY_OPTOUT="1",
    POWERSHELL_UPDATECHECK="Off",
    DOTNET_SYSTEM_GLOBALIZATION_INVARIANT="1",
)

PROJECT = """<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
    <NuGetAudit>false</NuGetAudit>
  </PropertyGroup>
</Project>"""
PRINT_SYNTAX_ERRORS = """$found = $null
[void] [Management.Automation.Language.Parser]::ParseInput(
    [Console]::In.ReadToEnd(), [ref] $null, [ref] $found)
$found | ForEach-Object { "$($_.Extent.StartScriptPosition.Line) $($_.Message)" }"""


def powershell(*words, **options):
    return subprocess.run(
        ["pwsh", "-NoProfile", "-NonInteractive", *words],
        capture_output=True,
        text=True,
        timeout=60,
        **options,
    )


class CoreSite(Example):
    """`file` is the built Upload.dll."""

    def command(self):
        return ["dotnet", self.file, "--urls", f"http://127.0.0.1:{self.port}"]

    def upload(self, name, data=BYTES):
        return self.post("/", *form(name, data))


class FrameworkSite(Example):
    """`file` is an .ashx. It runs by FastCGI, because Mono's HTTP server is broken in Debian 12."""

    def command(self):
        return [
            "fastcgi-mono-server4",
            f"/applications=/:{self.file.parent}",
            f"/socket=tcp:127.0.0.1:{self.port}",
        ]

    def upload(self, name, data=BYTES):
        body, kind = form(name, data)
        request = {
            "PATH": os.defpath,
            "REQUEST_METHOD": "POST",
            "SERVER_PROTOCOL": "HTTP/1.1",
            "SERVER_NAME": "localhost",
            "SERVER_PORT": "80",
            "PATH_INFO": "",
            "SCRIPT_NAME": f"/{self.file.name}",
            "SCRIPT_FILENAME": str(self.file),
            "CONTENT_TYPE": kind,
            "CONTENT_LENGTH": str(len(body)),
        }
        client = ["cgi-fcgi", "-bind", "-connect", f"127.0.0.1:{self.port}"]
        answer = subprocess.check_output(client, env=request, input=body, timeout=60)
        return int(re.search(rb"Status: (\d+)", answer)[1])


class Handlers(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.here, self.there = self.farm.nodes
        self.url = f"http://127.0.0.1:{self.here.http_port}"
        self.site = self.farm.directory / "site"
        self.site.mkdir()

    def assert_waits(self, kind, handler, refused_name):
        with kind(handler, self.here.folder, self.url) as site:
            self.assertEqual(201, site.upload("cat.jpg"))
            self.assertEqual([BYTES], [p.read_bytes() for p in self.there.folder.glob("*.jpg")])
            self.assertEqual(400, site.upload(refused_name))
            self.here.kill9()
            self.assertEqual(202, site.upload("dog.png"))
            self.assertEqual([BYTES], [p.read_bytes() for p in self.here.folder.glob("*.png")])

    def test_aspnet_core(self):
        shutil.copy(EXAMPLES / "Upload.cs", self.site)
        (self.site / "Upload.csproj").write_text(PROJECT)
        # The empty source keeps the build off the network.
        subprocess.run(
            [
                "dotnet",
                "build",
                "--source",
                self.site,
                "--output",
                "out",
                "--nologo",
                "--disable-build-servers",
            ],
            cwd=self.site,
            check=True,
            timeout=300,
        )
        handler = self.site / "out/Upload.dll"
        self.assert_waits(CoreSite, handler, "../outside.jpg")
        with stand_in() as url, CoreSite(handler, self.site, url) as site:
            for said, wanted in ((504, 202), (409, 409), (404, 500)):
                self.assertEqual(wanted, site.upload(f"wait{said}.bin"), said)

    def test_aspnet_framework(self):
        shutil.copy(EXAMPLES / "Upload.ashx", self.site)
        self.assert_waits(FrameworkSite, self.site / "Upload.ashx", "shell.aspx")

    def test_powershell(self):
        file = self.site / "ä [1].jpg"
        file.write_bytes(BYTES)
        words = ("-File", EXAMPLES / "upload.ps1", file, self.here.folder, self.url)
        done = powershell(*words)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        self.assertEqual(BYTES, (self.there.folder / file.name).read_bytes())
        self.here.kill9()
        self.assertEqual(3, powershell(*words).returncode)


class Manual(unittest.TestCase):
    def syntax_errors(self, code):
        return powershell("-Command", PRINT_SYNTAX_ERRORS, input=code, check=True).stdout

    def test_every_powershell_example_parses(self):
        pages = [
            e2e_case.ROOT / "README.md",
            EXAMPLES / "README.md",
            *(e2e_case.ROOT / "cli/manual").glob("*.md"),
        ]
        self.assertTrue(self.syntax_errors("curl.exe 'unclosed"))
        for page in pages:
            if blocks := re.findall(r"(?s)```powershell\n(.*?)```", page.read_text()):
                self.assertEqual("", self.syntax_errors("\n".join(blocks)), page.name)


if __name__ == "__main__":
    e2e_case.main()
