# Three sites as in docs/operate/sites.md, for world.sh with the spare machines d and e. At each
# round trip of the file `round-trips`, users write for a time, and then Frankfurt is cut off.
# Each other site must then serve an old file, and accept a new one.
source /mnt/ringset/test/support/machines/helpers.sh
read -ra round_trips <round-trips

mkfifo distance
exec {distance}<>distance
python3 /mnt/ringset/test/support/machines/distance.py <&$distance >distance.txt \
  10.99.0.{1,4}=frankfurt 10.99.0.{2,5}=paris 10.99.0.3=warsaw &
until grep -qs ready distance.txt; do kill -0 $!; sleep 0.1; done
echo "${round_trips[0]}" >distance

echo '== Deploy'
ringset deploy init --public-url https://chat.example.com --seaweedfs --sets 3 \
  --certificate fullchain.pem --key privkey.pem \
  --site frankfurt=10.99.0.1,10.99.0.4 --site paris=10.99.0.2,10.99.0.5 --site warsaw=10.99.0.3
ringset deploy install
export RINGSET_DATA=deploy
healthy
ringset doctor
head -c 1000000 /dev/urandom >file
upload() { ringset send --as ann --to ann --file file "$@"; }
old_file=$(upload --json | node -p 'JSON.parse(fs.readFileSync(0, "utf8")).files[0].id')
token=$(ringset user token ann)
# As an app does it. The CLI would first wait for the nodes that are lost.
download() {
  url=$(curl --fail --silent --show-error --max-time 20 --oauth2-bearer "$token" \
    "https://chat.example.com/v1/files/$old_file?session=p2p/ann/ann" | grep -oP '"url":"\K[^"]+') &&
    curl --fail --silent --show-error --max-time 20 "$url" | cmp - file
}
download
# in_each_site COMMAND: repeats it until it succeeds, and records the time.
in_each_site() {
  for number in 2 3; do
    publish $number
    until RINGSET_CONNECT=10.99.0.$number:7011 "$1"; do sleep 1; done
  done
  mark "$1"
}

# Prints the leader and the term of each set, then those of the arbiters.
leaders() {
  ringset status --json >status.json || true
  node -p 'const { sets, arbiter } = require("./status.json");
    [...sets.map(set => set.router), arbiter].map(group => `${group.leader}:${group.term}`).join(" ")'
}
at_home() { until [[ $(leaders) =~ ^m1:[0-9]+\ m2:[0-9]+\ m3: ]]; do sleep 1; done; }
mark() { echo "{\"event\": \"$1\", \"atMs\": $(date +%s%3N), \"text\": \"${2-}\"}" >>"marks-$round_trip.jsonl"; }
# A leader that gets too little CPU time hands over, at any distance.
lags() { for name in a b c; do ssh $name.example.com 'cat /var/log/ringset*'; done | grep -c leader_lags || true; }
count() { cat s?-"$round_trip.jsonl" | grep -c "$1"; }

for round_trip in "${round_trips[@]}"; do
  echo "== $round_trip ms"
  echo "$round_trip" >distance
  at_home
  users=()
  # The DNS gives the users of each set the address of its home first.
  for turn in 's1 1 2 3' 's2 2 3 1' 's3 3 1 2'; do
    read -r set numbers <<<"$turn"
    printf '10.99.0.%s chat.example.com\n' $numbers >"hosts-$set"
    unshare --mount sh -c "mount --bind hosts-$set /etc/hosts && cd /mnt/ringset &&
      exec node test/support/machines/site-users.ts /mnt/operator/deploy $round_trip $set" \
      >"$set-$round_trip.jsonl" &
    users+=($!)
  done
  for set in s1 s2 s3; do
    until grep -qs acknowledged "$set-$round_trip.jsonl"; do kill -0 "${users[@]}"; sleep 1; done
  done
  # The start of the users may have starved a leader.
  at_home
  lags_before=$(lags)
  mark steady "$(leaders)"
  sleep 20
  mark measured "$(leaders)"
  mark lags $(($(lags) - lags_before))
  mark load "$(cut -d ' ' -f 1 /proc/loadavg)"

  echo "$round_trip frankfurt" >distance
  for name in a d; do ip link set "port-$name" down; done
  mark lost
  lost_at=$SECONDS
  in_each_site download
  in_each_site upload
  publish 1 2 3
  while ((SECONDS - lost_at <= 25)); do sleep 1; done

  echo "$round_trip" >distance
  for name in a d; do ip link set "port-$name" up; done
  mark repaired
  at_home
  mark home
  healthy
  # All stop writing before any stops reading.
  kill -USR2 "${users[@]}"
  until (($(count stopped) == 3 && $(count delivered) >= $(count acknowledged))); do sleep 1; done
  kill "${users[@]}"
done
