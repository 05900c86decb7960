import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readSecrets } from '@ringset/control/config'
import { clusterChecks, healthOf } from '@ringset/control/health'
import { ClusterControl } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { freePorts } from '@ringset/operations/launch'
import { rolledCluster } from '@ringset/operations/roll'
import { Probe } from '@ringset/verify/traffic'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { Supervisor } from '../../support/supervisor.ts'

const data = mkdtempSync(join(tmpdir(), 'ringset-machines-'))
const configFile = join(data, 'cluster.yaml')
const supervisor = new Supervisor(data)
const ringset = new CommandLine(data, data, 120_000)
const withinMs = 60_000
let ports: number[]

/** Machine `mN` has replica N of each group. `moved` selects a second address. */
function machine(n: number, { join = false, moved = false, onlyArbiter = false } = {}) {
  const [peerPort, controlPort, tcpPort] = ports.slice((moved ? 15 : 0) + 3 * (n - 1))
  const ofSet = [
    { role: 'router', set: 's1', replica: n, join },
    { role: 'transfer', id: `t${n}`, set: 's1', tcpPort },
    { role: 'logic', id: `l${n}`, set: 's1' }
  ]
  const roles = [{ role: 'arbiter', replica: n, join }, ...(onlyArbiter ? [] : ofSet)]
  return { id: `m${n}`, peerPort, controlPort, roles }
}
type Machine = ReturnType<typeof machine>

const addressOf = ({ controlPort }: Machine) => `127.0.0.1:${controlPort}`

/** Replaces the configuration, and starts some nodes. Running nodes keep their old one. */
function start(nodes: readonly Machine[], ...ids: string[]): void {
  const config = { cluster: { name: 'grows' }, sets: [{ id: 's1' }], nodes }
  writeFileSync(configFile, JSON.stringify(config))
  for (const id of ids) supervisor.start(id, configFile)
}

async function withControl<T>(at: Machine, work: (control: ClusterControl) => Promise<T>) {
  const control = await eventually(`${at.id} responds`, withinMs, () =>
    ClusterControl.discover(addressOf(at), readSecrets(data).credential)
  )
  return work(control).finally(() => control.close())
}

/** Waits until the cluster is healthy and consists of these nodes, as seen through one node. */
function healthy(at: Machine, ids: string): Promise<ClusterStatus> {
  return withControl(at, control =>
    eventually(`healthy with ${ids}`, withinMs, async () => {
      const sample = await control.sample()
      const status = clusterStatus(sample)
      expect(healthOf(sample, clusterChecks).problems).toEqual([])
      expect(status.nodes.map(({ id }) => id).sort()).toEqual(ids.split(' '))
      expect(sample.table!.sets[0]!.transfers.some(({ state }) => state === 'up')).toBe(true)
      return status
    })
  )
}

/** Retries a command that is refused while a replica catches up. */
const done = (...words: string[]) =>
  eventually(words.join(' '), withinMs, () => ringset.json(...words))

const votersOf = ({ replicas }: ClusterStatus['arbiter']) =>
  replicas.flatMap(({ id, voter }) => (voter ? id : []))

beforeAll(async () => {
  ports = await freePorts(30)
})

afterAll(async () => {
  ringset.close()
  await supervisor.kill()
  rmSync(data, { recursive: true, force: true })
})

describe('a cluster under a supervisor', () => {
  it('grows from one process to three and is restarted, without an effect on users', async () => {
    const first = machine(1)
    start([first], 'm1')
    await healthy(first, 'm1')
    await withControl(first, async control => {
      const probe = await Probe.start(rolledCluster(control, await control.sample(), undefined))
      start([first, machine(2, { join: true }), machine(3, { join: true })], 'm2', 'm3')
      // The configuration of m1 has no other node.
      await healthy(first, 'm1 m2 m3')
      const connect = ['--connect', `127.0.0.1:${ports[29]},${addressOf(first)}`]
      for (const n of ['2', '3']) {
        await done('node', 'arbiter', 'add', '--node', `m${n}`, ...connect)
        await done('set', 'replica', 'add', 's1', '--node', `m${n}`, ...connect)
        await done('node', 'arbiter', 'promote', n)
        await done('set', 'replica', 'promote', 's1', n)
      }
      start([1, 2, 3].map(n => machine(n)))
      const rolled = await ringset.json('node', 'restart', ...connect)
      expect(rolled).toMatchObject({ left: [], lost: 0, duplicated: 0, errors: 0 })
      expect(supervisor.exits.sort()).toEqual(['m1 75', 'm2 75', 'm3 75'])
      expect(await probe.end()).toMatchObject({ ok: true, findings: [] })
    })
    const status = await ringset.json<ClusterStatus>('status')
    expect([status.arbiter, status.sets[0]!.router].map(votersOf)).toEqual([
      [1, 2, 3],
      [1, 2, 3]
    ])
  })

  it('starts after all addresses have changed, and still detects failures', async () => {
    await supervisor.kill()
    const stopped = await ringset.run('status')
    expect(stopped.code).toBe(3)
    expect(stopped.stderr).not.toMatch(/ringset up/)
    const moved = [1, 2, 3].map(n => machine(n, { moved: true }))
    start(moved, 'm1', 'm2', 'm3')
    await healthy(moved[0]!, 'm1 m2 m3')
    await withControl(moved[0]!, async control => {
      const table = () => control.node('m1').table()
      await eventually('the table has the addresses', withinMs, async () => {
        const { arbiters } = await table()
        return arbiters.every(({ address }, i) => address.endsWith(`:${moved[i]!.peerPort}`))
      })
      await supervisor.kill(['m3'])
      await eventually('m3 is down in the table', withinMs, async () => {
        return (await table()).sets[0]!.routers[2]!.state === 'down'
      })
    })
    const degraded = await ringset.run('status', '--json')
    expect(degraded.code).toBe(5)
    expect(JSON.parse(degraded.stdout).problems).toContain('node m3 is unreachable')
  })

  it('recovers its arbiters from a survivor, and ignores those that return', async () => {
    const moved = [1, 2, 3].map(n => machine(n, { moved: true }))
    expect((await ringset.run('recover')).stdout).toMatch(/Nothing to recover/)
    await supervisor.kill(['m2'])
    const recovered = await done('recover', '--only', 'arbiters', '--yes')
    expect(recovered).toMatchObject({ plans: [{ arbiters: { source: 'survivor' } }] })
    start(moved, 'm2', 'm3')
    const status = () => healthy(moved[0]!, 'm1 m2 m3')
    expect((await status()).epoch).toBeGreaterThanOrEqual(1_000_000)
    // A node can run before it has the table from which it learns of its removal.
    await expect
      .poll(async () => (await status()).arbiter.replicas.map(({ role }) => role))
      .toEqual(['leader', 'removed', 'removed'])
  })

  it('recovers its arbiters from the sets, and replaces an arbiter', async () => {
    const added = [4, 5].map(n => machine(n, { join: true, onlyArbiter: true }))
    const nodes = [...[1, 2, 3].map(n => machine(n, { moved: true })), ...added]
    await supervisor.kill(['m1'])
    rmSync(join(data, 'nodes', 'm1'), { recursive: true })
    start(nodes, 'm4', 'm5')
    const connect = ['--connect', addressOf(added[0]!)]
    const recovered = await done('recover', '--history-of', 'm4', '--yes', ...connect)
    expect(recovered).toMatchObject({ plans: [{ arbiters: { source: 'sets' } }] })
    await done('node', 'arbiter', 'add', '--node', 'm5', ...connect)
    await done('node', 'arbiter', 'promote', '5', ...connect)
    await done('node', 'arbiter', 'remove', '--yes', '4', ...connect)
    await done('set', 'replica', 'remove', '--yes', 's1', '1', ...connect)
    const { arbiter } = await healthy(added[1]!, 'm2 m3 m4 m5')
    expect([arbiter.leader, votersOf(arbiter)]).toEqual(['m5', [5]])
    await withControl(added[1]!, async control => {
      const { nodes: all } = await control.sample()
      expect(all.filter(({ status }) => status?.metrics.table_conflicts_total)).toEqual([])
    })
  })
})
