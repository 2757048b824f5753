"""Follows the README and applications.md with the real framework: scripts/test dotnet."""
import pathlib
import shutil
import subprocess

from dotnet_test import PROJECT, e2e_case

import machines
import needs
from farm import manual

PAGE = "cli/manual/applications.md"
HOSTS = "10.0.0.1 web1\n10.0.0.2 web2\n10.0.0.10 balancer www.example.com\n"
SERVICES = 'builder.Services.AddAuthentication("Cookies").AddCookie();'
PAGES = """
app.MapPost("/login", () => \
Results.SignIn(new(new System.Security.Claims.ClaimsIdentity("password"))));
app.MapPost("/upload/{name}", async (HttpContext context, string name) => {
    if (!context.User.Identity.IsAuthenticated) return "nobody is logged in";
    using var file = File.Create("/srv/uploads/" + name);
    await context.Request.Body.CopyToAsync(file);
    return Environment.MachineName;
});
"""
START = """#!/bin/sh
export ASPNETCORE_URLS=http://0.0.0.0:5000 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
exec setpriv --reuid=www-data --regid=www-data --clear-groups \
/run/dotnet/dotnet /var/www/site/site.dll
"""
OLD_CADDYFILE = "www.example.com {\nreverse_proxy 10.0.0.1:5000\n}\n"
OWN_CERTIFICATES = "{\nlocal_certs\nskip_install_trust\n}\n"
CURL = "curl -sS --fail -b /run/cookies -c /run/cookies https://www.example.com"


class TwoFoldersBehindCaddy(e2e_case.ClusterTest):
    nodes = 0

    def setUp(self):
        needs.machines()
        needs.program("caddy")
        super().setUp()
        network = machines.Network(self.farm.directory, HOSTS)
        self.addCleanup(network.close)
        self.servers, self.token = network.servers, manual.TOKEN
        self.web1, self.web2, self.balancer = self.servers.values()
        self.farm.report = lambda: "".join(
            server.logs() for server in (self.web1, self.web2, self.balancer)
        )

    def follow(self, steps):
        for name, command, expected in steps:
            self.say(f"{name}# {command}")
            server = self.servers[name]
            if command.startswith(("syncline status", "syncline ready", "ls ")):
                e2e_case.wait_until(
                    lambda: (done := server.attempt(command)).returncode == 0
                    and manual.shows(done.stdout, expected),
                    command,
                    self.deadline(30),
                )
                continue
            output = server.run(command.replace(manual.TOKEN, self.token))
            self.assertTrue(manual.shows(output, expected), output)
            self.assertNotRegex(output, "(?m)^(unclear|problem) ")
            if token := manual.REAL_TOKEN.search(output):
                self.token = token[0]

    def deploy_the_application(self):
        (program,) = manual.blocks(PAGE, "Prepare the application")
        source = self.farm.directory / "site"
        source.mkdir()
        (source / "site.csproj").write_text(PROJECT)
        (source / "Program.cs").write_text(
            program.replace("// ... your other services", SERVICES).replace(
                "// ... your other middleware and pages", PAGES
            )
        )
        subprocess.run(
            [
                "dotnet",
                "build",
                "--source",
                source,
                "--output",
                "out",
                "--nologo",
                "--disable-build-servers",
            ],
            cwd=source,
            check=True,
            timeout=300,
        )
        framework = pathlib.Path(shutil.which("dotnet")).resolve().parent
        for server in (self.web1, self.web2):
            server.run(
                f"cp -r {source}/out /var/www/site; mkdir /run/dotnet; "
                f"mount --bind {framework} /run/dotnet"
            )
            server.write("/var/www/site/start", START)

    def start_the_old_balancer(self):
        self.balancer.write("/etc/caddy/Caddyfile", OWN_CERTIFICATES + OLD_CADDYFILE)
        self.balancer.run("systemctl start caddy")
        authority = self.balancer.run("cat /var/lib/caddy/pki/authorities/local/root.crt")
        for server in self.servers.values():
            server.run("cat >> /etc/ssl/certs/ca-certificates.crt", authority)

    def test_a_login_and_its_uploads_outlive_their_server(self):
        self.web1.run(
            "install -d -o www-data /srv/uploads; for i in $(seq 50); "
            "do echo $i > /srv/uploads/$i.jpg; done"
        )
        self.start_the_old_balancer()
        self.follow(manual.steps("README.md", "The first five minutes"))
        self.deploy_the_application()
        self.follow(manual.steps(PAGE, "Replicate the key ring"))
        switch = manual.steps(PAGE, "Switch the load balancer")
        self.follow(switch[:2])
        for name in ("syncline-balancer.caddy", "syncline-route.caddy"):
            self.balancer.write(
                f"/etc/caddy/{name}", self.web1.run(f"cat lb/balancer/etc/caddy/{name}")
            )
        finished = manual.blocks("cli/manual/balancer.md", "Caddy")[-1]
        self.balancer.write("/etc/caddy/Caddyfile", OWN_CERTIFICATES + finished)
        self.follow(switch[2:])

        first = self.balancer.run(f"{CURL}/login -d ''; {CURL}/upload/first.txt -d one")
        (other,) = {"web1", "web2"} - {first}
        self.servers[first].run("systemctl stop site")
        e2e_case.wait_until(
            lambda: self.balancer.attempt(f"{CURL}/upload/second.txt -d two").stdout == other,
            f"{other} accepts the login from {first}",
            self.deadline(30),
        )
        self.assertEqual(
            "onetwo", self.balancer.run(f"{CURL}/uploads/first.txt; {CURL}/uploads/second.txt")
        )


if __name__ == "__main__":
    e2e_case.main()
