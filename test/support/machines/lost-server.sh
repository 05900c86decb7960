# Server a is lost, and runbook.sh restores it on b, which has the address that the runbook uses.
source /mnt/ringset/test/support/machines/helpers.sh
on() { ssh "$1.example.com" "cd /mnt/operator/$1; export NODE_EXTRA_CA_CERTS=$NODE_EXTRA_CA_CERTS; ${*:2}"; }
resolve() { on "$1" "sed -i /chat.example.com/d /etc/hosts; echo $2 chat.example.com >>/etc/hosts"; }
texts() { on b ringset chat history --as ann --with ann | grep -o 'note-[a-z]*' | xargs; }
mkdir a b
mkdir -m 777 /mnt/backups

echo '== The original'
resolve a 10.99.0.1
tar -xzf archives/ringset-*.tar.gz -C a
on a './ringset-*/ringset deploy init --hosts chat.example.com --certificate ../fullchain.pem --key ../privkey.pem' |
  grep 'Copy the recovery key deploy/recovery-key.txt'
sed -i 's#to: /var/lib/ringset/repository#to: /mnt/backups#' a/deploy/cluster.yaml
on a './ringset-*/ringset deploy install --admin ann'
head -c 50000 /dev/urandom >attachment
on a ringset send --as ann --to ann --file ../attachment
on a ringset send --as ann --to ann note-kept
on a systemctl start ringset-backup
on a ringset send --as ann --to ann note-lost
grep -rF -e "$(<a/deploy/secret)" -e 'PRIVATE KEY' -e chat.example.com /mnt/backups && exit 1
on a grep -r AGE-SECRET-KEY /etc/ringset && exit 1
lose a

echo '== Other commands point to the restore'
refused 'ringset restore' a/ringset-*/ringset deploy machine replace 10.99.0.1 10.99.0.2 --data a/deploy
refused 'add --hosts' a/ringset-*/ringset restore latest --repository /mnt/backups --data a/deploy

echo '== The runbook'
cp archives/ringset-*.tar.gz a/deploy/recovery-key.txt b
on b ip address add 192.0.2.7/32 dev eth0
resolve b 192.0.2.7
# The nodes' user gets another uid than on the lost server.
on b useradd --system other
# `script` provides the terminal on which the operator answers the one question. It stays open,
# because the services of our systemctl would end with it.
mkfifo answers
on b "script -qefc 'sh -e ../runbook.sh && touch ../finished && read line' ../terminal.txt" <>answers &
until grep -qs 'Proceed?' terminal.txt; do kill -0 $!; sleep 0.2; done
echo y >answers
until [[ -e finished ]]; do kill -0 $!; sleep 0.2; done
[[ $(texts) == note-kept ]]
on b ringset chat download 1 --as ann --with ann -o saved
cmp attachment b/saved/attachment
cmp {a,b}/deploy/secret
cmp {a,b}/deploy/pki/authority.pem
grep -F 10.99.0.1 b/deploy/cluster.yaml && exit 1

echo '== A second run keeps the new messages'
on b ringset send --as ann --to ann note-new
refused 'add --again' on b "$(grep ' restore ' runbook.sh) --yes"
[[ $(texts) == 'note-kept note-new' ]]

echo '== A break-in, restored in place'
on b ringset backup run
on b ringset send --as ann --to ann note-intruder
on b ringset restore latest --recovery-key recovery-key.txt --break-in --again --yes
[[ $(texts) == 'note-kept note-new' ]]
on b cmp /etc/ringset/secrets/secret ../a/deploy/secret && exit 1
on b ringset status --credential ../a/deploy/credential && exit 1
on b ringset backup run
on b ringset backup verify latest
refused BACKUP_KEY_MISSING on b ringset backup verify latest --repository /mnt/backups --data ../a/deploy
on b ringset status
