/**
 * Measures what a message costs in a database of a given size, on Linux and after `npm run build`:
 * `node --import tsx test/support/measure-database-size.ts MEGABYTES [OTHER_RINGSET_JS]`. One
 * process with a cache of 8 MiB gets 60,000 conversations and that much history. Then 2,000
 * messages of 100 bytes go to random conversations in each second. It prints one line for
 * `plot-database-size.ts`.
 */
import { randomBytes, randomInt } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { packagePath } from '@ringset/control/config/package-path.ts'
import pMap from 'p-map'
import { parse } from 'yaml'
import { logicClientOf, startLayout } from '../../src/verify/bench/bench-cluster.ts'

const [megabytes, program] = [Number(process.argv[2]), process.argv[3]]
const conversations = 60_000
/** Long messages fill the database sooner. */
const historyBodyBytes = 4_000
const perSecond = 2_000
/** Long enough for two compactions of LevelDB's level 0. */
const seconds = 80

const folder = mkdtempSync(join(tmpdir(), 'ringset-size-'))
const layout = join(folder, 'layout.yaml')
const single = parse(readFileSync(packagePath('cluster-configs/single.yaml'), 'utf8'))
writeFileSync(layout, JSON.stringify({ ...single, storage: { cacheBytes: '8 MiB' } }))
const own = await startLayout({ layout, program })
const client = logicClientOf(own, 60_000)
const { pid } = own.cluster.processes()[0]!

const append = (conversation: number, sizeBytes: number): Promise<unknown> =>
  client.append({ uid: `a${conversation}`, to: `b${conversation}`, body: randomBytes(sizeBytes) })
const appendMany = (length: number, send: (i: number) => Promise<unknown>): Promise<unknown> =>
  pMap(Array.from({ length }).keys(), send, { concurrency: 256 })
/** Bytes written by all threads, to files and sockets. */
const writtenBytes = (): number =>
  Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1])

try {
  await appendMany(conversations, i => append(i, 100))
  await appendMany((megabytes * 1e6) / historyBodyBytes, i =>
    append(i % conversations, historyBodyBytes)
  )
  // The compactions that the history has caused must not count.
  for (let before = 0; writtenBytes() - before > 1e6; await sleep(2_000)) before = writtenBytes()
  const startBytes = writtenBytes()
  const startMs = performance.now()
  await appendMany(perSecond * seconds, async i => {
    await sleep(Math.max(0, startMs + (i * 1_000) / perSecond - performance.now()))
    await append(randomInt(conversations), 100)
  })
  const bytesPerMessage = Math.round((writtenBytes() - startBytes) / (perSecond * seconds))
  console.log(JSON.stringify({ isOther: program !== undefined, megabytes, bytesPerMessage }))
} finally {
  await client.close()
  await own.close()
  rmSync(folder, { recursive: true })
}
