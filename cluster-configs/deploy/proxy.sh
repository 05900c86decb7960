#!/bin/sh
# Adapts nginx.conf to this machine. Then it starts nginx, or with `reload` lets it read the result.
set -eu
source=$(dirname "$0")
state=${STATE_DIRECTORY:-/tmp}
# In memory, so that nginx also starts with a full disk.
result=${RUNTIME_DIRECTORY:-/tmp}/nginx.conf
draft=$result.$$
trap 'rm -f "$draft"' EXIT
. "$source/drains.sh"

# Of two concurrent reloads, the later one must not be overwritten.
exec 9>"$result.lock"
flock 9

sed "/# include metrics.conf;/r $source/metrics.conf" "$source/nginx.conf" |
  sed -E "s#(_certificate|_certificate_key) ([a-z-]+\.pem);#\1 $source/\2;#" |
  mark_drained >"$draft"
[ -e /proc/net/if_inet6 ] || sed -i '/listen \[::\]/d' "$draft"

# nginx refuses to start with an unknown name. Such a name gets its last address, or a closed port.
for name in {{names}}; do
  last=$state/address-of-$name
  address=$(getent ahosts "$name" | sed -E 's/ .*//; s/.*:.*/[&]/; q')
  if [ -n "$address" ]; then
    echo "$address" >"$last" || true
    continue
  fi
  echo "the name $name is unknown" >&2
  [ -s "$last" ] && place="$(cat "$last"):\2" || place=127.0.0.1:1
  sed -i -E "s#(server )$(echo "$name" | sed 's/\./\\./g'):([0-9]+)#\1$place#" "$draft"
done

# With ACME, this certificate serves until the first one is issued.
if grep -q "$state/public.pem" "$draft" && [ ! -s "$state/public.pem" ]; then
  cat "$source/certificate.pem" "$source/key.pem" >"$state/public.pem"
fi

[ "${1-}" != reload ] || /usr/sbin/nginx -e stderr -q -t -c "$draft"
mv "$draft" "$result"
exec 9>&-
[ "${1-}" = reload ] || MAINPID=$$
export MAINPID="${MAINPID:-1}"
# Also at a reload, for an nginx that an earlier version has started.
follow_drains >/dev/null &
[ "${1-}" = reload ] || exec /usr/sbin/nginx -e stderr -c "$result" -g 'daemon off;'
kill -HUP "$MAINPID"
