#!/bin/bash
# Runs a script as the operator of the machines a, b and c.example.com, and of spare ones. Start it
# as root in new network, mount and process namespaces:
# world.sh REPOSITORY NODE FOLDER SCRIPT SECONDS [SPARE...]
#
# A machine has its own network, /etc, /run, /tmp and /var/lib. `ssh`, `sudo`, `systemctl` and
# `journalctl` are the stand-ins in this folder. The operator trusts FOLDER/public-ca.pem.
# If the file FOLDER/systemd exists, each machine runs the real systemd instead of the last two.
# If FOLDER/archives exists, `ringset` is not on the PATH, and each machine has its own /opt and
# /usr/local/bin.
# If FOLDER/ipv6 exists, the network has only IPv6.
# If FOLDER/debian links to a Debian root, each machine boots its own copy of that.
set -eu
repository=$1 node=$2 folder=$3 script=$4 seconds=$5
machines=()
for name in a b c "${@:6}"; do machines+=("$((${#machines[@]} + 1)):$name"); done

# Users other than root must reach the program, wherever it is.
mount -t tmpfs -o mode=755 world /mnt
mkdir /mnt/{ringset,bin,operator,machines}
mount --bind "$repository" /mnt/ringset
mount --bind "$folder" /mnt/operator
touch /mnt/bin/node
mount --bind "$node" /mnt/bin/node
[[ -e $folder/archives ]] || ln -s /mnt/ringset/dist/bin/ringset.js /mnt/bin/ringset
for name in ssh sudo systemctl journalctl; do
  install -m 755 "/mnt/ringset/test/support/machines/$name.sh" "/mnt/bin/$name"
done
init='sleep infinity'
[[ ! -e $folder/debian ]] || touch "$folder/systemd"
if [[ -e $folder/systemd ]]; then
  rm /mnt/bin/{systemctl,journalctl}
  init='unshare --pid --ipc --uts --cgroup --kill-child --mount-proc sh /mnt/ringset/test/support/machines/boot.sh'
  mkdir /mnt/cgroups
  mount -t cgroup2 world /mnt/cgroups
  cgroups=$(mktemp -d -p /mnt/cgroups)
  trap 'exec 2>/dev/null; echo 1 >$cgroups/cgroup.kill; until find $cgroups -type d -delete; do sleep 0.1; done' EXIT
fi
for path in "$folder"/programs/*; do
  [[ -e $path ]] && touch "/mnt/bin/${path##*/}" && mount --bind "$path" "/mnt/bin/${path##*/}"
done
export PATH=/mnt/bin:/usr/sbin:/usr/bin:/sbin:/bin
[[ ! -e $folder/archives ]] || PATH=/usr/local/bin:$PATH
cd /mnt/operator
network=10.99.0. size=/24
[[ ! -e $folder/ipv6 ]] || network=fd00:99:: size='/64 nodad'

hosts() {
  local entry
  echo '127.0.0.1 localhost'
  for entry in "${machines[@]}"; do
    # As on Debian, the name of a machine means loopback on that machine.
    [[ ${entry#*:} == "$1" ]] && echo "127.0.1.1 $1.example.com" ||
      echo "$network${entry%:*} ${entry#*:}.example.com"
  done
  printf "$network%s chat.example.com\n" 1 2 3
}

ip link set lo up
ip link add switch type bridge
ip address add ${network}100$size dev switch
ip link set switch up
for entry in "${machines[@]}"; do
  name=${entry#*:} home=/mnt/machines/${entry#*:}.example.com
  mkdir -p "$home"/{etc,work,lib}
  hosts "$name" >"$home/etc/hosts"
  ln -s "$home" "/mnt/machines/10.99.0.${entry%:*}"
  mkfifo "$home/ready"
  mounts="mount -t overlay -o lowerdir=/etc,upperdir=$home/etc,workdir=$home/work etc /etc
    mount --bind $home/lib /var/lib
    for path in /run /tmp /var/log /var/tmp; do mount -t tmpfs machine \$path; done
    mkdir -p /etc/systemd/system"
  [[ ! -e $folder/archives ]] || mounts+='; mount -t tmpfs -o mode=755 machine /opt; mount -t tmpfs -o mode=755 machine /usr/local/bin'
  if [[ -e $folder/debian ]]; then
    mounts=
    init="unshare --pid --ipc --uts --cgroup --kill-child sh /mnt/ringset/test/support/machines/boot-debian.sh $home"
  fi
  unshare --net --mount sh -ec "
    $mounts
    ${cgroups:+mkdir $cgroups/$name; echo 0 >$cgroups/$name/cgroup.procs}
    echo >$home/ready
    exec $init" &
  echo $! >"$home/pid"
  read -r -t 20 <>"$home/ready"
  if [[ -e $folder/systemd ]]; then
    until pgrep --parent $! --exact systemd >"$home/pid" && ssh "$name.example.com" systemctl --quiet is-active multi-user.target 2>/dev/null; do
      kill -0 $!
      sleep 0.1
    done
  fi
  ip link add "port-$name" type veth peer name eth0 netns "$(<"$home/pid")"
  ip link set "port-$name" master switch up
  nsenter --net --target "$(<"$home/pid")" sh -c "ip link set lo up; ip address add $network${entry%:*}$size dev eth0; ip link set eth0 up"
done
hosts none >/mnt/hosts
mount --bind /mnt/hosts /etc/hosts

export NODE_EXTRA_CA_CERTS=/mnt/operator/public-ca.pem CURL_CA_BUNDLE=/mnt/operator/public-ca.pem
# Compressing the program for each machine would take most of an installation's time.
export GZIP=-1
status=0
timeout --foreground "$seconds" bash -eux -o pipefail "$script" || status=$?
((status == 0)) || for home in /mnt/machines/*.com; do ssh "${home##*/}" 'tail -n 15 /var/log/*.service || journalctl -n 30'; done >&2
# The test deletes the folder, possibly as another user.
chown -hR --reference=/mnt/operator /mnt/operator
exit "$status"
