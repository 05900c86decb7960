#!/bin/sh
# Runs the filer of SeaweedFS, and restarts it if it does not receive the changes of another filer.
# A filer that has missed the start of another one never subscribes to its changes.
# `filer.sh check` only prints the filers whose changes do not arrive.
set -eu
source=$(dirname "$0")

# request ADDRESS PATH OPTIONS...
request() {
  url=https://$1$2
  shift 2
  curl --silent --fail --globoff --noproxy '*' --max-time 3 \
    --cacert "$source/ca.pem" --cert "$source/own.pem" "$@" "$url"
}

# The time in the probe at this filer, or 0. probe_at ADDRESS PATH
probe_at() {
  request "$1" "$2" --head | sed -n 's/^seaweed-probe: \([0-9]*\).*/\1/ip' | grep . || echo 0
}

# is_missed ADDRESS SECONDS: writes a probe at that filer, and waits until this one has it.
# A filer that does not respond is not missed.
is_missed() {
  path=/ringset-probes/$(printf %s "{{host}}-$1" | tr -c 'A-Za-z0-9.' -)
  written=$(date +%s)
  request "$1" "$path" --request PUT --header "Seaweed-Probe: $written" --data-binary '' >/dev/null ||
    return 1
  for _ in $(seq "$2"); do
    [ "$(probe_at 127.0.0.1:{{filerPort}} "$path")" -lt "$written" ] || return 1
    sleep 1
  done
  [ "$(probe_at "$1" "$path")" -ge "$written" ]
}

# missed SECONDS
missed() {
  # A new filer responds only when it has copied all names, which must not be interrupted.
  request 127.0.0.1:{{filerPort}} /healthz >/dev/null || return 0
  for address in {{otherFilers}}; do
    ! is_missed "$address" "$1" || echo "$address" &
  done
  wait
}

watch() {
  # A filer stores its position in the changes of another one at most once a minute. So the first
  # probe makes it store one, and a filer that is only behind advances between two restarts.
  sleep 70
  while kill -0 $$ 2>/dev/null; do
    addresses=$(missed 120)
    if [ -n "$addresses" ]; then
      echo "restarting the filer, because it does not receive the changes of" $addresses
      kill $$
      sleep 10
      kill -KILL $$ 2>/dev/null || true
      return
    fi
    sleep 300
  done
}

if [ "${1-}" = check ]; then
  missed 15
else
  watch &
  exec weed -logtostderr -config_dir="$source" filer -options="$source/filer.options"
fi
