import { TickList } from '@ringset/base/collections'
import type { Leader, LeaderPart, PacketHandlers } from '../module.ts'
import { mergeListeners } from '../module.ts'
import type { KernelTerm } from './term.ts'

/** Calls the parts and tasks of one term, in the turns and ticks of the router. */
export class RunningTerm {
  readonly packets: PacketHandlers
  readonly #term: KernelTerm
  readonly #leaders: readonly Leader[]
  readonly #parts: readonly LeaderPart[]
  readonly #ticks: TickList
  readonly #submitting: readonly Having<'submit'>[]
  readonly #resuming: readonly Pick<Having<'resume'>, 'hasWork' | 'resume'>[]
  readonly #flushing: readonly Having<'flush'>[]

  /**
   * @param leaders the kernel's comes first, then the conversation's, then those of the modules.
   */
  constructor(term: KernelTerm, leaders: readonly Leader[]) {
    this.#term = term
    this.#leaders = leaders
    const parts = leaders.flatMap(leader => leader.parts ?? [])
    const having = <K extends keyof LeaderPart>(step: K): Having<K>[] =>
      parts.filter((part): part is Having<K> => step in part)
    this.#parts = parts
    this.#ticks = new TickList(having('tick'), term.env.background)
    this.#submitting = having('submit')
    this.#resuming = [...having('resume'), term.tasks]
    this.#flushing = having('flush')
    this.packets = Object.assign({}, ...leaders.map(leader => leader.packets))
    term.machine.listener = mergeListeners(leaders.map(leader => leader.on))
  }

  /** Begins to lead. */
  start(): void {
    for (const { parts = [], tasks = [] } of this.#leaders) {
      for (const part of parts) part.start?.()
      for (const task of tasks) this.#term.tasks.add(task)
    }
  }

  end(): void {
    const { tasks, proposals, calls } = this.#term
    tasks.end()
    calls.end()
    proposals.end()
    for (const part of this.#parts) part.end?.()
  }

  /** Ticks the parts. Call it only while the set is open. */
  tick(nowMs: number): void {
    this.#ticks.tick(nowMs)
  }

  onSplit(): void {
    for (const part of this.#parts) part.onSplit?.()
    this.#term.tasks.onSplit()
  }

  onTable(): void {
    for (const part of this.#parts) part.onTable?.()
    this.#term.tasks.onTable()
    this.#ticks.wake()
  }

  /** Lets the parts fill the next log entry, and proposes it. */
  submit(): void {
    for (const part of this.#submitting) if (part.hasWork) part.submit()
    const { proposals } = this.#term
    if (proposals.hasWork) proposals.submit()
  }

  /** Whether another `submit` would add commands. */
  get maySubmit(): boolean {
    for (const part of this.#submitting) if (part.hasWork && part.maySubmit) return true
    return false
  }

  /** @returns whether there may be new commands. */
  resume(): boolean {
    let hasCommands = false
    for (const part of this.#resuming) if (part.hasWork && part.resume()) hasCommands = true
    return hasCommands
  }

  flush(): void {
    for (const part of this.#flushing) if (part.hasWork) part.flush()
  }
}

type Having<K extends keyof LeaderPart> = LeaderPart & Required<Pick<LeaderPart, K>>
