import { existsSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { closeLevel, crashesOf, openLevel } from '../../src/raft/storage/recovery/open-level.ts'
import { LevelGroup } from '../support/level-group.ts'
import { damageBlock, damageRows } from './level-damage.ts'
import { TestFolder } from './level-harness.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const bad = 'the one that is damaged'

describe('a replica that has met a damaged row', () => {
  const fatal: string[] = []
  let group: LevelGroup

  afterEach(() => group.stop(...group.nodes.keys()))

  /**
   * Creates a store with a compacted log and one unreadable row.
   * @returns what was written, by index.
   */
  async function damaged(victim: number): Promise<Map<number, string>> {
    fatal.length = 0
    group = new LevelGroup(folder.sub(), {
      trim: { trailingEntries: 10, trailingBytes: 1 << 20 },
      onFatal: error => fatal.push(error.code)
    })
    await group.start(1, 2, 3)
    const written = new Map<number, string>()
    for (let i = 0; i < 60; i++) {
      const text = i === 7 ? bad : `message ${i}`
      written.set(await group.write(text), text)
    }
    await group.pass(1_500)
    // This entry's rows have not been written yet.
    written.set(await group.write('the last one'), 'the last one')
    await group.stop(1, 2, 3)
    await damageRows(group.directory(victim), bad)
    return written
  }

  function indexOfBad(written: Map<number, string>): number {
    return [...written].find(([, text]) => text === bad)![0]
  }

  /** Reads the damaged row, then restarts the process. */
  async function meet(victim: number, index: number): Promise<void> {
    await group.start(victim)
    expect(() => group.node(victim).replica.getRow(`entry/${index}`)).toThrow(/read back/)
    expect(fatal).toEqual(['DATA_DAMAGED'])
    await group.stop(victim)
    await group.start(victim)
  }

  it('still has all others when it turns out to be the last one, however often it starts', async () => {
    const written = await damaged(1)
    await meet(1, indexOfBad(written))
    await group.pass(1_000)
    await group.stop(1)
    await group.start(1)
    const { replica } = group.node(1)
    const last = Math.max(...written.keys())
    expect(replica.status()).toMatchObject({ quarantined: true, damaged: true, lastIndex: last })
    await group.until(() => replica.abandon())
    for (const [index, text] of written) {
      const expected = text === bad ? undefined : text
      expect(replica.getRow(`entry/${index}`)?.toString()).toBe(expected)
    }
    expect(fatal).toEqual(['DATA_DAMAGED'])
  })

  it('can be told that it is the last one while a new term is on its way to the disk', async () => {
    const written = await damaged(1)
    await meet(1, indexOfBad(written))
    const { replica } = group.node(1)
    const term = replica.term() + 10
    replica.step({ type: 'heartbeat', from: 2, to: 1, term, commit: 0, round: 1 })
    replica.flush()
    expect(replica.appending()).toBe(true)
    await group.until(() => replica.abandon())
    expect(replica.status().term).toBe(term)
  })

  it('stops also at what LevelDB itself cannot read, however soon a page of rows is full', async () => {
    fatal.length = 0
    group = new LevelGroup(folder.sub(), { onFatal: error => fatal.push(error.code) })
    await group.start(1, 2, 3)
    for (let i = 0; i < 300; i++) await group.write(`${i === 110 ? bad : i} ${'.'.repeat(100)}`)
    await group.pass(1_500)
    await group.stop(1, 2, 3)
    await damageBlock(group.directory(1), bad)
    await group.start(1)
    let ended = false
    const read = (after: string): void => {
      const range = { after, before: 'entry0', maxBytes: 10_000 }
      group.node(1).replica.readRows(range, ({ rows, more }) => {
        if (more) read(rows.at(-1)![0])
        else ended = true
      })
    }
    read('entry/')
    await group.until(() => ended || fatal.length > 0)
    expect(fatal).toEqual(['DATA_DAMAGED'])
  })

  it('gets all of them from a leader, and is whole from then on', async () => {
    const written = await damaged(1)
    await meet(1, indexOfBad(written))
    await group.start(2, 3)
    await group.until(() => !group.node(1).replica.status().quarantined)
    expect(group.node(1).replica.status().damaged).toBeUndefined()
    await group.pass(100)
    await group.stop(1)
    await group.start(1)
    const { replica, database } = group.node(1)
    const { quarantine, remains } = (await database.group('g')).recovered
    expect({ quarantine, remains }).toEqual({ quarantine: undefined, remains: undefined })
    for (const [index, text] of written) {
      expect(replica.getRow(`entry/${index}`)?.toString()).toBe(text)
    }
  })
})

describe('the survivor of a set that is given up', () => {
  it('passes over a damaged row', async () => {
    const group = new LevelGroup(folder.sub())
    await group.start(1, 2, 3)
    const index = await group.write(bad)
    const other = await group.write('another one')
    await group.pass(1_500)
    await group.stop(1, 2, 3)
    await damageRows(group.directory(1), bad)
    await group.start(1)
    const { replica } = group.node(1)
    await group.until(() => replica.abandon())
    expect(replica.getRow(`entry/${index}`)).toBeUndefined()
    const keys: string[] = []
    let read = false
    replica.readRows({ after: 'entry/', before: 'entry0', maxBytes: 1 << 20 }, ({ rows }) => {
      for (const [key] of rows) keys.push(key)
      read = true
    })
    await group.until(() => read)
    expect(keys).toEqual([`entry/${other}`])
    await group.stop(1)
  })

  it('passes over what LevelDB cannot read, and has the rows behind it', async () => {
    const group = new LevelGroup(folder.sub())
    await group.start(1, 2, 3)
    const indexes: number[] = []
    for (let i = 0; i < 300; i++) {
      indexes.push(await group.write(`${i === 150 ? bad : i} ${'.'.repeat(100)}`))
    }
    await group.pass(1_500)
    await group.stop(1, 2, 3)
    await damageBlock(group.directory(1), bad)
    await group.start(1)
    const { replica } = group.node(1)
    await group.until(() => replica.abandon())
    const left = indexes.filter(index => replica.getRow(`entry/${index}`) !== undefined)
    expect(left).not.toContain(indexes[150])
    expect(left.length).toBeGreaterThan(200)
    const keys: string[] = []
    let read = false
    replica.readRows({ after: 'entry/', before: 'entry0', maxBytes: 1 << 20 }, ({ rows }) => {
      for (const [key] of rows) keys.push(key)
      read = true
    })
    await group.until(() => read)
    // A point lookup may still find a row that follows the damage in the same block.
    expect(keys.length).toBeGreaterThan(200)
    expect(keys).not.toContain(`entry/${indexes[150]}`)
    expect(keys).toContain(`entry/${indexes.at(-1)}`)
    await group.stop(1)
  })
})

describe('a database with a damaged block', () => {
  it('is moved away before LevelDB opens it after a crash, and only then', async () => {
    const group = new LevelGroup(folder.sub())
    await group.start(1, 2, 3)
    // Enough rows that the damage is in a block of data, not in the index of the table.
    for (let i = 0; i < 300; i++) await group.write(`${i === 150 ? bad : i} ${'.'.repeat(100)}`)
    await group.pass(1_500)
    await group.stop(1, 2, 3)
    const directory = group.directory(1)
    await damageBlock(directory, bad)
    await group.start(1)
    await group.stop(1)
    expect(existsSync(join(directory, 'level.damaged'))).toBe(false)
    // A process that exited without closing the database leaves this file.
    writeFileSync(join(directory, 'level.in-use'), '')
    await group.start(1)
    expect(group.node(1).replica.status().quarantined).toBe(true)
    expect(existsSync(join(directory, 'level.damaged'))).toBe(true)
    await group.stop(1)
  })
})

describe('the marker of an open database', () => {
  it('counts crashes that follow each other, until a stop or a long run', async () => {
    const directory = join(folder.sub(), 'level')
    mkdirSync(directory, { recursive: true })
    const crash = async () => {
      await (await openLevel(directory, 2 ** 20)).close()
      return await crashesOf(directory)
    }
    expect([await crashesOf(directory), await crash(), await crash()]).toEqual([0, 1, 2])
    utimesSync(`${directory}.in-use`, 0, 0)
    expect(await crashesOf(directory)).toBe(1)
    await closeLevel(await openLevel(directory, 2 ** 20), directory)
    expect(await crashesOf(directory)).toBe(0)
  })
})
