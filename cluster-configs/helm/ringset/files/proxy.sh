#!/bin/sh
# Starts nginx in a pod, or with `reload` lets it read its configuration again.
set -eu
source=$(dirname "$0")
runtime=${RUNTIME_DIRECTORY:-/tmp}
result=$runtime/nginx.conf
. "$source/drains.sh"

mark_drained <"$source/nginx.conf" >"$result"
if [ "${1-}" = reload ]; then
  nginx -e stderr -q -t -c "$result"
  kill -HUP "${MAINPID:-1}"
  exit
fi

# nginx looks for these beside its configuration.
ln -sf "$source/ca.pem" "$source/public" "$runtime/"
export MAINPID=$$

# Kubernetes replaces the files of a renewed certificate, which nginx reads only at a reload.
certificates() { cat "$source/ca.pem" "$source"/public/* 2>/dev/null | cksum; }
follow_certificates() {
  while sleep 10 && kill -0 "$MAINPID" 2>/dev/null; do
    present=$(certificates)
    [ "$present" = "$served" ] || { sh "$source/proxy.sh" reload && served=$present; } || true
  done
}
served=$(certificates)
follow_certificates &
follow_drains &
exec nginx -e stderr -c "$result" -g 'daemon off;'
