/**
 * Size of the routing table of large clusters, and the time to adopt one: `node --import tsx
 * test/support/measure-table-size.ts`.
 */
import { compileTable } from '../../src/protocol/table/compile-table.ts'
import { decodeTable, encodeTable } from '../../src/protocol/table/table-codec.ts'
import { sampleTable } from './sample-table.ts'

const clusters = [
  { sets: 3, slots: 1_024 },
  { sets: 64, slots: 4_096 },
  { sets: 450, slots: 32_768 }
]

for (const { sets, slots } of clusters) {
  const encoded = encodeTable(sampleTable(sets, slots))
  const timesMs = Array.from({ length: 9 }, () => {
    const { user, system } = process.cpuUsage()
    compileTable(decodeTable(encoded))
    const used = process.cpuUsage({ user, system })
    return (used.user + used.system) / 1_000
  }).sort((a, b) => a - b)
  console.log(`${sets} sets, ${slots} slots: ${encoded.length} bytes, ${timesMs[4]!.toFixed(1)} ms`)
}
