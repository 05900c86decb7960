# A deployment of the previous release is upgraded, rolled back and upgraded again, under traffic.
# `archives` has the unpacked archives `previous` and `next`.
source /mnt/ringset/test/support/machines/helpers.sh
export RINGSET_DATA=deploy
ringset() { archives/next/ringset "$@"; }
fact() { ringset status --json | node -p "const status = JSON.parse(fs.readFileSync(0)); $1"; }
upgraded() { fact "status.nodes.filter(node => node.knownLevel > $level).length"; }
backups() { ringset backup list --json | node -p 'JSON.parse(fs.readFileSync(0)).backups.length'; }

mkdir -m 777 /mnt/files
archives/previous/ringset deploy init --hosts a.example.com,b.example.com,c.example.com \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem --files-folder /mnt/files
archives/previous/ringset deploy install
healthy
level=$(fact status.level)
ringset profile set ann --name Ann
start_traffic

echo '== The plan changes nothing'
program=$(ssh a.example.com readlink /usr/local/bin/ringset)
archives/next/ringset roll --dry-run | tee plan.txt
grep 'the program: ' plan.txt
grep "the feature level rises from $level to .* after a backup" plan.txt
[[ $(ssh a.example.com readlink /usr/local/bin/ringset) == "$program" ]]

echo '== One machine goes first'
archives/next/ringset roll --machines b.example.com --rate 5
[[ $(upgraded) == 1 && $(ssh a.example.com readlink /usr/local/bin/ringset) == "$program" ]]
refused 'first upgrade and start m1, m3' archives/next/ringset roll --finalize

echo '== All machines, and back'
archives/next/ringset roll --hold --rate 5
[[ $(upgraded) == 3 && $(fact status.level) == "$level" ]]
archives/previous/ringset roll --downgrade --rate 5
[[ $(upgraded) == 0 ]]

echo '== The upgrade becomes final after a backup'
before=$(backups)
archives/next/ringset roll --rate 5 | grep "feature level raised from $level"
(($(backups) > before))
check_traffic
