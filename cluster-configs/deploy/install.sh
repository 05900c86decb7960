#!/bin/sh
# Installs this folder on its machine, and starts the services. Run it as root, and again after each
# `ringset deploy update`. Running nodes use new secrets at once, and a new configuration after
# `ringset node restart`. It fails if a service does not start.
set -eu
cd "$(dirname "$0")"
PATH=/usr/local/bin:$PATH
target=/etc/ringset
units=/etc/systemd/system

{{functions}}

[ ! -f $target/revisions ] || head -n "$(wc -l <$target/revisions)" revisions | cmp -s - $target/revisions ||
  fail 'this folder is older than the deployment on this machine, or belongs to another one'

need ringset
if [ ! -x /usr/sbin/nginx ]; then
  add_package nginx
  # The service of the package would take port 80.
  systemctl disable --quiet --now nginx.service
fi
command -v ss >/dev/null || add_package iproute2
command -v curl >/dev/null || add_package curl
# The cluster also works without node_exporter.
if ! command -v prometheus-node-exporter >/dev/null && ! command -v node_exporter >/dev/null; then
  if (add_package prometheus-node-exporter); then
    # The service of the package would answer everyone at port 9100.
    systemctl disable --quiet --now prometheus-node-exporter.service
  else
    echo 'warning: without node_exporter, Prometheus gets no disk and network I/O of this machine' >&2
  fi
fi
[ ! -d store ] || need weed SeaweedFS
if [ -d turn ]; then
  need turnserver coturn
  need /usr/sbin/nft nftables
  # Both would share the port, and that one may relay for anyone.
  ! systemctl is-active --quiet coturn.service ||
    fail 'the packaged coturn service is running: run `systemctl disable --now coturn` first'
fi
if grep -q '^stream' proxy/nginx.conf; then
  { /usr/sbin/nginx -V; ls /etc/nginx/modules-enabled /usr/share/nginx/modules; } 2>&1 |
    grep -Eq -e '--with-stream( |$)|-stream\.conf$' ||
    add_package libnginx-mod-stream
fi
add_user ringset
add_user ringset-proxy
add_user ringset-monitoring

# Files and folders that the configuration names, and that this folder does not bring.
as_node() { setpriv --reuid ringset --regid ringset --init-groups "$@"; }
readable() { as_node test -r "$1" || fail "the user ringset cannot read $1 ($2)"; }
writable() { as_node test -w "$1" || fail "the user ringset cannot write to $1 ($2)"; }
{{checks}}

# These services cannot reload such a change.
outdated=
cmp -s ringset-proxy.service $units/ringset-proxy.service || outdated=ringset-proxy.service
if [ -d store ] && [ -d $target/store ] && ! diff -r store $target/store >/dev/null; then
  # If the members change, `ringset deploy` restarts all masters together afterwards.
  ! grep -qxF "$(grep ^peers= store/master.options)" $target/store/master.options ||
    outdated="$outdated ringset-store-master"
  outdated="$outdated ringset-store-volume ringset-store-filer"
fi

# copy_folder GROUP FOLDER. No service can read the secrets of another one.
copy_folder() {
  find "$2" ! -path proxy/certificate.pem ! -path proxy/key.pem | while IFS= read -r path; do
    if [ -d "$path" ]; then install -d -m 750 -g "$1" "$target/$path"; else copy "$1" "$path"; fi
  done
}
install -d -m 755 $target
note_files secrets proxy monitoring turn store
for name in sources.json revisions; do
  install -m 600 $name $target/$name.new
  mv $target/$name.new $target/$name
done
copy_folder ringset secrets
# The nodes report it to `doctor`.
chmod 644 $target/revisions
copy ringset cluster.yaml
copy_folder ringset-proxy proxy
copy_certificate ringset-proxy proxy
copy_folder ringset-monitoring monitoring
if [ -d turn ]; then
  [ ! -d $target/turn ] || diff -r turn $target/turn >/dev/null || outdated="$outdated ringset-turn"
  add_user ringset-turn
  copy_folder ringset-turn turn
fi
if [ -d store ]; then
  add_user ringset-store
  copy_folder ringset-store store
  # SeaweedFS does not sync its writes. New files inherit this attribute, with which the kernel does.
  install -d -m 700 -o ringset-store -g ringset-store /var/lib/ringset-store
  chattr +S /var/lib/ringset-store 2>/dev/null ||
    echo 'warning: `chattr +S /var/lib/ringset-store` failed, so a power failure can lose the newest files' >&2
fi

# With these links, commands need only `--data /var/lib/ringset`.
install -d -m 700 -o ringset -g ringset /var/lib/ringset
for name in secret credential pki; do
  ln -sfT "$target/secrets/$name" "/var/lib/ringset/$name"
done
for folder in {{ownFolders}}; do as_node mkdir -p "$folder"; done
# Restored or moved folders belong to the user who copied them.
for folder in /var/lib/ringset/nodes /var/lib/ringset/files; do
  [ ! -d "$folder" ] ||
    find "$folder" -maxdepth 1 ! -user ringset -prune -exec chown -hR ringset: {} +
done

# Only units from an earlier run are removed, never those of the operator.
for name in $(cat $target/units 2>/dev/null); do
  [ ! -e "$name" ] && [ -e "$units/$name" ] || continue
  systemctl disable --now "$name"
  rm "$units/$name"
done
echo {{units}} >$target/units
# A unit that was removed above may have needed its files to stop.
remove_former_files

# After a failure, the units that this run has started must not restart for ever.
started=
for name in {{enabled}}; do systemctl is-active --quiet "$name" || started="$started $name"; done
added=
for name in {{enabled}}; do [ -e "$units/$name" ] || added="$added $name"; done
undo() {
  [ -z "$started" ] || systemctl stop $started
  [ -z "$added" ] || systemctl disable --quiet $added
}
trap '[ $? = 0 ] || undo' EXIT
install -m 644 {{units}} $units/
systemctl daemon-reload
for name in $outdated; do systemctl try-restart "$name"; done
case $outdated in
  *proxy*) ;;
  *) ! systemctl is-active --quiet ringset-proxy.service || systemctl reload ringset-proxy.service ;;
esac
systemctl enable --quiet --now {{enabled}}
{{awaits}}
# The other parts of a new store wait for a second machine.
[ ! -d store ] || await ringset-store-master.service {{master}}
# After a restart, the next machine must wait until this one serves files again.
case $outdated in *store*)
  await ringset-store-volume.service {{volume}}
  await ringset-store-filer.service {{s3}}
esac
