import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { packagePath } from '@ringset/control/machine'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { programPath } from '../support/programs.ts'
import { startPrometheus } from '../support/prometheus.ts'
import { TestCluster } from '../support/test-cluster.ts'

const shipped = (name: string) => packagePath('cluster-configs', 'monitoring', name)
const read = (name: string) => readFileSync(shipped(name), 'utf8')
const promtool = (words: string[], input = '') =>
  execFileSync(programPath('promtool'), words, { input, encoding: 'utf8' })

it('the alert rules pass their tests, and each handwritten rule has one', () => {
  promtool(['check', 'config', shipped('prometheus.yml')])
  promtool(['test', 'rules', shipped('alerts.test.yml')])
  const [handwritten] = read('alerts.yml').split('ringset-findings')
  const names = [...handwritten!.matchAll(/alert: (\w+)/g)].map(match => match[1])
  expect(names.length).toBeGreaterThan(5)
  for (const name of names) expect(read('alerts.test.yml')).toContain(`alertname="${name}"`)
})

describe('Prometheus and a cluster of three machines', () => {
  const connectionsPerTransfer = 3
  let cluster: TestCluster
  let prometheus: Awaited<ReturnType<typeof startPrometheus>>
  let targets: string[]

  beforeAll(async () => {
    const config = await layoutConfig({ layout: 'three-machines' })
    const ports = await freePorts(3)
    const nodes = config.nodes.map((node, i) => ({ ...node, monitorPort: ports[i]! }))
    const limits = { connectionsPerTransfer }
    cluster = await TestCluster.start({ ...config, nodes, limits, entry: {} })
    targets = ports.map(port => `127.0.0.1:${port}`)
    prometheus = await startPrometheus(cluster.directory, targets)
  })

  afterAll(async () => {
    await prometheus?.close()
    await cluster?.close()
  })

  /** Rejects if the expression is invalid. */
  async function query(expression: string): Promise<number[]> {
    const response = await fetch(`${prometheus.api}/query?query=${encodeURIComponent(expression)}`)
    const body = (await response.json()) as { data: { result: { value: [number, string] }[] } }
    expect(response.status, JSON.stringify(body)).toBe(200)
    return body.data.result.map(({ value }) => Number(value[1]))
  }

  const becomes = (expression: string, value: number) =>
    eventually(`${expression} is ${value}`, 40_000, async () => {
      return (await query(expression))[0] === value
    })

  const firing = (alert: string, labels = '') =>
    `count(ALERTS{alertname="Ringset${alert}",alertstate="firing",${labels}}) > bool 0 or vector(0)`

  it('count users and messages, in a format that promtool accepts', async () => {
    const ann = (await cluster.usersOf('s1', 1))[0]!
    const bob = (await cluster.usersOf('s2', 1))[0]!
    const addresses = cluster.gateways('s1').slice(0, 1)
    const devices = [1, 2].map(() => cluster.client(ann, { addresses }))
    await Promise.all([...devices, cluster.client(bob)].map(client => client.connect()))
    for (const text of ['one', 'two', 'three']) await devices[0]!.send({ to: bob }, text)

    await becomes('sum(up)', 3)
    await becomes('sum(ringset_transfer_connections)', 3)
    await becomes('sum(ringset_users_online)', 2)
    await becomes('sum(ringset_transfer_acks_total{set="s1"})', 3)
    await becomes('sum(ringset_transfer_ack_seconds_bucket{le="65.536"}) >= bool 3', 1)
    for (const target of targets) {
      promtool(['check', 'metrics'], await (await fetch(`http://${target}/metrics`)).text())
    }
  })

  it('have data for the queries of the dashboard', async () => {
    const { panels } = JSON.parse(read('dashboard.json')) as {
      panels: { targets?: { expr: string }[] }[]
    }
    // The three-machine test covers node_exporter.
    const unused = /ringset_(backup|certificate_expires|entry)|\(node_/
    const logic = cluster.logicClient()
    onTestFinished(() => logic.close())
    await logic.serve({ 'orders.get': () => 1 })
    const expressions = panels.flatMap(panel => panel.targets ?? []).map(({ expr }) => expr)
    expect(expressions.length).toBeGreaterThan(30)
    for (const written of expressions) {
      const expression = written
        .replaceAll('$cluster', 'bench')
        .replaceAll('$__rate_interval', '1m')
      if (unused.test(expression)) await query(expression)
      else await eventually(expression, 10_000, async () => (await query(expression)).length > 0)
    }
  })

  it('alert when a gateway is nearly full', async () => {
    await becomes(firing('GatewayNearLimit'), 0)
    const [uid] = await cluster.usersOf('s1', 1, 'third')
    await cluster.client(uid!, { addresses: cluster.gateways('s1').slice(0, 1) }).connect()
    await becomes(firing('GatewayNearLimit', 'subject="s1-t1"'), 1)
  })

  it('alert before the certificate of a back end expires, until it is renewed', async () => {
    const cli = new CommandLine(cluster.directory, cluster.directory)
    onTestFinished(() => cli.close())
    const connectAfter = async (...words: string[]) => {
      await cli.json('deploy', 'pki', ...words)
      const credential = readFileSync(`${cluster.directory}/pki/backend-shop.pem`, 'utf8')
      const logic = cluster.logicClient({ credential })
      await logic.route('ann')
      await logic.close()
    }
    await connectAfter('issue', 'backend', 'shop', '--days', '3')
    await becomes(firing('BackendCertificateExpires', 'subject=~".*shop"'), 1)
    const { warnings } = await cli.status<{ warnings: string[] }>()
    expect(warnings).toContain('the certificate of back end shop expires in 3 days')
    // Like the sample of the README, an earlier test has served a handler and closed its client.
    expect(warnings.join()).not.toContain('orders')
    await connectAfter('renew', 'shop', '--days', '90')
    await becomes(firing('BackendCertificateExpires'), 0)
  })

  it('alert when a machine is down, and when a majority is', async () => {
    for (const alert of ['NodeDown', 'ReplicaUnreachable', 'NoLeader'])
      await becomes(firing(alert), 0)
    await cluster.cluster.killNode('m3')
    await becomes(firing('NodeDown', `instance="${targets[2]}"`), 1)
    await becomes(firing('ReplicaUnreachable', 'subject="set s1: replica 3 on m3"'), 1)
    await becomes(firing('NoLeader'), 0)
    await cluster.cluster.killNode('m2')
    await becomes(firing('NoLeader', 'group="router/s1"'), 1)
    await becomes(firing('NodeIsolated', 'subject="m1"'), 1)
    expect(await (await fetch(`http://${targets[0]}/readyz`)).text()).toContain('m1 is isolated')
  })
})
