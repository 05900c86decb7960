import type { Packet } from '@ringset/protocol/packets'
import type { Inbox } from '@ringset/sdk/internal/client'
import { SimFailure } from '../invariants/invariants.ts'

/** The progress of a user's set in applying messages. */
export interface SetProgress {
  /** The ownership epoch of the user's slot. */
  readonly slotEpoch: number
  /** Session → its latest msgid. */
  readonly latest: ReadonlyMap<string, number>
}

/**
 * Checks that one heartbeat finds every lost push: after a PONG, a device knows of all messages
 * that its set had when the PING was sent, or is comparing all of its sessions.
 */
export class HeartbeatCheck {
  readonly #name: string
  readonly #progress: () => SetProgress | undefined
  #ping: { readonly sequence: number; readonly progress: SetProgress | undefined } | undefined

  constructor(name: string, progress: () => SetProgress | undefined) {
    this.#name = name
    this.#progress = progress
  }

  sent({ kind, sequence }: Packet): void {
    if (kind === 'PING') this.#ping = { sequence, progress: this.#progress() }
  }

  /** @param handle passes the packet to the client, which may send its next PING. */
  receive(received: Packet, inbox: Inbox, handle: () => void): void {
    const ping = this.#ping
    handle()
    if (received.kind !== 'PONG' || received.sequence !== ping?.sequence) return
    const { progress } = ping
    const isSameLog = progress?.slotEpoch === received.payload.position?.slotEpoch
    if (progress === undefined || !isSameLog || !inbox.position.isComplete) return
    for (const [session, latest] of progress.latest) {
      const known = inbox.newestMsgid(session)
      if (known >= latest) continue
      const text = `knows ${known} of ${latest} messages of ${session} after a heartbeat`
      throw new SimFailure('heartbeat', `${this.#name} ${text}`)
    }
  }
}
