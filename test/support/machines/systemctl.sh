#!/bin/bash
# The verbs of systemctl that the deployment uses. A service runs with the command, the user and the
# capabilities of its unit, and is restarted after a failure. The other settings are not applied.
set -eu
field() { sed -n "s/^$2=//p" "/etc/systemd/system/$1"; }

supervise() {
  local user capabilities
  user=$(field "$1" User)
  capabilities=$(field "$1" AmbientCapabilities | sed 's/CAP_/,+/' | tr '[:upper:]' '[:lower:]')
  while true; do
    setpriv --reuid "$user" --regid "$user" --clear-groups --no-new-privs \
      --inh-caps "-all$capabilities" --ambient-caps "-all$capabilities" \
      sh -c "umask $(field "$1" UMask); exec $(field "$1" ExecStart)" &
    echo $! >"/run/$1.pid"
    wait $! && break
    sleep "$(field "$1" RestartSec)"
  done
  rm "/run/$1.pid"
}

verb=$1
shift
for unit in "$@"; do
  [[ $unit == --* || $unit == *.target ]] && continue
  case $verb in
    is-active) [[ -e /run/$unit.pid ]] || exit 3 ;;
    enable) (cd / && [[ ! -e /run/$unit.pid ]] && supervise "$unit") </dev/null >>"/var/log/$unit" 2>&1 & ;;
    reload) MAINPID=$(<"/run/$unit.pid") sh -c "$(field "$unit" ExecReload)" ;;
    *) echo "systemctl $verb is not available here" >&2 && exit 1 ;;
  esac
done
