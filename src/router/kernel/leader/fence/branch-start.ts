import type { Steps } from '#kernel/leader/tasks.ts'
import { fenceCommands } from '#kernel/state/fence/fence-commands.ts'
import { commit, retry } from '../steps.ts'
import type { KernelTerm } from '../term.ts'
import type { WarmUp } from './warm-up.ts'

/** Starts a new log branch at the beginning of each term, before any request. */
export class BranchStart {
  /** Whether this term's branch has been applied, so that witnesses may be sent marks in it. */
  isWitnessed = false
  /** Called when `isWitnessed` has become true. */
  onBegun = (): void => {}
  readonly #term: KernelTerm
  readonly #warmUp: WarmUp

  constructor(term: KernelTerm, warmUp: WarmUp) {
    this.#term = term
    this.#warmUp = warmUp
  }

  start(): void {
    this.#term.tasks.start(this.#begin(), { ignoresFence: true })
  }

  *#begin(): Steps {
    const { env, replica } = this.#term
    yield* retry(() => {
      const newest = replica.lineage().branches.at(-1)
      const id = newest?.term === replica.term() ? newest.id : env.random.id48()
      const isStart = !this.#warmUp.isWarm
      return commit(this.#term, fenceCommands.beginCountedBranch, { id, isStart })
    })
    this.isWitnessed = true
    this.onBegun()
  }
}
