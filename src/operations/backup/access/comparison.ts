import type { CollectionFormat } from '@ringset/core/protocol/records/declaration.ts'
import type { Revocation } from '@ringset/core/protocol/records/revocations.ts'
import { isClosedTo } from '@ringset/core/protocol/table/access/access-rules.ts'
import { ancestorsOf, familyOf } from '@ringset/core/protocol/table/lineage.ts'
import { type ClusterState, setOf } from './cluster-state.ts'
import type { Found, SetState } from './set-state.ts'

/** A change of the routing table that takes an access away. */
export type TableStep =
  | { readonly type: 'revokeKey'; readonly hash: string }
  | {
      readonly type: 'keyScopes'
      readonly name: string
      readonly hash: string
      readonly scopes: string[]
    }
  | { readonly type: 'setting'; readonly name: string; readonly value: unknown }
  | { readonly type: 'signOutAll'; readonly tenant: string | undefined; readonly beforeMs: number }

/** An access that the closed data still grants, and how to end it. */
export interface Ending {
  /** What happens, as a heading of the plan. */
  readonly action: string
  /** To whom or what it happens. */
  readonly subject: string
  /** When the access was ended, by the wall clock. Undefined if that is unknown. */
  readonly atMs?: number | undefined
  readonly steps: readonly (Revocation | TableStep)[]
}

/** The snapshots of a backup are opened within this time, and clocks differ by less. */
const backupSpreadMs = 5_000

/** The closed data of a cluster beside the newer states that survive. */
export class Comparison {
  readonly present: ClusterState
  /** The newest first. */
  readonly newer: readonly ClusterState[]
  /** The operator omits what happened after this time of the wall clock. */
  readonly untilMs: number

  constructor(
    present: ClusterState,
    newer: readonly ClusterState[],
    untilMs = Number.POSITIVE_INFINITY
  ) {
    this.present = present
    this.newer = newer.toSorted((a, b) => b.atMs - a.atMs)
    this.untilMs = untilMs
  }

  /** The closed data has all changes before this time; 0 if no such time is known. */
  get sinceMs(): number {
    return this.present.table.closure?.sinceMs ?? 0
  }

  /** One comparison for each newer state, the oldest first. */
  separately(): Comparison[] {
    return this.newer.toReversed().map(state => new Comparison(this.present, [state], this.untilMs))
  }

  get newerSets(): SetState[] {
    return this.newer.flatMap(({ sets }) => [...sets.values()])
  }

  /** Whether something was created after the histories forked, so that no newer state has it. */
  isOwn(createdAtMs: number): boolean {
    const forksMs = this.newer.map(state => this.#forkMs(state))
    const forkMs = forksMs.length === 0 ? this.sinceMs : Math.max(...forksMs)
    return forkMs > 0 && createdAtMs > forkMs + backupSpreadMs
  }

  /**
   * Whether a state is known to descend from the closed data. A restore of an older backup does
   * not: it lacks the accounts and groups that were created in between, and so their revocations.
   */
  descendsFromClosedData({ table }: ClusterState): boolean {
    const { clusterId, origin } = this.present.table
    if (familyOf(table).includes(clusterId) || table.clusterId === origin?.clusterId) return true
    if (origin === undefined || table.origin?.clusterId !== origin.clusterId) return false
    return table.origin.backupAtMs >= origin.backupAtMs
  }

  /** Up to this time, a state may share the history of the closed data. */
  #forkMs({ table }: ClusterState): number {
    const { clusterId, origin } = this.present.table
    if (table.origin === undefined || table.clusterId === clusterId) return this.sinceMs
    const { backupAtMs } = table.origin
    if (ancestorsOf(table).includes(clusterId)) return Math.max(this.sinceMs, backupAtMs)
    const isSibling = table.origin.clusterId === origin?.clusterId
    return isSibling ? Math.min(this.sinceMs, backupAtMs) : this.sinceMs
  }

  /** The present set of a name; undefined unless its slot is closed. */
  closedSetOf(name: string): SetState | undefined {
    return isClosedTo(this.present.table, name) ? setOf(this.present, name) : undefined
  }

  /** The newest surviving copy of a name's data. */
  newerSetOf(name: string): SetState | undefined {
    return this.newer.map(state => setOf(state, name)).find(set => set !== undefined)
  }

  /** The records of a collection in the closed slots, without those that have expired. */
  closedRecords<T>(collection: CollectionFormat<T>): Found<T>[] {
    const { sets, atMs } = this.present
    return [...sets.values()].flatMap(set =>
      set
        .records(collection)
        .filter(
          ({ owner, dueAtMs }) =>
            this.closedSetOf(owner) === set && (dueAtMs === 0 || dueAtMs > atMs)
        )
    )
  }

  /** Like `closedRecords`, for those of which a newer state survives. It may have deleted them. */
  pairs<T>(collection: CollectionFormat<T>): (Found<T> & { readonly newer: T | undefined })[] {
    return this.closedRecords(collection).flatMap(found => {
      const set = this.newerSetOf(found.owner)
      return set === undefined
        ? []
        : { ...found, newer: set.record(collection, found.owner, found.key) }
    })
  }
}

/** The step that replaces fields of a record, or without `fields` deletes it. */
export function recordStep(
  { name: collection }: CollectionFormat<unknown>,
  { owner: name, key }: Pick<Found<unknown>, 'owner' | 'key'>,
  fields?: Record<string, unknown>
): Revocation {
  return { type: 'record', collection, name, key, fields }
}
