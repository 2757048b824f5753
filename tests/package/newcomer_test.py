"""A new user who knows only the README: three servers, a balancer, and the Tab key."""
import containers
import images
import install_test
import web_farm

NGINX_SITE = r"""server {
    listen 80;
    server_name www.example.com;
    root /srv;
    index index.php;
    location ~ \.php$ {
        include snippets/fastcgi-php.conf;
        fastcgi_pass unix:/run/php/php-fpm.sock;
    }
}"""
UPLOAD = """<?php $file = $_FILES['file'];
move_uploaded_file($file['tmp_name'], "/srv/uploads/$file[name]") or http_response_code(500);"""

# Types a line into an interactive shell on a terminal, and waits for a text on the screen.
TYPIST = r"""zmodload zsh/zpty
await() {
  local screen= piece
  until [[ $screen == *$1* ]]; do
    if zpty -r -t shell piece; then screen+=$piece; print -r -- ${(V)piece}; else sleep .05; fi
  done
}
zpty -b -e shell TERM=xterm $1
await '#'
zpty -w -n shell $2
await $3
"""


class Newcomer(web_farm.WebFarmTest):
    def upload_and_read(self, names):
        for name in names:
            data = web_farm.picture(100)
            # One visitor would stay on one server.
            web_farm.Browser().text("/upload.php", file=(name, data))
            for _ in self.web:
                self.assertEqual((200, data), web_farm.Browser().ask(f"/uploads/{name}"))

    def test_three_servers_and_a_balancer(self):
        self.web[0].run(install_test.FIFTY_FILES)
        self.reader.follow(install_test.FIRST_STEPS)
        self.reader.follow(
            ("web3", command, []) for name, command, _ in install_test.FIRST_STEPS if name == "web2"
        )
        self.reader.follow(web_farm.BALANCER_STEPS[:1])
        for server in self.web:
            server.write("/etc/nginx/sites-enabled/www", NGINX_SITE)
            server.write("/srv/upload.php", UPLOAD)
            server.write("/srv/index.php", "<?php echo 'welcome';")
        self.install_balancer()
        self.check_balancer("/uploads/")
        self.upload_and_read(f"before-{i}.png" for i in range(30))
        self.assert_all_took_posts_and_are_well()
        self.web[1].halt(orderly=False)
        self.upload_and_read(f"after-{i}.png" for i in range(30))
        self.web[1].boot()
        self.web[1].wait_for("test $(ls /srv/uploads | wc -l) = 110")


class Shells(containers.ServerTest):
    def test_tab_completes_commands_options_and_files(self):
        (server,) = self.servers(images.web_server(), "web1", prepare=web_farm.prepare)
        server.install()
        server.write("typist", TYPIST)
        server.write(".zshrc", "autoload compinit; compinit\n")
        server.run("mkdir -p .local/share/fish/generated_completions; man -w syncline synclined")
        for shell in ("bash -l", "zsh", "fish"):
            for typed, shown in (
                ("fol\tpa\t", "use"),
                ("join --dr\t", "y-run"),
                ("init /etc/ngi\t", "nx"),
            ):
                server.run(f"timeout 60 zsh typist '{shell}' 'syncline {typed}' {shown}")
