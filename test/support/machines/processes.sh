# Changes of running machines with several processes, for world.sh with the spare machines e and r.
source /mnt/ringset/test/support/machines/helpers.sh
export RINGSET_DATA=deploy
publish 1
ringset deploy init --hosts a.example.com --public-url https://chat.example.com \
  --certificate fullchain.pem --key privkey.pem --processes gateway

echo '== Installations that must fail'
cp deploy/cluster.yaml good.yaml
echo 'hook: { module: /opt/absent.mjs }' >>deploy/cluster.yaml
refused 'cannot read /opt/absent.mjs' ringset deploy install
cp good.yaml deploy/cluster.yaml
ssh a.example.com "node -e 'net.createServer(() => process.exit()).listen(7090)'" &
until ssh a.example.com ss -Hltn | grep :7090; do sleep 0.2; done
refused 'another program is using port 7090' ringset deploy install
curl --silent a.example.com:7090 || true
ringset deploy install

echo '== An expired certificate does not replace the installed one'
cp -r deploy/machines/a.example.com stale
tee stale/proxy/{certificate,key}.pem <expired.pem >/dev/null
ssh a.example.com /mnt/operator/stale/install.sh
ssh a.example.com cat /etc/ringset/proxy/certificate.pem | diff -B - fullchain.pem

echo '== Grow, add and remove'
ringset api update-profile uid=ann name=Ann
start_traffic
mkdir -m 777 /mnt/files
ringset deploy machine add b.example.com,c.example.com --files-folder /mnt/files --yes
guide machines 'deploy machine remove'
[[ -z $(ssh b.example.com ss -Hltn) ]]
healthy
check_traffic

echo '== A relay'
sed -i 's/^cluster:/&\n  relays: [{ id: sydney, host: sydney.example.com, wsPort: 443 }]/' deploy/cluster.yaml
ln -s r.example.com /mnt/machines/sydney.example.com
ringset deploy install
ringset node restart
guide relays 'deploy relay init sydney'
until ringset status --json | node -e 'process.exit(+!/sydney/.test(JSON.stringify(JSON.parse(fs.readFileSync(0)).relays)))'; do sleep 1; done
ringset status
