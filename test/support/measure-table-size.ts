/**
 * Size of the routing table of large clusters, and the time to adopt one:
 * `node test/support/measure-table-size.ts`.
 */

import { encodeTable } from '@ringset/routing-table/codec'
import { compileEncoded } from '../../src/routing-table/create-table-keeper.ts'
import { sampleTable } from './sample-table.ts'

const clusters = [
  { sets: 3, slots: 1_024 },
  { sets: 64, slots: 4_096 },
  { sets: 450, slots: 32_768 }
]

function medianMs(work: () => unknown): string {
  const timesMs = Array.from({ length: 21 }, () => {
    const startedMs = performance.now()
    work()
    return performance.now() - startedMs
  })
  return `${timesMs.sort((a, b) => a - b)[10]!.toFixed(1)} ms`
}

for (const { sets, slots } of clusters) {
  const table = sampleTable(sets, slots)
  const earlier = compileEncoded(encodeTable(table))
  const set = table.sets[0]!
  const routers = set.routers.map(router => ({ ...router, state: 'down' as const }))
  const encoded = encodeTable({ ...table, sets: table.sets.with(0, { ...set, routers }) })
  const whole = medianMs(() => compileEncoded(encoded))
  const change = medianMs(() => compileEncoded(encoded, earlier))
  console.log(`${sets} sets, ${slots} slots: ${encoded.length} bytes, ${whole}; a change ${change}`)
}
