import { appendFileSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { judge, type Outcome, work } from './level-damage.ts'
import { openAt, TestFolder } from './level-harness.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const sizeOf = (file: string): number => statSync(file).size

const damages: Record<string, (file: string) => void> = {
  missing: file => rmSync(file),
  empty: file => truncateSync(file, 0),
  'one byte short': file => truncateSync(file, Math.max(0, sizeOf(file) - 1)),
  '100 bytes short': file => truncateSync(file, Math.max(0, sizeOf(file) - 100)),
  'cut to 10 bytes': file => truncateSync(file, Math.min(10, sizeOf(file))),
  zeroed: file => writeFileSync(file, Buffer.alloc(sizeOf(file))),
  extended: file => appendFileSync(file, Buffer.alloc(333, 0x5a))
}

/** The kinds of damage that each file survives without data loss. All others cause a quarantine. */
const files: { name: string; pattern: RegExp; at: number; whole: readonly string[] }[] = [
  { name: 'CURRENT', pattern: /^CURRENT$/, at: 0, whole: [] },
  { name: 'the manifest', pattern: /^MANIFEST-/, at: 0, whole: ['extended'] },
  { name: 'the oldest table', pattern: /\.ldb$/, at: 0, whole: ['extended'] },
  { name: 'the newest table', pattern: /\.ldb$/, at: -1, whole: ['extended'] },
  { name: 'the write-ahead log', pattern: /\.log$/, at: -1, whole: ['extended'] },
  { name: 'LOG', pattern: /^LOG$/, at: 0, whole: Object.keys(damages) },
  { name: 'LOCK', pattern: /^LOCK$/, at: 0, whole: Object.keys(damages) },
  {
    name: 'meta',
    pattern: /^meta$/,
    at: 0,
    // Neither block reaches the end of the file.
    whole: ['one byte short', '100 bytes short', 'extended']
  }
]

describe('a file of the database folder that is', () => {
  let original: string
  let end: number

  beforeAll(async () => {
    original = folder.sub()
    const small = { writeBufferBytes: 64 * 1024 }
    for (const steps of [150, 10]) {
      const database = await openAt(original, small)
      end = await work(database, steps, 100)
      await database.close()
    }
  })

  for (const [what, damage] of Object.entries(damages)) {
    it(`${what} costs nothing or ends in quarantine, and never keeps the node from starting`, async () => {
      const outcomes: Record<string, Outcome> = {}
      const expected: Record<string, Outcome> = {}
      for (const { name, pattern, at, whole } of files) {
        const directory = folder.copy(original)
        const parent = name === 'meta' ? directory : join(directory, 'level')
        damage(join(parent, fileIn(parent, pattern, at)))
        outcomes[name] = await judge(directory, end)
        expected[name] = whole.includes(what) ? 'whole' : 'quarantined'
        rmSync(directory, { recursive: true })
      }
      expect(outcomes).toEqual(expected)
    }, 60_000)
  }

  it('missing is no reason to delete the others', async () => {
    const directory = folder.copy(original)
    const level = join(directory, 'level')
    const tables = readdirSync(level).filter(name => name.endsWith('.ldb'))
    rmSync(join(level, 'CURRENT'))
    await (await openAt(directory)).close()
    expect(readdirSync(join(directory, 'level.damaged'))).toEqual(expect.arrayContaining(tables))
  })

  it('damaged again before a leader has healed anything does not replace the copy of the first time', async () => {
    const directory = folder.copy(original)
    const level = join(directory, 'level')
    const aside = (): string[] => readdirSync(join(directory, 'level.damaged')).sort()
    truncateSync(join(level, fileIn(level, /\.ldb$/, 0)), 10)
    await (await openAt(directory)).close()
    const first = aside()
    expect(first).toContain(fileIn(join(directory, 'level.damaged'), /\.ldb$/, -1))
    rmSync(join(level, 'CURRENT'))
    expect(await judge(directory, end)).toBe('quarantined')
    expect(aside()).toEqual(first)

    // The store has been repaired by now, so the current database is the better copy.
    const healed = readdirSync(level)
    rmSync(join(level, 'CURRENT'))
    await (await openAt(directory)).close()
    expect(aside()).toEqual(healed.filter(name => name !== 'CURRENT').sort())
  })

  it('damaged where no other replica exists keeps the node from starting, and says why', async () => {
    const directory = folder.copy(original)
    const level = join(directory, 'level')
    const table = join(level, fileIn(level, /\.ldb$/, 0))
    truncateSync(table, 10)
    const before = readdirSync(level).sort()
    await expect(
      openAt(directory, { soleGroups: new Map([['set-1', 'set s1']]) })
    ).rejects.toMatchObject({
      code: 'DATA_DAMAGED',
      message: expect.stringMatching(/000005\.ldb .*no other replica of set s1/),
      facts: { file: table }
    })
    expect(readdirSync(level).sort()).toEqual(before)
  })
})

function fileIn(directory: string, pattern: RegExp, at: number): string {
  const names = readdirSync(directory).filter(name => pattern.test(name))
  return names.sort().at(at)!
}
