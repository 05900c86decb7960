import { grouped, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { LastingErrors } from './lasting-errors.ts'

/** The requests of the workload. They are retried, so they should outlast a failover. */
export const requestKinds = [
  'send a message',
  'read history',
  'read the latest msgid',
  'reserve sequence numbers',
  'send to a group',
  'change a group'
] as const

/** Everything that the users, the observers and the operator of a drill do, in report order. */
const operationKinds = [
  ...requestKinds,
  'send as a former member',
  'edit',
  'sign in',
  'share a file',
  'call a handler',
  'visit a room',
  'sync over HTTP',
  'visit by MQTT',
  'schedule a message',
  'look up users',
  'poll a node',
  'complete a service step',
  'store test data',
  'find test data',
  'inject a fault',
  'run a command',
  'move a slot'
] as const
export type OperationKind = (typeof operationKinds)[number]

/** As in Jepsen, an operation has `failed` only if it certainly did not do what was asked. */
export type Outcome = 'ok' | 'failed' | 'unknown'

/** The number of operations of one kind, by outcome. */
export interface LedgerRow extends Readonly<Record<Outcome, number>> {
  readonly kind: OperationKind
}

export const codeOf = (error: unknown): string =>
  error instanceof RingsetError ? error.code : 'INTERNAL'

/** Counts the outcomes of operations. A drill's claims quote these counts as their evidence. */
export class Ledger {
  /** Follows the operations that pass through `track`. */
  readonly lasting = new LastingErrors()
  readonly #counts = new Map<OperationKind, Record<Outcome, number>>()
  readonly #errors = new Map<OperationKind, Map<string, number>>()

  add(kind: OperationKind, outcome: Outcome, count = 1): void {
    getOrInsert(this.#counts, kind, () => ({ ok: 0, failed: 0, unknown: 0 }))[outcome] += count
  }

  /** Records an operation that ended with an error. */
  addError(kind: OperationKind, error: unknown): void {
    const known = error instanceof RingsetError ? error : undefined
    this.add(kind, known?.outcome === 'not-done' ? 'failed' : 'unknown')
    const code = codeOf(error)
    const errors = getOrInsert(this.#errors, kind, () => new Map<string, number>())
    errors.set(code, (errors.get(code) ?? 0) + 1)
  }

  /**
   * Records the outcome of `work`, and passes it on. Until then, the outcome is unknown.
   * @param kindOf the kind under which an error is recorded, if not `kind`.
   */
  async track<T>(
    kind: OperationKind,
    work: Promise<T>,
    kindOf = (_: unknown): OperationKind => kind
  ): Promise<T> {
    const beganMs = performance.now()
    this.add(kind, 'unknown')
    try {
      const result = await work
      this.add(kind, 'ok')
      this.lasting.ended(kind, beganMs)
      return result
    } catch (error) {
      const actual = kindOf(error)
      const code = codeOf(error)
      // A former member must be refused, and a handler's refusal is its answer.
      const isExpected = actual === 'send as a former member' || code === 'HANDLER_REFUSED'
      this.addError(actual, error)
      this.lasting.ended(kind, beganMs, isExpected ? undefined : code)
      throw error
    } finally {
      this.add(kind, 'unknown', -1)
    }
  }

  /** Error code → number of operations of these kinds. */
  errorsOf(kinds: readonly OperationKind[]): Map<string, number> {
    const sums = new Map<string, number>()
    for (const [code, count] of kinds.flatMap(kind => [...(this.#errors.get(kind) ?? [])])) {
      sums.set(code, (sums.get(code) ?? 0) + count)
    }
    return sums
  }

  /** The kinds that have occurred. */
  rows(): LedgerRow[] {
    return operationKinds.flatMap(kind => {
      const counts = this.#counts.get(kind)
      return counts === undefined ? [] : { kind, ...counts }
    })
  }
}

export const ledgerColumns = ['operation', 'ok', 'failed', 'unknown']

/** Returns a row's cells, in the order of `ledgerColumns`. */
export const ledgerCells = ({ kind, ok, failed, unknown }: LedgerRow): (string | number)[] => [
  kind,
  ok,
  failed,
  unknown
]

/** For example `send a message: 1,200 ok, 3 unknown`. */
export function ledgerText({ kind, ok, failed, unknown }: LedgerRow): string {
  const others = Object.entries({ failed, unknown }).filter(([, count]) => count > 0)
  const counts = [['ok', ok] as const, ...others].map(([name, n]) => `${grouped(n)} ${name}`)
  return `${kind}: ${counts.join(', ')}`
}
