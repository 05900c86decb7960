#!/bin/sh
# nginx cannot take a detour, and does not notice a broken link under an idle connection. This script
# closes its connections to the machines that the local node cannot reach directly. Their clients
# then reconnect at once, instead of at their next heartbeat.
set -fu

# The node answers when a machine is unreachable, or after ten seconds.
unreachable=$(curl -q -fs -g --noproxy '*' --max-time 15 '{{monitorUrl}}/unreachable') || sleep 2
[ "$unreachable" = "${1-}" ] || echo "unreachable machines: ${unreachable:-none}"
for host in {{hosts}}; do
  case " $unreachable " in
    *" $host "*) ss --kill --tcp --numeric "dst $host ( {{ports}} )" >/dev/null ;;
  esac
done
sleep 0.3
# `ringset deploy install` may have replaced this file.
exec sh "$0" "$unreachable"
