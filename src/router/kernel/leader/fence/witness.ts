import { RingsetError } from '@ringset/base'
import { covers, type EndpointId, isFrom, markScope, type SetMark } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { fenceCommands } from '#kernel/state/fence/fence-commands.ts'
import type { KernelTerm } from '../term.ts'
import { isAbandoned } from './table-check.ts'

/**
 * Tracks the log progress of other sets, so that they can detect their own rollback (see fence.ts).
 * Their channel packets carry *marks*, which name committed log entries. A mark is logged here
 * before the command that relies on it: the import of a batch, or the trim of an outbox.
 */
export class Witness {
  readonly #term: KernelTerm
  /** The newest mark of each set in this term. It may not be logged yet. */
  readonly #newest = new Map<string, { scope: string | undefined; mark: SetMark }>()

  constructor(term: KernelTerm) {
    this.#term = term
  }

  /** Records the mark carried by a packet from another set. */
  note(setId: string, mark: SetMark | undefined): void {
    if (mark === undefined) return
    const known = this.#newestOf(setId)
    if (known?.branch === mark.branch && known.index >= mark.index) return
    this.#newest.set(setId, { scope: this.#scopeOf(setId), mark })
  }

  /**
   * Proposes a set's newest mark, unless it is already stored.
   * @returns false if too many commands are pending.
   */
  store(setId: string): boolean {
    const mark = this.#newestOf(setId)
    const clusterId = this.#scopeOf(setId)
    if (mark === undefined || clusterId === undefined) return true
    if (covers(this.#stored(setId), mark)) return true
    return this.#term.proposals.propose(fenceCommands.witness, { setId, clusterId, mark })
  }

  /** Answers WITNESS, even while this set is fenced. Throws FORBIDDEN. */
  onQuestion(from: EndpointId, request: Packet<'WITNESS'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { admission, replies } = this.#term
    // Do not answer from a history that an operator has abandoned: its marks must not fence any
    // set.
    const mayAnswer = this.#term.env.table().table !== undefined && !isAbandoned(this.#term)
    const code = admission.leadership() ?? (mayAnswer ? undefined : 'NO_TABLE')
    if (code !== undefined) {
      replies.error(from, request, code, admission.hint(code, request.slot))
      return
    }
    const setId = from.split('/')[1]!
    const newest = this.#newestOf(setId)
    const marks = [...this.#stored(setId), ...(newest === undefined ? [] : [newest])]
    replies.ok(from, request, 'WITNESS_OK', { marks })
  }

  #newestOf(setId: string): SetMark | undefined {
    const newest = this.#newest.get(setId)
    return newest?.scope === this.#scopeOf(setId) ? newest?.mark : undefined
  }

  #scopeOf(setId: string): string | undefined {
    const { table } = this.#term.env.table()
    return table && markScope(table, setId)
  }

  #stored(setId: string): readonly SetMark[] {
    const { machine, rows } = this.#term
    return machine.history.marksOf(rows, setId, this.#scopeOf(setId) ?? '')
  }
}
