import { execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text as readAll } from 'node:stream/consumers'
import { checkConfigText, loadConfig } from '@ringset/control/config'
import {
  chooseProcesses,
  clusterFile,
  initDeployment,
  writeRelayFolder
} from '@ringset/operations/deploy'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { relay } from '../../src/control/config/schema/relay-schema.ts'
import { checkDrains } from '../support/machines/drained-proxy.ts'
import { programPath } from '../support/programs.ts'
import { isLongRun } from '../support/sample.ts'
import { chartSchema, chartSchemaPath } from '../tidy/chart-schema.ts'
import { readText, root } from '../tidy/files.ts'

interface Manifest {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  readonly spec?: object
}

const publicUrl = 'https://chat.example.com'
const folder = mkdtempSync(join(tmpdir(), 'ringset-deployment-'))
const machine = join(folder, 'deploy', 'machines', '10.0.0.1')
const full = join(folder, 'full')
beforeAll(async () => {
  const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3']
  await initDeployment({
    directory: join(folder, 'deploy'),
    hosts,
    publicUrl,
    name: 'c',
    sets: 3,
    processes: 'set'
  })
  await initDeployment({
    directory: full,
    hosts,
    publicUrl,
    name: 'c',
    sets: 1,
    store: { kind: 'seaweedfs' },
    acme: { email: 'a@example.com', server: 'https://acme.example.com' }
  })
  const data = join(folder, 'deploy')
  const config = loadConfig(join(data, 'cluster.yaml'))
  config.cluster.relays.push(relay.parse({ id: 'far', linkPort: 7300 }))
  await writeRelayFolder({ config, id: 'far', data, folder: join(folder, 'relay') })
})
afterAll(() => rmSync(folder, { recursive: true }))

function run(program: Parameters<typeof programPath>[0], ...words: string[]): string {
  return execFileSync(programPath(program), words, { encoding: 'utf8', stdio: 'pipe' })
}

function chartWords(values: readonly string[]): string[] {
  const all = ['image=ringset:1', `publicUrl=${publicUrl}`, ...values]
  return [join(root, 'cluster-configs', 'helm', 'ringset'), ...all.flatMap(one => ['--set', one])]
}

function chart(...values: string[]): Manifest[] {
  const text = run('Helm', 'template', 'chat', ...chartWords(values))
  return parseAllDocuments(text).flatMap(document => document.toJS() ?? [])
}

const fileOf = (manifests: readonly Manifest[], name: string): string =>
  manifests.find(({ data }) => data?.[name] !== undefined)!.data![name]!

function copyChartCertificates(proxy: string): void {
  const files = { 'ca.pem': 'ca', 'public/tls.crt': 'certificate', 'public/tls.key': 'key' }
  for (const [to, from] of Object.entries(files)) {
    cpSync(join(machine, 'proxy', `${from}.pem`), join(proxy, to))
  }
}

const variant = [
  'replicas=5',
  'config.entry.renewalMs=86400000',
  'networkPolicy.monitors[0].podSelector.matchLabels.app=prometheus',
  'proxy.serviceType=ClusterIP',
  'relays.hosts={a.example.com,b.example.com}',
  'config.cluster.relays[0].id=far',
  'config.cluster.relays[0].wsPort=443',
  'storage.className=fast'
]

it.each(
  [
    '',
    '-proxy',
    '-relay',
    '-store-filer',
    '-certificate',
    '-backup',
    '-exporter',
    '-link-watch'
  ].map(end => `ringset${end}.service`)
)('systemd finds %s valid and hardened', name => {
  const unit = join(
    name.includes('relay') ? join(folder, 'relay') : join(full, 'machines', '10.0.0.1'),
    name
  )
  const timers = /certificate|backup/.test(name) ? [unit.replace(/service$/, 'timer')] : []
  run('systemd-analyze', 'verify', '--recursive-errors=no', unit, ...timers)
  run('systemd-analyze', 'security', '--offline=true', '--threshold=20', unit)
})

it('Compose accepts the file of a machine', () => {
  const text = run('Compose', '-f', join(machine, 'compose.yaml'), 'config', '--format', 'json')
  expect(JSON.parse(text).services).toMatchObject({
    m1: { command: ['node', 'run', 'm1', '--config', '/etc/ringset/cluster.yaml'] },
    'm1-s3': { command: expect.arrayContaining(['m1-s3']), pull_policy: 'never' },
    backup: { command: expect.arrayContaining(['--every']), read_only: true },
    proxy: { network_mode: 'host' }
  })
})

it('the schema of the chart is that of the configuration', () => {
  expect(readText(chartSchemaPath), 'run `npm run docs`').toBe(chartSchema())
  expect(() => chart('config.entry.signin=oidc')).toThrow('signin')
  expect(() => chart('config.entry.signIn=odic')).toThrow('signIn')
  expect(() => chart('storage.sise=1Gi')).toThrow('sise')
  expect(() =>
    chart('config.retention.maxAgeMs=90d', 'config.limits.bodyBytes=16KiB')
  ).not.toThrow()
})

it('ringset and nginx accept their configurations in the chart', () => {
  const manifests = chart(...variant)
  const { config, problems } = checkConfigText(fileOf(manifests, 'cluster.yaml'))
  expect(problems).toEqual([])
  expect(config!.entry).toMatchObject({ publicUrl, signIn: 'accounts', renewalMs: 86_400_000 })
  expect(config!.nodes.map(({ roles }) => roles[0])).toMatchObject(
    [false, false, false, true, true].map(join => ({ role: 'arbiter', join }))
  )
  expect(config!.nodes[1]!.roles.at(-1)).toMatchObject({ relayAddress: 'b.example.com:7303' })
  const nginx = fileOf(manifests, 'nginx.conf')
  for (const { id, roles } of config!.nodes) {
    for (const role of roles.filter(role => role.role === 'transfer')) {
      const path = new URL(role.wsAddress!).pathname
      const name = `gateway_${role.id}`
      expect(nginx).toContain(`location = ${path} { proxy_pass https://${name}; }`)
      expect(nginx).toContain(
        `upstream ${name} {\n    server ${id}:${role.wsPort};\n    keepalive `
      )
      expect(nginx).toContain(`server ${id}:${role.mqttPort};`)
      expect(role.mqttAddress).toBe('mqtts://chat.example.com:8883')
    }
  }
  const proxy = join(folder, 'proxy')
  copyChartCertificates(proxy)
  const local = nginx.replaceAll(/chat-\d/g, '127.0.0.1').replaceAll('/tmp/', `${proxy}/`)
  writeFileSync(join(proxy, 'nginx.conf'), local)
  // The image has the module built in.
  const module = `load_module ${programPath('the stream module of nginx')};`
  run('nginx', '-t', '-g', module, '-e', 'stderr', '-c', join(proxy, 'nginx.conf'))
})

it('the chart offers TCP with TLS, and listens on IPv6 if the pods have it', () => {
  const manifests = chart('tcp=true', 'sets=2', 'proxy.networks={fd00::/8}')
  const { config, problems } = checkConfigText(fileOf(manifests, 'cluster.yaml'))
  expect(problems).toEqual([])
  expect(config!.nodes[2]).toMatchObject({ listenHost: '::', monitorHost: '::' })
  expect(config!.nodes[2]!.roles.at(-1)).toMatchObject({
    tcpPort: 7202,
    tcpAddress: 'tls://chat.example.com:10302'
  })
  const nginx = fileOf(manifests, 'nginx.conf')
  expect(nginx).toMatch(/listen \[::\]:10302 ssl.*\s+proxy_pass chat-2:7202;/)
  expect(nginx).toContain('listen [::]:8443')
  expect(JSON.stringify(manifests)).toContain('{"name":"tls-s2-t3","port":10302}')
})

it('the proxy tells an EventSource to come again while no server is reachable', async () => {
  const [port, closed] = await freePorts(2)
  const proxy = join(folder, 'lonely-proxy')
  cpSync(join(machine, 'proxy'), proxy, { recursive: true })
  const config = readFileSync(join(proxy, 'nginx.conf'), 'utf8')
    .replace(/^include .*|^# MQTT[\s\S]*/gm, '')
    .replaceAll(/^ *server \d\S+\d/gm, `server 127.0.0.1:${closed}`)
    .replace(/(^ *listen .*\n)+/m, `listen 127.0.0.1:${port} ssl;\n`)
    .replaceAll('/tmp/', `${proxy}/`)
  writeFileSync(join(proxy, 'nginx.conf'), config)
  // As root, nginx changes to a default group, which need not exist.
  const user = process.getuid?.() === 0 ? 'user root;' : ''
  const words = ['-g', `daemon off; ${user}`, '-e', 'stderr', '-c', join(proxy, 'nginx.conf')]
  const nginx = spawn(programPath('nginx'), words, { stdio: 'ignore' })
  onTestFinished(async () => void (nginx.kill() && (await once(nginx, 'exit'))))
  const get = async (accept: string) => {
    const options = { rejectUnauthorized: false, headers: { accept } }
    const url = `https://127.0.0.1:${port}/api/v1/events?device=d`
    const [answer] = await once(request(url, options).end(), 'response')
    return [answer.statusCode, answer.headers['content-type'], await readAll(answer)]
  }
  await expect
    .poll(() => get('text/event-stream'))
    .toEqual([200, 'text/event-stream', 'retry: 1000\n\n'])
  expect((await get('application/json'))[0]).toBe(503)
})

it('the proxy of a machine avoids drained nodes, and keeps its connections', async () => {
  const proxy = join(folder, 'draining-proxy')
  cpSync(join(machine, 'proxy'), proxy, { recursive: true })
  await checkDrains(proxy, ['m1', 'm2', 'm3'], ['10.0.0.1', '10.0.0.2', '10.0.0.3'], 'm1')
})

it.runIf(isLongRun)('the proxy of the chart avoids drained nodes too', async () => {
  const proxy = join(folder, 'draining-pod')
  const manifests = chart()
  copyChartCertificates(proxy)
  for (const name of ['nginx.conf', 'proxy.sh', 'drains.sh']) {
    writeFileSync(join(proxy, name), fileOf(manifests, name))
  }
  const pods = ['chat-0', 'chat-1', 'chat-2']
  await checkDrains(proxy, pods, pods)
})

it.each([3, 4, 8])('with %d cores, the chart has the nodes of `deploy init`', cores => {
  const nodesOf = (text: string) =>
    checkConfigText(text).config!.nodes.map(
      ({ id, peerPort, controlPort, monitorPort, roles }) => ({
        suffix: id.replace(/^(m|chat-)\d/, ''),
        ports: [peerPort, controlPort, monitorPort],
        roles: roles.map(({ role }) => role).sort()
      })
    )
  const layout = { name: 'c', hosts: ['a', 'b', 'c'], publicUrl, proxies: [] }
  // The chart's number of sets does not follow the cores, because an upgrade must not change it.
  const nodes = nodesOf(clusterFile({ ...layout, ...chooseProcesses(3, { cores, sets: 3 }) }))
  const manifests = chart(`cores=${cores}`)
  expect(nodesOf(fileOf(manifests, 'cluster.yaml'))).toEqual(nodes)
  const pods = JSON.stringify(manifests.find(({ kind }) => kind === 'StatefulSet'))
  for (const { suffix } of nodes) {
    expect(pods).toContain(`"$(POD_NAME)${suffix}"`)
    expect(pods).toContain(`"pki/node-chat-2${suffix}.pem"`)
  }
})

it('the API server of Kubernetes accepts the chart for restricted pods; upgrades keep the layout', async () => {
  const { call, helm } = await startApiServer()
  const strict = '?dryRun=All&fieldValidation=Strict'
  const create = ({ apiVersion, kind }: Manifest, body: object) => {
    const group = apiVersion === 'v1' ? 'api' : 'apis'
    const plural = `${kind.toLowerCase().replace(/y$/, 'ie')}s`
    return call(`/${group}/${apiVersion}/namespaces/chat/${plural}${strict}`, body)
  }
  const labels = { 'pod-security.kubernetes.io/warn': 'restricted' }
  await call('/api/v1/namespaces', { metadata: { name: 'chat', labels } })
  const manifests = [
    ...chart('mqtt=false', 'tcp=true'),
    ...chart(...variant, 'cores=8', 'restore.backup=b', 'restore.label=l')
  ]
  for (const manifest of manifests) {
    const { status, warning, body } = await create(manifest, manifest)
    expect({ status, warning }, body).toEqual({ status: 201 })
  }
  const nodes = manifests.find(({ kind }) => kind === 'StatefulSet')!
  const misspelt = { ...nodes, spec: { ...nodes.spec, replica: 3 } }
  expect((await create(nodes, misspelt)).status).toBe(400)

  expect(helm('install', 'one', 'cores=2')).toContain('`processes: machine`')
  expect(helm('upgrade', 'one', 'cores=8')).toContain('`processes: machine`')
  expect(helm('upgrade', 'one')).toContain('backups are not encrypted')
  expect(
    helm(
      'upgrade',
      'one',
      `config.backup.recipients={age1qg52axjnq5c32j6fnyjv6xr3w4vpckscktkvmzfr7g7nv3ccrgqsxxszxr}`
    )
  ).not.toContain('WARNING')
  expect(() => helm('upgrade', 'one', 'config.cluster.slotCount=512')).toThrow('first start')
  expect(helm('install', 'split', 'cores=4')).toContain('`processes: set`')
  expect(() => helm('upgrade', 'split', 'processes=machine')).toThrow('has `processes: set`')
})

/** An API server without controllers, until the test ends. `call` sends a GET or a POST. */
async function startApiServer() {
  const [client, peer, port] = await freePorts(3)
  const key = join(folder, 'accounts.pem')
  const tokens = join(folder, 'tokens.csv')
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }))
  writeFileSync(tokens, 'token,admin,1,system:masters\n')
  const etcd = `http://127.0.0.1:${client}`
  const start = (path: string, flags: Record<string, unknown>): void => {
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    const child = spawn(path, words, { stdio: 'ignore' })
    const exit = once(child, 'exit')
    onTestFinished(async () => {
      child.kill('SIGKILL')
      await exit
    })
  }
  start(programPath('etcd'), {
    'data-dir': join(folder, 'etcd'),
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': `http://127.0.0.1:${peer}`
  })
  start(programPath('kube-apiserver'), {
    'etcd-servers': etcd,
    'cert-dir': join(folder, 'certificates'),
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'secure-port': port,
    'token-auth-file': tokens,
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-account-issuer': 'https://kubernetes.default',
    'service-cluster-ip-range': '10.96.0.0/24',
    'endpoint-reconciler-type': 'none'
  })
  const call = async (path: string, body?: object) => {
    const headers = { authorization: 'Bearer token', 'content-type': 'application/json' }
    const options = { method: body ? 'POST' : 'GET', headers, rejectUnauthorized: false }
    const sent = request(`https://127.0.0.1:${port}${path}`, options).end(JSON.stringify(body))
    const [answer] = await once(sent, 'response')
    const { statusCode: status, headers: received } = answer
    return { status, warning: received.warning, body: await readAll(answer) }
  }
  const ready = async () => (await call('/readyz')).status
  await expect.poll(ready, { timeout: 120_000, interval: 250 }).toBe(200)
  const access = [
    `--kube-apiserver=https://127.0.0.1:${port}`,
    '--kube-token=token',
    '--kube-insecure-skip-tls-verify',
    '--namespace=chat',
    '--disable-openapi-validation'
  ]
  const helm = (verb: string, release: string, ...values: string[]) =>
    run('Helm', verb, release, ...chartWords(values), ...access)
  return { call, helm }
}
