#!/usr/bin/env bash
# User data for the servers of an autoscaling group, on Debian 12. See cli/manual/autoscaling.md.
set -euo pipefail

# Change these for your farm.
discover=archive.internal # names or addresses of members, separated by commas
folder=/srv/uploads       # below /srv or /var/www
owner=www-data
site=(nginx.service php8.2-fpm.service)
# The key is not in this text, because every program on the server can read its user data.
print_key() {
  aws secretsmanager get-secret-value --secret-id syncline --query SecretString --output text
}
print_package() { aws s3 cp s3://YOUR-BUCKET/syncline.deb -; }

# The site must not run without its files. It stays off if a step below fails.
systemctl stop "${site[@]}"

if ! command -v synclined >/dev/null; then # a machine image with the package starts sooner
  print_package >/var/cache/syncline.deb
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -q -y /var/cache/syncline.deb
fi
[[ -d $folder ]] || install -d -o "$owner" -g "$owner" "$folder"
mkdir -p /etc/syncline /etc/systemd/system/synclined.service.d
(umask 077 && print_key >/etc/syncline/key)

cat >/etc/systemd/system/synclined.service.d/farm.conf <<END
[Unit]
# The node makes its home at the first start.
ConditionPathExists=
# At shutdown the site stops first. Then the node hands over what the site has written.
Before=${site[*]}

[Service]
Environment=SYNCLINE_KEY_FILE=/etc/syncline/key SYNCLINE_DISCOVER=$discover
Environment="SYNCLINE_FOLDER=$folder"
END
systemctl daemon-reload
systemctl enable --now synclined

until syncline ready; do sleep 2; done
systemctl start "${site[@]}"
