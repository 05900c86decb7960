# The life of a production cluster under traffic, for world.sh with the spare machines d, x, y and z.
source /mnt/ringset/test/support/machines/helpers.sh

echo '== One server'
publish 1
start_authority
guide one-server 'deploy init' | tee installed.txt
grep 'https://chat.example.com/#invitation=' installed.txt
guide one-server 'ringset status'
issued a.example.com
[[ $(curl --silent -o /dev/null -w '%{redirect_url}' 'http://chat.example.com/a?b') == 'https://chat.example.com/a?b' ]]
ssh a.example.com 'curl --fail --silent --cacert /mnt/public-ca.pem --resolve chat.example.com:443:[::1] https://chat.example.com/v1/sign-in'

echo '== An expired certificate'
present a.example.com expired.pem
until refused 'public certificate at node m1 has expired' ringset status; do sleep 2; done
ssh a.example.com systemctl start ringset-certificate
healthy

echo '== Renew and upgrade'
ringset api update-profile uid=bob name=Bob
ringset send --as ann --to bob 'before the loss'
start_traffic
renew a.example.com
guide one-server 'ringset node restart' 2>&1 | tee rolled.txt
grep 'users will wait about' rolled.txt

echo '== Grow'
guide machines 'deploy machine add b'
publish 1 2 3
healthy
renew c.example.com
[[ -z $(ssh a.example.com 'find /var/lib/ringset/files -mindepth 2') ]]

echo '== Lose c'
publish 1 2
lose c
ssh b.example.com systemctl try-restart ringset-proxy
until issued b.example.com; do sleep 0.2; done
RINGSET_CONNECT=a.example.com:7011 check_files files.txt

echo '== Replace it, with an interruption'
ringset deploy machine replace c.example.com d.example.com --yes &
until grep -s '"done": [1-9]' deploy/change.json; do kill -0 $!; sleep 0.2; done 2>/dev/null
kill -KILL $!
wait $! || true
refused 'another change is unfinished' ringset deploy machine remove b.example.com --yes
guide machines 'deploy machine replace'
publish 4 1 2
healthy

echo '== Back up'
cp files.txt backed-up.txt
ssh a.example.com 'test -e /etc/systemd/system/ringset-backup.timer && systemctl start ringset-backup'
ssh a.example.com 'cp -r /var/lib/ringset/repository /mnt/backups'
ringset send --as ann --to bob 'after the backup'
ringset chat history --as bob --with ann | tee production.txt
check_traffic

echo '== Restore on x, y and z'
for name in a b d; do lose $name; done
printf '10.99.0.%s spare.example.com\n' 7 6 5 >>/mnt/hosts
guide backup 'deploy init spare'
export RINGSET_DATA=spare
ringset send --as ann --to bob 'on the spare machines'
ringset chat history --as bob --with ann | tee restored.txt
check_files backed-up.txt
