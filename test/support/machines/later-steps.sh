# Two sites get a third, and a further set, under traffic. For the spare machine d.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --public-url https://chat.example.com --seaweedfs --sets 1 \
  --certificate fullchain.pem --key privkey.pem \
  --site frankfurt=10.99.0.1,10.99.0.2 --site paris=10.99.0.3
sed -i 's/slotCount: .*/slotCount: 64/' deploy/cluster.yaml
ringset deploy install
healthy
start_traffic https://chat.example.com

echo '== A third site'
ringset deploy machine add 10.99.0.4 --site warsaw --yes
(ringset doctor --verbose || true) | tee doctor.txt
[[ $(grep -c 'survive the loss of any one site' doctor.txt) == 2 ]]
[[ -z $(ssh b.example.com ls /var/lib/ringset-store) ]]
ssh b.example.com grep -c replica_erased /var/log/ringset.service
ringset deploy machine rebalance | grep 'nothing to move'
refused 'afterwards messages survive the loss of any one machine' ringset deploy machine remove 10.99.0.4 --yes

echo '== A set'
ringset set add --dry-run | grep 'install set s2'
ringset set add
healthy | grep -E '^s2 +active +[1-9][0-9]* +paris'
check_traffic
