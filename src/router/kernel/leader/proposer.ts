import type { ErrorCode } from '@ringset/base'
import type { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { isCommandError } from '../state/commands/command.ts'
import type { Admission } from './admission.ts'
import type { Proposals } from './proposals.ts'
import type { Replies } from './replies.ts'

/** Proposes the command of a request, or refuses the request. */
export class Proposer {
  readonly #admission: Admission
  readonly #proposals: Proposals
  readonly #replies: Replies

  constructor(admission: Admission, proposals: Proposals, replies: Replies) {
    this.#admission = admission
    this.#proposals = proposals
    this.#replies = replies
  }

  /**
   * Adds one command to the next log entry. Refuses the request if the log has no room, or if the
   * command fails or is lost.
   * @param onApplied called to answer the request. If omitted, `Writes.settle` gets the outcome.
   */
  propose<T>(
    from: EndpointId,
    request: Packet,
    write: (writer: ByteWriter) => void,
    onApplied?: (result: T) => void
  ): void {
    const writer = this.#proposals.open()
    if (writer === undefined) {
      this.refuse(from, request, 'OVERLOADED')
      return
    }
    write(writer)
    if (onApplied === undefined) this.#proposals.request(from, request)
    else {
      this.#proposals.own(result => {
        if (isCommandError(result)) this.refuse(from, request, result.error)
        else onApplied(result as T)
      })
    }
  }

  /** Answers with an error, and with the leader that the caller should try next. */
  refuse(to: EndpointId, request: Packet, code: ErrorCode, slot = request.slot): void {
    this.#replies.error(to, request, code, this.#admission.hint(code, slot))
  }
}
