# The life of a deployment on Debian roots without Node. The operator is the user `admin` of
# a.example.com, and reaches the other machines with OpenSSH. Users are outside.
# production.sh and upgrade.sh take the same steps under traffic.
source /mnt/ringset/test/support/machines/helpers.sh
admin() {
  ssh a.example.com "runuser -l admin -c 'export RINGSET_ACME_SERVER=$RINGSET_ACME_SERVER \
    NODE_EXTRA_CA_CERTS=/mnt/public-ca.pem GZIP=-1; $*'"
}
# operate PAGE WORDS: runs a block of a guide as the operator.
operate() { block "$@"; admin 'bash -e' <block.sh; }
healthy() { until admin ringset status >status.txt; do sleep 1; done; cat status.txt; }
everywhere() { for name in a b c; do ssh $name.example.com "$1"; done; }
state() { everywhere 'cat /etc/ringset/secrets/secret /etc/ringset/cluster.yaml /etc/ringset/units | cksum'; }

echo '== Prepare the machines'
publish 1
start_authority
everywhere '! command -v node && ! command -v nginx'
# The other machines get it from the installation.
ssh a.example.com apt-get -qq install libatomic1
everywhere 'useradd -m -s /bin/bash admin
  echo "admin ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/admin
  printf "10.99.0.%s talk.example.com\n" 1 2 3 >>/etc/hosts'
ssh a.example.com "sed -i /chat.example.com/d /etc/hosts; echo 127.0.1.1 chat.example.com >>/etc/hosts"
admin 'mkdir .ssh && ssh-keygen -q -N "" -t ed25519 -f .ssh/id_ed25519 && echo StrictHostKeyChecking=accept-new >.ssh/config'
for name in a b c; do
  admin cat .ssh/id_ed25519.pub | ssh $name.example.com 'runuser -l admin -c "mkdir -p .ssh; cat >.ssh/authorized_keys"'
  ssh $name.example.com 'cat >/mnt/public-ca.pem' <public-ca.pem
  ssh $name.example.com 'install /dev/fd/0 /usr/local/bin/weed' </mnt/bin/weed
done
archive=$(echo ringset-*.tar.gz)
admin "cat >$archive" <"$archive"

echo '== Install with three commands'
operate one-server 'deploy init' | tee installed.txt
[[ $(wc -l <block.sh) == 3 ]]
grep 'https://chat.example.com/#invitation=' installed.txt
healthy | grep -e 'no backup yet' -e 'Users are served' | wc -l | grep 2
refused 'use sudo' admin 'cd /; ringset status'
admin 'cd /; sudo ringset doctor'
admin cp -a deploy stale
admin tar -c deploy | tar -x
export RINGSET_DATA=deploy
ringset api update-profile uid=bob name=Bob
ringset send --as ann --to bob 'before the backup'
head -c 9000000 /dev/urandom >attachment
ringset send --as ann --to ann --file attachment

echo '== Grow to three'
admin ringset deploy machine add b.example.com,c.example.com --seaweedfs --yes &
until ssh a.example.com 'grep -s \"done\":.[1-9] /etc/ringset/change.json'; do kill -0 $!; sleep 0.5; done
ssh a.example.com "kill -KILL \$(cut -d ' ' -f 1 ~admin/deploy/roll.lock)"
wait $! || true
refused 'ringset deploy machine add b.example.com,c.example.com --yes' admin ringset status
refused 'a change is unfinished' admin 'cd /; sudo ringset doctor'
admin ringset deploy machine add b.example.com,c.example.com --yes
publish 1 2 3
healthy

echo '== A stale folder, a new folder, and the rebuilt one'
state >before.txt
refused 'stale is older than the deployment' admin ringset deploy install stale
refused 'stale is older than the deployment' admin ringset deploy machine add b.example.com --data stale --yes
refused 'stale is older than the deployment' admin ringset deploy uninstall --purge --data stale --yes
refused 'this folder is older' admin sudo stale/machines/*/install.sh
admin 'cp deploy/recovery-key.txt .; rm -r deploy; ringset deploy init --hosts chat.example.com --acme you@example.com'
refused 'belongs to a different deployment' admin ringset deploy install
refused 'would replace the CA' admin ringset deploy pull
admin ringset deploy pull --accept "$(grep -oP '^copy \K\w+' refusal.txt)"
admin ringset deploy install 2>&1 | tee again.txt
grep -x ' *none' again.txt
state | diff before.txt -

echo '== Change the domain'
printf '10.99.0.%s talk.example.com\n' 1 2 3 >>/mnt/hosts
admin ringset deploy domain talk.example.com --dry-run | grep Passkeys
admin ringset deploy domain talk.example.com --yes
curl --fail --silent https://talk.example.com/v1/sign-in
healthy | grep 'web https://talk.example.com'

echo '== Upgrade'
version=$(ringset --version)
admin 'bash -e' <<END
cp -a ${archive%.tar.gz} next
sed -i 's/"$version\\b/"99.0.0/g' next/archive.json next/dist/bin/*.cjs
END
admin next/ringset upgrade --rate 5 | tee rolled.txt
[[ $(grep -c "$version → 99.0.0" rolled.txt) == 3 ]]
refused 'has the newer version' admin "${archive%.tar.gz}/ringset deploy install"

echo '== Restore'
ssh b.example.com systemctl start ringset-backup
# The service does nothing if its timer has just made a backup, as it does from 03:00 to 03:30.
admin ringset backup run
ringset send --as ann --to bob 'after the backup'
admin ringset restore latest --recovery-key recovery-key.txt --yes
ringset chat history --as bob --with ann | tee restored.txt
ringset chat download 1 --as ann --with ann -o saved
cmp attachment saved/attachment
healthy
admin ringset doctor

echo '== Uninstall'
admin ringset deploy uninstall --yes
everywhere '! { ls -d /opt/ringset /usr/local/bin/ringset; find /etc/systemd -name "ringset*" ! -type d; } 2>/dev/null | grep . &&
  ! ss -Hltnp | grep -v sshd && test -d /var/lib/ringset/nodes'
admin next/ringset deploy install
ringset chat history --as bob --with ann | diff restored.txt -
admin ringset deploy uninstall --purge --yes
everywhere '! ls -d /etc/ringset /var/lib/ringset* 2>/dev/null | grep .'
