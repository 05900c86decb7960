#!/bin/sh
# Installs this folder on its machine, and starts the services. Run it as root, and again after each
# `ringset deploy update`. Running nodes use new secrets at once, and a new configuration after
# `ringset roll`.
set -eu
cd "$(dirname "$0")"

for program in ringset /usr/sbin/nginx; do
  command -v "$program" >/dev/null || { echo "install $program first" >&2; exit 1; }
done
if grep -q '^stream' proxy/nginx.conf; then
  { /usr/sbin/nginx -V; ls /etc/nginx/modules-enabled /usr/share/nginx/modules; } 2>&1 |
    grep -Eq -e '--with-stream( |$)|-stream\.conf$' ||
    { echo "MQTT needs the stream module of nginx: install libnginx-mod-stream first" >&2; exit 1; }
fi
for user in ringset ringset-proxy; do
  id "$user" >/dev/null 2>&1 ||
    useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$user"
done

# The services can read their files but not change them, and the proxy cannot read the secrets.
copy() {
  install -m 640 -g "$1" "$2" "/etc/ringset/$2.new"
  mv "/etc/ringset/$2.new" "/etc/ringset/$2"
}
install -d -m 755 /etc/ringset
install -d -m 750 -g ringset /etc/ringset/secrets /etc/ringset/secrets/pki
install -d -m 750 -g ringset-proxy /etc/ringset/proxy
for file in cluster.yaml secrets/* secrets/pki/*; do [ -d "$file" ] || copy ringset "$file"; done
for file in proxy/*; do copy ringset-proxy "$file"; done

# With these links, commands need only `--data /var/lib/ringset`.
install -d -m 700 -o ringset -g ringset /var/lib/ringset
for name in secret credential pki; do
  ln -sfT "/etc/ringset/secrets/$name" "/var/lib/ringset/$name"
done
# Restored or moved folders belong to the user who copied them.
for folder in /var/lib/ringset/nodes /var/lib/ringset/files; do
  [ ! -d "$folder" ] ||
    find "$folder" -maxdepth 1 ! -user ringset -prune -exec chown -hR ringset: {} +
done

install -m 644 ./*.service ringset.target /etc/systemd/system/
systemctl daemon-reload
if systemctl is-active --quiet ringset-proxy.service; then
  systemctl reload ringset-proxy.service
fi
systemctl enable --now {{units}}
