# The guide for three machines with ACME and SeaweedFS. Two machines are lost in turn: the one
# that started the store, and another.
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

for turn in 'a 2 3' 'c 1 2'; do
  read -r name others <<<"$turn"
  for number in $others; do
    publish "$number"
    until upload "$name$number" 50000; do sleep 1; done
  done
  disconnect "$name"
  { head -n 1 files.txt; tail -n 2 files.txt; } >some.txt
  for number in $others; do
    publish "$number"
    RINGSET_CONNECT=10.99.0.$number:7011 check_files some.txt
  done
  until upload "without-$name" 50000; do sleep 1; done
  ip link set "port-$name" up
  healthy
  ringset deploy install
done
check_files files.txt
