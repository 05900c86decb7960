import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import type { ChaosOptions } from '../chaos-options.ts'
import type { Arena } from '../cluster/arena.ts'
import { HandlerDrill } from './handler-drill.ts'
import { Program } from './program.ts'
import { programFaults } from './program-faults.ts'

/** Requests per second to the user's handlers, unless the scenario has a rate. */
const handlerRate = 20

/** What a drill shares with the programs that run in it. */
export interface ProgramContext {
  readonly arena: Arena
  readonly history: HistoryRecorder
  onEvent(event: string): void
}

/**
 * Creates the user's program, if the drill has one.
 * @param seconds the duration of the load.
 */
export function programOf(
  { program: command, programFaults: faults = programFaults, ...options }: ChaosOptions,
  context: ProgramContext,
  seconds: number
): Program | undefined {
  if (command === undefined) return undefined
  const { seed, reportDirectory, signal } = options
  return new Program({ command, faults, seed, seconds, reportDirectory, signal, ...context })
}

/** Creates the handler instances, if the user or the scenario asks for them. */
export function handlersOf(
  { handlers: command, programFaults: faults = programFaults, ...options }: ChaosOptions,
  context: ProgramContext
): HandlerDrill | undefined {
  const { scenario, reportDirectory, signal } = options
  const { handlerRequestsPerSecond: perSecond = command && handlerRate } = scenario.workload
  if (!perSecond) return undefined
  return new HandlerDrill({ command, perSecond, faults, reportDirectory, signal, ...context })
}
