# shellcheck shell=sh
# What the .deb and the .rpm do when they are installed and removed. scripts/packaging/pack copies
# this text into their scripts.
home=/var/lib/syncline
units=/etc/systemd/system
web_servers="/etc/nginx /etc/apache2 /etc/httpd /etc/caddy /etc/haproxy /etc/traefik"
php_hook=/etc/syncline/barrier.php

reload_units() {
  [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
}

# A first installation starts nothing: `syncline init` or `syncline join` does that.
# $1 is the command that starts and stops services.
after_installation() {
  if [ -e /usr/local/bin/synclined ]; then
    echo "syncline: the copy in /usr/local is used in place of this package; remove that copy" >&2
  fi
  [ -d /run/systemd/system ] || return 0
  # Reads all of sysctl.d, so that the administrator's own values win. Containers may refuse.
  /lib/systemd/systemd-sysctl --prefix=/net/core/rmem_max --prefix=/net/core/wmem_max \
    --prefix=/fs/protected_hardlinks --prefix=/fs/inotify/max_queued_events 2>/dev/null || true
  reload_units
  # A node that an administrator has stopped stays stopped.
  if rm $home/stopped-by-removal 2>/dev/null || systemctl --quiet is-active synclined; then
    "$1" restart synclined.service ||
      echo "syncline: the node did not start; see: journalctl -u synclined" >&2
  fi
}

# firewalld fails as a whole at its next reload if a rule names a profile that no longer exists.
keep_used_firewalld_profiles() {
  for profile in syncline syncline-health; do
    copy=/etc/firewalld/services/$profile.xml
    if [ ! -e $copy ] && grep -rqs --include='*.xml' "=\"$profile\"" /etc/firewalld; then
      if install -D -m 644 /usr/lib/firewalld/services/$profile.xml $copy; then
        echo "syncline: a firewalld rule uses the profile $profile, so it stays as $copy"
      fi
    fi
  done
}

before_removal() {
  keep_used_firewalld_profiles
  [ -d /run/systemd/system ] || return 0
  if systemctl --quiet is-active synclined; then
    touch $home/stopped-by-removal || true
  fi
  "$1" stop synclined.service || true
}

home_is_in_use() {
  [ -e /usr/local/bin/synclined ] || { [ -e $home/lock ] && ! flock --nonblock $home/lock true; }
}

# Prints the path of each folder in config.toml.
synced_folders() {
  [ -r $home/config.toml ] || return 0
  sed -nE -e "s/^\s*path\s*=\s*'(\/[^']*)'.*/\1/p" \
    -e '/^\s*path\s*=\s*"\//{s/^[^"]*"(([^"\\]|\\.)*)".*/\1/; s/\\(.)/\1/g; p}' $home/config.toml
}

# Prints the stores in the directories above $1. Each store has the file that is looked for.
stores_above() {
  above=$1
  while above=$(dirname "$above") && [ "$above" != / ]; do
    [ ! -f "$above/.syncline/.syncline" ] || printf '%s\n' "$above/.syncline"
  done
}

# Reads folders, and prints their markers and stores.
markers_and_stores() {
  while IFS= read -r folder; do
    [ -n "$folder" ] || continue
    [ ! -d "$folder/.syncline" ] || printf '%s\n' "$folder/.syncline"
    stores_above "$folder"
  done
  # These places may also have the stores of folders that were synced in the past.
  stores_above /srv/any
  stores_above /var/www/any
  # After a purge, the history may be all that is left of the home.
  if [ "$(ls -A $home 2>/dev/null)" = work ]; then
    echo $home
  elif [ -d $home/work ]; then
    echo $home/work
  fi
}

# Prints the lines that name Syncline in the administrator's own files of web servers.
web_server_lines() {
  # shellcheck disable=SC2086 # a list
  grep -rnisI --exclude='syncline[.-]*' syncline $web_servers | grep -v open_basedir |
    tr -s ' \t' ' ' | cut -c1-150
}

# Prints the settings of PHP that load the barrier.
php_lines() {
  grep -rnsIH '^[^;]*auto_prepend_file[^;]*syncline.barrier' /etc/php* /etc/opt/*/php* \
    /usr/local/etc/php* /opt/*/*php*/root/etc /opt/*/php/*/etc | tr -s ' \t' ' ' | cut -c1-200
}

# Prints the files that `syncline lb`, the Ansible role or the administrator have added.
# PHP files stay: any site's .user.ini may name one, and PHP fails every page if it is missing.
added_files() {
  if [ -n "$(find /etc/syncline/ -maxdepth 1 -name '*.php' 2>/dev/null)" ]; then
    find /etc/syncline/ -mindepth 1 -maxdepth 1 ! -name '*.php'
  elif [ -e /etc/syncline ]; then
    echo /etc/syncline
  fi
  # shellcheck disable=SC2086 # a list
  find $web_servers $units \( -name syncline -o -name 'syncline[.-]*' \
    -o -name 'synclined*.service*' \) -prune -print 2>/dev/null
}

# Reads paths, and prints a command that removes each.
as_commands() {
  sort -u | sed "s/'/'\\\\''/g; s/.*/rm -r '&'/"
}

# Reads lines. If there are any, prints them below the heading $1.
section() {
  lines=$(sed 's/^/    /')
  [ -z "$lines" ] || printf '%s\n%s\n' "  $1" "$lines"
}

say_how_to_end_the_php_barrier() {
  [ ! -s $php_hook ] || echo "truncate -s 0 $php_hook" |
    section "PHP's barrier refuses all uploads without Syncline. Empty it now, and reload PHP:"
  php_lines | section "These lines load the barrier. Take them out, and reload PHP:"
  [ ! -e $php_hook ] ||
    echo "  Keep the empty $php_hook while a setting, .user.ini or .htaccess names it."
}

# $1 has the synced folders, one in each line.
say_what_stays() {
  {
    printf '%s\n' "$1" | sed '/^$/d' | section "Your files, in:"
    printf '%s\n' "$1" | markers_and_stores | as_commands |
      section "The history: past versions, deleted files and conflicts. To delete it for good:"
    say_how_to_end_the_php_barrier
    web_server_lines |
      section "These lines, which need the node. Take them out, and reload the web server:"
    added_files | as_commands | section "These settings. Delete them last:"
  } | sed '1i syncline: the following stays on this server.'
}
