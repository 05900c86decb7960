#!/bin/sh
# ssh HOST COMMAND, for the machines of world.sh.
while [ "$1" = -o ]; do shift 2; done
pid=$(cat "/mnt/machines/$1/pid") || exit 255
shift
exec nsenter --target "$pid" --net --mount env -i PATH="$PATH" sh -c "$*"
