"""The recipes of the manual, with Debian's WordPress and MediaWiki."""
import concurrent.futures
import json

import pages
import web_farm
from web_farm import SITE, picture

PASSWORD = "only-for-this-test"
WORDPRESS_CONFIG = f"""<?php
foreach (['DB_NAME', 'DB_USER', 'DB_PASSWORD'] as $name) define($name, 'site');
define('DB_HOST', 'balancer');
define('WP_HOME', '{SITE}');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
"""
PAGE = "cli/manual/applications.md"
UPDATE = r"""<?php
$_SERVER['HTTP_HOST'] = 'default';
define('FS_METHOD', 'direct');
require '/usr/share/wordpress/wp-load.php';
foreach (['admin', 'class-wp-upgrader', 'class-pclzip'] as $part)
    require_once ABSPATH . "wp-admin/includes/$part.php";

function package($name, $script) {
    system("mkdir -p /tmp/$name && cd /tmp/$name && $script");
    (new PclZip("/tmp/$name.zip"))
        ->create(glob("/tmp/$name/*"), PCLZIP_OPT_REMOVE_PATH, "/tmp/$name");
    return "/tmp/$name.zip";
}
function check($result) {
    if (!$result || is_wp_error($result)) exit(print_r($result, true));
}

foreach ([1, 2] as $version) {
    $zip = package("shop$version",
        "mkdir shop; printf '<?php\n// Plugin Name: Shop\n// Version: $version\n' >shop/shop.php");
    check((new Plugin_Upgrader(new Automatic_Upgrader_Skin()))
        ->install($zip, ['overwrite_package' => true]));
}
$zip = package('core',
    'mkdir -p wordpress/wp-content; cp -r /usr/share/wordpress/*.* /usr/share/wordpress/wp-admin '
    . '/usr/share/wordpress/wp-includes wordpress; touch wordpress/readme.html; '
    . 'sed -i "s/^.wp_version = .*/\$wp_version = \'6.99\';/" wordpress/wp-includes/version.php');
$offer = (object) ['response' => 'upgrade', 'current' => '6.99', 'version' => '6.99',
    'locale' => 'en_US',
    'packages' => (object) ['full' => $zip, 'partial' => '', 'no_content' => '',
        'new_bundled' => '', 'rollback' => ''],
    'partial_version' => '', 'new_bundled' => ''];
check((new Core_Upgrader(new Automatic_Upgrader_Skin()))
    ->upgrade($offer, ['pre_check_md5' => false]));
echo "both updates are done\n";
"""


def log_in_to_wordpress(browser):
    """Returns the nonce for the REST API."""
    browser.text("/wp-login.php", log="admin", pwd=PASSWORD, redirect_to="/wp-admin/upload.php")
    return browser.text("/wp-admin/admin-ajax.php?action=rest-nonce")


class RecipeTest(web_farm.WebFarmTest):
    def follow_recipe(self, application, *earlier_sections):
        for server in self.web:
            server.install()
            pages.write_files(PAGE, f"{application} > Prepare each server", server)
        for section in (*earlier_sections, "Sync the uploads"):
            self.reader.follow(pages.steps(PAGE, f"{application} > {section}"))

    def install_wordpress(self):
        self.start_database()
        for server in self.web:
            server.write("/etc/wordpress/config-default.php", WORDPRESS_CONFIG)
        self.follow_recipe("WordPress", "Move the uploads out of the site")
        self.install_balancer()
        self.check_balancer("/wp-content/uploads/")
        self.browser.text(
            "/wp-admin/install.php?step=2",
            weblog_title="Farm",
            user_name="admin",
            admin_password=PASSWORD,
            admin_password2=PASSWORD,
            admin_email="admin@example.org",
        )


class Recipes(RecipeTest):
    def test_wordpress(self):
        self.install_wordpress()
        nonce = log_in_to_wordpress(self.browser)
        self.spread_each_browser()

        def media(route="", **form):
            url = f"/index.php?rest_route=/wp/v2/media{route}&_wpnonce={nonce}"
            return json.loads(self.browser.text(url, **form))

        def upload(data):
            item = media(file=("photo.png", data))
            self.assert_served_by_all(item["source_url"], data)
            self.assert_served_by_all(item["media_details"]["sizes"]["thumbnail"]["source_url"])
            return item

        # WordPress fails an upload if the month's directory appears between its own file_exists()
        # and mkdir(), also on a single server. So the first upload makes that directory alone.
        upload(picture())
        with concurrent.futures.ThreadPoolExecutor(3) as editors:
            items = list(editors.map(upload, [picture() for _ in range(18)]))
        self.assertEqual(18, len({item["source_url"] for item in items}))
        for item in items[:3]:
            edited = media(f"/{item['id']}/edit", src=item["source_url"], rotation=90)
            self.assert_served_by_all(edited["source_url"])
        media(f"/{items[-1]['id']}&_method=DELETE", force="true")
        self.reader.follow(pages.steps(PAGE, "Plugins and themes"))
        self.web[1].write("/var/lib/wordpress/wp-content/plugins/new/new.php", "<?php")
        for server in self.web:
            server.wait_for("test -s /var/lib/wordpress/wp-content/plugins/new/new.php")
            server.wait_for(
                "test ! -e " + items[-1]["source_url"].replace(SITE, "/var/lib/wordpress")
            )
        self.update_a_plugin_and_wordpress()
        upload(picture())
        self.assert_served_by_all(items[0]["source_url"])
        self.assert_all_took_posts_and_are_well()

    def update_a_plugin_and_wordpress(self):
        """Runs WordPress's own updaters on web2, with packages that are made there."""
        web2 = self.web[1]
        web2.write("/srv/update.php", UPDATE)
        # Only a WordPress that belongs to its user can update itself, and Debian's has symlinks.
        said = web2.run(
            "cd /usr/share; cp -aL wordpress own || true; rm -r wordpress; mv own wordpress; "
            "chown -R www-data: wordpress; runuser -u www-data -- php /srv/update.php"
        )
        self.assertIn("both updates are done", said)
        web2.run(
            "grep -q 6.99 /usr/share/wordpress/wp-includes/version.php; "
            "test -L /var/lib/wordpress/wp-content/uploads"
        )
        for server in self.web:
            server.wait_for(
                "grep -q 'Version: 2' /var/lib/wordpress/wp-content/plugins/shop/shop.php"
            )

    def spread_each_browser(self):
        """Takes the affinity out, so that each request of one browser goes to another server."""
        self.balancer.run(
            "sed -i '/^ *cookie /d; /^ *stick /d; s/balance hash .*/balance roundrobin/' "
            f"{web_farm.HAPROXY}; systemctl restart haproxy"
        )

    def wiki(self, action, **form):
        answer = json.loads(self.browser.text("/api.php", action=action, format="json", **form))
        self.assertIn(action, answer)
        return answer[action]

    def upload_in_chunks(self, name, data, token):
        """Returns the file's URL."""
        form = {"filename": name, "token": token, "ignorewarnings": 1}
        for offset in range(0, len(data), 50_000):
            form["filekey"] = self.wiki(
                "upload",
                stash=1,
                filesize=len(data),
                offset=offset,
                chunk=(name, data[offset : offset + 50_000]),
                **form,
            )["filekey"]
        return self.wiki("upload", **form)["imageinfo"]["url"]

    def test_mediawiki(self):
        self.start_database()
        settings = self.web[0].run(
            "php /var/lib/mediawiki/maintenance/install.php --dbserver balancer --dbname site "
            f"--dbuser site --dbpass site --server {SITE} --scriptpath '' --pass {PASSWORD} "
            "--confpath /root --quiet Farm admin > log; cat LocalSettings.php"
        )
        for server in self.web:
            server.write(
                "/etc/mediawiki/LocalSettings.php",
                settings + "require '/etc/mediawiki/farm.php';\n",
            )
        self.follow_recipe("MediaWiki")
        self.reader.follow(pages.steps(PAGE, "Add the barrier"))
        self.install_balancer()
        self.check_balancer("/images/", "--barrier")
        self.spread_each_browser()
        token = self.wiki("query", meta="tokens", type="login")["tokens"]["logintoken"]
        self.wiki("login", lgname="admin", lgpassword=PASSWORD, lgtoken=token)
        token = self.wiki("query", meta="tokens")["tokens"]["csrftoken"]
        for name in (f"Photo{i}.png" for i in range(4)):
            data = picture()
            url = self.upload_in_chunks(name, data, token)
            self.assert_served_by_all(url, data)
            (info,) = self.wiki(
                "query", titles=f"File:{name}", prop="imageinfo", iiprop="url", iiurlwidth=99
            )["pages"].values()
            self.assert_served_by_all(info["imageinfo"][0]["thumburl"])
        self.wiki("delete", title=f"File:{name}", token=token)
        find_deleted = "cd /var/lib/mediawiki; ls images/deleted/*/*/*/*.png"
        for server in self.web:
            server.wait_for(f"{find_deleted}; test ! -e .{url.removeprefix(SITE)}")
            self.assertEqual(403, self.browser.ask("/" + server.run(find_deleted).strip())[0])
        self.wiki("undelete", title=f"File:{name}", token=token)
        self.assert_served_by_all(url, data)
        self.assert_all_took_posts_and_are_well()
