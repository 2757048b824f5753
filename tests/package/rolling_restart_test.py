"""Debian's WordPress and DokuWiki with the default lines, while each server restarts in turn.

No web server has a line of Syncline's. Editors publish pictures and pages, and strangers ask for
each of them at once, first behind HAProxy and then behind nginx.
"""
import concurrent.futures
import itertools
import json
import re
import threading

import containers
import pages
import recipes_test
import web_farm
from farm import lb_changes
from web_farm import Browser, picture

EDITORS = 2
NGINX_BALANCER = """server {
    listen 80 default_server;
    client_max_body_size 64m;
    proxy_set_header Host $http_host;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
"""
DOKUWIKI_SITE = r"""server {
    listen 80;
    server_name www.example.com;
    root /usr/share/dokuwiki;
    index doku.php;
    location ~ \.php$ {
        include snippets/fastcgi-php.conf;
        fastcgi_pass unix:/run/php/php-fpm.sock;
    }
}"""
DOKUWIKI_DATA = "/var/lib/dokuwiki/data"


class RollingRestart:
    """A subclass has `uri`, `nginx_site()`, and `new_editor()`, which returns a function that
    publishes once.
    """

    def assert_no_visitor_notices(self):
        self.restart_under_load("HAProxy")
        self.switch_to_nginx()
        self.restart_under_load("nginx")

    def switch_to_nginx(self):
        self.balancer.write("/etc/nginx/sites-available/default", self.nginx_site())
        self.balancer.run("systemctl stop haproxy; systemctl start nginx")

    def restart_under_load(self, balancer):
        ended, published, numbers = threading.Event(), [], itertools.count()

        def edit(publish):
            while not ended.wait(0.2):
                published.append(publish(f"{balancer.lower()}{next(numbers)}"))

        def await_more():
            goal = len(published) + EDITORS
            containers.wait_until(
                lambda: len(published) >= goal or any(e.done() for e in editors),
                "the editors publish",
                containers.PATIENCE,
            )

        with concurrent.futures.ThreadPoolExecutor() as pool:
            editors = [pool.submit(edit, self.new_editor()) for _ in range(EDITORS)]
            try:
                for server in self.web:
                    await_more()
                    server.run("syncline restart")
                    server.wait_for("syncline ready")
                await_more()
            finally:
                ended.set()
            for editor in editors:
                editor.result()
        for look_again in published:
            look_again()
        print(
            f"behind {balancer}: {len(published)} pictures and pages, no wrong answer", flush=True
        )


class WordPress(RollingRestart, recipes_test.RecipeTest):
    uri = "/wp-content/uploads/"

    def nginx_site(self):
        changes = self.web[0].run(f"syncline lb nginx --uri {self.uri}")
        return lb_changes.result(changes).replace("server {\n", NGINX_BALANCER)

    def test_no_visitor_notices(self):
        self.install_wordpress()
        self.assert_no_visitor_notices()
        self.assert_all_are_well()

    def new_editor(self):
        browser = Browser()
        nonce = recipes_test.log_in_to_wordpress(browser)

        def create(kind, **form):
            return json.loads(
                browser.text(f"/index.php?rest_route=/wp/v2/{kind}&_wpnonce={nonce}", **form)
            )

        def publish(name):
            data = picture(200)
            item = create("media", file=(f"{name}.png", data))

            def look_at_pictures():
                self.assertEqual((200, data), Browser().ask(item["source_url"]), name)
                thumbnail = item["media_details"]["sizes"]["thumbnail"]["source_url"]
                self.assertEqual(200, Browser().ask(thumbnail)[0], thumbnail)

            look_at_pictures()
            post = create(
                "posts", title=name, status="publish", content=f'<img src="{item["source_url"]}">'
            )
            self.assertIn(item["source_url"], Browser().text(post["link"]))
            return look_at_pictures

        return publish


class DokuWiki(RollingRestart, web_farm.WebFarmTest):
    """It has no page in the manual, so the test follows the README."""

    uri = "/lib/exe/fetch.php"

    def nginx_site(self):
        """A wiki reads its files itself, so it needs the subrequest."""
        self.web[0].run(f"syncline lb nginx --subrequest --uri {self.uri} --output-dir lb-nginx")
        web_farm.hand_out([self.web[0], self.balancer], "lb-nginx")
        self.balancer.run("cp -r lb-nginx/balancer/etc /")
        return NGINX_BALANCER + "    include snippets/syncline-route.conf;\n}"

    def test_no_visitor_notices(self):
        for server in self.web:
            server.install()
            server.write("/etc/nginx/sites-enabled/dokuwiki", DOKUWIKI_SITE)
            server.run(
                """printf 'editor:%s:Editor:editor@example.org:user\\n' \
$(printf secret | md5sum | cut -c-32) \\
                          >> /etc/dokuwiki/users.auth.php"""
            )
        join = f"syncline join - {DOKUWIKI_DATA} --yes <<< {pages.TOKEN}"
        self.reader.follow(
            [
                ("web1", f"syncline init {DOKUWIKI_DATA}", []),
                ("web2", join, []),
                ("web3", join, []),
                ("web1", f"{web_farm.BALANCER_STEPS[0][1]} --uri {self.uri}", []),
            ]
        )
        self.install_balancer()
        for server in self.web:
            self.balancer.wait_for(f": < /dev/tcp/{server.address}/7440")
        self.assert_no_visitor_notices()

    def new_editor(self):
        browser = Browser()
        browser.text("/doku.php", id="start", do="login", u="editor", p="secret")

        def save(page, text):
            form = browser.text(f"/doku.php?id={page}&do=edit")
            fields = dict(re.findall(r'name="(sectok|date|changecheck)" value="([^"]*)"', form))
            shown = browser.text("/doku.php", id=page, wikitext=text, **fields, **{"do[save]": 1})
            self.assertIn(text.split()[0], shown, f"the editor's own view of {page}")
            return fields["sectok"]

        def publish(name):
            data, url = picture(200), f"/lib/exe/fetch.php?media={name}.png"
            token = save(name, f"draft-of-{name}")
            answer = browser.text(
                "/lib/exe/ajax.php",
                call="mediaupload",
                sectok=token,
                ns="",
                mediaid=f"{name}.png",
                qqfile=(f"{name}.png", data),
            )
            self.assertTrue(json.loads(answer).get("success"), answer)
            self.assertEqual((200, data), Browser().ask(url), name)
            save(name, f"final-{name} {{{{:{name}.png}}}}")

            def look():
                self.assertIn(f"final-{name}", Browser().text(f"/doku.php?id={name}"))
                self.assertEqual((200, data), Browser().ask(url), name)

            look()
            return look

        return publish
