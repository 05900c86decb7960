#!/bin/sh
# Runs a command as a container engine would, in a new mount namespace:
# container.sh UID:GID 'SOURCE:TARGET:MODE...' [VARIABLE=VALUE...] COMMAND...
# An empty source is the data volume of the machine. Nothing else can be written.
set -eu
user=$1 volumes=$2
shift 2
install -d -m 700 -o "${user%:*}" -g "${user#*:}" /var/lib/volume
mkdir -p /etc/ringset /var/lib/ringset
mount -t tmpfs container /etc/ringset
for volume in $volumes; do
  source=${volume%%:*} rest=${volume#*:}
  target=${rest%:*}
  if [ -f "$source" ]; then touch "$target"; else mkdir -p "$target"; fi
  mount --bind -o "${rest#*:}" "${source:-/var/lib/volume}" "$target"
done
for path in / /etc /etc/ringset /run /tmp /var/tmp /var/log /var/lib /mnt /mnt/ringset /mnt/operator; do
  mount -o remount,bind,ro $path
done
cd /
exec setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups --no-new-privs \
  env -i PATH="$PATH" NO_COLOR=1 "$@"
