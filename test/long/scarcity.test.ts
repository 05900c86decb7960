import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import type { RequestOf } from '@ringset/control/interface'
import { freePorts, logTail } from '@ringset/operations/launch'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster, threeNodes, withEntryPoint } from '../support/test-cluster.ts'

type Faults = RequestOf<'setFaults'>

const nodeIds = ['m1', 'm2', 'm3']
const noFaults: Faults = {
  links: [],
  leaseMs: 60_000,
  isolatedGroups: [],
  disk: undefined,
  clockOffsetMs: 0,
  pressure: undefined
}
/** 1.5 Mbit/s. */
const bytesPerSecond = 187_500
/** More entries than a leader keeps, so that an empty replica needs a snapshot. */
const messages = 13_000

let cluster: TestCluster
let ringset: CommandLine
let monitorPorts: number[]
let send: (body: string) => Promise<unknown>

beforeAll(async () => {
  const config = await withEntryPoint(['s1'])
  monitorPorts = await freePorts(nodeIds.length)
  const nodes = threeNodes(config).map((node, i) => ({ ...node, monitorPort: monitorPorts[i]! }))
  cluster = await TestCluster.start({
    ...config,
    nodes,
    cluster: { name: 'scarce', faultControl: true }
  })
  ringset = new CommandLine(cluster.directory, cluster.directory)
  const client = cluster.logicClient()
  send = body => client.append({ uid: 'ann', to: 'bob', body })
})
afterEach(() => Promise.all(nodeIds.map(id => disturb(id, {}))))
afterAll(() => cluster?.close())

const disturb = (id: string, faults: Partial<Faults>) =>
  cluster.cluster.control.node(id).calls.setFaults({ ...noFaults, ...faults })
const logOf = (id: string) => logTail(id, dataFolder(cluster.directory), 1_000_000)
const doctor = async () => (await ringset.run('doctor')).stdout

/** What the kernel has received for a process, on all its connections. */
function receivedBytes(pid: number): number {
  const sockets = execFileSync('ss', ['-tinpOH'], { encoding: 'utf8' }).split('\n')
  return sockets
    .filter(line => line.includes(`pid=${pid},`))
    .reduce((sum, line) => sum + Number(/bytes_received:(\d+)/.exec(line)?.[1] ?? 0), 0)
}

/** Starts a follower again without its database, behind a slow link. */
async function emptyFollower(): Promise<{ leader: string; empty: string }> {
  const leader = await cluster.leader('s1')
  const empty = nodeIds.findLast(id => id !== leader)!
  await cluster.cluster.killNode(empty)
  rmSync(join(dataFolder(cluster.directory).nodeFolder(empty), 'db'), { recursive: true })
  const link = { peer: empty, address: cluster.peerAddress(empty), direction: 'both', cut: false }
  const links = [{ ...link, flapMs: 0, delayMs: 0, jitterMs: 0, lossShare: 0, bytesPerSecond }]
  for (const id of nodeIds) if (id !== empty) await disturb(id, { links })
  await cluster.cluster.startNode(empty)
  return { leader, empty }
}

it('an empty replica gets each entry of the log once over a slow link', async () => {
  const bodies = Array.from({ length: 600 }, () => randomBytes(3_000).toString('base64'))
  for (const body of bodies) await send(body)
  const { empty } = await emptyFollower()
  await eventually('both replicas of the node are healed', 55_000, async () => {
    await send('meanwhile')
    return logOf(empty).filter(line => line.includes('replica_healed')).length >= 2
  })
  const carriedBytes = receivedBytes(cluster.pids().get(empty)!)
  const sizeBytes = bodies.join('').length
  console.log(`a log of ${sizeBytes} bytes; the node received ${carriedBytes}`)
  expect(carriedBytes).toBeLessThan(1.3 * sizeBytes)
})

it('an empty replica is filled by a snapshot over a slow link, once, and the link is named', async () => {
  for (let i = 0; i < messages; i++) await send(`${i} `.repeat(30))
  const { leader, empty } = await emptyFollower()
  const ended = await eventually('the snapshot is installed', 100_000, async () => {
    await send('meanwhile')
    return logOf(leader).find(line =>
      /snapshot_send_ended.*router|router.*snapshot_send_ended/.test(line)
    )
  })
  const carriedBytes = receivedBytes(cluster.pids().get(empty)!)
  const sizeBytes = Number(/"sizeBytes":(\d+)/.exec(ended)?.[1] ?? 0)
  console.log(`a snapshot of ${sizeBytes} bytes; the node received ${carriedBytes}`)
  expect(ended).toContain('"ok":true')
  expect(sizeBytes).toBeGreaterThan(2_000_000)
  expect(carriedBytes).toBeLessThan(1.3 * sizeBytes)
  const named = new RegExp(
    `node ${leader} has a slow link to ${empty}: throughput is 1\\.\\d Mbit/s`
  )
  expect(await doctor()).toMatch(named)
  await cluster.cluster.waitReady()
})

it('slow disks are named', async () => {
  for (const id of nodeIds)
    await disturb(id, { disk: { delayMs: 1_200, jitterMs: 0, failure: '' } })
  for (let i = 0; i < 5; i++) await eventually('a message is stored', 30_000, () => send('slow'))
  const { stdout } = await ringset.run('status')
  const leader = await cluster.leader('s1')
  const named = new RegExp(`node ${leader} has a slow disk: a synced write takes 1\\.\\d s`)
  expect(stdout).toMatch(named)
  expect(await doctor()).toMatch(named)
})

it('a disk that hangs is named, and its node is not ready', async () => {
  const leader = await cluster.leader('s1')
  const hung = nodeIds.find(id => id !== leader)!
  const fetchText = async (path: string) =>
    (await fetch(`http://127.0.0.1:${monitorPorts[nodeIds.indexOf(hung)]}${path}`)).text()
  await disturb(hung, { disk: { delayMs: 60_000, jitterMs: 0, failure: '' } })
  await eventually('the node is not ready', 30_000, async () => {
    await send('without one disk')
    return (await fetchText('/readyz')).includes('has a stalled disk')
  })
  const findings = await doctor()
  expect(findings).toContain(`node ${hung} has a stalled disk`)
  expect(findings).not.toMatch(/no contact with its leader$/m)
  expect(await fetchText('/metrics')).toMatch(/^ringset_hung_disk_write_seconds\{.*\} \d/m)
  expect(logOf(hung).join()).toMatch(/shortage_began.*stalled disk/)
  await disturb(hung, {})
  await eventually('it is ready again', 30_000, async () => (await fetchText('/readyz')) === 'ok\n')
})
