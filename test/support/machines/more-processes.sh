# A server with one process gets a set in new processes, and gives up its first set, under traffic.
source /mnt/ringset/test/support/machines/helpers.sh
publish 1
ringset deploy init --hosts a.example.com --public-url https://chat.example.com \
  --certificate fullchain.pem --key privkey.pem --cores 4096 --processes machine
sed -i 's/slotCount: .*/slotCount: 64/' deploy/cluster.yaml
ringset deploy install 2>&1 | tee install.txt
tr -s ' \n' ' ' <install.txt | grep 'was planned for 4096'
healthy
# All gateways of the first set will be gone.
start_traffic https://chat.example.com

ringset set add --processes gateway
healthy | grep m1-s2-gateway
(ringset doctor --verbose || true) | tee doctor.txt
grep -E '^ok +configuration' doctor.txt
refused 'already has the layout' ringset set add s2 --processes machine
ringset backup run
ringset set remove --yes s1
healthy
[[ $(grep -cw s1 deploy/cluster.yaml) == 0 ]]
ringset backup check
ringset set add --dry-run | grep 'install set s3'
check_traffic
