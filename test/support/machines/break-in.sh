# Three machines with SeaweedFS are restored with new keys, and again after the loss of two of them.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --hosts 10.99.0.1,10.99.0.2,10.99.0.3 --sets 1 --seaweedfs \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install
head -c 50000 /dev/urandom >attachment
ringset send --as ann --to ann --file attachment
ringset backup run
ringset send --as ann --to ann 'after the backup'

ringset restore latest --break-in --yes
ringset chat download 1 --as ann --with ann -o first
cmp attachment first/attachment

lose b
restore='ringset restore latest --hosts 10.99.0.1,10.99.0.4,10.99.0.5 --yes'
refused 'still running on 10.99.0.3' $restore
lose c
publish 1 4 5
$restore --again &
until grep -qs staged deploy/restore.json; do kill -0 $!; sleep 0.1; done 2>/dev/null
kill -KILL $!
wait $! || true
$restore

echo '== Check'
ringset chat download 1 --as ann --with ann -o saved
cmp attachment saved/attachment
ringset send --as ann --to ann --file attachment
ringset chat history --as ann --with ann | tee restored.txt
healthy
