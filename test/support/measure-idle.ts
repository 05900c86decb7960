/**
 * What an idle cluster costs: `node --import tsx test/support/measure-idle.ts [minutes]`, after
 * `npm run build`, on Linux. Prints once a minute how often the nine processes with the replicas
 * of the default cluster woke up, and their processor time. It decreases for some minutes, until
 * Node has compiled the program.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { startLayout } from '@ringset/verify/bench/bench-cluster.ts'

interface Usage {
  readonly wakeups: number
  readonly ranMs: number
}

/** Of all threads. */
function usageOf(pid: number): Usage {
  const threads = readdirSync(`/proc/${pid}/task`).map(id => `/proc/${pid}/task/${id}`)
  let wakeups = 0
  let ranMs = 0
  for (const thread of threads) {
    const status = readFileSync(`${thread}/status`, 'utf8')
    wakeups += Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)![1])
    ranMs += Number(readFileSync(`${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e6
  }
  return { wakeups, ranMs }
}

const minutes = Number(process.argv[2] ?? 5)
const { cluster, close } = await startLayout({ layout: 'local' })
try {
  const total = (): Usage => {
    const usages = cluster.processes().map(({ pid }) => usageOf(pid))
    return {
      wakeups: usages.reduce((sum, { wakeups }) => sum + wakeups, 0),
      ranMs: usages.reduce((sum, { ranMs }) => sum + ranMs, 0)
    }
  }
  for (let minute = 1; minute <= minutes; minute++) {
    const before = total()
    const startMs = performance.now()
    await sleep(60_000)
    const tookMs = performance.now() - startMs
    const { wakeups, ranMs } = total()
    const perSecond = ((wakeups - before.wakeups) / tookMs) * 1_000
    const percent = ((ranMs - before.ranMs) / tookMs) * 100
    console.log(
      `minute ${minute}: ${perSecond.toFixed()} wake-ups/s, ${percent.toFixed(1)} % of a core`
    )
  }
} finally {
  await close()
}
