"""The balancers of a site that has grown over the years, before and after it adopts Syncline.

Each has HTTPS, a login, an access rule, a second route, a websocket, a rewrite and an error page.
nginx asks a login service with auth_request and Caddy with forward_auth. HAProxy and
Apache cannot, so HAProxy closes the site while its check of the service fails, and Apache has a
Lua hook. All but Caddy, which has none built in, have a cache.
"""
import re

from farm.lb_changes import added
from farm.web_server import APACHE_MODULES

ADDRESSES = ("127.0.0.11", "127.0.0.12", "127.0.0.13")


def for_each_server(line):
    return "".join(
        line.format(name=f"web{number}", address=address) + "\n"
        for number, address in enumerate(ADDRESSES, 1)
    )


HAPROXY_OPTION = "    option httpchk GET /health\n"
HAPROXY_EXPECT = "    http-check expect string healthy\n"
HAPROXY_CHECK = HAPROXY_OPTION + HAPROXY_EXPECT
HAPROXY_SERVERS = for_each_server("    server {name} {address}:TLS_PORT check ssl verify none")
HAPROXY = (
    """defaults
    mode http
    option forwardfor
    timeout connect 5s
    timeout client 30s
    timeout server 30s
    timeout check 30s
    default-server inter 1s
cache pages
    total-max-size 1
frontend www
    bind 127.0.0.1:PORT ssl crt HERE/site.pem
    http-after-response set-header Strict-Transport-Security max-age=600
    http-request set-header X-Forwarded-Proto https
    http-request redirect location /about/ code 301 if { path /about }
    use_backend login if { path /login }
    default_backend site
backend login
    server login 127.0.0.11:LOGIN check fall 1
backend site
    balance leastconn
    http-request deny deny_status 500 if { nbsrv(login) eq 0 }
    http-request deny deny_status 401 unless { hdr(x-user) ann }
    http-request deny if { hdr(x-banned) -m found }
    http-request deny deny_status 503 if { hdr(x-closed) -m found }
    http-request replace-path ^/old/(.*) /new/\\1
    http-request set-timeout server 2s if { path_beg /slow }
    http-request cache-use pages
    http-request allow
    http-response cache-store pages
    http-response set-header X-Frame-Options DENY
    http-error status 503 content-type text/plain string sorry
"""
    + HAPROXY_CHECK
    + HAPROXY_SERVERS
)

# A backend with its own cookie, unequal weights, a maintenance page, and its check in `defaults`.
HAPROXY_COOKIE = "    cookie place insert indirect secure attr SameSite=None\n"
HAPROXY_SORRY = "    server sorry 127.0.0.11:LOGIN backup check\n"
HAPROXY_HEAD = (
    "global\n    log /dev/log local0\n"
    + HAPROXY.partition("cache pages")[0]
    + HAPROXY_CHECK
    + """listen site
    bind 127.0.0.1:PORT ssl crt HERE/site.pem
"""
)
HAPROXY_WEIGHTED = (
    HAPROXY_HEAD
    + HAPROXY_COOKIE
    + for_each_server("    server {name} {address}:WEB check cookie at-{name}").replace(
        "at-web1", "at-web1 weight 2"
    )
    + HAPROXY_SORRY
)

# Its check may take as long as `inter`, because it has no `timeout check`.
HAPROXY_SLOW_HEAD = (
    "global\n    log /dev/log local0\n"
    + HAPROXY.partition("cache pages")[0].replace("    timeout check 30s\n", "")
    + "frontend www\n    bind 127.0.0.1:PORT ssl crt HERE/site.pem\n    default_backend site\n"
)
HAPROXY_SLOW = (
    HAPROXY_SLOW_HEAD
    + "backend site\n    option httpchk GET /\n"
    + for_each_server("    server {name} {address}:WEB check inter 10s")
)

NGINX_LOGIN = "    auth_request /login.check;\n"
NGINX_INHERITED = """
        add_header X-Frame-Options DENY always;
        allow all;
        auth_basic $realm;
        auth_basic_user_file /dev/null;
"""
NGINX_IF = "        if ($arg_hotlink) { return 403; }\n"
NGINX_LIMIT = "        limit_except GET POST { deny 127.9.0.1; }\n"
NGINX_REWRITE = "        rewrite ^/uploads/small/(.*) /uploads/small/v2/$1 break;\n"
NGINX_REPEATED = NGINX_IF + NGINX_LIMIT + NGINX_REWRITE
NGINX_ROOT = (
    "    location / {"
    + NGINX_INHERITED
    + NGINX_REPEATED
    + "        proxy_pass http://site;\n    }\n"
)
NGINX = (
    """proxy_cache_path HERE/cache-PORT keys_zone=pages:1m;
add_header Strict-Transport-Security max-age=600 always;
map $http_x_banned $realm { "" off; default staff; }
upstream site {
"""
    + for_each_server("    server {address}:WEB;")
    + """    keepalive 4;
}
server {
    listen 127.0.0.1:PORT ssl;
    ssl_certificate HERE/site.pem;
    ssl_certificate_key HERE/site.pem;
    proxy_set_header Host $host;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto $scheme;
    proxy_cache pages;
    proxy_cache_key $scheme$host$request_uri;
    proxy_cache_valid 200 10m;
    if ($http_x_closed) { return 503; }
    rewrite ^/old/(.*) /new/$1;
    rewrite ^(?!/uploads)([^.]*[^/])$ https://site$1/ permanent;
    error_page 502 503 504 @sorry;
    deny 127.9.0.2;
    location @sorry { return 200 sorry; }
"""
    + NGINX_LOGIN
    + """    location = /login.check {
        internal;
        proxy_pass http://127.0.0.11:LOGIN;
        proxy_cache off;
        proxy_set_header Content-Length "";
    }
    location ~ \\.css$ { expires 1h; proxy_pass http://site; }
    location ~ ^/frame/(\\w+) { add_header X-Frame-Options $1; proxy_pass http://site; }
    location /admin/ { proxy_pass http://site; }
    location /slow/ { proxy_read_timeout 5s; proxy_next_upstream_tries 2; proxy_pass http://site; }
    location /socket/ {
        proxy_http_version 1.1;
        proxy_set_header Host $host;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection upgrade;
        proxy_pass http://site;
    }
"""
    + NGINX_ROOT
    + "}\n"
)
# The subrequest goes neither with auth_request nor with $1 in a header.
NGINX_WITHOUT_LOGIN = (
    NGINX.replace(NGINX_LOGIN, "    proxy_intercept_errors on;\n")
    .replace("/frame/(", "/frame/(?<frame>")
    .replace("Options $1", "Options $frame")
)
NGINX_WITH_PATH = NGINX.replace(NGINX_ROOT, "location / { proxy_pass http://site/shop/; }")
NGINX_WITH_TRY_FILES = NGINX.replace(
    NGINX_ROOT, "location / { try_files $uri @app; } location @app { proxy_pass http://site; }"
)

CADDY_PROXY = "reverse_proxy " + " ".join(f"{address}:WEB" for address in ADDRESSES)
CADDY = """https://:PORT {
    tls HERE/site.pem HERE/site.pem
    header Strict-Transport-Security max-age=600
    forward_auth 127.0.0.11:LOGIN {
        uri /verify
    }
    redir /about /about/ 301
    uri /old/* replace /old/ /new/
    @banned header X-Banned *
    respond @banned 403
    @closed header X-Closed *
    error @closed "no upstreams available" 503
    handle /admin/* {
        header X-Frame-Options DENY
        PROXY
    }
    handle /slow/* {
        PROXY {
            transport http {
                response_header_timeout 2s
            }
        }
    }
    PROXY
    handle_errors {
        respond sorry 503
    }
}
""".replace(
    "PROXY", CADDY_PROXY
)

CADDY_ALONE = f"https://:PORT {{\ntls HERE/site.pem HERE/site.pem\n{CADDY_PROXY}\n}}\n"
CADDY_HOST = "header_up Host {upstream_hostport}\n"
CADDY_TWO_SITES = "".join(
    f"https://{name}:PORT {{\ntls HERE/site.pem HERE/site.pem\n{CADDY_PROXY} {{\n"
    f"{CADDY_HOST}}}\n}}\n"
    for name in ("", "127.0.0.1")
)

APACHE_LOGIN = """function log_in(r)
    local headers = {["X-User"] = r.headers_in["X-User"]}
    local ok, status = require("socket.http").request{url = "http://127.0.0.11:LOGIN/", \
headers = headers}
    return not ok and 500 or status == 200 and apache2.DECLINED or 403
end
"""
APACHE_ROOT = "    ProxyPass / balancer://site/\n"
APACHE_ERRORS = "    ErrorDocument 503 sorry\n    ProxyTimeout 8\n"
APACHE = (
    "".join(
        f"LoadModule {name}_module {APACHE_MODULES}/mod_{name}.so\n"
        for name in ("ssl", "socache_shmcb", "cache", "cache_socache")
    )
    + """
Listen 127.0.0.1:PORT
CacheSocache shmcb
<VirtualHost *:PORT>
    SSLEngine on
    SSLCertificateFile HERE/site.pem
    Header always set Strict-Transport-Security max-age=600
    RequestHeader set X-Forwarded-Proto https
    ProxyPreserveHost On
    LuaHookAccessChecker HERE/login.lua log_in
    <Location /staff>
        Require all denied
    </Location>
    CacheEnable socache /cached/
    RewriteEngine on
    RewriteCond %{HTTP:X-Closed} .
    RewriteRule ^ - [R=503]
    RewriteRule ^/about$ https://site/about/ [R=301,L]
    RewriteRule ^/old/(.*) balancer://site/new/$1 [P]
"""
    + APACHE_ERRORS
    + "    <Proxy balancer://site>\n"
    + for_each_server("        BalancerMember http://{address}:WEB upgrade=websocket")
    + """        Require expr -z req_novary('X-Banned')
    </Proxy>
    ProxyPass /admin/ balancer://site/admin/
"""
    + APACHE_ROOT
    + "</VirtualHost>\n"
)


# Each function does what the output of `syncline lb` says. It takes the texts of the parts by name,
# and the first part's comment as "notes". It removes the parts that are no files to install, and
# returns the site's own file.


def with_own_check(changes, notes, option, send="", expect=""):
    """Returns the added lines for a backend that has `option httpchk`, and perhaps these lines."""
    ours = [line + "\n" for line in notes.splitlines() if line.startswith("    http-check")]
    check = option + ours[0] + (send or ours[1]) + (expect or ours[2]) + "".join(ours[3:])
    lines = added(changes).replace(added(changes, "option tcp-check", "timeout check"), check)
    return re.sub(r"backend \w+_syncline\n", lambda line: line[0] + option + send + expect, lines)


def haproxy_lines(parts, option=HAPROXY_OPTION, expect=HAPROXY_EXPECT):
    return with_own_check(parts.pop("balancer"), parts["notes"], option, expect=expect)


def change_haproxy(parts):
    lines = re.sub(r"(?m)^ +server .*", r"\g<0> ssl verify none", haproxy_lines(parts))
    lines = re.sub(r" +timeout check.*\n", "", lines)  # the site has its own
    rules, option, rest = lines.partition(HAPROXY_OPTION)
    return HAPROXY.replace("    balance leastconn\n", rules).replace(
        HAPROXY_CHECK + HAPROXY_SERVERS, option + rest
    )


def change_haproxy_with_a_slow_check(parts):
    lines = haproxy_lines(parts, "    option httpchk GET /\n", expect="")
    return HAPROXY_SLOW_HEAD + "backend site\n" + lines


def change_weighted_haproxy(parts):
    lines = haproxy_lines(parts)
    for old, new in (
        (r" +cookie syncline_server .*\n", HAPROXY_COOKIE),
        ("cookie web", "cookie at-web"),
        ("at-web1", "at-web1 weight 2"),
        ("retries 3", "retries 4"),
        ("option allbackups", ""),
        ("(?=backend site_)", HAPROXY_SORRY.replace("check", "no-check")),
    ):
        lines = re.sub(old, new, lines)
    return HAPROXY_HEAD + lines


def nginx_with_root(changes, root):
    return added(changes, "", "upstream") + (
        NGINX.replace(
            "    keepalive", added(changes, "upstream", "server {") + "    keepalive"
        ).replace(NGINX_ROOT, added(changes, "server {", "location / ") + root)
    )


def change_nginx(parts):
    changes = parts.pop("balancer")
    ours = added(changes, "add_header", "upstream") + added(changes, "location / ").replace(
        "{\n", "{\n" + NGINX_REPEATED
    )
    return nginx_with_root(changes, NGINX_ROOT.replace("http://site;", "http://site;" + ours))


def change_nginx_with_path(parts):
    changes = parts.pop("balancer")
    ours = added(changes, "location / ").replace("http://site;", "http://site/shop/uploads;")
    return nginx_with_root(changes, f"location / {{ proxy_pass http://site/shop/; {ours} }}")


def change_nginx_with_try_files(parts):
    changes = parts.pop("balancer")
    return nginx_with_root(
        changes,
        f"""
        location / {{ try_files $uri @app; location /uploads {{ try_files $uri @uploads; }} }}
        location @app {{ proxy_pass http://site; \
{added(changes, "location / ", "location /uploads")} }}
        """
        + added(changes, "location /uploads").replace("location /uploads", "location @uploads"),
    )


def change_nginx_with_subrequest(parts):
    named = NGINX_INHERITED + NGINX_IF + NGINX_LIMIT + re.search("add_header .*", parts["route"])[0]
    yours = iter(
        (NGINX_INHERITED + NGINX_REWRITE, named, named + re.search("error_page .*", NGINX)[0])
    )
    parts["route"] = re.sub("# YOURS.*", lambda _: next(yours), parts["route"])
    return (
        NGINX_WITHOUT_LOGIN.replace(NGINX_ROOT, re.search("add_header Strict.*", NGINX)[0])
        .replace("server {", "server { include snippets/syncline-route.conf;")
        .replace("proxy_pass http://site;", "include snippets/syncline-pass.conf;")
    )


def change_two_caddy_sites(parts):
    parts["balancer"] = parts["balancer"].replace(
        "(syncline_proxy) {\n", "(syncline_proxy) {\n" + CADDY_HOST
    )
    return (
        CADDY_TWO_SITES.replace(f"{CADDY_PROXY} {{\n{CADDY_HOST}}}", "import syncline-route.caddy")
        + "import syncline-balancer.caddy\n"
    )


def change_caddy_alone(_):
    return (
        CADDY_ALONE.replace(CADDY_PROXY, "import syncline-route.caddy")
        + "import syncline-balancer.caddy\n"
    )


def change_caddy(parts):
    return (
        CADDY.replace(CADDY_PROXY + " {", parts["route"].removesuffix("}\n")).replace(
            CADDY_PROXY, "import syncline-route.caddy"
        )
        + "import syncline-balancer.caddy\n"
    )


def change_apache(parts):
    parts["balancer"] = parts["balancer"].replace(
        "</VirtualHost>", APACHE_ERRORS + "</VirtualHost>"
    )
    return (
        re.sub(r" *BalancerMember .*\n", "", APACHE)
        .replace(APACHE_ROOT, "    Include conf-available/syncline-route.conf\n")
        .replace("balancer://site", "balancer://syncline")
    )


def change_apache_to_standby(parts):
    """Also disables the members, so that every request passes our second virtual host."""
    parts["route"] = re.sub("hcmethod=.*", "status=+D", parts["route"])
    return change_apache(parts)
