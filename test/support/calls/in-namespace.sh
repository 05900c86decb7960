#!/bin/sh
# Runs test/media as root in new network and process namespaces: in-namespace.sh [OPTION OF VITEST...]
# WebRTC does not use loopback, so the namespace has a further address.
[ "$RINGSET_MEDIA" ] || exec env RINGSET_MEDIA=1 unshare --net --pid --kill-child --mount-proc sh "$0" "$@"
set -e
ip link set lo up
ip link add eth0 up type veth peer name other
ip link set other up
ip address add 203.0.113.1/24 dev eth0
ip route add default dev eth0
node node_modules/vitest/vitest.mjs run --project media --maxWorkers 1 --no-cache --configLoader runner "$@"
