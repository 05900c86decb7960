/*
 * Migrates the people search index from the terms of version 5.0.0. After the finalization, a task
 * walks the list of all people, tenant by tenant, and indexes again those whose terms have changed.
 * Until it has ended, a search also asks for the former terms, and reads the list itself: see
 * unmigrated-people.ts.
 */

import { RingsetError } from '@ringset/base'
import { formerNameWords } from '@ringset/protocol/features'
import { directoryRecords, type ValueOfCollection } from '@ringset/protocol/records'
import { featureLevels, hasLevel, type RoutingTable } from '@ringset/routing-table'
import type { Collection, Item } from '../records/collection.ts'
import type { Records } from '../records/records.ts'
import { ignoreUnavailable } from '../records/sets.ts'
import { entriesRead, termsOf } from './people-index.ts'
import type { ProfileStore } from './profile-store.ts'
import { UnmigratedPeople } from './unmigrated-people.ts'

type Progress = ValueOfCollection<typeof directoryRecords.termMigration>

/** `upgrading` lasts until the finalization. A `new` cluster began with the current terms. */
export type TermEra = 'upgrading' | 'upgraded' | 'new'

export function termEraOf(table: RoutingTable | undefined): TermEra {
  if (!hasLevel(table, featureLevels.searchTerms)) return 'upgrading'
  return (table?.firstLevel ?? 0) >= featureLevels.searchTerms ? 'new' : 'upgraded'
}

const owner = '#people/migration'
/** The pages of the list that one run of the task migrates. */
const pagesMax = 5
const usersAtOnce = 8

interface TermMigrationOptions {
  readonly records: Records
  readonly store: ProfileStore
  era(): TermEra
  /** The prefixes of all tenants. */
  prefixes(): readonly string[]
}

export class TermMigration {
  readonly #options: TermMigrationOptions
  readonly #progress: Collection<Progress>
  readonly #unmigrated: UnmigratedPeople
  #isDone = false

  constructor(options: TermMigrationOptions) {
    const { records } = options
    this.#options = options
    this.#unmigrated = new UnmigratedPeople(options.store)
    this.#progress = records.collection(directoryRecords.termMigration)
    records.onDue(this.#progress, task => this.#advance(task))
    records.onLayout(() => this.start())
  }

  /** Creates the task, unless it exists. Rejects until the upgrade is finalized. */
  async start(): Promise<void> {
    const { era, records } = this.#options
    if (era() === 'upgrading') throw new RingsetError('UNSUPPORTED', 'the upgrade is not finalized')
    if (era() === 'new' || (await this.#progress.get(owner)) !== undefined) return
    const first = { prefix: '', isDone: false }
    await this.#progress.put(owner, '', first, { version: 0, dueAtMs: records.wallMs() })
  }

  async #advance({ value }: Item<Progress>): Promise<void> {
    const { records, store, prefixes } = this.#options
    let at = value
    for (let pages = 0; pages < pagesMax && !at.isDone; pages++) {
      const { entries, next, isPartial } = await store.index.list(at.prefix, at.after, entriesRead)
      if (isPartial) throw new RingsetError('SET_UNAVAILABLE')
      while (entries.length > 0) {
        await Promise.all(entries.splice(0, usersAtOnce).map(({ uid }) => this.#migrate(uid)))
      }
      const last = at.prefix
      const prefix = next
        ? last
        : prefixes()
            .toSorted()
            .find(other => other > last)
      at = { prefix: prefix ?? '', after: next, isDone: prefix === undefined }
      await this.#progress.put(owner, '', at, { dueAtMs: at.isDone ? 0 : records.wallMs() })
    }
  }

  async #migrate(uid: string): Promise<void> {
    const { store } = this.#options
    const profile = await store.get(uid)
    if (profile === undefined) return
    if (`${termsOf(profile, 'former')}` !== `${termsOf(profile, 'current')}`)
      await store.reindex(uid)
  }

  /** Looks up the candidates that a lookup of `query` misses, because they are not migrated yet. */
  async findUnmigrated(prefix: string, text: string, query: readonly string[], count: number) {
    if (await this.#hasEnded()) return []
    const former = formerNameWords(text)
    const differs = former.length > 0 && `${former}` !== `${query}`
    return await Promise.all([
      ...(differs ? [this.#options.store.index.find(prefix, former, count)] : []),
      this.#unmigrated.find(prefix, query)
    ])
  }

  async #hasEnded(): Promise<boolean> {
    const era = this.#options.era()
    if (era !== 'upgraded') return era === 'new'
    this.#isDone ||=
      (await this.#progress.get(owner).catch(ignoreUnavailable))?.value.isDone ?? false
    return this.#isDone
  }
}
