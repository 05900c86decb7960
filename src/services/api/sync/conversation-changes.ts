import { RingsetError } from '@ringset/base'
import { firstKeyId } from '@ringset/protocol'
import {
  isContent,
  type LogPosition,
  type Message,
  messageKinds,
  type ReadState
} from '@ringset/protocol/packets'
import { amendmentKind, type DevicePosition } from '@ringset/sdk/internal/client'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { type Listed, shownConversation } from '../answers/shown-conversation.ts'
import { mapPaced, shownMessage } from '../answers/shown-message.ts'
import { eventAt, placeOf, type SyncEvent } from './events.ts'

/**
 * A response includes the states of at most this many conversations, besides those of its messages.
 */
const statesPerAnswer = 100
/** With more changed conversations than this, the client reads its list again. */
const changedMax = 2_000
/** The number of conversations whose last event is remembered, so that it is not repeated. */
const rememberedMax = 200

/** The conversation state last sent to the client. */
interface Remembered {
  readonly checksum?: number
  /** Remembered here, because a receipt is announced about 30 s before it is stored. */
  readonly peerDeliveredTo: number
}

/**
 * Gives a device the current state of each conversation and message that has changed. A client
 * therefore replaces what it has, and never computes a count or the result of an amendment.
 *
 * None of this is stored. The client's sync position includes a log position in its set, and the
 * set knows which conversations have changed since then.
 */
export class ConversationChanges {
  /** The log position that the client will have reached once it receives the current response. */
  log: LogPosition | undefined
  readonly #context: ServiceContext
  readonly #uid: string
  readonly #position: DevicePosition
  readonly #changed = new Set<string>()
  /** The conversations that have messages in the current response. */
  readonly #inAnswer = new Set<string>()
  /**
   * For each `update` in this response, the msgid up to which it includes all changes. Keyed by
   * `MSGID SESSION`.
   */
  readonly #versions = new Map<string, number>()
  readonly #remembered = new Map<string, Remembered>()
  #isOutdated = false

  /**
   * @param position the log position of the device's connection. Heartbeats report the changes
   * after that position.
   */
  constructor(context: ServiceContext, uid: string, position: DevicePosition) {
    this.#context = context
    this.#uid = uid
    this.#position = position
  }

  get hasChanges(): boolean {
    return this.#isOutdated || this.#changed.size > 0
  }

  /** Resumes from a client's log position. It must be called before the first heartbeat. */
  resume(log: LogPosition | undefined): void {
    this.log = log
    this.#position.restart(log)
  }

  /** Called when the set cannot tell which conversations have changed. */
  noteUnknown(): void {
    this.#isOutdated = true
    this.#changed.clear()
    this.#remembered.clear()
  }

  noteState({ session, peerDeliveredTo }: ReadState): void {
    const known = this.#remembered.get(session)
    if (peerDeliveredTo > (known?.peerDeliveredTo ?? 0)) {
      this.#remember(session, { ...known, peerDeliveredTo })
    }
    this.#noteChange(session)
  }

  noteMessage(session: string, { header }: Message): void {
    if (header?.kind !== messageKinds.hidden) this.#noteChange(session)
  }

  /**
   * The event of a message, followed by an `update` for each message that it changes. Rejects with
   * the set's errors.
   */
  async complete(
    event: SyncEvent,
    message: Message
  ): Promise<{ events: SyncEvent[]; sizeBytes: number }> {
    const { session } = event
    const { msgid, from, clientMsgId, header } = message
    this.#inAnswer.add(session)
    const isKeyed = isContent(message) && from === this.#uid && clientMsgId >= firstKeyId
    const events = [isKeyed ? { ...event, clientId: clientMsgId - firstKeyId } : event]
    let sizeBytes = message.body.length
    const amended = amendmentKind(message) === undefined ? undefined : header!.target
    for (const target of [amended, header?.thread?.root]) {
      if (target === undefined || (this.#versions.get(`${target} ${session}`) ?? 0) >= msgid)
        continue
      const found = await this.#readMessage(session, target)
      if (found !== undefined) this.#versions.set(`${target} ${session}`, found.latest)
      const shown = found && shownMessage(session, found.message)
      events.push(this.#event('update', session, { target, message: shown }))
      sizeBytes += found?.message.body.length ?? 0
    }
    return { events, sizeBytes }
  }

  /** Returns the events to append at the end of a response. Rejects with the set's errors. */
  async take(): Promise<SyncEvent[]> {
    // Capture the log position first, so that changes that arrive during the reads come after it.
    const log = this.#position.current
    const events = this.#isOutdated ? [eventAt(this.#context.clock.wallMs(), 'outdated')] : []
    this.#isOutdated = false
    const required = this.#inAnswer.size
    const all = [...new Set([...this.#inAnswer, ...this.#changed])]
    this.#inAnswer.clear()
    this.#versions.clear()
    let done = 0
    while (done < all.length && (done < required || events.length === 0)) {
      const sessions = all.slice(done, done + statesPerAnswer)
      for (const session of sessions) this.#changed.delete(session)
      const { found, passed } = await this.#readStates(sessions)
      for (const session of sessions.slice(passed)) this.#changed.add(session)
      const read = sessions.slice(0, passed)
      events.push(...(await mapPaced(read, one => this.#eventsOf(one, found.get(one)))).flat())
      done += passed
    }
    if (done === all.length) this.log = log
    return events
  }

  #noteChange(session: string): void {
    if (this.#changed.add(session).size > changedMax) this.noteUnknown()
  }

  async #readMessage(session: string, msgid: number) {
    const uid = this.#uid
    const range = { session, from: msgid, limit: 1, copy: true }
    try {
      const page = await this.#context.asUser(uid).request(uid, 'HISTORY_READ', range)
      const [message] = page.messages
      const isFound = message?.msgid === msgid && isContent(message)
      return isFound ? { message, latest: page.latest } : undefined
    } catch (error) {
      const code = error instanceof RingsetError && error.code
      if (code === 'ARCHIVE_UNAVAILABLE' || code === 'NOT_MEMBER') return undefined
      throw error
    }
  }

  async #readStates(sessions: string[]) {
    const uid = this.#uid
    const request = { limit: sessions.length, after: '', sessions }
    const page = await this.#context.asUser(uid).request(uid, 'CONVERSATIONS', request)
    return {
      found: new Map(page.conversations.map(listed => [listed.state.session, listed])),
      passed: page.next === '' ? sessions.length : sessions.indexOf(page.next)
    }
  }

  /**
   * Returns the events that report a conversation's state; empty if the client already has this
   * state.
   */
  #eventsOf(session: string, listed: Listed | undefined): SyncEvent[] {
    const known = this.#remembered.get(session)
    const peerDeliveredTo = Math.max(
      known?.peerDeliveredTo ?? 0,
      listed?.state.peerDeliveredTo ?? 0
    )
    const conversation =
      listed &&
      shownConversation(this.#uid, { ...listed, state: { ...listed.state, peerDeliveredTo } })
    const checksum = conversation?.checksum ?? 0
    this.#remember(session, { checksum, peerDeliveredTo })
    if (checksum === known?.checksum) return []
    return [this.#event('conversation', session, { conversation })]
  }

  #remember(session: string, remembered: Remembered): void {
    this.#remembered.delete(session)
    this.#remembered.set(session, remembered)
    if (this.#remembered.size <= rememberedMax) return
    this.#remembered.delete(this.#remembered.keys().next().value!)
  }

  #event(type: string, session: string, fields: Partial<SyncEvent>): SyncEvent {
    const place = placeOf(this.#uid, session)
    return eventAt(this.#context.clock.wallMs(), type, { ...place, ...fields })
  }
}
