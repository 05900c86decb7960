import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Prng } from '@ringset/base'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openAt, TestFolder } from '../contract/level-harness.ts'
import { liesOf, workloadGroups } from '../contract/store-workload.ts'
import { bundledScript } from '../support/bundled-script.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { programPath } from '../support/programs.ts'
import { testSeed } from '../support/seed.ts'

const run = promisify(execFile)
const folder = new TestFolder()
afterAll(() => folder.remove())

interface RecordedFile {
  readonly name: string
  readonly inode: string
  readonly sizeBytes: number
  readonly syncedBytes: number
}

/** The state of the database just before a system call. */
interface Moment {
  /** The call and its file, such as `sync 000005.log`. */
  readonly call: string
  readonly files: readonly RecordedFile[]
  readonly meta: string | undefined
  readonly acknowledged: readonly number[]
}

function momentsIn(journal: string): Moment[] {
  const synced = new Map<string, number>()
  const moments: Moment[] = []
  let meta: string | undefined
  let acknowledged = workloadGroups.map(() => 0)
  for (const line of journal.trim().split('\n')) {
    const [kind, ...words] = line.split(' ')
    if (kind === 'synced') synced.set(words[0]!, Number(words[1]))
    else if (kind === 'meta') meta = `meta-${words[0]}`
    else if (kind === 'acknowledged') acknowledged = words.map(Number)
    else {
      const files = words.slice(2).map(word => {
        const [name = '', inode = '', size] = word.split(':')
        return { name, inode, sizeBytes: Number(size), syncedBytes: synced.get(inode) ?? 0 }
      })
      moments.push({ call: words.slice(0, 2).join(' '), files, meta, acknowledged })
    }
  }
  return moments
}

/** Whether the only log is being synced. A sample of these moments is enough. */
function isRoutine({ call, files }: Moment): boolean {
  return /^sync .*\.log/.test(call) && files.filter(it => it.name.endsWith('.log')).length === 1
}

const sectorBytes = 512

/** Each returns what a power cut leaves of a file. */
const losses: Record<string, (bytes: Buffer, syncedBytes: number, random: Prng) => Buffer> = {
  'everything that was not synced': (bytes, syncedBytes) => bytes.subarray(0, syncedBytes),
  'the end of each file': (bytes, syncedBytes, random) =>
    bytes.subarray(0, syncedBytes + random.below(bytes.length - syncedBytes + 1)),
  'sectors in any order': (bytes, syncedBytes, random) => {
    for (let at = syncedBytes; at < bytes.length;) {
      const end = Math.min(bytes.length, at - (at % sectorBytes) + sectorBytes)
      if (random.below(3) === 0) bytes.fill(0, at, end)
      at = end
    }
    return bytes
  }
}

describe.skipIf(process.platform !== 'linux')('a power cut', () => {
  const original = join(realpathSync(folder.path), 'database')
  const record = folder.sub()
  const soleGroups = new Map(workloadGroups.map(name => [name, name]))
  let moments: Moment[]

  beforeAll(async () => {
    mkdirSync(record)
    const [recorder, journal] = [join(record, 'recorder.so'), join(record, 'journal')]
    const source = join(import.meta.dirname, 'sync-recorder.c')
    await run(programPath('gcc'), ['-shared', '-fPIC', '-o', recorder, source, '-ldl'])
    const script = await bundledScript('test/contract/storage-process.ts')
    const env = { LD_PRELOAD: recorder, WATCHED: original, RECORD: record, UV_USE_IO_URING: '0' }
    await run(process.execPath, [script, 'cycle', original, journal], { env })
    moments = momentsIn(readFileSync(journal, 'utf8')).filter(
      (it, i) => !isRoutine(it) || i % 40 === 0
    )
  }, hangTimeoutMs(60_000))

  async function problemsAfter(moment: Moment, lose: (file: RecordedFile) => Buffer) {
    const directory = folder.sub()
    mkdirSync(join(directory, 'level'), { recursive: true })
    cpSync(join(original, 'format'), join(directory, 'format'))
    writeFileSync(join(directory, 'level.in-use'), '')
    if (moment.meta) cpSync(join(record, moment.meta), join(directory, 'meta'))
    for (const file of moment.files) writeFileSync(join(directory, 'level', file.name), lose(file))
    const problems: string[] = []
    try {
      const database = await openAt(directory, { soleGroups })
      for (const [i, name] of workloadGroups.entries()) {
        const store = await database.group(name)
        if (store.recovered.quarantine) problems.push(store.recovered.quarantine)
        if (store.lastIndex() < moment.acknowledged[i]!) problems.push(`${name} has lost entries`)
        problems.push(...liesOf(name, store))
      }
      await database.close()
    } catch (error) {
      problems.push(String(error))
    }
    rmSync(directory, { recursive: true })
    return problems.map(problem => `before ${moment.call}: ${problem}`)
  }

  it('is tried during the first start, log switches, flushes, compactions and a restart', () => {
    const count = (call: RegExp): number => moments.filter(it => call.test(it.call)).length
    expect(count(/^rename CURRENT/)).toBe(3)
    expect(count(/^unlink \d+\.log/)).toBeGreaterThan(8)
    expect(count(/^sync \d+\.ldb/)).toBeGreaterThan(8)
    expect(count(/^unlink \d+\.ldb/)).toBeGreaterThan(3)
  })

  it.each(Object.keys(losses))(
    'that loses %s leaves the only replica with all that it acknowledged',
    async loss => {
      const random = new Prng(testSeed(), loss)
      const lose = ({ inode, sizeBytes, syncedBytes }: RecordedFile): Buffer =>
        losses[loss]!(readFileSync(join(record, inode)).subarray(0, sizeBytes), syncedBytes, random)
      const problems: string[] = []
      const left = [...moments]
      // The cases spend most of their time in fsync, so several run at once.
      const work = async (): Promise<void> => {
        while (left.length > 0) problems.push(...(await problemsAfter(left.pop()!, lose)))
      }
      await Promise.all([work(), work(), work(), work()])
      expect(problems).toEqual([])
    },
    hangTimeoutMs(120_000)
  )
})
