#!/usr/bin/env bash
# User data for the servers of an autoscaling group, on Debian 12. See cli/manual/containers.md.
set -euo pipefail

# Change these for your farm.
discover=archive.internal # names or addresses of members, separated by commas
folder=/srv/uploads       # not below /etc or /usr, which are read-only for Syncline
owner=www-data
site=(nginx.service php8.2-fpm.service)
web_port=80
# The key is not in this text, because every program on the server can read its user data.
print_key() {
  aws secretsmanager get-secret-value --secret-id syncline --query SecretString --output text
}
print_package() { aws s3 cp s3://YOUR-BUCKET/syncline.deb -; }

# The site must not run without its files. It stays off if a step below fails.
systemctl stop "${site[@]}"

missing=() # a machine image with these packages starts sooner
command -v nft >/dev/null || missing+=(nftables)
if ! command -v synclined >/dev/null; then
  print_package >/var/cache/syncline.deb
  missing+=(/var/cache/syncline.deb)
fi
if ((${#missing[@]})); then
  # Automatic updates often hold apt's locks at the first boot. apt itself waits only for dpkg's.
  export DEBIAN_FRONTEND=noninteractive
  until apt-get update -q && apt-get install -q -y -o DPkg::Lock::Timeout=60 "${missing[@]}"; do
    ((SECONDS < 600)) || exit 1
    sleep 5
  done
fi
if [[ ! -d $folder ]]; then
  (umask 022 && mkdir -p "$(dirname "$folder")")
  mkdir -m 755 "$folder"
  chown -h "$owner:$owner" "$folder"
fi
mkdir -p /etc/syncline /etc/systemd/system/synclined.service.d
(umask 077 && print_key >/etc/syncline/key)

# The metadata service hands the server's role to whoever asks, and the role can fetch the key. So
# only root may ask. At Google, the same address is also the name server.
cat >/etc/syncline/metadata.nft <<'END'
table inet syncline
flush table inet syncline
table inet syncline {
  chain output {
    type filter hook output priority filter
    meta skuid != 0 ip daddr 169.254.169.254 tcp dport != 53 reject
    meta skuid != 0 ip6 daddr { fd00:ec2::254, fd20:ce::254 } tcp dport != 53 reject
  }
}
END
nft -f /etc/syncline/metadata.nft
include='include "/etc/syncline/metadata.nft"'
grep -qxF "$include" /etc/nftables.conf || printf '\n%s\n' "$include" >>/etc/nftables.conf
systemctl enable nftables

cat >/etc/systemd/system/synclined.service.d/farm.conf <<END
[Unit]
# The node makes its home at the first start.
ConditionPathExists=
# At shutdown, synclined-handover.service first moves the users to other servers. Then the site
# stops, and then the node hands over what the site has written.
Before=${site[*]}

[Service]
Environment=SYNCLINE_KEY_FILE=/etc/syncline/key SYNCLINE_DISCOVER=$discover
Environment="SYNCLINE_FOLDER=$folder"
# The balancer asks /readyz on TCP port 7440. That check fails while the web server is down.
Environment=SYNCLINE_HEALTH_PORT=open+web:$web_port
END

# The site waits for this unit at every boot. A later restart of the node does not stop the site.
cat >/etc/systemd/system/syncline-ready.service <<END
[Unit]
Description=Wait until Syncline has all files
Wants=synclined.service
After=synclined.service nftables.service
Before=${site[*]}

[Service]
Type=oneshot
RemainAfterExit=yes
# Fails if the site could reach the metadata service.
ExecStartPre=nft list table inet syncline
ExecStart=sh -c 'until syncline ready; do sleep 1; done'

[Install]
RequiredBy=${site[*]}
END
systemctl daemon-reload
systemctl enable synclined syncline-ready
systemctl start "${site[@]}"
