# A deployment of the previous release is upgraded, rolled back and upgraded again, under traffic.
# `archives` has the unpacked archives `previous` and `next`.
source /mnt/ringset/test/support/machines/helpers.sh
export RINGSET_DATA=deploy
ringset() { archives/next/ringset "$@"; }
fact() { ringset status --json | node -p "const status = JSON.parse(fs.readFileSync(0)); $1"; }
upgraded() { fact "status.nodes.filter(node => node.knownLevel > $level).length"; }
proxy() { ssh a.example.com sha256sum /etc/ringset/proxy/nginx.conf; }
backups() { ringset backup list --json | node -p 'JSON.parse(fs.readFileSync(0)).backups.length'; }

mkdir -m 777 /mnt/files
archives/previous/ringset deploy init --hosts a.example.com,b.example.com,c.example.com \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem --files-folder /mnt/files
archives/previous/ringset deploy install
healthy
level=$(fact status.level)
version=$(fact status.clusterVersion)
previous_proxy=$(proxy)
for uid in ann bob; do archives/previous/ringset api update-profile uid=$uid name=$uid; done
head -c 50000 /dev/urandom >attachment
archives/previous/ringset send --as bob --to bob --file attachment
archives/previous/ringset backup run
previous_backup=$(ringset backup list --json | node -p 'JSON.parse(fs.readFileSync(0)).backups[0].name')
ringset send --as bob --to bob 'after the backup'

echo '== A rollback needs no quorum'
ringset upgrade --hosts a.example.com --rate 5
for name in b c; do
  ip link set "port-$name" down
  mv /mnt/machines/$name.example.com/{pid,away}
done
ringset upgrade --rollback archives/previous --force | grep 'not rolled back: m2, m3'
for name in b c; do
  mv /mnt/machines/$name.example.com/{away,pid}
  ip link set "port-$name" up
done
healthy
[[ $(upgraded) == 0 ]]
start_traffic

echo '== The plan changes nothing'
program=$(ssh a.example.com readlink /usr/local/bin/ringset)
ringset upgrade --dry-run | tee plan.txt
grep 'the program: ' plan.txt
grep "the cluster version stays $version" plan.txt
[[ $(ssh a.example.com readlink /usr/local/bin/ringset) == "$program" ]]

echo '== A restart does not upgrade'
ringset node restart --hosts a.example.com --rate 5
[[ $(upgraded) == 0 ]]

echo '== One machine goes first'
ringset upgrade --hosts b.example.com --rate 5
[[ $(upgraded) == 1 && $(ssh a.example.com readlink /usr/local/bin/ringset) == "$program" ]]
healthy | grep "cluster version $version"
refused 'first upgrade and start m1, m3' ringset upgrade --finalize

echo '== The other machines follow the first, which is not restarted again'
ringset upgrade --rate 5 | tee report.txt
grep '^2 nodes restarted' report.txt
[[ $(upgraded) == 3 && $(fact status.clusterVersion) == "$version" ]]
ringset upgrade 2>&1 | grep 'no node needs a restart'

echo '== All machines return, also one whose node is down'
ringset upgrade --rollback archives/previous --dry-run
[[ $(ssh a.example.com readlink /usr/local/bin/ringset) != "$program" ]]
ssh b.example.com systemctl stop ringset
ringset upgrade --rollback archives/previous --rate 5
healthy
[[ $(upgraded) == 0 && $(proxy) == "$previous_proxy" ]]

echo '== An interrupted rollback prevents the finalization'
ringset upgrade --rate 5
archives/previous/ringset deploy install --downgrade
refused 'would restart with version' ringset upgrade --finalize
ringset upgrade --rate 5

echo '== The upgrade becomes final after a backup'
before=$(backups)
ringset upgrade --finalize --dry-run | grep "rises from $version to .* after a backup"
ringset upgrade --finalize | grep "cluster version raised from $version"
(($(backups) > before))
refused 'cannot roll back' ringset upgrade --rollback archives/previous --dry-run
healthy
check_traffic

echo '== A backup of the previous release restores'
ringset restore "$previous_backup" --accept-unsigned --yes | tee plan.txt
grep 'The cluster version falls' plan.txt
ringset chat download 1 --as bob --with bob -o restored
cmp attachment restored/attachment
ringset chat history --as bob --with bob | tee restored.txt
grep 'after the backup' restored.txt && exit 1
healthy
