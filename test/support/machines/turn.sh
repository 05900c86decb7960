# The script of test/long/deployed-turn.test.ts.
source /mnt/ringset/test/support/machines/helpers.sh
public=203.0.113.1
ssh a.example.com ip address add $public/24 dev eth0
ip route add $public via 10.99.0.1

ringset deploy init --hosts a.example.com --public-url https://chat.example.com --calls \
  --certificate fullchain.pem --key privkey.pem
tar -c -C deploy/machines/a.example.com . |
  ssh a.example.com 'd=$(mktemp -d) && tar -x -C $d && sudo $d/install.sh'
secret=$(sed -n 's/^static-auth-secret=//p' deploy/machines/a.example.com/turn/turnserver.conf)
# An echo server takes the place of a private service.
ssh a.example.com turnutils_peer -L $public -p 11211 >/dev/null &

# relay NAME OPTION...: prints the share of the relayed packets that get no answer.
relay() {
  until ssh a.example.com ss -Hlun src $public:3478 | grep -q .; do sleep 0.2; done
  turnutils_uclient -W "$secret" -c -n 3 "${@:2}" $public >relay.txt
  echo "== $1: $(grep -oP 'lost packets \d+ \(\K\d+' relay.txt)% lost"
}

relay 'another device' -y
relay 'a local service' -e $public -r 11211
# After a failed send, coturn before 4.19 would end the allocation.
ssh a.example.com "setpriv --reuid ringset-turn bash -c 'echo >/dev/udp/$public/11211'"
ssh a.example.com "cp /lib/systemd/system/nftables.service /run/units; systemctl daemon-reload"
for action in start reload restart; do
  ssh a.example.com systemctl $action nftables
  while ssh a.example.com systemctl list-jobs | grep ringset-turn; do sleep 0.2; done
  ssh a.example.com nft list table inet ringset-turn
done
ssh a.example.com nft delete table inet ringset-turn
relay 'without the table' -e $public -r 11211
