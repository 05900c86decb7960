# The guide for three machines with ACME and SeaweedFS. The machine that started the store is lost
# for a time, and then a filer is cut off. production.sh and store-member.sh lose the other two.
source /mnt/ringset/test/support/machines/helpers.sh
start_authority
guide three-machines 'deploy init'
guide three-machines 'deploy install'
guide three-machines 'ringset status'
mkdir sent
upload() {
  head -c "$2" /dev/urandom >"sent/$1"
  ringset send --as ann --to ann --file "sent/$1" >upload.txt || return
  echo "$1 $(grep -oP '#\K\d+' upload.txt)" >>files.txt
}
upload large 20000000
upload empty 0
check_files files.txt

for number in 2 3; do
  publish $number
  until upload "through-$number" 50000; do sleep 1; done
done
disconnect a
for number in 2 3; do
  publish $number
  RINGSET_CONNECT=10.99.0.$number:7011 check_files files.txt
done
until upload without-a 50000; do sleep 1; done
ip link set port-a up
healthy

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

echo '== An installation repairs a filer that does not receive the changes of the others'
isolate
ringset deploy install 2>&1 | tee installed.txt
grep 'restarting the filer of SeaweedFS on b.example.com' installed.txt
[[ -z $(check a; check b; check c) ]]
check_files files.txt

echo '== The machine repairs it by itself'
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
