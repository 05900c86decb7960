#!/bin/sh
# Installs this folder on the machine of a relay, and starts it. Run it as root, and again after each
# `ringset relay init`. A running relay uses new certificates at once. It is restarted only if its
# configuration has changed; its clients then reconnect.
set -eu
cd "$(dirname "$0")"
PATH=$PATH:/usr/local/bin
target=/etc/ringset-relay

{{functions}}

need ringset
need ss iproute2
add_user ringset-relay

changed=$(cmp -s relay.yaml $target/relay.yaml || echo yes)
install -d -m 750 -g ringset-relay $target
copy ringset-relay relay.yaml
copy ringset-relay credential
[ ! -f certificate.pem ] || copy_certificate ringset-relay .

install -m 644 ringset-relay.service /etc/systemd/system/
systemctl daemon-reload
[ -z "$changed" ] || systemctl try-restart ringset-relay.service
systemctl enable --now ringset-relay.service
await ringset-relay.service {{ports}}
