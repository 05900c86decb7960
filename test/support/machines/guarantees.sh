# Breaks each deployment guarantee in three sites, and follows the remedy of `doctor`.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --public-url https://chat.example.com --seaweedfs --sets 1 \
  --certificate fullchain.pem --key privkey.pem \
  --site frankfurt=10.99.0.1 --site paris=10.99.0.2 --site warsaw=10.99.0.3 | tee init.txt
grep 'files survive the loss of any one site' init.txt
ringset deploy install
healthy | grep -E '^s1 .* frankfurt'
head -c 100000 /dev/urandom >file
upload() { ringset send --as ann --to ann --file file; }
for _ in 1 2 3 4; do upload; done

# found LEVEL CHECK WORDS [REMEDY]: whether `doctor` has this finding.
found() {
  ringset doctor --json >doctor.json || true
  node -e 'const [, level, check, words, remedy = ""] = process.argv
    const own = require("./doctor.json").findings.filter(one => one.check === check)
    console.log(own)
    process.exitCode = +!own.some(one => one.level === level && one.text.includes(words) && one.remedy.includes(remedy))' "$@"
}
metric() { ssh a.example.com curl --silent 127.0.0.1:7041/metrics | grep "^ringset_promise_broken.*\"$1\"} $2"; }
store() { ssh "$1.example.com" systemctl "$2" ringset-store-{master,volume,filer}; }
edit() { cp deploy/cluster.yaml good.yaml; sed -i "$1" deploy/cluster.yaml; }
undo() { cp good.yaml deploy/cluster.yaml; }

echo '== Files'
found ok file-copies 'any one site'
store c stop
found fail file-copies 'SeaweedFS on 10.99.0.3 is not responding' 'ringset deploy install'
metric file-copies 1
refused 'SeaweedFS on 10.99.0.3' ringset status
store b stop
found fail file-copies 'SeaweedFS on 10.99.0.2 is not responding'
refused 'too few file store machines' timeout 20 ringset send --as ann --to ann --file file
ringset deploy install
found ok file-copies 'any one site'
for name in a b; do ssh $name.example.com 'ls /var/lib/ringset-store/*.dat' && break; done
store $name stop
ssh $name.example.com 'cd /var/lib/ringset-store; rm *.dat *.idx *.vif'
store $name start
until found fail file-copies 'only one copy' 'ringset deploy install'; do sleep 1; done
ringset deploy install
found ok file-copies 'any one site'

echo '== Configuration'
tenants='s/^cluster:/&\n  tenants: [{ id: acme, prefix: acme-, slots: 8 }]/'
edit "$tenants"
refused '`cluster.tenants` cannot change after the first start' ringset deploy install
refused 'no tenant acme' ringset config set retention.tenants '[{ tenant: acme, maxCount: 5 }]' --yes
refused 'ringset deploy domain' ringset config set entry.publicUrl https://other.example.com
undo
ssh b.example.com "cp /etc/ringset/cluster.yaml /tmp/good.yaml; sed -i '$tenants' /etc/ringset/cluster.yaml"
found fail configuration 'cannot change after the first start' 'restore the previous value of `cluster.tenants`'
refused 'the configuration file of node m2' ringset node restart
ssh b.example.com 'cat /tmp/good.yaml >/etc/ringset/cluster.yaml'
ringset config set limits.bodyBytes 16KiB
edit 's/^limits:/&\n  bodyBytes: 8192/'
refused 'ringset config unset limits.bodyBytes' ringset deploy install
undo
edit '/^backup:/,/^[^ ]/{/^backup:\|^ /d}'
refused 'afterwards no backups are scheduled' ringset deploy install
undo
edit 's/^backup:/&\n  isOffMachine: true/'
found fail configuration 'differs from the file of m1, m2, m3' 'ringset deploy install'
ringset deploy install
found fail configuration 'changes require a restart: backup.isOffMachine' 'ringset node restart'

echo '== Messages'
refused 'do not survive the loss of' ringset set replica remove --yes s1 3
ringset set replica remove --yes s1 3 --accept-risk
found fail message-copies 'set s1 would have no majority' 'ringset deploy machine rebalance'
ringset deploy machine rebalance --yes
found ok message-copies 'any one site'
found ok configuration 'matches the files'

echo '== Backups'
found warn backups 'no backup yet'
ringset backup run
found ok backups 'off the machines'
ringset backup list | grep 'yes *10.99.0.1'
ringset backup verify latest
ssh a.example.com 'rm /var/lib/ringset/repository/backups/*/0.0'
found fail backups 'no recent backup can be restored' 'ringset backup run'
refused 'is missing' ringset backup check
ringset backup run
ringset doctor | tee green.txt
grep ' 0 failed' green.txt

echo '== A lost machine'
ssh c.example.com systemctl stop ringset
until found fail message-copies 'would have no majority' 'start the nodes on 10.99.0.3'; do sleep 1; done
