/* What the jobs of slot moves share. */

import type { PayloadOf } from '@ringset/protocol/packets'
import { isBehind } from '../leader/host.ts'
import type { CallResult, SetCall } from '../leader/set-calls.ts'
import { resultOf } from '../leader/steps.ts'
import { idle, type Signal, type Steps } from '../leader/tasks.ts'
import type { KernelTerm } from '../leader/term.ts'
import type { BackgroundWork } from './background-work.ts'

export type SlotRead = PayloadOf<'SLOT_READ'>
export type Answer = PayloadOf<'SLOT_READ_OK'>

export interface MoveTerm extends KernelTerm {
  readonly background: BackgroundWork
  /** Raised when a step is complete, so that the jobs in `until` continue in this turn. */
  readonly progress: Signal
  /** Makes `SlotMover` compare the moving slots with the table again, later in this turn. */
  replan(): void
}

/** Waits for a condition, and for a routing table that is as new as the log. */
export function* until(term: MoveTerm, isReady: () => boolean): Steps {
  while (isBehind(term) || !isReady()) yield idle(term.progress, 0)
}

/**
 * Sends one SLOT_READ.
 * @param needsSeal rejects a replica that does not know of the seal, and avoids it from now on. If
 *   it led the old set before the seal, it may lack messages that were accepted up to the seal.
 * @returns undefined if the request must be retried.
 */
export function* readSlot(
  { calls }: KernelTerm,
  setId: string,
  request: SlotRead,
  needsSeal = false
): Steps<Answer | undefined> {
  let pending: SetCall | undefined
  try {
    const result = yield* resultOf<CallResult<'SLOT_READ'>>(done => {
      pending = calls.send(setId, 'SLOT_READ', request, { slot: request.slot }, done)
      if (pending === undefined) done('failed')
    })
    if (typeof result === 'string') return undefined
    if (result.sealed || !needsSeal) return result
    calls.avoid(pending!)
    return undefined
  } finally {
    calls.cancel(pending)
  }
}
