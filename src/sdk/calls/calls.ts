import { pause } from '@ringset/base/async'
/** `ringset/calls`: voice and video in browsers. See docs/build/calls.md. */
import type { CallInfo, CallStatus } from '@ringset/protocol/features'
import { Call, type CallClient, type CallTarget, newLeg, type StartOptions } from './call.ts'

export type {
  CallInfo,
  CallKind,
  CallMember,
  CallStatus,
  EndReason
} from '@ringset/protocol/features'
export type { Call, CallProblem, Participant, StartOptions } from './call.ts'
export type { LocalMedia } from './local-media.ts'

/**
 * The interval at which a ringing call is checked, in case the message that reports its end is
 * late.
 */
const ringPollMs = 1_000
/** A call stops ringing after this many failed checks. */
const failuresMax = 20

/**
 * A user's calls. The client needs an entry point. A place is a session, or `room/NAME`. Dispatches
 * `change` when `ringing` has changed.
 */
export class Calls extends EventTarget {
  readonly #client: CallClient
  readonly #ringing = new Map<string, CallInfo>()
  /** Places that are being checked, and whether they need another check. */
  readonly #checked = new Map<string, boolean>()
  /** The calls that this device has answered or declined. */
  readonly #handled = new Set<string>()
  readonly #stop: () => void
  #isClosed = false

  constructor(client: CallClient) {
    super()
    this.#client = client
    this.#stop = client.on('message', ({ isNotice, content, from, session }) => {
      if (isNotice && content.customType === 'ringset.call.started' && from !== client.uid)
        this.check(session)
    })
  }

  /** The incoming calls that can be answered now. */
  get ringing(): CallInfo[] {
    return [...this.#ringing.values()].filter(({ id }) => !this.#handled.has(id))
  }

  /** Returns the call in progress at a place, if any. */
  status(place: string): Promise<CallStatus> {
    return this.#client.request('GET', 'calls', { query: { place }, timeoutMs: 3_000 })
  }

  /** Adds the call of a conversation to `ringing` if it is ringing, for example after a reload. */
  check(session: string): void {
    const isRunning = this.#checked.has(session)
    this.#checked.set(session, true)
    if (!isRunning) void this.#follow(session)
  }

  /**
   * Calls the other user, starts or joins a group conference, or publishes a stream in a room. This
   * user's existing call in that place moves to this device.
   */
  start(place: string, options: StartOptions = {}): Call {
    return this.#join({ action: 'start', place }, options)
  }

  /**
   * Answers a call. The call ends immediately, with the problem `elsewhere`, if another device
   * answered first.
   */
  answer({ place, id }: CallInfo, options: StartOptions = {}): Call {
    return this.#join({ action: 'answer', place, id }, options)
  }

  /** Receives a live stream. */
  watch({ place, id }: CallInfo): Call {
    return this.#join({ action: 'sync', place, id }, {})
  }

  /** Declines the call, which stops the ringing on all devices. */
  async decline({ place, id }: CallInfo): Promise<void> {
    await this.#client.request('POST', 'calls/decline', {
      body: { place, id, leg: newLeg() },
      idempotent: true
    })
    this.#silence(id)
  }

  /** Stops listening for incoming calls. Calls in progress continue. */
  close(): void {
    this.#isClosed = true
    this.#stop()
  }

  #join(target: CallTarget, options: StartOptions): Call {
    const call = new Call(this.#client, target, options)
    call.addEventListener('change', () => call.info && this.#silence(call.info.id))
    return call
  }

  #silence(id: string): void {
    if (this.#handled.size < this.#handled.add(id).size) this.dispatchEvent(new Event('change'))
  }

  /**
   * Polls a conversation's call state. A call rings only because of the cluster's current state,
   * never because of an old message.
   */
  async #follow(session: string): Promise<void> {
    for (let failures = 0; this.#checked.get(session) && !this.#isClosed;) {
      this.#checked.set(session, false)
      const status = await this.status(session).catch(() => undefined)
      failures = status ? 0 : failures + 1
      const isUnknown = failures > 0 && failures < failuresMax
      const call = status?.call
      const rings = call?.state === 'ringing' && call.from !== this.#client.uid
      if (!isUnknown) this.#set(session, rings ? call : undefined)
      if (!rings && !isUnknown) continue
      this.#checked.set(session, true)
      await pause(ringPollMs)
    }
    this.#checked.delete(session)
  }

  #set(session: string, call: CallInfo | undefined): void {
    if (this.#ringing.get(session)?.id === call?.id) return
    if (call) this.#ringing.set(session, call)
    else this.#ringing.delete(session)
    this.dispatchEvent(new Event('change'))
  }
}
