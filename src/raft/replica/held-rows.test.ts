import { atOnce } from '@ringset/base/collections'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Membership } from '../types.ts'
import { HeldRows } from './held-rows.ts'
import type { ReplicaStore, ReplicaWrite } from './store.ts'

const keys = ['a', 'b', 'c']
const membership: Membership = { voters: [1], outgoing: [], learners: [] }

/** A store and a state machine that uses one live row, mutable rows and immutable rows. */
class Harness {
  readonly stored = new Map<string, Buffer>()
  storedApplied = 0
  nowMs = 0
  applied = 0
  encodings = 0
  wakes = 0
  prepares = false
  intervalShare = 1
  hurries = 0
  /** The queued background work. */
  step: (() => boolean) | undefined
  #writing: { readonly write: ReplicaWrite; readonly done: () => void } | undefined
  readonly #live = new Map<string, string>()
  #held = this.#start()

  get held(): HeldRows {
    return this.#held
  }

  #start(): HeldRows {
    const store: Pick<ReplicaStore, 'getState' | 'write' | 'prepareRows'> = {
      prepareRows: (_, done) => {
        if (this.prepares) this.#writing = { write: { sync: false }, done }
        return this.prepares
      },
      getState: key => this.stored.get(key),
      write: (write, done) => {
        expect(this.#writing).toBeUndefined()
        this.#writing = { write, done }
      }
    }
    const run = (_: unknown, step: () => boolean): void => {
      this.step = step
    }
    const background = { ...atOnce, run, hurry: () => this.hurries++ }
    const pace = { background, intervalShare: this.intervalShare }
    return new HeldRows(
      store as ReplicaStore,
      this.nowMs,
      this.storedApplied,
      () => this.wakes++,
      pace
    )
  }

  /** Sets a live row's decoded value. Undefined deletes the row. */
  live(key: string, value: string | undefined): void {
    if (value === undefined) this.#live.delete(key)
    else this.#live.set(key, value)
    this.held.put(key, {
      encode: () => {
        this.encodings++
        const text = this.#live.get(key)
        return text === undefined ? undefined : Buffer.from(text)
      }
    })
  }

  /** Starts a write if one is due. */
  begin(changed?: Membership): ReplicaWrite | undefined {
    const before = this.#writing
    const all = this.held.write(this.nowMs, this.applied, changed)
    const begun = before === undefined ? this.#writing?.write : undefined
    expect(all).toBe(begun?.applied)
    return begun
  }

  /** Completes the write in progress. */
  complete(): void {
    const { write, done } = this.#writing ?? {}
    this.#writing = undefined
    for (const [key, value] of write?.added ?? []) this.stored.set(key, value)
    for (const [key, value] of write?.rows ?? []) {
      if (value === undefined) this.stored.delete(key)
      else this.stored.set(key, value)
    }
    this.storedApplied = write?.applied ?? this.storedApplied
    done?.()
  }

  write(changed?: Membership): ReplicaWrite | undefined {
    const write = this.begin(changed)
    this.complete()
    return write
  }

  /**
   * Simulates a crash that loses all in-memory state.
   * @returns the index of the last entry that the stored rows reflect.
   */
  crash(): number {
    this.#live.clear()
    this.#writing = undefined
    this.#held = this.#start()
    this.applied = this.storedApplied
    return this.applied
  }

  text(key: string): string | undefined {
    return this.held.get(key)?.toString()
  }
}

describe('rows that are held', () => {
  it('that change are encoded once for many entries, when they are written or read', () => {
    const harness = new Harness()
    for (harness.applied = 1; harness.applied <= 100; harness.applied++) {
      harness.live('busy', `${harness.applied}`)
      expect(harness.write()).toBeUndefined()
    }
    expect(harness.encodings).toBe(0)
    expect(harness.text('busy')).toBe('100')
    harness.nowMs = 10_000
    expect(harness.write()).toMatchObject({ applied: 101 })
    expect(harness.encodings).toBe(2)
    expect(harness.stored.get('busy')?.toString()).toBe('100')
    expect(harness.text('busy')).toBe('100')
  })

  it('that never change are written in small batches, without the index', () => {
    const harness = new Harness()
    harness.applied = 1
    for (let i = 0; i < 128; i++) harness.held.add(`m${i}`, Buffer.from('m'))
    harness.held.put('row', Buffer.from('r'))
    expect(harness.write()!.added!.size).toBe(128)
    expect(harness.storedApplied).toBe(0)
    expect(harness.write()).toBeUndefined()
    harness.nowMs = 10_000
    expect(harness.write()).toMatchObject({ applied: 1 })
    expect(harness.stored.get('row')?.toString()).toBe('r')
  })

  it('that replace a deleted row wait for their index, because a replay reads the old one', () => {
    const harness = new Harness()
    harness.stored.set('m0', Buffer.from('old'))
    harness.applied = 1
    harness.held.delete('m0')
    for (let i = 0; i <= 128; i++) harness.held.add(`m${i}`, Buffer.from('new'))
    harness.write()
    expect([harness.stored.get('m0')?.toString(), harness.text('m0')]).toEqual(['old', 'new'])
  })

  it('are written before there are too many, and with any urgent write', () => {
    const harness = new Harness()
    harness.applied = 1
    for (let i = 0; i < 1_000; i++) harness.held.add(`m${i}`, Buffer.from('m'))
    expect(harness.write()?.applied).toBeUndefined()
    expect(harness.stored.size).toBe(1_000)
    for (let i = 0; i < 16_384; i++) harness.held.put(`r${i}`, Buffer.from('r'))
    harness.begin()
    while (harness.step!());
    expect(harness.write()).toMatchObject({ applied: 1 })
    expect(harness.write()).toBeUndefined()
    expect(harness.write(membership)).toMatchObject({ applied: 1, membership })
  })

  it('are written once however often they change while the disk is busy', () => {
    const harness = new Harness()
    harness.applied = 1
    harness.live('row', 'first')
    harness.nowMs = 10_000
    expect(harness.begin()).toMatchObject({ applied: 1 })
    for (harness.applied = 2; harness.applied <= 100; harness.applied++) {
      harness.nowMs += 500
      harness.live('row', `${harness.applied}`)
      expect(harness.begin(membership)).toBeUndefined()
    }
    expect(harness.encodings).toBe(1)
    harness.complete()
    expect(harness.text('row')).toBe('100')
    expect(harness.write(membership)).toMatchObject({ applied: 101, membership })
    expect(harness.stored.get('row')?.toString()).toBe('100')
  })

  it('are all stored when a reader of the store begins', () => {
    const harness = new Harness()
    const seen: unknown[] = []
    const read = (): void => {
      harness.held.whenStored(() =>
        seen.push([harness.storedApplied, String(harness.stored.get('row'))])
      )
    }
    harness.applied = 1
    harness.live('row', 'first')
    read()
    harness.begin()
    harness.applied = 2
    harness.live('row', 'second')
    read()
    expect(seen).toEqual([])
    harness.complete()
    expect(seen).toEqual([[1, 'first']])
    expect(harness.wakes).toBe(1)
    harness.write()
    expect(seen).toEqual([
      [1, 'first'],
      [2, 'second']
    ])
    expect(harness.wakes).toBe(1)
  })

  it('are not written for a reader of other rows', () => {
    const harness = new Harness()
    const seen: string[] = []
    const read = (prefix: string): void => {
      const range = { after: `${prefix}/`, before: `${prefix}0`, maxBytes: 1 }
      harness.held.whenStored(() => seen.push(prefix), range)
    }
    harness.applied = 1
    harness.live('a/1', 'changed')
    harness.held.add('b/1', Buffer.from('added'))
    read('c')
    expect(harness.begin()).toBeUndefined()
    expect(seen).toEqual(['c'])
    read('b')
    expect(harness.begin()).toMatchObject({ applied: 1 })
    read('a')
    read('d')
    harness.begin()
    expect(seen).toEqual(['c', 'd'])
    harness.complete()
    expect(seen).toEqual(['c', 'd', 'b'])
  })

  it.each([
    ['beyond the range', { after: 'due/1', before: 'due/5' }, 'due/7', false],
    ['within the range', { after: 'due/1', before: 'due/5' }, 'due/3', true],
    ['within the range in UTF-8 order', { after: 'a/\uff00', before: 'a0' }, 'a/😀', true],
    ['that the filter rejects', { after: '', before: 'z', filter: () => false }, 'row', false],
    ['that the filter selects', { after: '', before: 'z', filter: () => true }, 'row', true]
  ])('are written for a scan only if it needs them: a row %s', (_, range, key, isWritten) => {
    const harness = new Harness()
    harness.applied = 1
    harness.live(key, 'changed')
    harness.held.whenStored(() => {}, { ...range, maxBytes: 1 })
    expect(harness.begin() !== undefined).toBe(isWritten)
  })

  it('are encoded in slices if they are many, and include the changes meanwhile', () => {
    const harness = new Harness()
    harness.applied = 1
    for (let i = 0; i < 16_384; i++) harness.live(`${i}`, 'first')
    let write: ReplicaWrite | undefined
    while (write === undefined) {
      const { encodings, wakes } = harness
      harness.live('2047', `${++harness.applied}`)
      const isLast = harness.step?.() === false
      write = harness.begin()
      expect(harness.encodings - encodings).toBeLessThanOrEqual(17)
      expect([harness.wakes - wakes, write !== undefined]).toEqual([Number(isLast), isLast])
    }
    expect(harness.hurries).toBe(0)
    expect(write.rows!.size).toBe(16_384)
    expect(`${write.rows!.get('2047')}`).toBe(`${write.applied}`)
  })

  it('are hurried for a reader, and no longer encoded once a snapshot has replaced them', () => {
    const harness = new Harness()
    harness.applied = 1
    for (let i = 0; i < 16_384; i++) harness.live(`${i}`, 'first')
    harness.begin()
    harness.held.whenStored(() => {})
    harness.begin()
    expect(harness.hurries).toBeGreaterThan(0)
    harness.held.reset(1)
    expect(harness.step!()).toBe(false)
    expect(harness.write()?.rows?.size).toBe(0)
  })

  it('are written at different times by replicas that apply the same entries', () => {
    const writtenAtMs = [0.95, 0.9].map(intervalShare => {
      const harness = new Harness()
      harness.intervalShare = intervalShare
      harness.crash()
      do {
        harness.nowMs += 100
        harness.live('row', `${++harness.applied}`)
      } while (harness.write() === undefined)
      return harness.nowMs
    })
    expect(writtenAtMs).toEqual([9_500, 9_000])
  })

  it('keep their readers waiting if a snapshot replaces a prepared write', () => {
    const harness = new Harness()
    let reads = 0
    harness.prepares = true
    harness.applied = 1
    harness.live('row', 'first')
    harness.held.whenStored(() => reads++)
    harness.begin()
    harness.held.reset(1)
    harness.prepares = false
    harness.complete()
    expect(reads).toBe(0)
    harness.write()
    expect(reads).toBe(1)
  })

  it('are written after a pause, with the index at which their preparation began', () => {
    const harness = new Harness()
    harness.prepares = true
    harness.applied = 1
    harness.live('row', 'first')
    harness.write()
    harness.nowMs = 500
    harness.write()
    harness.applied = 2
    harness.live('row', 'second')
    expect(harness.stored.size).toBe(0)
    expect(harness.write(membership)).not.toHaveProperty('membership')
    expect([harness.storedApplied, `${harness.stored.get('row')}`]).toEqual([1, 'first'])
    expect(harness.write(membership)).toMatchObject({ applied: 2, membership })
  })

  it('entries without a changed row wait for the next change', () => {
    const harness = new Harness()
    harness.applied = 999
    harness.nowMs = 10_000
    expect(harness.write()).toBeUndefined()
    harness.applied = 1_000
    expect(harness.write()).toMatchObject({ applied: 1_000 })
  })

  it('are read and survive crashes like rows that are written immediately', async () => {
    const step = fc.oneof(
      fc.record({ op: fc.constant('put' as const), key: fc.constantFrom(...keys) }),
      fc.record({ op: fc.constant('delete' as const), key: fc.constantFrom(...keys) }),
      fc.record({ op: fc.constant('add' as const), at: fc.nat(3) }),
      fc.record({ op: fc.constant('drop' as const), at: fc.nat(3) })
    )
    const event = fc.oneof(
      { weight: 6, arbitrary: step },
      { weight: 2, arbitrary: fc.record({ op: fc.constant('write' as const), ms: fc.nat(700) }) },
      { weight: 2, arbitrary: fc.record({ op: fc.constant('complete' as const) }) },
      { weight: 1, arbitrary: fc.record({ op: fc.constant('crash' as const) }) }
    )
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 60 }), fc.boolean(), (events, prepares) => {
        const harness = new Harness()
        harness.prepares = prepares
        const log: ((rows: Harness, model: Map<string, string>) => void)[] = []
        let model = new Map<string, string>()
        const check = (): void => {
          for (const key of [...keys, 'm0', 'm1', 'm2', 'm3']) {
            expect(harness.text(key)).toBe(model.get(key))
          }
        }
        const apply = (): void => {
          log[harness.applied]!(harness, model)
          harness.applied++
        }
        for (const event of events) {
          if (event.op === 'write') {
            harness.nowMs += 20 * event.ms
            harness.begin()
          } else if (event.op === 'complete') {
            harness.complete()
          } else if (event.op === 'crash') {
            const from = harness.crash()
            model = new Map()
            const known = new Harness()
            for (const entry of log.slice(0, from)) entry(known, model)
            while (harness.applied < log.length) apply()
          } else {
            log.push(entryOf(event, log.length))
            apply()
          }
          check()
        }
      })
    )
  })
})

type Step =
  | { readonly op: 'put'; readonly key: string }
  | { readonly op: 'delete'; readonly key: string }
  | { readonly op: 'add'; readonly at: number }
  | { readonly op: 'drop'; readonly at: number }

/** Creates an entry that applies the same change to the rows and to a model map. */
function entryOf(step: Step, index: number) {
  return (harness: Harness, model: Map<string, string>): void => {
    if (step.op === 'put' || step.op === 'delete') {
      const value = step.op === 'put' ? `v${index}` : undefined
      harness.live(step.key, value)
      if (value === undefined) model.delete(step.key)
      else model.set(step.key, value)
    } else if (step.op === 'add') {
      // An immutable row can be added again only after it was deleted.
      if (model.has(`m${step.at}`)) return
      harness.held.add(`m${step.at}`, Buffer.from(`m${index}`))
      model.set(`m${step.at}`, `m${index}`)
    } else {
      harness.held.delete(`m${step.at}`)
      model.delete(`m${step.at}`)
    }
  }
}
