# A filer of SeaweedFS that does not receive the changes of the others is repaired.
source /mnt/ringset/test/support/machines/helpers.sh
export RINGSET_DATA=deploy
ringset deploy init --hosts a.example.com,b.example.com,c.example.com --seaweedfs \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install

check() { ssh "$1.example.com" sh /etc/ringset/store/filer.sh check; }
await_filer() { until ssh b.example.com ss -Hltn sport = :7064 | grep .; do sleep 0.2; done; }
# In a group of its own, a filer knows no other one until its next start.
isolate() {
  ssh b.example.com 'echo filerGroup=alone >>/etc/ringset/store/filer.options
    systemctl try-restart ringset-store-filer'
  await_filer
  ssh b.example.com 'sed -i /filerGroup/d /etc/ringset/store/filer.options'
  check b | grep a.example.com:7063
}

echo '== By an installation'
isolate
ringset deploy install 2>&1 | tee installed.txt
grep 'restarting the filer of SeaweedFS on b.example.com' installed.txt
[[ -z $(check a; check b; check c) ]]

echo '== By the machine itself'
head -c 50000 /dev/urandom >file
# This probe makes b store its positions.
sleep 61
check b
isolate
publish 1
id=$(ringset send --as ann --to ann --file file --json |
  node -p 'JSON.parse(fs.readFileSync(0, "utf8")).files[0].id')
b_has_file() {
  ssh b.example.com "cd /etc/ringset/store &&
    curl -fsI --cacert ca.pem --cert own.pem https://127.0.0.1:7063/buckets/ringset-files/$id"
}
b_has_file && exit 1
until b_has_file; do sleep 2; done
echo '== Check'
ssh b.example.com 'grep "restarting the filer" /var/log/ringset-store-filer.service' | tee restarts.txt
