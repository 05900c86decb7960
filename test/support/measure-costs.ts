/**
 * Measures what the most expensive requests of one user cost other users: `node --import tsx
 * test/support/measure-costs.ts [seconds] [probes…]`, on Linux, after `npm run build`. With
 * `search` in place of the seconds, it times all probes, and with `indirect` the work that requests
 * cause later. The environment variable PROGRAM names another build. See
 * docs/operate/performance.md#capacity.
 */

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { packagePath } from '@ringset/control/config/package-path.ts'
import { LatencyRecorder } from '../../src/verify/bench/latency.ts'
import { openLoop } from '../../src/verify/bench/load.ts'
import { startTarget, type Target } from './costs/hostile-state.ts'
import { searchIndirectCosts } from './costs/indirect.ts'
import { Attack } from './costs/probes.ts'
import { inspect, meterUsage, searchCosts, worstOf } from './costs/search.ts'

/** The longest event loop stall is compared with that of this request. */
const plainText = 'http send-message: text 1000000 bytes words in crowd'
/** The worst requests that the search has found, in this version and in 2.0.0. */
const worst = [
  'http remove-group-members: uids 260000 letters in crowd',
  'http list-messages: limit 200 in texts',
  'http list-messages: limit 1 in amended',
  'grpc list-messages: limit 200 in fields',
  'http send-message: content fields 1000 values in crowd',
  'http mute-group-members: uids 5900 known in crowd',
  'gateway THREAD: limit 1 in crowd',
  'gateway SEARCH: plain in chatter',
  'gateway HISTORY: limit 1000 in chatter',
  'gateway SEND reply: plain in amended',
  'entry POST /v1/find-profiles: text 256 bytes scripts',
  'mqtt SUBSCRIBE: N'
]
const bystanders = { users: 20, perSecond: 200 }
const growthMaxMiB = 100
const mib = 1024 * 1024
/** Requests in progress. A gateway serves four reads of a user at once, and queues others. */
const callersOf = (port: string, sentBytes: number): number =>
  sentBytes > 200_000 ? 8 : port === 'gateway' || port === 'mqtt' ? 16 : 100

/** Runs in the child process: each message names a probe to repeat, and an empty one stops it. */
async function attack(target: Target): Promise<void> {
  const connections = new Attack(target)
  const probes = await connections.probes()
  let outcomes: Record<string, number> = {}
  const repeat = async (name: string): Promise<void> => {
    const probe = probes.find(one => one.name === name)!
    const own = outcomes
    const send = async (): Promise<number> => {
      const { outcome, retryAfterMs, sentBytes } = await probe.send()
      own[outcome] = (own[outcome] ?? 0) + 1
      if (outcome === 'RATE_LIMITED')
        await pause(Math.min(retryAfterMs, 1_000) * (1 + Math.random()))
      return sentBytes
    }
    for (let left = callersOf(probe.port, await send()); left > 0; left--) {
      void (async () => {
        while (own === outcomes) await send()
      })()
    }
  }
  /** Waits until the attacker has no debt, so that the next attack begins with its burst. */
  const stop = async (): Promise<void> => {
    connections.disconnect()
    const cheapest = probes.find(({ name }) => name === 'http get-key: plain')!
    while ((await cheapest.send()).outcome !== 'ok') await pause(500)
  }
  process.on('message', (name: string) => {
    const ended = outcomes
    outcomes = {}
    if (name === '') void stop().then(() => process.send!(ended))
    else {
      process.send!({})
      void repeat(name)
    }
  })
  process.on('disconnect', () => process.exit()).send!(probes.map(({ name }) => name))
}

async function measure(program: string, seconds: number, names: readonly string[]): Promise<void> {
  const { test, target, close } = await startTarget(program)
  const child = fork(fileURLToPath(import.meta.url), ['attack', JSON.stringify(target)])
  const node = await inspect(test)
  try {
    const [known] = (await once(child, 'message')) as [string[]]
    const unknown = names.filter(name => !known.includes(name))
    if (unknown.length > 0) throw new Error(`no such probes: ${unknown.join(', ')}`)
    const ask = async (name: string) => {
      child.send(name)
      return (await once(child, 'message'))[0]
    }
    const takeUsage = await meterUsage(node)
    const clients = Array.from({ length: bystanders.users }, (_, n) => test.client(`user-${n}`))
    await Promise.all(clients.map(client => client.connect()))
    const period = async (seconds: number, latencies = new LatencyRecorder()) => {
      const send = async (n: number, _: number, dueMs: number) => {
        await clients[n % clients.length]!.send({ to: 'reader' }, 'hello')
        latencies.record(performance.now() - dueMs)
      }
      await takeUsage()
      const { failed } = await openLoop(send, { ...bystanders, warmupSeconds: 0, seconds })
      return { ...(await takeUsage()), failed, p99Ms: latencies.summary().p99Ms }
    }
    await period(5)
    const rows: Record<string, object> = {}
    let stretchMaxMs = 0
    for (const name of [plainText, ...names]) {
      // The attacker's rate limits refill during this time.
      const before = await period(seconds / 2)
      await ask(name)
      const during = await period(seconds)
      const outcomes = JSON.stringify(await ask('')).replaceAll(/["{}]/g, '')
      if (name === plainText) stretchMaxMs = during.stretchMs
      const factor = during.p99Ms / before.p99Ms
      const growthMiB = (during.rssBytes - before.rssBytes) / mib
      const isHarmless =
        factor <= 2 && during.stretchMs <= stretchMaxMs && growthMiB <= growthMaxMiB
      if (!isHarmless || during.failed > 0) process.exitCode = 1
      const shown = (of: (usage: typeof before, seconds: number) => number): string =>
        `${of(before, seconds / 2).toFixed(1)} → ${of(during, seconds).toFixed(1)}`
      rows[name] = {
        'p99 ms': shown(({ p99Ms }) => p99Ms),
        factor: Number(factor.toFixed(2)),
        'stretch ms': shown(({ stretchMs }) => stretchMs),
        'cpu %': shown(({ cpuMs }, seconds) => cpuMs / seconds / 10),
        'growth MiB': Math.round(growthMiB),
        failed: during.failed,
        outcomes
      }
    }
    console.table(rows)
  } finally {
    child.kill()
    node.close()
    await close()
  }
}

const [first = '20', ...others] = process.argv.slice(2)
const program = process.env.PROGRAM ?? packagePath('dist', 'bin', 'ringset.js')
if (first === 'attack') await attack(JSON.parse(others[0]!) as Target)
else if (first === 'search') {
  const findings = await searchCosts({
    program,
    isCounting: false,
    only: new RegExp(others[0] ?? '')
  })
  for (const column of ['cpuMs', 'stretchMs'] as const) console.table(worstOf(findings, column, 20))
} else if (first === 'indirect') {
  const { attacks, reads } = await searchIndirectCosts(program, false)
  console.table({ ...attacks, ...reads }, ['cpuMs'])
} else await measure(program, Number(first), others.length > 0 ? others : worst)
