import { type ErrorCode, RingsetError } from '@ringset/base'
import type { ClientLinks } from '@ringset/protocol'
import { type Packet, prices } from '@ringset/protocol/packets'
import { scopeQuestion, withinScope } from '@ringset/protocol/server'
import type { Connection } from '../connections/connection.ts'
import type { TransferOptions } from '../transfer-options.ts'
import type { ClientRequests } from './client-requests.ts'
import type { LogicCaller, LogicResult } from './logic-caller.ts'

interface GuestGatePorts {
  readonly links: ClientLinks
  readonly caller: LogicCaller
  readonly requests: ClientRequests
  readonly options: TransferOptions
  /** Serves a request that has passed the gate. */
  serve(connection: Connection, request: Packet): void
}

interface Held {
  readonly request: Packet
  /** The scope of the guest; undefined until the set has answered. */
  scope: LogicResult<'GUEST_SCOPE'> | undefined
}

/**
 * Holds each guest request until the guest's set has checked it against the guest's scope (ADR
 * 209). The gateway does not cache the response, so a removal, an expiry or a promotion takes
 * effect from the next request on. The requests of a connection keep their order.
 */
export class GuestGate {
  readonly #ports: GuestGatePorts
  /**
   * The held requests of each connection. A list has at most `limits.unackedPerConnection` items,
   * and is deleted when it is empty.
   */
  readonly #held = new Map<Connection, Held[]>()

  constructor(ports: GuestGatePorts) {
    this.#ports = ports
  }

  /** Handles a packet from an open connection. Returns false if the packet bypasses the gate. */
  take(connection: Connection, request: Packet): boolean {
    const isOpen = !connection.isGuest && !this.#held.has(connection)
    // Never hold a PUSH_ACK. It has no response, and delaying it would cause a retransmission.
    if (isOpen || request.kind === 'PUSH_ACK') return false
    const { caller, links, options, requests } = this.#ports
    const queue = this.#held.get(connection) ?? []
    if (queue.length >= options.limits.unackedPerConnection) {
      requests.refuse(connection, request, 'OVERLOADED', 100)
      return true
    }
    const { uid } = connection
    const held: Held = { request, scope: undefined }
    queue.push(held)
    this.#held.set(connection, queue)
    const question = scopeQuestion(uid, request)
    caller.request('GUEST_SCOPE', question, options.times.requestDeadlineMs, (scope, workBytes) => {
      links.charge(uid, Math.max(workBytes, prices.request))
      held.scope = scope
      while (queue[0]?.scope !== undefined) this.#decide(connection, queue.shift()!)
      if (queue.length === 0) this.#held.delete(connection)
    })
    return true
  }

  #decide(connection: Connection, { request, scope }: Held): void {
    const { requests, serve } = this.#ports
    if (connection.phase !== 'open') return
    if (scope instanceof RingsetError) {
      // Never report an unknown outcome: the scope query has no side effects, and the request
      // itself has not started.
      const code: ErrorCode = scope.outcome === 'unknown' ? 'SET_UNAVAILABLE' : scope.code
      requests.fail(connection, request, new RingsetError(code, undefined, scope.facts))
      return
    }
    const { uid } = connection
    const { payload } = scope!
    connection.isGuest &&= payload.isGuest
    const allowed = withinScope(uid, request, payload)
    if (typeof allowed === 'string') requests.refuse(connection, request, allowed, 0)
    else serve(connection, allowed)
  }
}
