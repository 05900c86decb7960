import type { Pass, RaftMessage, ReplicaApi } from '@ringset/raft'
import type { Site } from '../tampering.ts'
import { SimFailure } from './invariants.ts'
import { isMember } from './member-watch.ts'

/** Checks that a pass ends no verdict on a replica that it has not compared (I-12). */
export class VerdictWatch {
  /** Group → the newest pass that has ended on any replica. */
  readonly #passes = new Map<string, Pass>()
  /** Replica → the incarnation with which it has last answered another replica. */
  readonly #incarnations = new Map<string, number>()

  sent(message: RaftMessage, { group }: Site): void {
    if (message.type !== 'compareAnswer') return
    this.#incarnations.set(`${group}/${message.from}`, message.incarnation)
  }

  /** Called after each turn of a replica. */
  turn(api: ReplicaApi, { group }: Site): void {
    const { last } = api.comparison()
    const before = this.#passes.get(group)
    if (last === undefined || last.number <= (before?.number ?? 0)) return
    this.#passes.set(group, last)
    if (before?.number !== last.number - 1) return
    const doubted = [...last.outvoted, ...last.disputed].map(({ id }) => id)
    for (const { id, incarnation } of [...before.outvoted, ...before.disputed]) {
      const isRebuilt = (this.#incarnations.get(`${group}/${id}`) ?? incarnation) !== incarnation
      const isAbsent = last.missed.includes(id) && isMember(api.status().membership, id)
      if (!isAbsent || isRebuilt || doubted.includes(id)) continue
      const text = `pass ${last.number} of ${group} ends the verdict on replica ${id} without it`
      throw new SimFailure('verdict', text)
    }
  }
}
