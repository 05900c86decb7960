import type { EndpointId } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'

type Send = (to: EndpointId, packet: Packet) => boolean

/** A hold is aborted after this long or this many packets, and the backup must then restart. */
const holdMaxMs = 2_000
/** Held packets. At the limit: the held packets are sent, and the backup starts again. */
const heldPacketsMax = 10_000
/** The responses that may cause a service to write a record in another set. */
const serviceAnswers = [
  'RECORDS_READ_OK',
  'RECORDS_WRITE_OK',
  'RECORDS_DUE_OK',
  'END_SIGN_INS_OK',
  'USER_CHANGE_OK'
] as const
const heldKinds: ReadonlySet<Packet['kind']> = new Set(['MOVE_REPORT', ...serviceAnswers])

/**
 * Gates a router's outgoing packets. From the router's backup snapshot until all groups have taken
 * theirs, it holds back packets that can change the state of another group. No snapshot can then
 * contain the effect of something that another snapshot lacks (ADR 92). Messages, and traffic
 * within the router's own group, are not delayed.
 */
export class OutputGate {
  readonly #ownGroup: string
  readonly #send: Send
  #hold: { readonly packets: [EndpointId, Packet][]; readonly timer: NodeJS.Timeout } | undefined

  constructor(setId: string, send: Send) {
    this.#ownGroup = `router/${setId}/`
    this.#send = send
  }

  readonly send: Send = (to, packet) => {
    const hold = this.#hold
    if (hold === undefined || !this.#leavesGroup(to, packet)) return this.#send(to, packet)
    if (hold.packets.push([to, packet]) >= heldPacketsMax) this.#release()
    return true
  }

  /**
   * Starts holding packets back. Returns undefined if a hold is already active. The returned
   * function releases the hold, and returns false if it had already been released.
   */
  hold(): (() => boolean) | undefined {
    if (this.#hold !== undefined) return undefined
    const hold = { packets: [], timer: setTimeout(() => this.#release(), holdMaxMs).unref() }
    this.#hold = hold
    return () => {
      if (this.#hold !== hold) return false
      this.#release()
      return true
    }
  }

  #leavesGroup(to: EndpointId, { kind }: Packet): boolean {
    return heldKinds.has(kind) || (to.startsWith('router/') && !to.startsWith(this.#ownGroup))
  }

  #release(): void {
    const { packets, timer } = this.#hold!
    this.#hold = undefined
    clearTimeout(timer)
    for (const [to, packet] of packets) this.#send(to, packet)
  }
}
