# Replaces the machine that started the Raft group of the SeaweedFS masters, during uploads.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --hosts a.example.com,b.example.com,c.example.com --cores 2 --sets 1 \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem --seaweedfs
ringset deploy install --admin ann
mkdir sent
upload() {
  head -c 50000 /dev/urandom >"sent/$1"
  until RINGSET_CONNECT=c.example.com:7011 ringset send --as ann --to ann --file "sent/$1" >upload.txt; do
    sleep 1
  done
  echo "$1 $(grep -oP '#\K\d+' upload.txt)" >>files.txt
}
publish 3
upload first
lose a

ringset deploy machine replace a.example.com d.example.com --yes &
until grep -s '"done": 5' deploy/change.json; do kill -0 $!; sleep 1; done 2>/dev/null
longest=0
while grep -qs '"done": 5' deploy/change.json && kill -0 $!; do
  start=$SECONDS
  upload "at-$start"
  longest=$((SECONDS - start > longest ? SECONDS - start : longest))
  sleep 4
done
wait $!

echo "== Check: the slowest upload took $longest s"
echo $longest >slowest.txt
for name in b c d; do
  ssh $name.example.com 'cd /etc/ringset/store
    curl --silent --cacert ca.pem --cert own.pem https://127.0.0.1:7061/cluster/status' |
    grep '"Leader"' | grep -v a.example.com
done
ssh b.example.com systemctl stop ringset-store-{filer,volume,master}
publish 4
upload without-b
check_files files.txt
