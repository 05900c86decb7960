/*
 * Bounds the time for which users cannot send after a node fails, on real processes and sockets.
 *
 * Each of three nodes has a router, an arbiter, a gateway and a logic, with the default timeouts.
 * The failing node always leads the arbiters and has users on its gateway, so every failover that
 * these roles need is part of the measured time.
 */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder, type NodeInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { arbiterGroup, ReplicaOperator } from '@ringset/operations/operators'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { SpawnOptions } from '../../src/operations/launch/running-cluster.ts'
import { judgementText, onlyMessages } from '../../src/verify/traffic/history-recorder.ts'
import { buildBreakableProgram, mustHaveRun } from '../broken-build/broken-build.ts'
import { slowFailover } from '../broken-build/builds.ts'
import { benchmark, isBenchmarkRun } from '../support/benchmark.ts'
import { ChatWorkload } from '../support/chat-workload.ts'
import { eventually } from '../support/eventually.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { root } from '../tidy/files.ts'

/**
 * The bound for the median failover. It is about five times the 1.5 s after which a silent link or
 * gateway is abandoned, which leaves room for a busy machine. It is a literal, because a bound that
 * is computed from the program's settings or from a measurement would grow with a defect.
 */
const boundMs = 8_000
/** The target for the first acknowledgement on an idle machine. */
const targetMs = 3_000
/** For a precise measurement: `RINGSET_KILLS=20 npm run test:long -- bench failover-time`. */
const trials = Number(process.env.RINGSET_KILLS ?? 3)
const timeout = hangTimeoutMs(trials * 60_000)
const nodeIds = ['m1', 'm2', 'm3']

/** A killed node closes its sockets. A frozen node is detected only by timeouts. */
const faults = ['killed', 'frozen'] as const
type Fault = (typeof faults)[number]
/** The role of the failing node's router. If it is a follower, the set needs no election. */
type Victim = 'leader' | 'follower'

/** The times from a fault until the first and the last user had a new message acknowledged. */
interface Failover {
  readonly firstMs: number
  readonly lastMs: number
}

describe('the failover of a healthy build', { timeout }, () => {
  let site: Site

  beforeAll(async () => {
    site = await Site.start()
  })
  afterAll(() => site?.cluster.close())

  it.each(faults)('is within the bound if the leader is %s', async fault => {
    const failovers = await site.measure('leader', fault)
    expect(isWithinBound(failovers), summary(failovers)).toBe(true)
    const longestMs = Math.max(...failovers.map(({ firstMs }) => firstMs))
    benchmark(`ms until the next acknowledgement, leader ${fault}`, longestMs, targetMs)
  })

  it.each(faults)('is within the bound if a gateway is %s', async fault => {
    const failovers = await site.measure('follower', fault)
    expect(isWithinBound(failovers), summary(failovers)).toBe(true)
  })
})

describe.skipIf(isBenchmarkRun)('a failover of ten seconds', { timeout }, () => {
  let built: string
  let site: Site

  beforeAll(async () => {
    built = mkdtempSync(join(root, '.ringset-broken-'))
    const program = [await buildBreakableProgram(built)]
    site = await Site.start({ program, variables: { RINGSET_BROKEN_BUILD: slowFailover.name } })
    mustHaveRun(site.logs(), slowFailover.name)
  })
  afterAll(async () => {
    await site?.cluster.close()
    rmSync(built, { recursive: true, force: true })
  })

  it.each(faults)('exceeds the bound if the leader is %s', async fault => {
    const failovers = await site.measure('leader', fault)
    expect(isWithinBound(failovers), summary(failovers)).toBe(false)
  })
})

/** Uses the median, because a busy machine can stall any single failover. */
function isWithinBound(failovers: readonly Failover[]): boolean {
  return failovers.filter(({ lastMs }) => lastMs < boundMs).length > failovers.length / 2
}

/** Whether the remaining trials cannot move the median across the bound. */
function isDecided(failovers: readonly Failover[]): boolean {
  const within = failovers.filter(({ lastMs }) => lastMs < boundMs).length
  return Math.max(within, failovers.length - within) > trials / 2
}

function summary(failovers: readonly Failover[]): string {
  const list = (key: keyof Failover): string => failovers.map(one => one[key].toFixed()).join(', ')
  return `ms to the next ack: ${list('firstMs')}; until every user has one: ${list('lastMs')}`
}

/**
 * Each user sends one message. Returns the times of the acknowledgements. A larger load would
 * measure the CPU rather than the failover.
 */
function sendRound(chat: ChatWorkload): Promise<number[]> {
  const { users } = chat
  const sends = users.map(async (from, i) => {
    await chat.send(from, users[(i + 1) % users.length]!)
    return performance.now()
  })
  return Promise.all(sends)
}

/** A cluster of three equal nodes, and its users. */
class Site {
  readonly cluster: TestCluster
  #userCount = 0

  private constructor(cluster: TestCluster) {
    this.cluster = cluster
  }

  static async start(spawning: SpawnOptions = {}): Promise<Site> {
    const ports = await freePorts(3 * nodeIds.length)
    const nodes = nodeIds.map(
      (id, i): NodeInput => ({
        id,
        peerPort: ports.pop()!,
        controlPort: ports.pop()!,
        roles: [
          { role: 'router', set: 's1', replica: i + 1 },
          { role: 'arbiter', replica: i + 1 },
          { role: 'transfer', id: `${id}-t`, set: 's1', tcpPort: ports.pop()! },
          { role: 'logic', id: `${id}-l`, set: 's1' }
        ]
      })
    )
    return new Site(await TestCluster.start({ sets: [{ id: 's1' }], nodes }, spawning))
  }

  logs(): string[] {
    const folder = dataFolder(this.cluster.directory)
    return nodeIds.map(id => readFileSync(folder.nodeLogFile(id), 'utf8'))
  }

  async measure(victim: Victim, fault: Fault): Promise<Failover[]> {
    const failovers: Failover[] = []
    while (failovers.length < trials && (isBenchmarkRun || !isDecided(failovers))) {
      failovers.push(await this.#failOver(victim, fault))
    }
    console.log(`${victim} ${fault}, ${summary(failovers)}`)
    return failovers
  }

  /** Fails a node, measures, repairs the node, and checks that no message was lost. */
  async #failOver(victim: Victim, fault: Fault): Promise<Failover> {
    const { cluster } = this.cluster
    const what = `a ${victim} has users and leads the arbiters`
    const { node, chat } = await eventually(what, 30_000, () => this.#prepare(victim))
    const startMs = performance.now()
    const failed = fault === 'killed' ? cluster.killNode(node) : cluster.pauseNode(node)
    chat.history.fault(`${node} is ${fault}`)
    const tookMs = (await sendRound(chat)).map(atMs => atMs - startMs)
    await failed
    if (fault === 'frozen') cluster.resumeNode(node)
    await this.cluster.startAll()
    await chat.settled()
    const judgement = chat.history.judge(onlyMessages)
    expect(judgement.verdict, judgementText(judgement)).toBe('pass')
    return { firstMs: Math.min(...tookMs), lastMs: Math.max(...tookMs) }
  }

  /**
   * Connects a new user to each gateway, and chooses the node that will fail. Returns undefined if
   * its user or its leadership has moved in the meantime, as it may on a busy machine.
   */
  async #prepare(victim: Victim): Promise<{ node: string; chat: ChatWorkload } | undefined> {
    const { cluster } = this
    const gateways = cluster.gateways()
    const uids = gateways.map(() => `user-${++this.#userCount}`)
    const addresses = (uid: string): string[] => [gateways[uids.indexOf(uid)]!]
    const chat = new ChatWorkload(cluster, { addresses })
    await chat.connect(uids)
    await sendRound(chat)
    const leader = await cluster.leader('s1')
    const index = nodeIds.findIndex(id => (id === leader) === (victim === 'leader'))
    const node = nodeIds[index]!
    await new ReplicaOperator(cluster.cluster.control).handOver(arbiterGroup, index + 1)
    const { arbiter, sets } = await cluster.status()
    const hasUsers = uids.some(uid => chat.gatewayOf(uid) === gateways[index])
    const isReady = hasUsers && arbiter.leader === node && sets[0]!.router.leader === leader
    return isReady ? { node, chat } : undefined
  }
}
