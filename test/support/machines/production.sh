# The life of a production cluster under traffic, for world.sh with the spare machines d, x, y and
# z. The steps are those of docs/operate/three-machines.md and machines.md. restore.sh is from backup.md.
PS4='+ $SECONDS s: '
install_all() {
  for host in $(ls "$1/machines"); do
    [[ $host == "${lost-}" ]] && continue
    tar -c -C "$1/machines/$host" . |
      ssh "$host" 'd=$(mktemp -d) && tar -x -C $d && sudo $d/install.sh && rm -r $d'
  done
}
healthy() { until ringset status >status.txt; do sleep 1; done; cat status.txt; }
# Points chat.example.com at these machines.
publish() {
  { grep -v chat.example.com /mnt/hosts; printf '10.99.0.%s chat.example.com\n' "$@"; } >hosts
  cat hosts >/mnt/hosts
}

echo '== Deploy'
ringset deploy init --hosts a.example.com,b.example.com,c.example.com \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
install_all deploy
export RINGSET_DATA=deploy RINGSET_CONNECT=a.example.com:7011,b.example.com:7011,c.example.com:7011
healthy
ringset profile set bob --name Bob
ringset send --as ann --to bob 'before the loss'
(cd /mnt/ringset && exec node --import tsx test/support/machines/traffic.ts \
  /mnt/operator/{deploy,history.jsonl}) >traffic.txt &
traffic=$!
until grep -qs running traffic.txt; do kill -0 $traffic; sleep 1; done

echo '== Lose c'
lost=c.example.com
ip link set port-c down
network=$(readlink "/proc/$(</mnt/machines/$lost/pid)/ns/net")
kill -KILL $(find /proc/[0-9]*/ns/net -lname "${network/[/\\[}" 2>/dev/null | cut -d/ -f3)
ringset doctor || true
publish 1 2

echo '== Replace it with d'
sed -n '/- id: m3/,$p' deploy/cluster.yaml |
  sed -E 's/\b(m|e|t|l|api|machine-)3\b/\14/g; s/replica: 3/replica: 4, join: true/; s/"c\./"d./' >m4.yaml
cat m4.yaml >>deploy/cluster.yaml
sed -i 's/"10.99.0.3"/&, "10.99.0.4"/' deploy/cluster.yaml
ringset deploy update
install_all deploy
publish 1 2 4
until ringset arbiter add --node m4; do sleep 1; done
for set in s1 s2 s3; do ringset router add $set --node m4; done
until ringset arbiter promote 4; do sleep 1; done
for set in s1 s2 s3; do until ringset router promote $set 4; do sleep 1; done; done
ringset arbiter remove 3
for set in s1 s2 s3; do ringset router remove $set 3; done
sed -i '/- id: m3/,/- id: m4/{/- id: m4/!d}; s/, join: true//; s/"10.99.0.3", //' deploy/cluster.yaml
ringset deploy update
install_all deploy
export RINGSET_CONNECT=a.example.com:7011,b.example.com:7011,d.example.com:7011
healthy

echo '== Back up'
ringset backup create backups/monday
ringset backup verify backups/monday
ringset send --as ann --to bob 'after the backup'

echo '== Restore on x, y and z'
echo '10.99.0.5 spare.example.com' >>/mnt/hosts
source restore.sh
install_all spare
(
  export RINGSET_DATA=spare RINGSET_CONNECT=x.example.com:7011
  export NODE_EXTRA_CA_CERTS=spare/public/trial-ca.pem
  healthy
  ringset takeover --from backups/monday --yes
  ringset send --as ann --to bob 'on the spare machines'
  ringset history --as bob --with ann | tee restored.txt
)

echo '== Upgrade'
ringset roll
healthy
ringset history --as bob --with ann | tee production.txt

echo '== Check'
kill $traffic
wait $traffic || { cat traffic.txt; exit 1; }
cat traffic.txt
ringset check history.jsonl
