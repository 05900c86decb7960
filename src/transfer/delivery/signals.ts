import type { ErrorCode } from '@ringset/base'
import { Limiter } from '@ringset/limits'
import { peerOf, type RoleEnv, readSession } from '@ringset/protocol'
import { type Packet, packet, priorities } from '@ringset/protocol/packets'
import type { Connection } from '../connections/connection.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'

/**
 * The per-user signal rate limit and burst size, across all connections on this gateway.
 * @limit Connections: signals per user per second, on average → further signals are dropped without
 * an error; the burst allowance is 5 s
 */
export const signalsPerSecond = 2

/**
 * Forwards user signals without retries. Signals over the user's rate limit are dropped without an
 * error, because a client must not retry them.
 */
export class Signals {
  readonly #env: RoleEnv
  readonly #caller: LogicCaller
  readonly #rates: Limiter

  constructor(env: RoleEnv, caller: LogicCaller) {
    this.#env = env
    this.#caller = caller
    this.#rates = new Limiter('signals', env, signalsPerSecond)
  }

  /** Forwards a signal. Returns an error code if it is invalid. */
  forward({ uid }: Connection, { payload }: Packet<'SIGNAL'>): ErrorCode | undefined {
    const parts = readSession(payload.session)
    if (parts === undefined) return 'BAD_SESSION'
    const peer = parts.type === 'group' ? '' : peerOf(parts, uid)
    if (payload.uid !== uid || peer === undefined || payload.piece) return 'FORBIDDEN'
    if (payload.name === '') return 'BAD_PACKET'
    const accepted = peer !== uid && this.#rates.of(uid).tryTake() === 0
    const sent =
      accepted && this.#caller.post(packet('SIGNAL', payload, { priority: priorities.low }))
    this.#env.metrics.count(sent ? 'transfer_signals_total' : 'transfer_signals_dropped_total')
    return undefined
  }
}
