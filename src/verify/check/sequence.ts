import type { Model, Operation } from './linearizability.ts'
import type { SequenceResult } from './values.ts'

/**
 * A sequence returns numbers that never repeat, may have gaps, and grow in real time. Every valid
 * order is therefore the order of the numbers, which the chain enforces. Requests of unknown
 * outcome are omitted: the numbers they may have taken are gaps.
 */
export function prepareSequence(operations: readonly Operation<SequenceResult>[]): {
  readonly operations: readonly Operation<SequenceResult>[]
  readonly model: Model<number, SequenceResult>
} {
  const sorted = [...operations].sort((a, b) => a.input.first - b.input.first)
  return { operations: sorted.map(operation => ({ ...operation, chain: 0 })), model: sequence }
}

const sequence: Model<number, SequenceResult> = {
  initial: -1,
  step: (last, { first, count }) => (first > last ? first + count - 1 : undefined),
  key: last => `last ${last}`,
  staysIdle: () => false,
  show: ({ first, count }) => `next → ${first}…${first + count - 1}`
}
