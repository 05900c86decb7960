import { randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ZipFile } from 'yazl'
import { RingsetError } from '../../base/errors.ts'
import { textOf } from '../../config/text-of.ts'
import { importSlack } from '../../operations/import/slack-import.ts'
import { groupSession } from '../../protocol/session.ts'
import { type BenchOptions, type BenchReport, describeEnvironment } from './bench.ts'
import { logicClientOf, startLayout } from './bench-cluster.ts'

export interface ImportBenchOptions extends BenchOptions {
  readonly layout: string
  readonly messages: number
}

const userCount = 200
const channelCount = 40
const memberCount = 50
const messagesPerDay = 100
const firstSecond = 1_300_000_000

/** Writes a ZIP file. Each content is made when it is needed; a string is written as it is. */
export async function writeZip(
  path: string,
  files: Iterable<readonly [string, () => unknown]>
): Promise<void> {
  const zip = new ZipFile()
  for (const [name, make] of files) {
    zip.addReadStreamLazy(name, {}, done => {
      const content = make()
      done(
        null,
        Readable.from(Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)))
      )
    })
  }
  zip.end()
  await pipeline(zip.outputStream, createWriteStream(path))
}

const memberOf = (channel: number, n: number): string =>
  `U${(channel * 7 + (n % memberCount)) % userCount}`

/** A fifth of the messages are replies, and a tenth have two reactions. */
function dayOf(channel: number, day: number, length: number): object[] {
  const ts = (i: number): string => `${firstSecond + day * 86_400 + i}.000100`
  return Array.from({ length }, (_, i) => ({
    ts: ts(i),
    user: memberOf(channel, i),
    text: `The *build* ${randomUUID()} is ready, see <https://example.com/${i}|the log> :tada:`,
    ...(i % 20 < 5 && { thread_ts: ts(i - (i % 20)) }),
    ...(i % 10 === 9 && {
      reactions: [{ name: '+1', users: [memberOf(channel, 1), memberOf(channel, 2)] }]
    })
  }))
}

function* exportOf(messages: number): Generator<[string, () => unknown]> {
  yield [
    'users.json',
    () => Array.from({ length: userCount }, (_, i) => ({ id: `U${i}`, name: `user${i}` }))
  ]
  const channelOf = (_: unknown, i: number) => ({
    id: `C${i}`,
    name: `c${i}`,
    members: Array.from({ length: memberCount }, (_, n) => memberOf(i, n))
  })
  yield ['channels.json', () => Array.from({ length: channelCount }, channelOf)]
  for (let n = 0; n * messagesPerDay < messages; n++) {
    const [channel, day] = [n % channelCount, Math.floor(n / channelCount)]
    const date = new Date((firstSecond + day * 86_400) * 1_000).toISOString().slice(0, 10)
    yield [
      `c${channel}/${date}.json`,
      () => dayOf(channel, day, Math.min(messagesPerDay, messages - n * messagesPerDay))
    ]
  }
}

/** Generates an export of Slack, and measures its import. */
export async function benchImport(options: ImportBenchOptions): Promise<BenchReport> {
  const { messages, onProgress } = options
  const own = await startLayout(options)
  const client = logicClientOf(own)
  try {
    const path = join(own.directory, 'export.zip')
    await writeZip(path, exportOf(messages))
    const startMs = performance.now()
    let preparedMs = 0
    const { counts } = await importSlack({
      api: own.cluster.control.api,
      path,
      prefix: '',
      files: false,
      uids: new Map(),
      confirm: async () => true,
      onLoss: (what, where) => onProgress(`${what}: ${where}`),
      onProgress: (step, done) => {
        if (step !== 'messages') return
        preparedMs ||= performance.now()
        if (done % 100_000 === 0) onProgress(`${done} messages`)
      }
    })
    const seconds = (performance.now() - startMs) / 1_000
    const heads = await client.latest(
      Array.from({ length: channelCount }, (_, i) => groupSession(`c${i}`))
    )
    // Each group also has the events of its creation and its release.
    const stored = heads.reduce((sum, { msgid }) => sum + msgid - 2, 0) - counts!.reactions
    if (stored !== messages)
      throw new RingsetError('INTERNAL', `${stored} of ${messages} messages are stored`)
    const facts = {
      ...counts,
      seconds: seconds.toFixed(1),
      secondsForPlanAndPeople: ((preparedMs - startMs) / 1_000).toFixed(1),
      messagesPerSecond: Math.round(messages / seconds),
      importerPeakMiB: Math.round(process.resourceUsage().maxRSS / 1_024),
      largestNodePeakMiB: Math.max(...own.cluster.processes().map(({ pid }) => peakMiB(pid)))
    }
    const runs = [
      {
        name: `${messages} messages of ${userCount} people in ${channelCount} channels`,
        rows: [],
        facts
      }
    ]
    return {
      suite: 'import',
      acked: 'stored, and marked as read',
      runs,
      environment: describeEnvironment()
    }
  } finally {
    await client.close()
    await own.close()
  }
}

/** 0 on systems other than Linux. */
function peakMiB(pid: number): number {
  return Math.round(
    Number(/VmHWM:\s*(\d+)/.exec(textOf(`/proc/${pid}/status`) ?? '')?.[1] ?? 0) / 1_024
  )
}
