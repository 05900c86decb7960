import type { ErrorCode } from '#base/error-codes/error-codes.ts'
import { Limiter } from '#limits/limiter.ts'
import { type Packet, packet, priorities } from '#protocol/packets/packet.ts'
import type { RoleEnv } from '#protocol/role.ts'
import { peerOf, readSession } from '#protocol/session.ts'
import type { Connection } from '../connections/connection.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'

/** Average rate of one user over all connections of the gateway, and the longest burst. */
export const signalsPerSecond = 2

/**
 * Forwards the signals of users once. Signals above the limit of their user are dropped without an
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

  /** @returns why the signal is invalid. */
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
