# Stops all nodes, and then loses two of three machines. The operator runs only what ringset advises.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --public-url https://chat.example.com --sets 1 --files-folder /mnt/files \
  --certificate fullchain.pem --key privkey.pem --hosts 10.99.0.1,10.99.0.2,10.99.0.3
mkdir -m 777 /mnt/files
ringset deploy install
healthy
ringset send --as ann --to ann 'before the outage'

# advised WORDS: prints the last command in the remedy of the failed finding that has these words.
advised() {
  ringset doctor --json >doctor.json && return 1
  node -p 'require("./doctor.json").findings
    .find(one => one.level === "fail" && one.text.includes(process.argv[1]))
    .remedy.match(/ringset [a-z][^`;]*/g).at(-1)' "$1" 2>/dev/null
}

echo '== All nodes are down'
for name in a b c; do ssh $name.example.com systemctl stop ringset; done
ssh b.example.com 'echo "error DISK_FAILED: a test" >>/var/log/ringset.service'
refused 'ringset.service of node m2 on 10.99.0.2 is inactive; its last error: error DISK_FAILED' ringset doctor
refused 'free at 10.99.0.3:/var/lib/ringset' ringset doctor --verbose
refused 'systemctl start ringset.target' ssh a.example.com 'cd /; ringset doctor'

echo '== A local cluster must not take its place'
refused 'ringset deploy install' ringset up --detach
refused 'systemctl start ringset.target' ssh a.example.com 'cd /tmp; ringset up --detach'
refused 'belongs to the deployment' ssh a.example.com 'cd /tmp; ringset up --detach --data other'
[[ ! -e .ringset ]]
$(advised 'no node is responding')
healthy

echo '== Two machines are lost'
publish 1
lose b
lose c
until command=$(advised 'set s1: no leader'); do sleep 1; done
$command --yes | tee recovered.txt
grep '^ACKNOWLEDGED MESSAGES MAY BE LOST' recovered.txt
until command=$(advised 'would have no majority'); do sleep 1; done
refused 'machine replace 10.99.0.2,10.99.0.3 NEW1,NEW2' ringset deploy machine add x.example.com --yes
${command/NEW1,NEW2/x.example.com,y.example.com} --yes
healthy
ringset chat history --as ann --with ann | grep 'before the outage'
