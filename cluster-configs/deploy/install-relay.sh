#!/bin/sh
# Installs this folder on the machine of a relay, and starts it. Run it as root, and again after each
# `ringset deploy relay init`. A running relay uses new certificates at once. It is restarted only if its
# configuration has changed; its clients then reconnect.
set -eu
cd "$(dirname "$0")"
PATH=/usr/local/bin:$PATH
target=/etc/ringset-relay

{{functions}}

# A credential ends with the certificates of the authorities, and each of those with its signature.
[ ! -f $target/credential ] ||
  grep -B 2 'END CERTIFICATE' credential | grep -Ex '.{64}' | grep -qFxf - $target/credential ||
  fail "this machine runs a relay for another cluster: to replace it, first delete $target"

need ringset
command -v ss >/dev/null || add_package iproute2
add_user ringset-relay

changed=$(cmp -s relay.yaml $target/relay.yaml || echo yes)
install -d -m 750 -g ringset-relay $target
copy ringset-relay relay.yaml
copy ringset-relay credential
[ ! -f certificate.pem ] || copy_certificate ringset-relay .

install -m 644 ringset-relay.service /etc/systemd/system/
systemctl daemon-reload
[ -z "$changed" ] || systemctl try-restart ringset-relay.service
systemctl enable --quiet --now ringset-relay.service
await ringset-relay.service {{ports}}
