// A load generator that sends requests directly to the routers. It appends at a constant rate and
// reports latencies. While it runs, move slots, kill leaders or add a set: only the epoch and the
// number of extra hops should change.
//
//   export RINGSET_CREDENTIAL=.ringset/credential
//   node docs/examples/load.ts 127.0.0.1:7001 [appends per second] [seconds]
import { LogicClient, RingsetError } from '../../src/sdk/backend/backend.ts'

const [addresses = '127.0.0.1:7001', perSecond = '200', seconds = '10'] = process.argv.slice(2)
const everyMs = 1_000 / Number(perSecond)
const users = 100

await using client = new LogicClient({
  addresses: addresses.split(','),
  credentialFile: process.env.RINGSET_CREDENTIAL ?? '.ringset/credential',
  name: `load-${process.pid}`
})
await client.ready()

const refusals = new Map<string, number>()
let latenciesMs: number[] = []
let sent = 0
let acked = 0
let longestMs = 0

async function append(number: number, dueMs: number): Promise<void> {
  const uid = `load-${number % users}`
  try {
    await client.append({ uid, to: `load-${(number + 1) % users}`, body: `message ${number}` })
    // Measured from the due time, so that a stall counts for every request that it delays.
    const latencyMs = performance.now() - dueMs
    acked++
    latenciesMs.push(latencyMs)
    longestMs = Math.max(longestMs, latencyMs)
  } catch (error) {
    const code = error instanceof RingsetError ? error.code : String(error)
    refusals.set(code, (refusals.get(code) ?? 0) + 1)
  }
}

function percentile(share: number): string {
  const sorted = latenciesMs.toSorted((a, b) => a - b)
  return (sorted[Math.floor((sorted.length - 1) * share)] ?? 0).toFixed(1)
}

const startMs = performance.now()
const total = Math.round(Number(seconds) * Number(perSecond))
const underWay = new Set<Promise<void>>()
const report = setInterval(() => {
  const { extraHops } = client.counters
  const line = `acked ${acked} of ${sent}, ms p50 ${percentile(0.5)} p99 ${percentile(0.99)}`
  console.log(`${line}, table ${client.tableEpoch}, extra hops ${extraHops}`)
  latenciesMs = []
}, 1_000)
while (sent < total) {
  // Send everything that is due, so that a slow timer does not lower the rate.
  while (sent < total && performance.now() >= startMs + sent * everyMs) {
    sent++
    const work = append(sent, startMs + (sent - 1) * everyMs)
    underWay.add(work)
    void work.then(() => underWay.delete(work))
  }
  await new Promise(resolve => setTimeout(resolve, 1))
}
await Promise.all(underWay)
clearInterval(report)

const { requests, extraHops } = client.counters
console.log(`${acked} of ${sent} acknowledged, the longest took ${longestMs.toFixed(1)} ms`)
console.log(`${requests} requests took ${extraHops} extra hops`)
for (const [code, count] of refusals) console.log(`${count} times ${code}`)
process.exitCode = acked === sent ? 0 : 1
