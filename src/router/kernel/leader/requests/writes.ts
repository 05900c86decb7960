/*
 * The write path of a router's leader; `Reads` is its counterpart. A request that changes state
 * passes four stages:
 *
 * 1. Its `WriteHandler` validates it, and `Admission` checks that this leader owns its slot.
 * 2. It is encoded as a command and handed to `Proposals`.
 * 3. Every replica applies the committed command.
 * 4. `settle` turns the result into the response.
 *
 * Invariants:
 * - A request that becomes a command succeeds only after that command is committed and applied.
 * - Whatever depends on the routing table or the configuration, such as target sets and quotas, is
 *   decided by the leader and written into the command, so that all replicas apply it identically.
 */

import { assert, type ErrorCode } from '@ringset/base'
import { type EndpointId, isBackEnd } from '@ringset/protocol'
import {
  answerTo,
  type KindName,
  type Packet,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import { isCommandError } from '#kernel/state/commands/command.ts'
import type { KernelTerm } from '../term.ts'
import type { HandledKind, HandlerTable, WriteHandler } from './handler.ts'
import { handlerFor, isWrite, proposeAgain } from './handler.ts'

/**
 * Handles the requests that change state, except APPEND. Throws RingsetError for malformed input.
 */
export class Writes {
  readonly #term: KernelTerm
  readonly #handlers: HandlerTable

  /** @param handlers is filled in as the parts of the term are built. */
  constructor(term: KernelTerm, handlers: HandlerTable) {
    this.#term = term
    this.#handlers = handlers
  }

  /** Admits a request, and lets its handler execute it. */
  take(from: EndpointId, request: Packet<HandledKind>, handler: WriteHandler): void {
    const { admission, proposer } = this.#term
    const { throttle } = admission
    const { code, slot } = handler.admit(request)
    const { payload } = request
    const checksBan = !handler.skipsBanCheck && 'uid' in payload
    const refusal =
      code ??
      this.tenantRefusal(from, request) ??
      (checksBan && admission.isBanned(from, payload.uid) ? 'BANNED' : undefined) ??
      (throttle.isActive && !throttle.admits([slot]) ? 'SLOT_SEALED' : undefined)
    if (refusal !== undefined) this.refuse(from, request, slot, refusal)
    else if ('execute' in handler) {
      handler.execute(request, from, result => this.settle(from, request, result))
    } else {
      const command = handler.command(request, from)
      if (typeof command === 'string') this.refuse(from, request, slot, command)
      else proposer.propose(from, request, command)
    }
  }

  /** Handles a command's result, which is a `CommandError` if it was refused or lost. */
  settle(caller: EndpointId, request: Packet<HandledKind>, result: unknown): void {
    if (isCommandError(result)) this.refuse(caller, request, request.slot, result.error)
    else this.#answer(caller, request, result)
  }

  #answer(caller: EndpointId, request: Packet<HandledKind>, result: unknown): void {
    const { replies } = this.#term
    const handler = handlerFor(this.#handlers, request)
    assert(isWrite(handler), 'only a write is settled', { kind: request.kind })
    const answer = handler.answer === undefined ? result : handler.answer(request, result)
    if (answer === proposeAgain) {
      this.take(caller, request, handler)
      this.#term.env.flushIn(0)
    } else if (answer === undefined || typeof answer === 'string') {
      this.refuse(caller, request, request.slot, (answer ?? 'MOVED') as ErrorCode)
    } else replies.ok(caller, request, answerTo[request.kind], answer as PayloadOf<KindName>)
  }

  /** Returns OUTSIDE_TENANT for a user's request that names something of another tenant. */
  tenantRefusal(from: EndpointId, request: Packet): ErrorCode | undefined {
    const isOutside = !isBackEnd(from) && this.#term.rules.isOutsideTenant(request)
    return isOutside ? 'OUTSIDE_TENANT' : undefined
  }

  /** Refuses a request, and asks for the routing table if its caller has a newer one. */
  refuse(to: EndpointId, request: Packet, slot: number, code: ErrorCode): void {
    this.#term.proposer.refuse(to, request, code, slot)
    const { env } = this.#term
    if (code === 'ROUTER_BEHIND' && request.epoch > env.table().epoch) {
      env.send(to, packet('TABLE_PULL', {}))
    }
  }
}
