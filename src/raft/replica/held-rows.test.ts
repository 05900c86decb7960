import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Membership } from '../types.ts'
import { HeldRows } from './held-rows.ts'
import type { GroupStore, GroupWrite } from './store.ts'

const keys = ['a', 'b', 'c']
const membership: Membership = { voters: [1], outgoing: [], learners: [] }

/**
 * A store, and a machine over it: one live row, rows that are added and deleted, immutable rows.
 */
class Bench {
  readonly stored = new Map<string, Buffer>()
  storedApplied = 0
  nowMs = 0
  applied = 0
  encodings = 0
  wakes = 0
  prepares = false
  #writing: { readonly write: GroupWrite; readonly done: () => void } | undefined
  readonly #live = new Map<string, string>()
  #held = this.#start()

  get held(): HeldRows {
    return this.#held
  }

  #start(): HeldRows {
    const store: Pick<GroupStore, 'getState' | 'write' | 'prepareRows'> = {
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
    return new HeldRows(store as GroupStore, this.nowMs, this.storedApplied, () => this.wakes++)
  }

  /** The decoded row; undefined deletes it. */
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
  begin(changed?: Membership): GroupWrite | undefined {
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

  write(changed?: Membership): GroupWrite | undefined {
    const write = this.begin(changed)
    this.complete()
    return write
  }

  /** The memory is lost. @returns the last entry that the rows include. */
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
    const bench = new Bench()
    for (bench.applied = 1; bench.applied <= 100; bench.applied++) {
      bench.live('busy', `${bench.applied}`)
      expect(bench.write()).toBeUndefined()
    }
    expect(bench.encodings).toBe(0)
    expect(bench.text('busy')).toBe('100')
    bench.nowMs = 10_000
    expect(bench.write()).toMatchObject({ applied: 101 })
    expect(bench.encodings).toBe(2)
    expect(bench.stored.get('busy')?.toString()).toBe('100')
    expect(bench.text('busy')).toBe('100')
  })

  it('that never change are written in small batches, without the index', () => {
    const bench = new Bench()
    bench.applied = 1
    for (let i = 0; i < 128; i++) bench.held.add(`m${i}`, Buffer.from('m'))
    bench.held.put('row', Buffer.from('r'))
    expect(bench.write()!.added!.size).toBe(128)
    expect(bench.storedApplied).toBe(0)
    expect(bench.write()).toBeUndefined()
    bench.nowMs = 10_000
    expect(bench.write()).toMatchObject({ applied: 1 })
    expect(bench.stored.get('row')?.toString()).toBe('r')
  })

  it('that replace a deleted row wait for their index, because a replay reads the old one', () => {
    const bench = new Bench()
    bench.stored.set('m0', Buffer.from('old'))
    bench.applied = 1
    bench.held.delete('m0')
    for (let i = 0; i <= 128; i++) bench.held.add(`m${i}`, Buffer.from('new'))
    bench.write()
    expect([bench.stored.get('m0')?.toString(), bench.text('m0')]).toEqual(['old', 'new'])
  })

  it('are written before there are too many, and with any urgent write', () => {
    const bench = new Bench()
    bench.applied = 1
    for (let i = 0; i < 1_000; i++) bench.held.add(`m${i}`, Buffer.from('m'))
    expect(bench.write()?.applied).toBeUndefined()
    expect(bench.stored.size).toBe(1_000)
    for (let i = 0; i < 2_048; i++) bench.held.put(`r${i}`, Buffer.from('r'))
    expect(bench.write()).toMatchObject({ applied: 1 })
    expect(bench.write()).toBeUndefined()
    expect(bench.write(membership)).toMatchObject({ applied: 1, membership })
  })

  it('are written once however often they change while the disk is busy', () => {
    const bench = new Bench()
    bench.applied = 1
    bench.live('row', 'first')
    bench.nowMs = 10_000
    expect(bench.begin()).toMatchObject({ applied: 1 })
    for (bench.applied = 2; bench.applied <= 100; bench.applied++) {
      bench.nowMs += 500
      bench.live('row', `${bench.applied}`)
      expect(bench.begin(membership)).toBeUndefined()
    }
    expect(bench.encodings).toBe(1)
    bench.complete()
    expect(bench.text('row')).toBe('100')
    expect(bench.write(membership)).toMatchObject({ applied: 101, membership })
    expect(bench.stored.get('row')?.toString()).toBe('100')
  })

  it('are all stored when a reader of the store begins', () => {
    const bench = new Bench()
    const seen: unknown[] = []
    const read = (): void => {
      bench.held.whenStored(() => seen.push([bench.storedApplied, String(bench.stored.get('row'))]))
    }
    bench.applied = 1
    bench.live('row', 'first')
    read()
    bench.begin()
    bench.applied = 2
    bench.live('row', 'second')
    read()
    expect(seen).toEqual([])
    bench.complete()
    expect(seen).toEqual([[1, 'first']])
    expect(bench.wakes).toBe(1)
    bench.write()
    expect(seen).toEqual([
      [1, 'first'],
      [2, 'second']
    ])
    expect(bench.wakes).toBe(1)
  })

  it('are written after a pause, with the index at which their preparation began', () => {
    const bench = new Bench()
    bench.prepares = true
    bench.applied = 1
    bench.live('row', 'first')
    bench.write()
    bench.nowMs = 500
    bench.write()
    bench.applied = 2
    bench.live('row', 'second')
    expect(bench.stored.size).toBe(0)
    expect(bench.write(membership)).not.toHaveProperty('membership')
    expect([bench.storedApplied, `${bench.stored.get('row')}`]).toEqual([1, 'first'])
    expect(bench.write(membership)).toMatchObject({ applied: 2, membership })
  })

  it('entries without a changed row wait for the next change', () => {
    const bench = new Bench()
    bench.applied = 999
    bench.nowMs = 10_000
    expect(bench.write()).toBeUndefined()
    bench.applied = 1_000
    expect(bench.write()).toMatchObject({ applied: 1_000 })
  })

  it('are read and survive crashes like rows that are written immediately', () => {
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
    fc.assert(
      fc.property(fc.array(event, { maxLength: 60 }), fc.boolean(), (events, prepares) => {
        const bench = new Bench()
        bench.prepares = prepares
        const log: ((rows: Bench, model: Map<string, string>) => void)[] = []
        let model = new Map<string, string>()
        const check = (): void => {
          for (const key of [...keys, 'm0', 'm1', 'm2', 'm3']) {
            expect(bench.text(key)).toBe(model.get(key))
          }
        }
        const apply = (): void => {
          log[bench.applied]!(bench, model)
          bench.applied++
        }
        for (const event of events) {
          if (event.op === 'write') {
            bench.nowMs += 20 * event.ms
            bench.begin()
          } else if (event.op === 'complete') {
            bench.complete()
          } else if (event.op === 'crash') {
            const from = bench.crash()
            model = new Map()
            const known = new Bench()
            for (const entry of log.slice(0, from)) entry(known, model)
            while (bench.applied < log.length) apply()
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

/** An entry: its changes of the rows, and of a map as the model. */
function entryOf(step: Step, index: number) {
  return (bench: Bench, model: Map<string, string>): void => {
    if (step.op === 'put' || step.op === 'delete') {
      const value = step.op === 'put' ? `v${index}` : undefined
      bench.live(step.key, value)
      if (value === undefined) model.delete(step.key)
      else model.set(step.key, value)
    } else if (step.op === 'add') {
      // An immutable row: a second one follows only after the first was deleted.
      if (model.has(`m${step.at}`)) return
      bench.held.add(`m${step.at}`, Buffer.from(`m${index}`))
      model.set(`m${step.at}`, `m${index}`)
    } else {
      bench.held.delete(`m${step.at}`)
      model.delete(`m${step.at}`)
    }
  }
}
