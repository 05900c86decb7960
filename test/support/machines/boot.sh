#!/bin/sh
# Starts systemd as the first process of a machine of world.sh. It gets none of the units of this
# computer, because they would configure its kernel and its devices.
set -eu
mount -t cgroup2 machine /sys/fs/cgroup
mount --bind -o ro /proc/sys /proc/sys
rm -rf /etc/systemd/system/*
for path in /lib/systemd/system-generators /var/cache /var/tmp; do mount -t tmpfs machine "$path"; done
mkdir /run/units
for name in sysinit basic shutdown multi-user; do
  printf '[Unit]\nDefaultDependencies=no\n' >"/run/units/$name.target"
done
cp /lib/systemd/system/systemd-journald.service /lib/systemd/system/systemd-journald.socket /run/units
echo Wants=systemd-journald.service >>/run/units/multi-user.target
printf '[Manager]\nDefaultEnvironment=PATH=%s\n' "$PATH" >/etc/systemd/system.conf
printf '[Journal]\nReadKMsg=no\nAudit=\n' >/etc/systemd/journald.conf
mount --make-rshared /
exec env container=other SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/units \
  /lib/systemd/systemd --unit=multi-user.target
