"""Debian's WordPress as the application of the Compose file, and its editors."""
import dataclasses
import itertools
import json
import shutil

import project
import podman
import web_farm
from visitors import Visitors

DATABASE_PASSWORD = "the-database-password"  # as in wordpress.Dockerfile
CONFIG = f"""<?php
define('DB_HOST', getenv('DATABASE'));
define('DB_NAME', 'wordpress');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', '{DATABASE_PASSWORD}');
define('WP_HTTP_BLOCK_EXTERNAL', true); // the test has no internet
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
defined('ABSPATH') || define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
"""
IMAGE = "localhost/syncline-wordpress:latest"
OVERRIDE = {
    "services": {
        "web": {"image": IMAGE, "environment": {"DATABASE": "database"}},
        "database": {"image": project.WORDPRESS_IMAGE},
    }
}


def put_into(farm):
    """Replaces the sample site, and adds a database."""
    shutil.rmtree(farm / "site")
    files = podman.podman("create", project.WORDPRESS_IMAGE).strip()
    podman.podman("cp", f"{files}:/wordpress", farm / "site")
    podman.podman("rm", files)
    (farm / "site/wp-config.php").write_text(CONFIG)
    (farm / "site/wp-config.php").chmod(0o600)
    (farm / "compose.override.yaml").write_text(json.dumps(OVERRIDE))


@dataclasses.dataclass(frozen=True)
class Picture:
    """Too large to travel with its record, so its bytes reach the other servers later."""

    path: str
    data: bytes = dataclasses.field(default_factory=lambda: web_farm.picture(600), repr=False)

    def content(self):
        return self.data


class Editors(Visitors):
    PREFIX = "/wp-content/uploads/"

    def install_and_log_in(self):
        browser, site, password = web_farm.Browser(), f"http://{self.address}", "only-for-this-test"
        browser.text(
            f"{site}/wp-admin/install.php?step=2",
            weblog_title="Farm",
            user_name="admin",
            admin_password=password,
            admin_password2=password,
            admin_email="admin@example.org",
        )
        browser.text(
            f"{site}/wp-login.php", log="admin", pwd=password, redirect_to="/wp-admin/upload.php"
        )
        nonce = browser.text(f"{site}/wp-admin/admin-ajax.php?action=rest-nonce")
        cookies = "; ".join(f"{cookie.name}={cookie.value}" for cookie in browser.cookies)
        self._log_in = {"Cookie": cookies, "X-WP-Nonce": nonce}

    def files(self):
        return (Picture(f"photo{number}.png") for number in itertools.count())

    def add_media(self, file):
        """Returns the status, and with 201 WordPress's description of the picture."""
        status, body = self.post_file("/wp-json/wp/v2/media", file, **self._log_in)
        return status, json.loads(body) if status == 201 else {"error": body}

    def send(self, file):
        status, item = self.add_media(file)
        return status, item.get("source_url")
