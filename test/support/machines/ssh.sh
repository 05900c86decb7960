#!/bin/sh
# ssh HOST COMMAND, for the machines of world.sh.
while [ "$1" = -o ]; do shift 2; done
pid=$(cat "/mnt/machines/$1/pid") || exit 255
shift
[ ! -e /mnt/operator/systemd ] || in_machine='--pid --cgroup setpriv --pdeathsig KILL'
exec nsenter --target "$pid" --net --mount $in_machine env -i PATH="$PATH" sh -c "$*"
