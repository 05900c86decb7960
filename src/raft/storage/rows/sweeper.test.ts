import { describe, expect, it } from 'vitest'
import type { Level } from '../level.ts'
import { Sweeper } from './sweeper.ts'

interface Asked {
  readonly gte: Buffer
  readonly lt: Buffer
  readonly limit: number
}

const keyOf = (index: number): Buffer => {
  const key = Buffer.alloc(4)
  key.writeUInt32BE(index)
  return key
}

/** Identifies keys by number, and records where each search began. */
class CountingLevel {
  readonly #keys: Set<number>
  readonly begun: number[] = []
  readonly compacted: [from: number, to: number][] = []

  constructor(count: number) {
    this.#keys = new Set(Array.from({ length: count }, (_, index) => index))
  }

  get size(): number {
    return this.#keys.size
  }

  #found({ gte, lt, limit }: Asked): number[] {
    const from = gte.readUInt32BE()
    const to = lt.readUInt32BE()
    this.begun.push(from)
    return [...this.#keys].filter(index => index >= from && index < to).slice(0, limit)
  }

  keys(asked: Asked): { all(): Promise<Buffer[]> } {
    return { all: () => Promise.resolve(this.#found(asked).map(keyOf)) }
  }

  compactRange(from: Buffer, to: Buffer): Promise<void> {
    this.compacted.push([from.readUInt32BE(), to.readUInt32BE()])
    return Promise.resolve()
  }

  clear(asked: Asked): Promise<void> {
    for (const index of this.#found(asked)) this.#keys.delete(index)
    return Promise.resolve()
  }
}

function sweep(
  level: CountingLevel,
  from: number,
  to: number,
  add: 'add' | 'addRows' = 'add'
): Promise<Error | undefined> {
  return new Promise(resolve => {
    const sweeper = new Sweeper(level as unknown as Level, resolve, async () => {})
    sweeper[add]({ gte: keyOf(from), lt: keyOf(to) })
    setImmediate(async () => {
      await sweeper.stop()
      resolve(undefined)
    })
  })
}

describe('Sweeper', () => {
  it('deletes a range, and no other keys', async () => {
    const level = new CountingLevel(35_000)
    expect(await sweep(level, 1_000, 34_000)).toBeUndefined()
    expect(level.size).toBe(2_000)
  })

  it('compacts the ranges of rows, part by part, and no others', async () => {
    const level = new CountingLevel(130_000)
    await sweep(level, 0, 100)
    expect(level.compacted).toEqual([])
    await sweep(level, 1_000, 120_000, 'addRows')
    expect(level.compacted.at(0)?.[0]).toBe(1_000)
    expect(level.compacted.at(-1)?.[1]).toBe(120_000)
    expect(level.compacted.length).toBe(2)
    for (const [at, [from]] of level.compacted.entries()) {
      if (at > 0) expect(from).toBe(level.compacted[at - 1]![1])
    }
    await sweep(level, 1_000, 120_000, 'addRows')
    expect(level.compacted.length, 'nothing was there').toBe(2)
  })

  it('begins no slice in a range that the previous one deleted, where only tombstones are', async () => {
    const level = new CountingLevel(35_000)
    await sweep(level, 0, 35_000)
    expect(level.size).toBe(0)
    const clearedFrom = level.begun.filter((_, at) => at % 2 === 1)
    expect(clearedFrom).toEqual([0, 10_000, 20_000, 30_000])
    // Seeking to the remainder skips at most one slice of tombstones.
    const soughtFrom = level.begun.filter((_, at) => at % 2 === 0)
    expect(soughtFrom).toEqual([0, 0, 10_000, 20_000, 30_000])
  })
})
