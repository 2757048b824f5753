"""One small site on ASP.NET Core and on Mono's ASP.NET, with the parts that `syncline lb` prints.

Both serve /uploads/, deny /uploads/private/, and have the handler /app.ashx?name=NAME. A POST
appends its body to that upload. Every answer of the handler is the upload's size, or "none".
"""
import collections
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import xml.etree.ElementTree

from dotnet_test import PROJECT
from farm.cluster import wait_until
from farm.host import LOOPBACK
from farm.ports import free_port

Answer = collections.namedtuple("Answer", "status headers body")
# The hook must not use a proxy that the machine names. Nobody listens at this one.
_PROXY = {"http_proxy": "http://127.0.0.1:9", "no_proxy": ""}

_CORE_PROGRAM = """
var app = WebApplication.CreateBuilder(args).Build();
app.UseSyncline();
app.Map("/uploads/private", denied => \
denied.Run(context => Results.StatusCode(403).ExecuteAsync(context)));
app.UseStaticFiles();
app.Map("/app.ashx", async (HttpRequest request, string name) => {
    var path = Path.Combine(app.Environment.WebRootPath, "uploads", name);
    if (request.Method == "POST")
        using (var file = new FileStream(path, FileMode.Append))
            await request.Body.CopyToAsync(file);
    return File.Exists(path) ? new FileInfo(path).Length.ToString() : "none";
});
app.Run();
"""
_HANDLER = """<%@ WebHandler Language="C#" Class="App" %>
using System.IO;
using System.Web;
public class App : IHttpHandler {
    // Mono's FastCGI server itself blocks threads of the pool for each open request.
    static App() { System.Threading.ThreadPool.SetMinThreads(100, 100); }
    public bool IsReusable { get { return true; } }
    public void ProcessRequest(HttpContext context) {
        string path = context.Server.MapPath("/uploads/" + context.Request.QueryString["name"]);
        if (context.Request.HttpMethod == "POST")
            using (var file = new FileStream(path, FileMode.Append))
                context.Request.InputStream.CopyTo(file);
        context.Response.Write(File.Exists(path) ? new FileInfo(path).Length.ToString() : "none");
    }
}
"""
# Mono reads modules from system.web, as IIS does in its classic mode.
_WEB_CONFIG = """<configuration>
  <system.web>
    <httpRuntime targetFramework="4.5" />
    <authentication mode="None" />
    <customErrors mode="Off" />
    <httpModules>{module}</httpModules>
  </system.web>
  <location path="uploads/private">
    <system.web><authorization><deny users="*" /></authorization></system.web>
  </location>
</configuration>"""
_NGINX = """daemon off; master_process off; pid {run}/nginx.pid; error_log stderr;
events {{}}
http {{
    access_log off;
    client_body_temp_path {run}/body; proxy_temp_path {run}/proxy; fastcgi_temp_path {run}/fastcgi;
    uwsgi_temp_path {run}/uwsgi; scgi_temp_path {run}/scgi;
    server {{
        listen 127.0.0.1:{port};
        root {root};
        include /etc/nginx/fastcgi.conf;
        fastcgi_param PATH_INFO "";
        location / {{ fastcgi_pass 127.0.0.1:{fastcgi_port}; }}
    }}
}}
"""


def _listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Site:
    """Runs until close(). `parts` has the printed texts by name; `folder` becomes /uploads/."""

    def __init__(self, directory, folder, parts):
        self.directory, self.root, self.port = directory, directory / "wwwroot", free_port()
        self._processes = []
        self.root.mkdir(parents=True)
        (self.root / "uploads").symlink_to(folder)
        self.start(parts)
        answer = self.request("GET", "/app.ashx?name=warm")
        assert answer.status == 200, answer.body.decode()[-1500:]

    def spawn(self, port, *command):
        self._processes.append(
            LOOPBACK.popen(
                command, cwd=self.directory, env=os.environ | _PROXY, stdout=subprocess.DEVNULL
            )
        )
        wait_until(lambda: _listens(port), f"{command[0]} listens", 60)

    def close(self):
        for process in self._processes:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def request(self, method, target, body=None, headers={}):
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        ) as connection:
            connection.request(method, target, body, headers)
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())


class CoreSite(Site):
    DENIED = 403

    def start(self, parts):
        (self.directory / "Syncline.cs").write_text(parts["script"])
        (self.directory / "Program.cs").write_text(_CORE_PROGRAM)
        strict = PROJECT.replace("<NuGetAudit>", "<Nullable>enable</Nullable><NuGetAudit>")
        (self.directory / "Site.csproj").write_text(strict)
        subprocess.run(
            [
                "dotnet",
                "build",
                "--source",
                self.directory,
                "--output",
                "out",
                "--nologo",
                "--verbosity",
                "quiet",
                "--disable-build-servers",
                "-p:StaticWebAssetsEnabled=false",
            ],
            cwd=self.directory,
            check=True,
            timeout=300,
        )
        self.spawn(self.port, "dotnet", "out/Site.dll", "--urls", f"http://127.0.0.1:{self.port}")


class FrameworkSite(Site):
    """XSP's FastCGI server behind a plain nginx, because xsp4 does not start in Debian 12."""

    DENIED = 401

    def start(self, parts):
        source = self.root / "App_Code/Syncline.cs"
        source.parent.mkdir()
        source.write_text(parts["script"])
        # Mono compiles App_Code as C# 7, and the .NET Framework as C# 5.
        subprocess.run(
            [
                "mcs",
                "-langversion:5",
                "-warnaserror",
                "-target:library",
                "-r:System.Web",
                f"-out:{self.directory}/check.dll",
                source,
            ],
            check=True,
            timeout=120,
        )
        line = xml.etree.ElementTree.fromstring(parts["snippet"]).find(".//modules/add")
        (self.root / "web.config").write_text(
            _WEB_CONFIG.format(module=xml.etree.ElementTree.tostring(line, "unicode"))
        )
        (self.root / "app.ashx").write_text(_HANDLER)
        fastcgi_port, nginx = free_port(), self.directory / "nginx.conf"
        nginx.write_text(
            _NGINX.format(
                run=self.directory, root=self.root, port=self.port, fastcgi_port=fastcgi_port
            )
        )
        self.spawn(
            fastcgi_port,
            "fastcgi-mono-server4",
            f"/applications=/:{self.root}",
            f"/socket=tcp:127.0.0.1:{fastcgi_port}",
        )
        self.spawn(self.port, "nginx", "-e", "stderr", "-c", nginx)
