# The guide for three machines with ACME and SeaweedFS. The machine that started the store is lost
# for a time. production.sh and store-member.sh lose the other two.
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
ringset deploy install
check_files files.txt
