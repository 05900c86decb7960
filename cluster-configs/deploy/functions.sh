fail() { echo "$*" >&2; exit 1; }
need() { command -v "$1" >/dev/null || fail "install ${2:-$1} first"; }
add_package() {
  command -v apt-get >/dev/null || fail "install $1 first"
  echo "warning: installing the package $1" >&2
  set -- env DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends "$1"
  "$@" >/dev/null 2>&1 </dev/null || { apt-get -qq update >&2 && "$@" >&2 </dev/null; }
}
add_user() {
  id "$1" >/dev/null 2>&1 ||
    useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$1"
}

# copy GROUP FILE. The services can read their files but not change them.
copy() {
  install -m 640 -g "$1" "$2" "$target/$2.new"
  mv "$target/$2.new" "$target/$2"
}

# note_files FOLDER... Adds the files that this run installs to those of earlier runs.
note_files() {
  for folder; do [ ! -d "$folder" ] || find "$folder" -type f; done >>"$target/installed-files"
}

# Deletes the files that an earlier run has installed and this folder lacks, and no others.
remove_former_files() {
  sort -u "$target/installed-files" | while IFS= read -r path; do
    if [ -f "$path" ]; then printf '%s\n' "$path"; elif [ -f "$target/$path" ]; then rm "$target/$path"; fi
  done >"$target/installed-files.new"
  mv "$target/installed-files.new" "$target/installed-files"
}

is_valid() {
  node=$(dirname "$(readlink -f "$(command -v ringset)")")/node
  [ -x "$node" ] || node=node
  [ -f "$1" ] && "$node" -e 'const text = fs.readFileSync(process.argv[1])
    const { validTo } = new (require("node:crypto").X509Certificate)(text)
    process.exitCode = Date.parse(validTo) > Date.now() ? 0 : 1' "$1"
}

# copy_certificate GROUP FOLDER. Another program may have renewed the installed one.
copy_certificate() {
  if ! is_valid "$2/certificate.pem" && is_valid "$target/$2/certificate.pem"; then
    echo "warning: the new public certificate has expired, so the installed one is kept" >&2
  else
    copy "$1" "$2/certificate.pem"
    copy "$1" "$2/key.pem"
  fi
}

# await UNIT PORT... For systemd, a service is active as soon as its process exists.
await() {
  unit=$1
  shift
  restarts=$(systemctl show --value --property=NRestarts "$unit")
  end=$(($(date +%s) + 120))
  for port; do
    until ss -Hltnp "sport = :$port" |
      grep -q "pid=$(systemctl show --value --property=MainPID "$unit"),"; do
      if [ "$(systemctl show --value --property=NRestarts "$unit")" -gt $((restarts + 1)) ] ||
        [ "$(date +%s)" -gt $end ]; then
        journalctl --no-pager --output=cat --lines=15 --unit="$unit" >&2 || true
        ss -Hltnp "sport = :$port" >&2
        [ "$(systemctl show --value --property=NRestarts "$unit")" -le "$restarts" ] || systemctl stop "$unit"
        fail "$unit did not start: it is not listening on port $port"
      fi
      sleep 0.2
    done
  done
}
