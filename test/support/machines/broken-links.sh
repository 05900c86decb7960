# Three machines in the default layout, for world.sh. Users and HTTP clients work through all
# proxies while nftables breaks links. Each line of the file `faults` is a name and its seconds.
source /mnt/ringset/test/support/machines/helpers.sh

ringset deploy init --hosts 10.99.0.1,10.99.0.2,10.99.0.3 --cores 2 --sets 2 \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install
export RINGSET_DATA=deploy
healthy
token=$(ringset user token ann)

record() { echo "{\"event\": \"$1\", \"atMs\": $(date +%s%3N), \"text\": \"$2\"}" >>marks.jsonl; }
# drop FROM TO [CONDITION]: the receiver drops the packets, so the sender gets no error.
drop() {
  ssh "10.99.0.$2" nft -f - <<<"table inet fault { chain input {
    type filter hook input priority 0; ip saddr 10.99.0.$1 ${3-} drop; }; }"
}
both() { drop "$1" "$2" "${3-}"; drop "$2" "$1" "${3-}"; }
repair() { for number in 1 2 3; do ssh 10.99.0.$number nft flush ruleset; done; }
metrics() { for number in 1 2 3; do ssh 10.99.0.$number curl -s http://127.0.0.1:7041/metrics; done; }
# Prints the HTTP status of a call through one proxy, and the code of its error.
call() {
  local body=answer-$BASHPID.json
  : >$body
  curl -s -o $body -w '%{http_code}' --max-time "$2" --connect-to "::10.99.0.$1:" \
    --oauth2-bearer "$token" -d '{}' https://chat.example.com/api/v1/list-conversations ||
    echo ", exit code $?"
  sed -n 's/.*"code":"\([A-Z_]*\)".*/ \1/p' $body
  rm $body
}

users=()
for turn in 's1 1 2 3' 's2 2 3 1'; do
  read -r set numbers <<<"$turn"
  printf '10.99.0.%s chat.example.com\n' $numbers >"hosts-$set"
  unshare --mount sh -c "mount --bind hosts-$set /etc/hosts && cd /mnt/ringset &&
    exec node test/support/machines/site-users.ts /mnt/operator/deploy links $set listen" \
    >"$set.jsonl" &
  users+=($!)
done
for set in s1 s2; do until grep -qs acknowledged $set.jsonl; do kill -0 "${users[@]}"; sleep 1; done; done
set +x
while sleep 1; do for number in 1 2 3; do record "http-$number" "$(call $number 5)"; done; done &
callers=$!

while read -r -u 3 name seconds; do
  IFS=- read -r kind one other <<<"$name"
  end=$((SECONDS + seconds))
  record began "$name"
  case $kind in
    cut) both "$one" "$other" ;;
    oneway) drop "$one" "$other" ;;
    loss) both "$one" "$other" 'numgen random mod 100 < 30' ;;
    mtu) both "$one" "$other" 'meta length > 400' ;;
    flap) while ((SECONDS < end)); do both "$one" "$other"; sleep 2; repair; sleep 2; done ;;
    # The first half of `set add` restarts the nodes, so it waits for the repair.
    setadd) both "$one" "$other"; ringset set add s3 --no-rebalance & adding=$! ;;
    setfill) both "$one" "$other"; ringset set add s3 ;;
    narrow) for number in 1 2 3; do ((number == one)) || both "$one" $number 'meta length > 1400'; done ;;
    isolate) for number in 1 2 3; do ((number == one)) || both "$one" $number; done ;;
  esac
  sleep $((end > SECONDS ? end - SECONDS : 0))
  record ended "$name"
  [[ $kind != cut && $kind != narrow ]] || ringset status || echo "$name: status failed"
  [[ $kind != isolate ]] || { echo "isolated: $(call "$one" 30)"; record refused "$name"; }
  repair
  [[ $kind != setadd ]] || wait $adding
  while metrics | grep '^ringset_link_detour{' >/dev/null; do sleep 1; done
  # A machine that is still isolated has no detour, but would fail calls during the next fault.
  [[ $kind != narrow ]] || until [[ $(call "$one" 5) == 200 ]]; do sleep 1; done
  record direct "$name"
done 3<faults

# The last messages of the last fault may still be on their way to the listeners.
sleep 5
kill $callers
kill -USR2 "${users[@]}"
count() { cat s?.jsonl | grep -c "\"$1\""; }
until (($(count stopped) == 2 && $(count delivered) >= $(count acknowledged))); do sleep 0.5; done
