#!/usr/bin/env bash
# The inside of a server of machines.py. With the argument `boot`, it is the server's first process.
# Under the names `systemctl` and `apt`, it does as much of their work as the manual needs.
set -eu

# boot NAME DIRECTORY BINARIES: ends, and takes all processes with it, when its input ends.
boot() {
  local path
  echo "$1" >/proc/sys/kernel/hostname
  ip link set lo up
  mount -t tmpfs -o mode=755 none /run
  mkdir -p /run/{bin,package,php,systemd/system,etc/upper,etc/work}
  install "$0" /run/bin/systemctl
  install "$0" /run/bin/apt
  cp "${0%/*}/../../scripts/packaging/firewall/syncline.ufw" /run
  mount --bind "$3" /run/package
  mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work none /etc
  rm -rf /etc/cron.d/* /etc/rsyncd.conf /etc/nginx/{sites-enabled,conf.d}/*
  for path in /var/log /var/www /var/lib /srv; do
    mkdir -p "$2$path"
    mount --bind "$2$path" "$path"
  done
  mkdir /var/{lib,log}/nginx
  chown www-data: /run/php
  echo ready
  read -r || true # meanwhile, bash collects the processes that have lost their parents
}

# wait_while COMMAND...: machines.py sets the time limit.
wait_while() {
  while "$@" >/dev/null 2>&1; do sleep 0.05; done
}

listens() { [[ $(ss -Hlnt "sport = :$1") ]]; }
main_process() { cat "/run/$1.main" 2>/dev/null; }
is_active() { kill -0 "$(main_process "$1")" 2>/dev/null; }
workers() { cat "/proc/$(main_process "$1")"/task/*/children; }

is_starting() {
  is_active "$1" || return
  case $1 in
    synclined) ! syncline status ;;
    nginx | haproxy) ! listens 80 ;;
    caddy) ! listens 443 ;;
    site) ! listens 5000 ;;
    rsync) ! listens 873 ;;
    php-fpm) [[ ! -S /run/php/php-fpm.sock ]] ;;
  esac
}

start() {
  local -A command_of=(
    [synclined]="synclined run --home /var/lib/syncline"
    [nginx]="nginx -g 'daemon off;'"
    [haproxy]="haproxy -W -db -f /etc/haproxy/haproxy.cfg"
    [caddy]="env HOME=/run XDG_DATA_HOME=/var/lib caddy run --config /etc/caddy/Caddyfile"
    [site]="sh /var/www/site/start"
    [rsync]="rsync --daemon --no-detach"
    # By default, php-cgi exits after 500 requests, and nothing here would start it again.
    [php-fpm]="setpriv --reuid=www-data --regid=www-data --clear-groups \
      env PHP_FCGI_MAX_REQUESTS=0 php-cgi -n -b /run/php/php-fpm.sock"
  )
  is_active "$1" && return
  setsid sh -c "exec ${command_of[$1]}" </dev/null >>"/var/log/$1.log" 2>&1 &
  echo $! >"/run/$1.main"
  wait_while is_starting "$1"
  is_active "$1"
}

stop() {
  is_active "$1" || return 0
  kill "$(main_process "$1")"
  wait_while is_active "$1"
}

# Also waits for the old worker to end, because a test types faster than a person.
reload_haproxy() {
  local old
  old=$(workers haproxy)
  kill -USR2 "$(main_process haproxy)"
  wait_while test -e "/proc/${old%% *}"
}

systemctl() {
  local unit=${!#}
  unit=${unit%.service}
  case $* in
    "list-unit-files synclined.service") echo synclined.service ;;
    "--quiet enable $unit"*) ;;
    "start $unit" | "enable --now $unit") start "$unit" ;;
    "stop $unit" | "disable --now $unit") stop "$unit" ;;
    *"restart $unit"*) stop "$unit" && start "$unit" ;;
    "reload caddy") caddy reload --config /etc/caddy/Caddyfile ;;
    "reload haproxy") reload_haproxy ;;
    *) echo "this stand-in does not know: systemctl $*" && return 1 ;;
  esac
}

apt() {
  [[ $* == "install ./syncline_"*.deb ]]
  ln -s /run/package/syncline{,d} /run/bin
  install -D -m 644 /run/syncline.ufw /etc/ufw/applications.d/syncline
}

case ${0##*/} in
  systemctl) systemctl "$@" ;;
  apt) apt "$@" ;;
  *) boot "${@:2}" ;;
esac
