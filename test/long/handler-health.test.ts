import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { healthOf } from '@ringset/control/health'
import { freePorts } from '@ringset/operations/launch'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { isFailure } from '@ringset/verify/chaos'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { CommandLine } from '../support/command-line.ts'
import { drillProblems } from '../support/drill-deadlines.ts'
import { programPath } from '../support/programs.ts'
import { startPrometheus } from '../support/prometheus.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { readText } from '../tidy/files.ts'

const soon = { timeout: 40_000, interval: 500 }
let cluster: TestCluster
let cli: CommandLine
let prometheus: Awaited<ReturnType<typeof startPrometheus>>
let users: BasicClient[]

beforeAll(async () => {
  const config = await layoutConfig({ layout: 'three-machines' })
  const ports = await freePorts(3)
  const nodes = config.nodes.map((node, i) => ({ ...node, monitorPort: ports[i]! }))
  cluster = await TestCluster.start({
    ...config,
    nodes,
    outbound: { allowedNetworks: ['127.0.0.1'] }
  })
  cli = new CommandLine(cluster.directory, cluster.directory, 170_000)
  prometheus = await startPrometheus(
    cluster.directory,
    ports.map(port => `127.0.0.1:${port}`)
  )
  users = Array.from({ length: 24 }, (_, i) => cluster.client(`user${i}`))
  await Promise.all(users.map(user => user.connect()))
})
afterAll(async () => {
  await prometheus?.close()
  await cli?.close()
  await cluster?.close()
})

const problems = async () => healthOf(await cluster.cluster.control.sample()).warnings.join()
const answersTo = async (name: string, data: unknown = 0) => {
  const all = users.map(user => user.request(name, data).catch(({ code }) => code))
  return [...new Set(await Promise.all(all))].sort()
}

async function expectAlert(name: string, label: string, isFiring = true): Promise<void> {
  const query = new URLSearchParams({
    query: `ALERTS{alertname="RingsetHandler${name}",alertstate="firing",${label}}`
  })
  const read = async () => Object(await (await fetch(`${prometheus.api}/query?${query}`)).json())
  await expect.poll(async () => (await read()).data.result.length > 0, soon).toBe(isFiring)
}

function start(program: string, ...words: string[]) {
  const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'ignore'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  return child
}

/**
 * Python's own HTTP server. It answers HEAD with 501, and stays busy for a requested number of
 * seconds.
 */
const service = `
import http.server, json, sys, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        time.sleep(json.loads(self.rfile.read(int(self.headers["content-length"])))["data"]["data"])
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(sys.argv[1]).encode())
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()`
const startService = (name: string, port: number) =>
  start(programPath('Python'), '-c', service, name, `${port}`)

function startNginx(port: number, upstream: number) {
  const file = join(cluster.directory, `nginx-${port}.conf`)
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    kind => `${kind}_temp_path ${kind};`
  )
  writeFileSync(
    file,
    `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${paths.join(' ')}
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${upstream}; } } }`
  )
  return start(programPath('nginx'), '-p', cluster.directory, '-e', 'stderr', '-c', file)
}

function setEndpoints(ports: Record<string, number>, fields = {}) {
  const secretFile = join(cluster.directory, 'endpoint.secret')
  writeFileSync(secretFile, `whsec_${randomBytes(32).toString('base64')}`)
  const endpoints = Object.entries(ports).map(([id, port]) => {
    return { id, url: `http://127.0.0.1:${port}/`, secretFile, names: ['web'], ...fields }
  })
  return cli.json('config', 'set', 'handlers.endpoints', JSON.stringify(endpoints))
}

it('an endpoint that is frozen, answers 502 or is killed is found without requests', async () => {
  const [a = 0, b = 0, upstream = 0] = await freePorts(3)
  startService('a', a)
  const behindProxy = startService('b', upstream)
  const proxy = startNginx(b, upstream)
  await setEndpoints({ a, b })
  const faults = [
    ['no response', () => behindProxy.kill('SIGSTOP'), () => behindProxy.kill('SIGCONT')],
    ['status 502', () => behindProxy.kill('SIGKILL'), () => startService('b', upstream)],
    ['ECONNREFUSED', () => proxy.kill('SIGKILL'), () => startNginx(b, upstream)]
  ] as const
  const statesOfB = async () =>
    (await cluster.cluster.control.sample()).nodes
      .flatMap(({ status }) => status!.transfers.flatMap(({ handlers }) => handlers))
      .flatMap(({ instance, state }) => (instance === 'b' ? state : []))
  for (const [reason, inject, repair] of faults) {
    await expect.poll(() => answersTo('web'), soon).toEqual(['a', 'b'])
    await expectAlert('Degraded', 'subject="web"', false)
    const homes = await Promise.all(users.map(user => user.request('web', 0)))
    inject()
    await expect.poll(statesOfB, soon).not.toContain('up')
    await expect
      .poll(problems, soon)
      .toMatch(new RegExp(`b is failing its health check: .*${reason}`))
    await expectAlert('Degraded', 'subject="web"')
    expect(await answersTo('web')).toEqual(['a'])
    expect((await cli.run('route', `user${homes.indexOf('b')}`)).stdout).toContain('a; b is down')
    repair()
  }
  await setEndpoints({ a }, { healthPath: '/healthz' })
  await expect.poll(problems, soon).toContain('a is failing its health check: status 501')
})

const fragileService = `
require('node:http').createServer(async (request, response) => {
  const body = await require('node:stream/consumers').text(request)
  if (body.includes('"data":"crash"')) process.exit(1)
  if (body.includes('"data":"block"')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  response.end('"ok"')
}).listen(process.argv[1], '127.0.0.1')`

it.for(['crash', 'block'])(
  'one user can %s only two of three endpoints behind nginx',
  async name => {
    const [a = 0, b = 0, c = 0, ...upstreams] = await freePorts(6)
    for (const [i, port] of [a, b, c].entries()) {
      start(process.execPath, '-e', fragileService, `${upstreams[i]}`)
      startNginx(port, upstreams[i]!)
      await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}`)).ok, soon).toBe(true)
    }
    await setEndpoints({ a, b, c }, { names: [name] })
    await expect.poll(() => answersTo(name), soon).toEqual(['ok'])
    const options = name === 'crash' ? { key: 'poison' } : { timeoutMs: 3_000 }
    const attempt = () => users[0]!.request(name, name, options).catch(({ code }) => code)
    const refusal = name === 'crash' ? 'HANDLER_CRASHED' : 'RATE_LIMITED'
    await expect.poll(attempt, { timeout: 40_000 }).toBe(refusal)
    // Each gateway finds the outages by its own checks. No endpoint recovers in this test.
    await expect.poll(() => answersTo(name), soon).toEqual(['RATE_LIMITED', 'ok'])
    expect((await cli.run('route', 'user0')).stdout).toContain(`paused at ${name}`)
  }
)

async function startInstance(name: string, handler: string, version: string) {
  const options = { addresses: [cluster.peerAddress('m1')], credential: cluster.credential, name }
  const script = `import { LogicClient } from 'ringset'
    const logic = new LogicClient(${JSON.stringify(options)})
    await logic.serve({ ${handler}: () => '${version}' }, { version: '${version}' })
    console.log('ready')`
  const child = start(process.execPath, '--input-type=module', '-e', script)
  await once(child.stdout, 'data')
  return child
}

it('a missing instance and a crash loop raise alerts', async () => {
  await startInstance('steady', 'shop', '1')
  for (let i = 0; i < 4; i++) (await startInstance(`pod-${i}`, 'shop', '1')).kill('SIGKILL')
  await expectAlert('Restarting', 'subject="shop"')
  await expectAlert('Degraded', 'subject="shop"')
  await expect.poll(problems, soon).toContain('1 of 2 instances healthy; missing: pod-3')
  expect(await problems()).toContain('pod-3 has restarted 3 times')
  await cli.json(
    'config',
    'set',
    'handlers.services',
    '[{"name": "shop", "instances": 1}, {"name": "absent"}]'
  )
  await expectAlert('Degraded', 'subject="shop"', false)
  await expectAlert('Degraded', 'subject="absent"')
})

it('a rejected version serves only while the stable one is down, and raises an alert', async () => {
  const stable = await startInstance('old', 'orders', 'good')
  await startInstance('new', 'orders', 'bad')
  for (const version of ['bad', 'other'])
    await cli.json('app', 'canary', 'set', version, '--percent', '50')
  expect((await cli.run('app', 'canary', 'undo')).stderr).toContain(
    'there are rules for bad, other'
  )
  expect((await cli.run('app', 'canary', 'undo', 'bad')).stdout).toContain(
    'bad of orders is rejected'
  )
  stable.kill('SIGKILL')
  const returnAtMs = Date.now() + 70_000
  await expectAlert('RejectedVersion', 'subject="orders"')
  await expect.poll(Date.now, { timeout: 80_000 }).toBeGreaterThan(returnAtMs)
  expect(await problems()).toContain('served by the rejected version bad')
  await startInstance('old', 'orders', 'good')
  expect(await answersTo('orders')).toEqual(['good'])
})

it('a graceful shutdown of a node lets the requests at an endpoint finish', async () => {
  const [c = 0] = await freePorts(1)
  startService('c', c)
  await setEndpoints({ c })
  await expect.poll(() => answersTo('web'), soon).toEqual(['c'])
  const answers = answersTo('web', 5)
  const endpoint = async () => (await cluster.status()).handlers?.find(one => one.instance === 'c')
  await expect.poll(endpoint, soon).toMatchObject({ pending: users.length })
  await cluster.cluster.stopNode('m1')
  expect(await answers).toEqual(['c'])
})

it('the drill `handlers` has a dead endpoint and a crash loop', async () => {
  await cluster.stop()
  const scenario = join(cluster.directory, 'handlers.yaml')
  writeFileSync(scenario, `${readText('cluster-configs/chaos/handlers.yaml')}sets: 1\n`)
  const options = ['--seed=1', '--safety-only', '--json']
  const { stdout, stderr, code } = await cli.run('chaos', 'run', scenario, ...options)
  expect(stdout, stderr).not.toBe('')
  const report = JSON.parse(stdout)
  expect(drillProblems(report.checks).filter(check => isFailure(check, report))).toEqual([])
  expect(stdout).toContain('ringset-drill-http: 1 of 2 instances healthy')
  expect(stdout).toMatch(/drill-1 has restarted \d times/)
  expect(code).toBe(0)
})
