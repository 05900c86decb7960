/**
 * Compares long polling with WebSocket for the members of one group behind a real proxy:
 * `node --import tsx test/support/measure-office.ts [members] [messagesPerSecond] [proxy] [build]`,
 * after `npm run build`. `proxy` is nginx, Squid or both; `build` is the folder of another version.
 * It fails if a delivery is missing, if a client reconnects, or if polling costs the node more than
 * twice the CPU time. It needs Linux.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@ringset/base/wait.ts'
import type { PollingMode } from '../../src/sdk/client/api.ts'
import { cpuMsOf } from './cpu-time.ts'
import { Office, type OfficeProxy } from './office.ts'

const [givenMembers = 200, givenRate = 1, chosen = 'both', build] = process.argv.slice(2)
const members = Number(givenMembers)
const perSecond = Number(givenRate)
const seconds = 15
/** Time for Node to JIT-compile the message path. */
const warmUpSeconds = 5
const lateMs = 20_000
const ratioMax = 2

/** Resolves with the number of the expected deliveries. */
async function talk(office: Office, forSeconds: number, rate: number): Promise<number> {
  const count = Math.ceil(forSeconds * rate)
  const startMs = performance.now()
  office.latenciesMs = []
  for (let number = 0; number < count; number++) {
    // A failure shows as missing deliveries.
    office.send(number).catch(() => {})
    await sleep(Math.max(0, startMs + ((number + 1) * 1_000) / rate - performance.now()))
  }
  const hasArrived = () => office.latenciesMs.length >= count * members
  await waitUntil(hasArrived, { timeoutMs: lateMs, intervalMs: 50 })
  return count * members
}

async function measure(proxy: OfficeProxy, polling: PollingMode): Promise<number> {
  const office = await Office.start(proxy, build)
  try {
    await office.join(members, polling)
    await talk(office, warmUpSeconds, Math.max(perSecond, 2))
    const pid = office.cluster.pids().get('n1')!
    const before = await office.metrics()
    const startMs = cpuMsOf(pid)
    const expected = await talk(office, seconds, perSecond)
    const cpuMs = cpuMsOf(pid) - startMs
    const latenciesMs = office.latenciesMs.toSorted((a, b) => a - b)
    const { reconnects } = office
    const after = await office.metrics()
    const growth = (name: string) => (after[name] ?? 0) - (before[name] ?? 0)
    const at = (share: number) => latenciesMs[Math.floor(share * latenciesMs.length)]?.toFixed()
    const stats = [
      `${latenciesMs.length} of ${expected} deliveries`,
      `${reconnects} reconnects`,
      `${growth('client_polling_requests_total')} requests`,
      `${growth('client_connections_refused_total')} refused connections`,
      `latency ${at(0.5)} ms (p50) and ${at(0.99)} ms (p99)`,
      `${cpuMs} ms of CPU time`
    ]
    console.log(`${proxy}, ${polling === 'never' ? 'WebSocket' : 'polling'}: ${stats.join(', ')}`)
    if (latenciesMs.length !== expected || reconnects > 0) process.exitCode = 1
    return cpuMs
  } finally {
    await office.close()
  }
}

for (const proxy of (['nginx', 'Squid'] as const).filter(name => ['both', name].includes(chosen))) {
  const ratio = (await measure(proxy, 'always')) / (await measure(proxy, 'never'))
  console.log(`${proxy}: polling takes ${ratio.toFixed(2)} times the CPU time of WebSocket`)
  if (ratio > ratioMax) process.exitCode = 1
}
