import { type Ticking, TickList } from '@ringset/base/collections'
import type { Leader, LeaderPart, PacketHandlers } from '../module.ts'
import { addDeclared, mergeListeners } from '../module.ts'
import type { KernelTerm } from './term.ts'

/** The pause of a part whose tick has met a damaged row. */
const damagedRestMs = 1_000

/**
 * Calls the parts and tasks of one term, in the turns and ticks of the router. A part that meets a
 * damaged row loses only that call.
 */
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
    this.#ticks = new TickList(
      having('tick').map(part => this.#guardTicks(part)),
      term.env.background
    )
    this.#submitting = having('submit')
    this.#resuming = [...having('resume'), term.tasks]
    this.#flushing = having('flush')
    this.packets = addDeclared({}, ...leaders.map(leader => leader.packets))
    const listeners = leaders.map(({ on = {} }) =>
      Object.fromEntries(
        Object.entries<() => void>({ ...on }).map(([event, listen]) => [
          event,
          term.damage.guarded(listen)
        ])
      )
    )
    term.machine.listener = { ...mergeListeners(listeners), refused: term.damage.report }
  }

  #guardTicks(part: Having<'tick'>): Ticking {
    const tick = (nowMs: number): number => {
      try {
        return part.tick(nowMs)
      } catch (error) {
        this.#term.damage.report(error)
        return damagedRestMs
      }
    }
    return part.workKind === undefined ? { tick } : { tick, workKind: part.workKind }
  }

  #call<S extends Step>(part: { [K in S]?: () => unknown }, step: S): unknown {
    try {
      return part[step]?.()
    } catch (error) {
      this.#term.damage.report(error)
      return undefined
    }
  }

  /** Begins to lead. */
  start(): void {
    for (const { parts = [], tasks = [] } of this.#leaders) {
      for (const part of parts) this.#call(part, 'start')
      for (const task of tasks) this.#term.tasks.add(task)
    }
  }

  end(): void {
    const { tasks, proposals, calls } = this.#term
    tasks.end()
    calls.end()
    proposals.end()
    for (const part of this.#parts) this.#call(part, 'end')
  }

  /** Ticks the parts. Call it only while the set is open. */
  tick(nowMs: number): void {
    this.#ticks.tick(nowMs)
  }

  onSplit(): void {
    for (const part of this.#parts) this.#call(part, 'onSplit')
    this.#term.tasks.onSplit()
  }

  onTable(): void {
    for (const part of this.#parts) this.#call(part, 'onTable')
    this.#term.tasks.onTable()
    this.#ticks.wake()
  }

  /** Lets the parts fill the next log entry, and proposes it. */
  submit(): void {
    for (const part of this.#submitting) if (part.hasWork) this.#call(part, 'submit')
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
    for (const part of this.#resuming)
      if (part.hasWork && this.#call(part, 'resume')) hasCommands = true
    return hasCommands
  }

  flush(): void {
    for (const part of this.#flushing) if (part.hasWork) this.#call(part, 'flush')
  }
}

type Step = 'start' | 'end' | 'onSplit' | 'onTable' | 'submit' | 'resume' | 'flush'
type Having<K extends keyof LeaderPart> = LeaderPart & Required<Pick<LeaderPart, K>>
