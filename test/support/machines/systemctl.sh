#!/bin/bash
# The verbs of systemctl that the deployment uses. A service runs with the command, the user, the
# folders and the capabilities of its unit, and is restarted after a failure. The other settings are
# not applied, and timers do not fire.
set -eu
cd /
field() { cat "/etc/systemd/system/$unit"{,.d/*.conf} 2>/dev/null | sed -n "s/^$1=//p"; }

# Replaces the shell with the command in this field.
execute() {
  local user capabilities
  user=$(field User)
  capabilities=$(field AmbientCapabilities | sed 's/CAP_/,+/' | tr '[:upper:]' '[:lower:]')
  export STATE_DIRECTORY=/var/lib/$(field StateDirectory) RUNTIME_DIRECTORY=/run/$(field RuntimeDirectory)
  for path in "$STATE_DIRECTORY" "$RUNTIME_DIRECTORY"; do
    [[ -d $path ]] || install -d -m 700 -o "$user" "$path"
  done
  # As with systemd, each service has its own session. Linux may divide CPU time among sessions.
  exec setsid env $(field Environment | grep -v CODE_CACHE) \
    setpriv --reuid "$user" --regid "$user" --clear-groups --no-new-privs \
    --inh-caps "-all$capabilities" --ambient-caps "-all$capabilities" \
    sh -c "umask $(field UMask); exec $(field "$1")"
}

supervise() {
  for ((restarts = 0; ; restarts++)); do
    execute ExecStart &
    echo $! >"/run/$unit/MainPID"
    echo $restarts >"/run/$unit/NRestarts"
    wait $! && [[ $(field Restart) != always ]] && touch "/run/$unit/stop"
    for name in $(field RuntimeDirectory); do rm -rf "/run/$name"; done
    [[ -e /run/$unit/stop ]] && break
    sleep "$(field RestartSec)"
  done
  rm -r "/run/$unit"
}

start() (
  exec </dev/null >>"/var/log/$unit" 2>&1
  if [[ $(field Type) == oneshot ]]; then
    (execute ExecStart)
    sh -c "$(field ExecStartPost | cut -c 2-)"
  elif mkdir "/run/$unit" 2>/dev/null; then
    supervise &
  fi
)

stop() {
  touch "/run/$unit/stop" 2>/dev/null || return 0
  while [[ -e /run/$unit ]]; do
    pid=$(cat "/run/$unit/MainPID" 2>/dev/null) || true
    [[ $pid == "${signalled-}" ]] || kill "$pid" 2>/dev/null || true
    signalled=$pid
    sleep 0.1
  done
}

verb=$1
shift
for unit in "$@"; do
  [[ $unit == --property=* ]] && property=${unit#*=}
  [[ $unit == --* || $unit == *.target || $unit == *.timer ]] && continue
  unit=${unit%.service}.service
  case $verb in
    is-active)
      [[ -e /run/$unit ]] && state=active || state=inactive
      [[ $* == *--quiet* ]] || echo $state
      [[ $state == active ]] || exit 3
      ;;
    show) grep -s . "/run/$unit/$property" || echo 0 ;;
    enable | start) start ;;
    disable | stop) stop ;;
    try-restart) if [[ -e /run/$unit ]]; then stop && start; fi ;;
    reload) (MAINPID=$(<"/run/$unit/MainPID") execute ExecReload) ;;
    *) echo "systemctl $verb is not available here" >&2 && exit 1 ;;
  esac
done
