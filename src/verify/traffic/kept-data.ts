/*
 * Data that a drill stores before its faults and must find afterwards.
 *
 * A drill moves only a few of a thousand slots, so data in random slots would rarely move. The
 * names are therefore chosen so that all data is in a few known slots, which the drill moves first.
 * Each set has a large, a small and a plain slot, because a move copies these in different ways.
 */

import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import type { ClusterConfig } from '@ringset/control/config'
import { slotTotal, type TableView } from '@ringset/routing-table'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import {
  type Finder,
  type Finders,
  KeyedMessages,
  keptKinds,
  type Place,
  retryKinds
} from './kept-kinds.ts'
import type { Ledger } from './ledger.ts'
import type { CheckUsers } from './service-check/check-users.ts'
import type { OnName } from './workload-options.ts'

export interface KeptDataOptions {
  readonly config: ClusterConfig
  /** Prefix of all names. It is empty on a temporary cluster. */
  readonly prefix: string
  readonly ledger: Ledger
  /** The newest routing table. */
  readonly table: () => TableView
  /** Whether the drill can be expected to move this slot. */
  readonly willMove: (slot: number) => boolean
  readonly onName: OnName
}

/** What was found of one kind of data, in the slots that moved or in the others. */
export interface KeptCount {
  /** A singular noun, such as `ban`. */
  readonly kind: string
  /** Whether losing it makes the cluster store a retried message again. */
  readonly isRetry: boolean
  readonly hasMoved: boolean
  found: number
  lost: number
  /** The number of reads that did not complete. */
  unread: number
}

interface Stored {
  readonly kind: string
  readonly place: Place
  readonly find: Finder
}

const sizes = ['large', 'small', 'plain'] as const
const setsMax = 4
const candidates = 1_000
/** A name is in a given slot once in `slotTotal` tries, on average. */
const triesPerSlot = 50
const writesMax = 250
const writeEveryMs = 10

/** See the top of this file. */
export class KeptData {
  readonly counts: KeptCount[] = []
  /** Kind → the error that kept it from being stored. */
  readonly unstored = new Map<string, string>()
  readonly #options: KeptDataOptions
  readonly #users: CheckUsers
  readonly #stored: Stored[] = []
  /** Slot → the epoch of its ownership before the faults. */
  readonly #epochs = new Map<number, number>()
  /** Slot → the messages that are written while it moves. */
  readonly #writes = new Map<number, KeyedMessages>()
  readonly #devices = new Map<Place, Promise<BasicClient>>()

  constructor(users: CheckUsers, options: KeptDataOptions) {
    this.#users = users
    this.#options = options
  }

  /** The slots with data. */
  get slots(): number[] {
    return [...this.#epochs.keys()]
  }

  /** Stores the data. A refusal is no failure, because the cluster's settings may demand it. */
  async store(backend: LogicClient): Promise<void> {
    const all = this.#places().flatMap(place => {
      if (place.size === 'large') this.#prepareWrites(place)
      const kinds = keptKinds.filter(({ isPlain }) => isPlain || place.size !== 'plain')
      return kinds.map(async kind => {
        const stored = this.#options.ledger.track('store test data', kind.store(place, backend))
        const find = await stored.catch(error => {
          this.unstored.set(kind.name, error instanceof RingsetError ? error.code : String(error))
          return undefined
        })
        this.#expect(place, typeof find === 'function' ? { [kind.name]: find } : (find ?? {}))
        this.#users.advanced()
      })
    })
    await Promise.all(all)
    await this.#closeDevices()
  }

  isWritable(slot: number): boolean {
    return (this.#writes.get(slot)?.attempts ?? writesMax) < writesMax
  }

  /** Keeps writing to a slot, so that its rows change while they are copied. */
  async write(backend: LogicClient, slot: number, until: AbortSignal): Promise<void> {
    while (this.isWritable(slot) && !until.aborted) {
      const sent = this.#writes.get(slot)!.send(backend)
      await this.#options.ledger.track('store test data', sent).catch(() => {})
      await pause(writeEveryMs, until)
    }
  }

  /** Looks for all data, and fills `counts`. */
  async find(backend: LogicClient): Promise<void> {
    // Retry the messages last, because a retry that is stored again changes its conversation.
    for (const isRetry of [false, true]) {
      const own = this.#stored.filter(({ kind }) => retryKinds.includes(kind) === isRetry)
      await Promise.all(own.map(stored => this.#find(stored, backend)))
    }
    await this.#closeDevices()
  }

  async #find({ kind, place, find }: Stored, backend: LogicClient): Promise<void> {
    const { ledger, table } = this.#options
    const hasMoved = table().owner(place.slot)?.slotEpoch !== this.#epochs.get(place.slot)
    let count = this.counts.find(one => one.kind === kind && one.hasMoved === hasMoved)
    if (count === undefined) {
      count = { kind, isRetry: retryKinds.includes(kind), hasMoved, found: 0, lost: 0, unread: 0 }
      this.counts.push(count)
    }
    // It stays unread if the check is abandoned meanwhile.
    count.unread++
    const results = await find(backend).catch(error => (isGone(error) ? [false] : undefined))
    this.#users.advanced()
    if (results === undefined) return ledger.add('find test data', 'unknown')
    const lost = results.filter(isFound => !isFound).length
    count.unread--
    count.found += results.length - lost
    count.lost += lost
    ledger.add('find test data', 'ok', results.length - lost)
    ledger.add('find test data', 'failed', lost)
  }

  #prepareWrites(place: Place): void {
    const messages = new KeyedMessages(place.user('writer'), place.user('reader'))
    this.#writes.set(place.slot, messages)
    this.#expect(place, messages.finders())
  }

  #expect(place: Place, finders: Finders): void {
    for (const [kind, find] of Object.entries(finders)) this.#stored.push({ kind, place, find })
  }

  #places(): Place[] {
    const { prefix, willMove } = this.#options
    const table = this.#options.table()
    const all = Array.from({ length: candidates }, (_, i) => table.slotOf(`${prefix}kept-${i}`))
    const slots = [...new Set([...all.filter(willMove), ...all])]
    const bySet = new Map<string, number[]>()
    for (const slot of slots) getOrInsert(bySet, table.owner(slot)!.setId, () => []).push(slot)
    return [...bySet.values()].slice(0, setsMax).flatMap(own =>
      own.slice(0, sizes.length).map((slot, i) => {
        this.#epochs.set(slot, table.owner(slot)!.slotEpoch)
        return this.#place(table, slot, sizes[i]!)
      })
    )
  }

  #place(table: TableView, slot: number, size: Place['size']): Place {
    const { config, prefix, onName } = this.#options
    const users = this.#users
    const names = new Map<string, string>()
    const triesMax = triesPerSlot * slotTotal(table.table!)
    const named = (role: string, fits = (other: number) => other === slot): string =>
      getOrInsert(names, role, () => {
        const start = `${prefix}kept-${slot}-${role}-`
        let number = 0
        while (number < triesMax && !fits(table.slotOf(start + number))) number++
        return start + number
      })
    const noted = (kind: 'user' | 'group', name: string): string => {
      onName(kind, name)
      return name
    }
    const isInSet = (other: number): boolean =>
      table.owner(other)?.setId === table.owner(slot)?.setId
    const place: Place = {
      slot,
      size,
      limits: config.limits,
      isTemporary: prefix === '',
      users,
      name: role => named(role),
      user: role => noted('user', named(role)),
      group: role => noted('group', named(role)),
      partners: () => [
        place.user('partner'),
        noted(
          'user',
          named('near', other => isInSet(other) && !this.#epochs.has(other))
        ),
        noted(
          'user',
          named('far', other => !isInSet(other) || table.table!.sets.length === 1)
        )
      ],
      device: () =>
        getOrInsert(this.#devices, place, async () => {
          const client = users.lasting(place.user('owner'), { startAt: 'newest' })
          await client.connect()
          return client
        })
    }
    return place
  }

  /** Afterwards the users have new devices, which know only what the cluster tells them. */
  async #closeDevices(): Promise<void> {
    const devices = [...this.#devices.values()]
    this.#devices.clear()
    await Promise.allSettled(devices.map(async device => (await device).close()))
  }
}

/** The refusals of a read whose data is missing. */
const goneCodes = ['GROUP_NOT_FOUND', 'NOT_MEMBER', 'CONVERSATION_EMPTY', 'MESSAGE_NOT_FOUND']

const isGone = (error: unknown): boolean =>
  error instanceof RingsetError && goneCodes.includes(error.code)
