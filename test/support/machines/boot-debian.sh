#!/bin/sh
# Boots a copy of the Debian root as the first process of a machine of world.sh: boot-debian.sh HOME
set -eu
mkdir "$1/changes" "$1/system"
cd "$1"
mount -t overlay -o "lowerdir=$(readlink /mnt/operator/debian),upperdir=changes,workdir=work" debian system
cp etc/hosts system/etc/hosts
basename "$1" .example.com >system/etc/hostname
echo "127.0.1.1 $(cat system/etc/hostname)" >>system/etc/hosts
cd system
: >etc/resolv.conf
ln -s /dev/null etc/systemd/system/console-getty.service
printf '[Journal]\nReadKMsg=no\nAudit=\n' >etc/systemd/journald.conf
mount -t proc machine proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro machine sys
mount -t cgroup2 machine sys/fs/cgroup
mount -t tmpfs -o mode=755 machine dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts old
mount -t devpts -o newinstance,ptmxmode=666 machine dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . old
umount -l /old
exec env -i container=other /usr/bin/setpriv --bounding-set -sys_module,-sys_time,-sys_rawio /lib/systemd/systemd
