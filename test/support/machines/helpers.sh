# Functions for the scripts of the long tests of deployments.
PS4='+ $SECONDS s: '
healthy() { until ringset status >status.txt; do sleep 1; done; cat status.txt; }

# block PAGE WORDS: writes the first shell block of a page in docs/operate that has these words.
block() {
  node -p 'const [, page, words] = process.argv
    fs.readFileSync(`/mnt/ringset/docs/operate/${page}.md`, "utf8")
      .match(/(?<=^```sh\n)[^`]*/gm).find(block => block.includes(words)).trim()' "$@" >block.sh
}
# Runs such a block. The operator of world.sh has ringset already.
guide() {
  block "$@"
  sed -i '/^tar -xzf ringset-/d; s#^\./ringset-\*/##' block.sh
  source block.sh
}

# refused WORDS COMMAND...: the command must fail with these words.
refused() {
  "${@:2}" >refusal.txt 2>&1 && return 1
  cat refusal.txt
  tr -s ' \n' ' ' <refusal.txt | grep -F "$1" >/dev/null
}

# Points chat.example.com at these machines.
publish() {
  { grep -v chat.example.com /mnt/hosts; printf '10.99.0.%s chat.example.com\n' "$@"; } >hosts
  # Readers must never find the file empty.
  printf '%-2000s\n' "$(<hosts)" 1<>/mnt/hosts
}

# As behind a router, nothing tells the others that their packets do not arrive.
disconnect() {
  address=$(getent hosts "$1.example.com" | cut -d ' ' -f 1)
  hardware=$(ssh "$1.example.com" ip -brief link show eth0 | awk '{ print $3 }')
  for path in /mnt/machines/*.com/pid; do
    ssh "$(basename "${path%/*}")" ip neighbour replace "$address" lladdr "$hardware" dev eth0
  done
  ip link set "port-$1" down
}

# The machine stops without closing a connection, and its name leaves the DNS of the others.
lose() {
  disconnect "$1"
  network=$(readlink "/proc/$(</mnt/machines/$1.example.com/pid)/ns/net")
  kill -KILL $(find /proc/[0-9]*/ns/net -lname "${network/[/\\[}" 2>/dev/null | cut -d/ -f3) || true
  rm "/mnt/machines/$1.example.com/pid"
  for path in /mnt/machines/*.com/pid; do
    ssh "$(basename "${path%/*}")" "sed -i '/ $1.example.com/d' /etc/hosts"
  done
}

start_authority() {
  echo '{"pebble": {"listenAddress": "10.99.0.100:14000", "managementListenAddress": "10.99.0.100:15000",
    "certificate": "fullchain.pem", "privateKey": "privkey.pem", "httpPort": 80}}' >pebble.json
  PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 pebble -config pebble.json >pebble.log 2>&1 &
  until curl --fail --silent https://10.99.0.100:15000/roots/0 >>public-ca.pem; do sleep 0.2; done
  install -m 644 public-ca.pem /mnt/public-ca.pem
  export RINGSET_ACME_SERVER=https://10.99.0.100:14000/dir
  for home in /mnt/machines/*.com; do
    printf '[Service]\nEnvironment=NODE_EXTRA_CA_CERTS=/mnt/public-ca.pem\n' | ssh "${home##*/}" \
      'd=/etc/systemd/system/ringset-certificate.service.d; mkdir $d; cat >$d/override.conf'
  done
}

# present HOST FILE: nginx gets this certificate, as if time had passed.
present() { ssh "$1" 'cat >/var/lib/ringset-proxy/public.pem; systemctl reload ringset-proxy' <"$2"; }
issued() {
  curl --silent --verbose --connect-to "::$1:" https://chat.example.com/v1/sign-in 2>&1 | grep 'issuer:.*Pebble'
}
renew() {
  present "$1" due.pem
  while issued "$1"; do sleep 0.2; done
  ssh "$1" systemctl start ringset-certificate
  until issued "$1"; do sleep 0.2; done
}

# start_traffic [ENTRY]
start_traffic() {
  (cd /mnt/ringset && exec node test/support/machines/traffic.ts \
    /mnt/operator/{deploy,history.jsonl} "$@") >traffic.txt &
  traffic=$!
  until grep -qs running traffic.txt; do kill -0 $traffic; sleep 1; done
  mkdir sent
  (
    set +x
    for ((i = 1; ; i++)); do
      [[ -e enough ]] && break
      head -c $((i % 5 == 1 ? 9000000 : 50000)) /dev/urandom >"sent/$i"
      started=$SECONDS
      if ringset send --as ann --to ann --file "sent/$i" >upload.txt 2>&1; then
        echo "$i $(grep -oP '#\K\d+' upload.txt)" >>files.txt
        # Otherwise a busy machine, on which the test takes longer, also gets more files to check.
        sleep $((2 * (SECONDS - started)))
      else
        echo "$SECONDS s: $(grep -A 1 error upload.txt | tr '\n' ' ')" >>refused-files.txt
      fi
      sleep 12
    done
  ) &
  uploads=$!
  until [[ -s files.txt ]]; do sleep 1; done
}

# check_files LIST: each acknowledged file has its bytes.
check_files() (
  set +x
  rm -rf saved
  list=$(<"$1")
  while read -r name msgid; do
    ringset chat download "$msgid" --as ann --with ann -o saved >/dev/null
    cmp "sent/$name" "saved/$name"
  done <<<"$list"
  echo "$(wc -l <<<"$list") files are intact"
)

check_traffic() {
  echo '== Check'
  touch enough refused-files.txt
  kill $traffic
  wait $uploads
  wait $traffic || { cat traffic.txt; exit 1; }
  cat traffic.txt refused-files.txt
  ringset chaos check history.jsonl | tee check.txt
  check_files files.txt
}
