/*
 * Tries the files of cluster-configs/load-balancers, unchanged, with the real programs. It must run
 * as root in new network, mount and process namespaces: HAPROXY NGINX KEEPALIVED
 */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname, join, resolve } from 'node:path'
import { silentLog } from '@ringset/base'
import { readSecrets } from '@ringset/control/config'
import { createToken } from '@ringset/net'
import { createClient } from '@ringset/sdk/client'
import { eventually } from '../eventually.ts'

const [haproxy, nginx, keepalived] = process.argv.slice(2) as [string, string, string]
const folder = '/run/cluster'
const shipped = (name: string) => resolve('cluster-configs/load-balancers', name)
const ringset = [process.execPath, resolve('dist/bin/ringset.js')]
const env = { ...process.env, PATH: `${process.env.PATH}:${dirname(nginx)}`, RINGSET_DATA: folder }
const withinMs = 30_000
const connectionsPerAddress = 10

const run = (...[program, ...words]: string[]) => `${execFileSync(program!, words, { env })}`
const ip = (words: string) => run('ip', ...words.split(' '))
const startOn = (machine: string, ...command: string[]) =>
  spawn('ip', ['netns', 'exec', machine, ...command], { env, stdio: ['ignore', 2, 2] })
const transfer = (...words: string[]) =>
  run(...ringset, 'node', 'gateway', ...words, '--connect', '10.0.0.10:7011')

/** This process is the client at 10.0.0.50. Machine `m10` has the load balancer and the router. */
function buildNetwork(): void {
  run('mount', '-t', 'tmpfs', 'run', '/run')
  mkdirSync(folder)
  ip('link add switch type bridge')
  ip('address add 10.0.0.50/24 dev switch')
  ip('link set switch up')
  for (const n of [1, 2, 10]) {
    ip(`netns add m${n}`)
    ip(`link add m${n} type veth peer name eth0 netns m${n}`)
    ip(`link set m${n} master switch up`)
    ip(`-n m${n} address add 10.0.0.${n}/24 dev eth0`)
    for (const device of ['lo', 'eth0']) ip(`-n m${n} link set ${device} up`)
  }
}

async function startCluster(): Promise<void> {
  const set = 's1'
  const shared = { tcpAddress: 'tcp://10.0.0.10:7121', wsAddress: 'ws://10.0.0.100:7131' }
  const gateway = (n: number) => [
    { role: 'transfer', id: `s1-t${n}`, set, tcpPort: 7121, wsPort: 7131, ...shared }
  ]
  const core = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set, replica: 1 },
    { role: 'logic', id: 'l1', set }
  ]
  const nodes = [1, 2, 10].map(n => ({
    id: `m${n}`,
    host: `10.0.0.${n}`,
    listenHost: '0.0.0.0',
    monitorHost: '0.0.0.0',
    peerPort: 7001,
    controlPort: 7011,
    monitorPort: 7041,
    roles: n === 10 ? core : gateway(n)
  }))
  const file = join(folder, 'cluster.yaml')
  const cluster = { name: 'balanced', proxyProtocolFrom: ['10.0.0.10'] }
  const rest = { tls: { allowPlaintext: true }, limits: { connectionsPerAddress } }
  writeFileSync(file, JSON.stringify({ cluster, sets: [{ id: set }], nodes, ...rest }))
  run(...ringset, 'deploy', 'pki', 'init', '-c', file)
  for (const { id } of nodes) startOn(id, ...ringset, 'node', 'run', id, '-c', file)
  for (const { host } of nodes) {
    await eventually(`${host} is ready`, withinMs, async () => {
      return (await fetch(`http://${host}:7041/readyz`)).ok
    })
  }
}

async function metric(machine: number, name: string): Promise<number> {
  const text = await (await fetch(`http://10.0.0.${machine}:7041/metrics`)).text()
  return Number(new RegExp(`^ringset_${name}\\{.*\\} (\\S+)$`, 'm').exec(text)?.[1] ?? 0)
}

let users = 0

async function newClient(address: string) {
  const uid = `user-${++users}`
  const token = createToken(readSecrets(folder).secret, uid, Date.now() + 3_600_000)
  const client = createClient({ uid, token, addresses: [address], log: silentLog })
  await client.connect({ timeoutMs: withinMs })
  return client
}

/** The connections that each gateway gets from four clients of the load balancer. */
async function spreadOfNewClients(address: string): Promise<number[]> {
  const count = () => Promise.all([1, 2].map(n => metric(n, 'client_proxy_headers_total')))
  const before = await count()
  const clients = await Promise.all([1, 2, 3, 4].map(() => newClient(address)))
  // A node caches its metrics for 100 ms, which may be longer than the clients need to connect.
  return eventually('the metrics have the clients', withinMs, async () => {
    const spread = (await count()).map((total, i) => total - before[i]!)
    return spread[0]! + spread[1]! >= clients.length && spread
  }).finally(() => Promise.all(clients.map(client => client.close())))
}

/** The connections through the load balancer use up the limit of the address of this process. */
async function checkAddress(): Promise<void> {
  const open = (host: string) => connect(7121, host).on('error', () => {})
  const sockets = Array.from({ length: 3 * connectionsPerAddress }, () => open('10.0.0.10'))
  await eventually('a direct connection is refused', withinMs, async () => {
    // An earlier attempt may have held the last connection slot while those connections arrived.
    sockets.push(open('10.0.0.10'), open('10.0.0.10'))
    const answer = await open('10.0.0.1').end().toArray()
    return /connection limit/.test(`${Buffer.concat(answer)}`)
  })
  for (const socket of sockets) socket.destroy()
}

async function tryLoadBalancer(name: string, ...commands: string[][]): Promise<void> {
  const processes = commands.map(command => startOn('m10', ...command))
  const bothAreUsed = (address: string) =>
    eventually(`${name} uses both gateways`, withinMs, async () => {
      return Math.min(...(await spreadOfNewClients(address))) > 0
    })
  await bothAreUsed('ws://10.0.0.10:7131')
  const address = 'tcp://10.0.0.10:7121'
  const old = await Promise.all([newClient(address), newClient(address)])
  transfer('drain', 's1-t1', '--over', '0.1')
  await eventually(`${name} avoids the drained gateway`, withinMs, async () => {
    return (await spreadOfNewClients(address))[0] === 0
  })
  for (const client of old) await client.send({ to: 'bob' }, 'after the drain')
  await Promise.all(old.map(client => client.close()))
  transfer('undrain', 's1-t1')
  await bothAreUsed(address)
  await checkAddress()
  for (const child of processes) child.kill()
  await Promise.all(processes.map(child => new Promise(done => child.once('exit', done))))
  console.log(`${name} follows a drain, and passes on the address`)
}

async function tryKeepalived(): Promise<void> {
  for (const machine of ['m1', 'm2']) {
    const pids = ['--pid', `/run/${machine}.pid`, '--vrrp_pid', `/run/${machine}-vrrp.pid`]
    const flags = ['--dont-fork', '--log-console', '--vrrp', ...pids]
    startOn(machine, keepalived, ...flags, '--use-file', shipped('keepalived.conf'))
  }
  const holders = () => [1, 2].filter(n => ip(`-n m${n} address`).includes('10.0.0.100'))
  const onlyHolder = (except?: number) =>
    eventually('one machine has the address', withinMs, () => {
      const [holder, ...more] = holders()
      return more.length === 0 && holder !== except && holder
    })
  const first = await onlyHolder()
  const client = await newClient('ws://10.0.0.100:7131')
  assert.equal(await metric(3 - first, 'users_online'), 0)
  const { msgid } = await client.send({ to: 'bob' }, 'before')

  transfer('drain', `s1-t${first}`, '--over', '0.1')
  const second = await onlyHolder(first)
  await client.send({ to: 'bob' }, 'after the drain')
  transfer('undrain', `s1-t${first}`)
  await eventually('the first is ready', withinMs, () => metric(first, 'ready').then(Boolean))
  assert.deepEqual(holders(), [second])

  // Like a loss of power: the machine closes no connection, and its keepalived announces nothing.
  const startMs = performance.now()
  ip(`link set m${second} nomaster`)
  const sent = await client.send({ to: 'bob' }, 'after the failure', { timeoutMs: withinMs })
  const tookMs = Math.round(performance.now() - startMs)
  assert.equal(sent.msgid, msgid + 2)
  assert.equal(await metric(first, 'users_online'), 1)
  console.log(`keepalived follows a drain, and fails over in ${tookMs} ms`)
}

buildNetwork()
await startCluster()
await tryLoadBalancer('HAProxy', [haproxy, '-db', '-f', shipped('haproxy.cfg')])
const nginxFile = join(folder, 'nginx.conf')
copyFileSync(shipped('nginx.conf'), nginxFile)
await tryLoadBalancer(
  'nginx',
  [nginx, '-c', nginxFile, '-g', 'daemon off;'],
  ['sh', shipped('follow-readyz.sh'), nginxFile]
)
await tryKeepalived()
process.exit(0)
