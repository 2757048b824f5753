"""At a shutdown, systemd lets Syncline hand the users over before it stops the site."""
import http.client
import time

import containers
import images
import pages

# Stands for a web server and its application, under a name that Syncline cannot know. When it is
# stopped, it notes the time.
SITE = """[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=true
ExecStop=sh -c 'date +%%s.%%N > /root/site-stopped'

[Install]
WantedBy=multi-user.target
"""
BALANCER_SECONDS = 3.5  # what a balancer gets to notice a failed health check
HANDOVER = "synclined-handover"


def is_ready(server):
    """Asks as a balancer does."""
    connection = http.client.HTTPConnection(server.address, 7440, timeout=10)
    try:
        connection.request("GET", "/readyz")
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


class Reboot(containers.ServerTest):
    def setUp(self):
        self.web1, self.web2 = both = self.servers(images.minimal(images.DEBIAN_12), "web1", "web2")
        for server in both:
            server.run("dpkg -i syncline_*.deb; mkdir /srv/uploads")
        token = pages.REAL_TOKEN.search(self.web1.run("syncline init /srv/uploads"))[0]
        self.web2.run(
            f"syncline join - /srv/uploads <<< {token}; syncline config set health_port open"
        )
        self.wait_ready()

    def wait_ready(self):
        containers.wait_until(lambda: is_ready(self.web2), "web2 is ready", containers.PATIENCE)

    def assert_the_site_outlasts_the_handover(self):
        web2 = self.web2
        self.wait_ready()
        web2.wait_for(f"systemctl is-active site {HANDOVER} | tr -d '\\n' | grep -x activeactive")
        last_ready = time.time()
        web2.attempt("rm -f site-stopped; systemctl poweroff --no-block")
        while is_ready(web2):
            last_ready = time.time()
            time.sleep(0.05)
        web2.halt(orderly=True)
        self.assertGreater(
            float(web2.path("site-stopped").read_text()) - last_ready, BALANCER_SECONDS
        )

    def test_the_site_stops_after_the_handover_and_syncline_starts_no_later(self):
        web2 = self.web2
        web2.write("/etc/systemd/system/site.service", SITE)
        web2.run("systemctl enable --now site")
        self.assert_the_site_outlasts_the_handover()
        web2.write(
            "/etc/systemd/system/site.service.d/wait.conf",
            "[Service]\nExecStart=sh -c 'until systemctl is-active synclined; "
            "do sleep 0.1; done'\n",
        )
        web2.boot()  # would never end if Syncline waited for the site
        self.assertNotIn("ordering cycle", web2.run("journalctl -b"))
        web2.run("syncline restart")
        self.assert_the_site_outlasts_the_handover()

    def test_it_keeps_still_without_a_shutdown(self):
        web2 = self.web2
        web2.run(f"systemctl restart {HANDOVER}; syncline ready")
        web2.run("dpkg -r syncline")
        web2.wait_for(f"! systemctl is-active {HANDOVER}")
        self.assertEqual("", web2.run("systemctl list-units --failed --no-legend 'syncline*'"))
