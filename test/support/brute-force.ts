/** An operation of a small history. `return` is Infinity if the outcome is unknown. */
export interface Attempt<Input> {
  readonly call: number
  readonly return: number
  readonly input: Input
}

/**
 * Linearizability by definition: tries every order of the operations that is consistent with real
 * time, with every choice of operations of unknown outcome. `apply` returns the next state;
 * undefined if the response is impossible.
 */
export function explainable<State, Input>(
  operations: readonly Attempt<Input>[],
  state: State,
  apply: (state: State, input: Input, outcomeKnown: boolean) => State | undefined
): boolean {
  if (operations.every(operation => operation.return === Number.POSITIVE_INFINITY)) return true
  const firstReturn = Math.min(...operations.map(operation => operation.return))
  return operations.some((operation, index) => {
    if (operation.call > firstReturn) return false
    const next = apply(state, operation.input, operation.return !== Number.POSITIVE_INFINITY)
    if (next === undefined) return false
    return explainable(operations.toSpliced(index, 1), next, apply)
  })
}
