import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { isLongRun } from '../support/sample.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(300_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

/** All machines have the same /mnt. */
const addFiles = `
sed -i 's#^  folder: /mnt/files#&\\n  reserveBytes: 0#' deploy/cluster.yaml
mkdir deploy/secrets
echo 'key of the store' >deploy/secrets/s3-key
`

/**
 * The shell blocks of the page in order. Its YAML block replaces the line `signIn`. ACME and
 * SeaweedFS are slow to start, so only test/long/production.test.ts uses them.
 */
function scriptOf(page: string): string {
  const steps = [...page.matchAll(/^```(sh|yaml)\n([\s\S]*?)^```$/gm)]
  const edit = (yaml: string) =>
    `cp -r deploy stale\ncat >edit.yaml <<'END'\n${yaml}END\nsed -i -e '/^  signIn:/{r edit.yaml' -e 'd}' deploy/cluster.yaml${addFiles}`
  const script = steps
    .map(([, language, text]) => (language === 'sh' ? text : edit(text!)))
    .join('')
  const options = '--certificate fullchain.pem --key privkey.pem --files-folder /mnt/files'
  return `mkdir -m 777 /mnt/files\n${script.replace(/--acme \S+ --seaweedfs/, options)}`
}

/** Force the drain, because high CPU usage during a test could block it. */
const drain = `
ringset deploy init --hosts a.example.com,b.example.com,c.example.com --cores 2 \\
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install
export RINGSET_DATA=deploy
marks() { ssh c.example.com 'grep -c "7080 backup; # node m3" /run/ringset-proxy/nginx.conf || true'; }
uses_c() {
  count() { ssh c.example.com curl -s http://127.0.0.1:7041/metrics | grep ^ringset_entry_requests_total; }
  before=$(count)
  for i in 1 2 3 4 5 6; do curl -fs --connect-to ::c.example.com: https://chat.example.com/v1/sign-in; done
  # The monitoring port keeps its metrics for this time.
  sleep 0.1
  [[ $(count) != "$before" ]]
}
ringset node zone drain machine-3 --force
while uses_c; do :; done
[[ $(marks) == 1 ]]
curl -fsk -H "Authorization: Bearer $(ringset user token ann)" https://c.example.com:7080/v1/gateways | grep '"isDrained":true'
ringset node zone undrain machine-3
until [[ $(marks) == 0 ]] && uses_c; do :; done
`

/** The queries of the dashboard for the metrics of node_exporter, and for the databases. */
const hostQueries = [
  ...readText('cluster-configs/monitoring/dashboard.json').matchAll(
    /"expr": (".*(?:\(node_|table_bytes).*"),$/gm
  )
].map(([, text]) =>
  (JSON.parse(text!) as string)
    .replaceAll('$cluster', 'production')
    .replaceAll('$__rate_interval', '1m')
)

/** Prometheus runs on a machine, with the installed files. Only the interval is shorter. */
const monitoring = () => `
ssh a.example.com 'sed -i s/15s/1s/ /etc/ringset/monitoring/prometheus.yml
  setpriv --reuid nobody --regid nogroup --groups ringset-monitoring ${programPath('Prometheus')} \\
    --config.file=/etc/ringset/monitoring/prometheus.yml --storage.tsdb.path=/tmp/tsdb \\
    --web.listen-address=:9090 </dev/null >/var/log/prometheus.service 2>&1 & echo $! >/tmp/prometheus.pid'
has() {
  until curl -fs http://a.example.com:9090/api/v1/query --data-urlencode "query=count($2) == $1" |
    grep '"value"'; do sleep 0.2; done
}
has 3 'up{job="ringset"} == 1'
has 3 'up{job="ringset-hosts"} == 1'
has 3 'ringset_monitored_nodes{cluster="production",node=~"m.",exported_node=""} == 3'
${hostQueries.map(query => `has 3 '${query}'`).join('\n')}
ssh a.example.com 'kill $(cat /tmp/prometheus.pid)'
${programPath('promtool')} check config deploy/monitoring/prometheus.yml
scrape() { curl -sk -o /dev/null -w '%{http_code} ' "https://b.example.com:7050$1" "\${@:2}" || true; }
client='--cert deploy/monitoring/client.pem'
echo "scrapes: $(scrape /nodes/m2 $client; scrape /nodes/m2; scrape /host --cert deploy/credential; scrape /drained $client)"
curl -s --max-time 5 http://b.example.com:7051/metrics && exit 1
`

const afterwards = `
curl --fail --silent https://chat.example.com/v1/sign-in
curl --fail --silent https://chat.example.com/ | grep -i '<title>'
mqtt() { "mosquitto_$1" -h chat.example.com -p 8883 --cafile public-ca.pem -u "$2" -P "$(ringset user token "$2")" -q 1 "\${@:3}"; }
mqtt sub bob -i lamp -c -t 'inbox/#' -E
mqtt pub cleo -t users/bob/messages -m 'through nginx'
mqtt sub bob -i lamp -c -t 'inbox/#' -v -C 1 -W 20
ssh a.example.com ringset doctor --json >doctor.json || true
node -p "'failed: ' + require('./doctor.json').findings.filter(f => f.level === 'fail').map(f => f.check)"
(ringset doctor --verbose || true) | grep files
head -c 20000000 /dev/urandom >large
ringset send --as ann --to ann --file large
ringset chat download 1 --as ann --with ann -o saved
cmp large saved/large
echo '== Failures that only users would notice'
fails() { ringset "\${@:2}" --json >failed.json && exit 1; grep -o "$1" failed.json; }
ssh a.example.com systemctl stop ringset-proxy
fails 'Some users cannot connect' status
proxy_alert() { ssh b.example.com curl -s http://127.0.0.1:7041/metrics | grep 'code="ProxyDown",severity="critical",subject="m1"'; }
until proxy_alert; do sleep 1; done
ssh a.example.com systemctl start ringset-proxy
while proxy_alert; do sleep 1; done
ssh a.example.com 'chmod 0 /var/lib/ringset/repository
  systemctl start ringset-backup; chmod 700 /var/lib/ringset/repository'
fails 'the last backup failed' status
ssh a.example.com 'ringset backup run >/dev/null && ringset backup list && ringset status'
stored=$(find /mnt/files -size +10M)
mv "$stored" away
fails 'is missing 1 of 1 sampled files' doctor
mv away "$stored"
ssh b.example.com 'setpriv --reuid ringset --regid ringset --clear-groups cat /etc/ringset/secrets/s3-key'
ssh a.example.com 'setpriv --reuid ringset --regid ringset --clear-groups find /etc/ringset /var/lib/ringset \\( -name authority.pem -o -name sources.json \\) -readable || true'
echo '== A stale folder changes nothing, and is rebuilt'
ringset deploy install stale 2>refused.txt && exit 1
grep 'stale is older than the deployment' refused.txt
ringset deploy pull stale --machine b.example.com
diff -r -x clients -x changed-at.json -x recovery.age deploy stale
ssh a.example.com 'setpriv --reuid ringset-proxy --regid ringset-proxy --clear-groups cat /etc/ringset/secrets/secret || echo no secret'
ssh a.example.com 'sed /listenHost/d /etc/ringset/cluster.yaml >/tmp/c.yaml; ringset node run m1 -c /tmp/c.yaml --data /tmp/d --secrets /etc/ringset/secrets 2>&1 || true'
ssh c.example.com 'echo ${'0'.repeat(64)} >/etc/ringset/secrets/secret'
until (ringset doctor --json || true) | grep -o 'secret differs between nodes[^"]*'; do :; done
ssh c.example.com /mnt/operator/deploy/machines/c.example.com/install.sh
until ringset doctor >/dev/null; do :; done
ip link set port-b down
sed /10.99.0.2.chat/d /mnt/hosts >hosts && cat hosts >/mnt/hosts
ip neighbour replace 10.99.0.2 lladdr 02:00:00:00:00:02 dev switch
ringset send --as ann --to bob "without b"
`

it(
  '"Three machines in ten minutes" works as it is written, and a machine may fail',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-machines-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const script = scriptOf(readText('docs/operate/three-machines.md')) + monitoring() + afterwards
    const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
    expect(code, transcript).toBe(0)
    expect(stdout).toMatch(
      /#1 in p2p\/ann\/bob.*hello.*"method":"password".*#invitation=.*"method":"oidc"/s
    )
    expect(stdout).toContain('inbox/users/cleo/messages through nginx')
    expect(hostQueries).toHaveLength(9)
    expect(stdout).toMatch(/^scrapes: 200 400 400 404 $/m)
    expect(stdout).toMatch(/^failed: $/m)
    expect(stdout).toMatch(/ok +files +uploaded.*key of the store/s)
    expect(stdout).not.toMatch(/authority.pem|sources.json/)
    expect(stdout).toContain('no secret')
    expect(stdout).toMatch(/a\.example\.com\s+resolves\s+to\s+127\.0\.1\.1/)
    expect(stdout).toMatch(/secret differs between nodes: \w+ on m1, m2; \w+ on m3/)
    expect(stdout).toContain('#2 in p2p/ann/bob')
  },
  timeout
)

it.runIf(isLongRun)(
  'the proxies of a deployment follow a drain',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-machines-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const { code, transcript } = await runOnMachines(folder, drain, runSeconds)
    expect(code, transcript).toBe(0)
  },
  timeout
)
