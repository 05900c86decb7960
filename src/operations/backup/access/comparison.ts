import type { CollectionFormat } from '@ringset/core/protocol/records/declaration.ts'
import type { Revocation } from '@ringset/core/protocol/records/revocations.ts'
import { isClosedTo } from '@ringset/core/protocol/table/access/access-rules.ts'
import { familyOf } from '@ringset/core/protocol/table/lineage.ts'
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
  /** Left to the operator, because `tenant add` has a plan of its own. */
  | { readonly type: 'addTenant'; readonly id: string; readonly prefix: string }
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
  /** By cluster id: the time of the backup from which that cluster was restored. */
  readonly #backupTimesMs: ReadonlyMap<string, number | undefined>

  constructor(
    present: ClusterState,
    newer: readonly ClusterState[],
    untilMs = Number.POSITIVE_INFINITY,
    backupTimesMs: ReadonlyMap<string, number | undefined> = new Map(
      [present, ...newer].map(({ table }) => [table.clusterId, table.origin?.backupAtMs])
    )
  ) {
    this.present = present
    this.newer = newer.toSorted((a, b) => b.atMs - a.atMs)
    this.untilMs = untilMs
    this.#backupTimesMs = backupTimesMs
  }

  /** The closed data has all changes before this time; 0 if no such time is known. */
  get sinceMs(): number {
    return this.present.table.closure?.sinceMs ?? 0
  }

  /** One comparison for each newer state, the oldest first. */
  separately(): Comparison[] {
    return this.newer.toReversed().map(state => this.#with([state]))
  }

  /**
   * The comparison with the states that are known to descend from the closed data. The others are
   * *side branches*, such as the restore of an older backup. They lack what was created in between,
   * and so its revocation too, and a name may belong to another person there.
   */
  withDescendants(): Comparison {
    return this.#with(this.newer.filter(state => this.#descends(state)))
  }

  get hasSideBranch(): boolean {
    return !this.newer.every(state => this.#descends(state))
  }

  #with(newer: readonly ClusterState[]): Comparison {
    return new Comparison(this.present, newer, this.untilMs, this.#backupTimesMs)
  }

  get newerSets(): SetState[] {
    return this.newer.flatMap(({ sets }) => [...sets.values()])
  }

  /** Whether something was created after the histories forked, so that no newer state has it. */
  isOwn(createdAtMs: number): boolean {
    const forksMs = this.newer.map(state => this.#forkMs(state) ?? this.sinceMs)
    const forkMs = forksMs.length === 0 ? this.sinceMs : Math.max(...forksMs)
    return forkMs > 0 && createdAtMs > forkMs + backupSpreadMs
  }

  #descends(state: ClusterState): boolean {
    return (this.#forkMs(state) ?? 0) >= this.sinceMs
  }

  /** Up to this time, a state shares the history of the closed data; undefined if unknown. */
  #forkMs({ table }: ClusterState): number | undefined {
    const [own, other] = [familyOf(this.present.table), familyOf(table)]
    const common = own.findLast(id => other.includes(id))!
    if (common === this.present.table.clusterId) {
      const restoredMs = table.clusterId === common ? 0 : table.origin!.backupAtMs
      return Math.max(this.sinceMs, restoredMs)
    }
    // Each side has left the last common ancestor with a backup of it, or is that ancestor.
    const children = [own, other].flatMap(family => family[family.indexOf(common) + 1] ?? [])
    const timesMs = children.flatMap(id => this.#backupTimesMs.get(id) ?? [])
    return timesMs.length === children.length ? Math.min(...timesMs) : undefined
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
