import { Prng, type Random, RingsetError } from '@ringset/base'
import { type DeviceClass, firstKeyId, isBreak, isMissedRange, isNext } from '@ringset/protocol'
import {
  type Cursor,
  expiryIn,
  type LogPosition,
  type Message,
  type Packet
} from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type ClientLink,
  type Deliver,
  defaultInboxOptions,
  defaultOutboxOptions,
  Inbox,
  type InboxOptions,
  Outbox,
  Outgoing,
  type SendResult
} from '@ringset/sdk/internal/client'
import { contentOf, numberIn } from '../../check/message-content.ts'
import type { ClientEnd, SimGates } from '../cluster/sim-gates.ts'
import { issueToken } from '../cluster/sim-tokens.ts'
import { isFailure } from '../history.ts'
import type { AccessWatch } from '../invariants/access-watch.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { bodyOf } from '../message-body.ts'
import { exponential, pick } from '../swarm.ts'
import { DeviceReads } from './device-reads.ts'
import { HeartbeatCheck } from './heartbeat-check.ts'
import { LateRetries } from './late-retries.ts'
import type { PresenceContext } from './presence-follower.ts'
import { PresenceFollower } from './presence-follower.ts'
import type { ReaderContext } from './read-follower.ts'
import { ReadFollower } from './read-follower.ts'
import { type RoomContext, RoomListener } from './room-listener.ts'
import { SignalFollower } from './signal-follower.ts'

type DeviceContext = ReaderContext &
  RoomContext &
  PresenceContext & { readonly gates: SimGates; readonly accessWatch: AccessWatch }

const tickMs = 100
const idBlock = 1_000
const sendDeadlineMs = 3_600_000
/** A short deadline for some messages, so that a fault makes the device give up on them. */
const shortDeadlineMs = 700
/** Maximum clock error of nodes, with some margin. */
const clockErrorMs = 250
/** The maximum number of pending sends per device. */
const unfinishedMax = 200

const wallOf = (virtualMs: number): number => 1_700_000_000_000 + virtualMs

/**
 * HTTP devices trust the `first` of each page, and skip to it silently. A third of the devices do
 * so, in worlds that delete no messages: there, each skip is a loss.
 */
function inboxOptionsOf({ seed, swarm }: DeviceContext, name: string): InboxOptions {
  const keepsAll = !swarm.retention && swarm.rollback === 'none'
  const trustsPages = keepsAll && new Prng(seed, `inbox ${name}`).float() < 1 / 3
  return { ...defaultInboxOptions, reportsMissed: !trustsPages }
}

/**
 * One device of a user: the real client without its sockets and timers. Cursors and ids survive a
 * restart.
 */
export class SimDevice implements ClientEnd {
  readonly name: string
  readonly uid: string
  readonly deviceId: string
  readonly #class: DeviceClass
  readonly #world: DeviceContext
  readonly #random: Prng
  readonly #addresses: readonly string[]
  muted = false
  readsEveryMs = 0
  #core: ClientCore | undefined
  #link: ClientLink | undefined
  readonly #repeats: LateRetries
  readonly #reads: DeviceReads
  readonly reader: ReadFollower
  readonly presence: PresenceFollower
  readonly rooms: RoomListener
  readonly #signals: SignalFollower
  readonly #heartbeats: HeartbeatCheck
  readonly #inboxOptions: InboxOptions
  #inbox = new Inbox(() => 'done')
  #outbox: Outbox | undefined
  #life = 0
  // The cursors that the device has persisted.
  #cursors = new Map<string, number>()
  #position: LogPosition | undefined
  #idCeiling = 1
  #connSeq = 0
  readonly #sessions: readonly string[]
  /** Session → newest msgid received. */
  readonly held = new Map<string, number>()
  /** When the device last received a message. */
  receivedMs = 0
  /** When the current connection attempt began. */
  #attemptMs = 0
  /** Unfinished sends since the last start. */
  #unfinished = 0
  sending = true
  /** If true, the device does not use history, read cursors, signals or presence. */
  onlyMessages = false

  constructor(
    world: DeviceContext,
    who: { readonly uid: string; readonly deviceId: string; readonly class: DeviceClass },
    addresses: readonly string[],
    sessions: readonly string[]
  ) {
    this.#world = world
    this.uid = who.uid
    this.deviceId = who.deviceId
    this.#class = who.class
    this.name = `${who.uid}/${who.deviceId}`
    this.#addresses = addresses
    this.#sessions = sessions
    this.#random = new Prng(world.seed, `device ${this.name}`)
    this.#inboxOptions = inboxOptionsOf(world, this.name)
    this.#repeats = new LateRetries(world)
    this.#reads = new DeviceReads(world, this.uid, this.name, sessions)
    this.reader = new ReadFollower(world, this.name, this.uid)
    this.presence = new PresenceFollower(world, this.name, this.uid, who.class !== 'desktop')
    this.#heartbeats = new HeartbeatCheck(this.name, () =>
      world.trafficWatch.progressOf(this.uid, sessions)
    )
    this.rooms = new RoomListener(world, this.name, this.uid)
    this.#signals = new SignalFollower(world, this.name, this.uid)
  }

  get unfinished(): number {
    return this.#unfinished
  }

  /** The client of the device. Undefined while the application is not running. */
  get core(): ClientCore | undefined {
    return this.#core
  }

  get state(): string {
    return this.#core?.state ?? 'off'
  }

  start(): void {
    const { kernel, gates } = this.#world
    const life = ++this.#life
    const current = (): boolean => this.#life === life
    const random = new Prng(this.#random.id48())
    const firstId = this.#idCeiling
    this.#idCeiling += idBlock
    const cursors: Cursor[] = [...this.#cursors].map(([session, msgid]) => ({ session, msgid }))
    this.#unfinished = 0
    const deliver: Deliver = (session, message) => this.#deliver(session, message)
    const { highWaterMark } = this.#inbox
    this.#inbox = new Inbox(deliver, cursors, this.#inboxOptions, this.#position)
    this.#inbox.highWaterMark = highWaterMark
    this.reader.started()
    this.#outbox = new Outbox(kernel.nowMs(), random.id48(), firstId, this.#idCeiling, {
      ...defaultOutboxOptions,
      repeatMs: 4_000
    })
    const book = new AddressBook(this.#addresses, random)
    const env = {
      nowMs: () => kernel.nowMs(),
      wallMs: () => wallOf(kernel.nowMs()),
      random,
      dial: (address: string, events: Parameters<typeof gates.dial>[2]) =>
        gates.dial(address, this, {
          onOpen: link => {
            if (!current()) link.close()
            else {
              this.#link = link
              const send = (sent: Packet): boolean => {
                this.#heartbeats.sent(sent)
                return link.send(sent)
              }
              events.onOpen({ send, close: () => link.close() })
            }
          },
          onPacket: received => {
            if (current()) this.#receive(received, () => events.onPacket(received))
          },
          onClose: error => current() && events.onClose(error)
        }),
      token: (done: (token: string) => void) => {
        if (this.state !== 'connected') this.#attemptMs = kernel.nowMs()
        done(issueToken(this.#world, this.uid))
      },
      onState: (state: string, error: RingsetError | undefined) => this.#onState(state, error),
      onChangesUnknown: () => this.reader.changesUnknown(),
      onNotice: (received: Packet) =>
        this.reader.takes(received) || this.presence.received(received)
    }
    const options = {
      deviceId: this.deviceId,
      class: this.#class,
      connSeq: this.#connSeq,
      freshTokens: true
    }
    this.#core = new ClientCore(env, options, book, this.#inbox, this.#outbox)
    this.presence.start()
    this.rooms.start(this.#core)
    this.#core.start()
    this.#tick(life)
    this.#sendLater(life)
  }

  /** Stops the application. */
  stop(): void {
    this.#life++
    this.#unfinished = 0
    this.#world.history.presence.disconnected(this.uid, this.deviceId)
    this.#world.gates.reset(this)
    this.#core = undefined
    this.reader.disconnected()
  }

  /** Stops the application, and later restarts it from its persistent state. */
  restart(offMs: number): void {
    this.stop()
    const life = this.#life
    this.#world.trace.event(this.#world.kernel.nowMs(), 'device restart', life)
    this.#world.kernel.schedule(offMs, () => {
      if (this.#life === life) this.start()
    })
  }

  /** @param handle gives the packet to the client. */
  #receive(received: Packet, handle: () => void): void {
    if (this.#repeats.takes(received) || this.#loses(received)) return
    if (received.kind === 'NOTICE') this.#signals.received(received.payload.signals)
    this.rooms.receive(received)
    if (this.reader.takes(received)) return
    this.#judge(received)
    if (this.#world.invariants.mayFork) handle()
    else this.#heartbeats.receive(received, this.#inbox, handle)
  }

  #loses({ kind }: Packet): boolean {
    const { pushLoss } = this.#world.swarm
    const isPush = kind === 'PUSH' || kind === 'NOTICE'
    return pushLoss > 0 && isPush && this.sending && this.#random.float() < pushLoss
  }

  #judge(received: Packet): void {
    const { accessWatch } = this.#world
    if (received.kind === 'CONNECTED' && received.payload.isRolledBack) {
      if (this.#world.invariants.mayFork) this.#world.kernel.schedule(0, () => this.#reload())
      if (this.#world.rollback?.hasHappened) return
      throw new SimFailure(
        'rollback',
        `${this.name} was notified of a rollback that did not happen`
      )
    }
    if (received.kind === 'PUSH') this.#judgePush(received)
    if (received.kind === 'PUSH' || received.kind === 'ACK') accessWatch.served(this.uid, this.name)
    else if (received.kind === 'KICK' && received.payload.reason === 'kicked') {
      accessWatch.kicked(this.uid, this.name)
    }
  }

  /** After a reset, the application loads all conversations again. */
  #reload(): void {
    this.#world.rollback?.reset?.(this.name)
    this.#cursors.clear()
    this.held.clear()
    this.#position = undefined
    this.#inbox = new Inbox(() => 'done')
    this.restart(0)
  }

  /** Checks that the device receives no messages from other users' sessions. */
  #judgePush(received: Packet<'PUSH'>): void {
    const foreign = received.payload.pages.find(({ session }) => !this.#sessions.includes(session))
    if (foreign === undefined) return
    throw new SimFailure('foreign', `${this.name} received messages of ${foreign.session}`)
  }

  /** Checks that the device gets each message, or a report that it missed the message. */
  #judgeSequence(session: string, message: Message): void {
    if (this.#world.invariants.mayFork) return
    const cursor = this.#cursors.get(session) ?? 0
    // The break that starts a session in a later era has no preceding message.
    if (isNext(message, cursor) || (isBreak(message) && !isMissedRange(message))) return
    const text = `received message ${message.msgid} of ${session} directly after ${cursor}`
    throw new SimFailure('skipped', `${this.name} ${text}`)
  }

  /** Checks that a message's timestamp is the time at which a node accepted it. */
  #judgeTime(session: string, { msgid, atMs, body }: Message): void {
    const { kernel, swarm, sentMs } = this.#world
    if (swarm.faults.some(({ kind }) => kind === 'wallJump')) return
    const earliestMs = wallOf(sentMs[numberIn(body)] ?? 0) - clockErrorMs
    if (atMs >= earliestMs && atMs <= wallOf(kernel.nowMs()) + clockErrorMs) return
    throw new SimFailure(
      'times',
      `message ${msgid} of ${session} has time ${atMs}, but was sent at ${earliestMs}`
    )
  }

  #onState(state: string, error: RingsetError | undefined): void {
    const world = this.#world
    const { accessWatch } = world
    this.#connSeq = Math.max(this.#connSeq, this.#core?.connSeq ?? 0)
    this.rooms.onState(state === 'connected', error)
    world.counted(`device_${state}`)
    world.trace.tell(world.kernel.nowMs(), this.name, () =>
      error ? `${state} ${error.code}` : state
    )
    if (state === 'connected') {
      accessWatch.connected(this.uid, this.name, this.#attemptMs)
      this.reader.connected(this.#link!)
      this.presence.connected()
      const { connSeq } = this.#core!
      world.history.presence.connected(this.uid, this.deviceId, route => route.connSeq === connSeq)
    } else {
      this.reader.disconnected()
      world.history.presence.disconnected(this.uid, this.deviceId)
    }
    if (error?.code === 'BANNED') accessWatch.refused(this.uid, this.name, this.#attemptMs)
    // There is no other connection of this device, so a kick is due to an earlier connection or an
    // operator.
    if (state === 'kicked' || state === 'failed') this.restart(500)
  }

  #tick(life: number): void {
    this.#world.kernel.schedule(tickMs, () => {
      if (this.#life !== life) return
      this.#core?.tick()
      if (this.#life === life) this.rooms.tick(this.sending)
      if (this.#core && !this.onlyMessages) this.presence.tick(this.#core, this.sending)
      for (const { session, msgid } of this.#inbox.takeChanged()) this.#cursors.set(session, msgid)
      this.#position = this.#inbox.takePosition() ?? this.#position
      const outbox = this.#outbox!
      if (outbox.idsLeft < idBlock / 2) {
        this.#idCeiling += idBlock
        outbox.raiseCeiling(this.#idCeiling)
      }
      if (this.#life === life) this.#tick(life)
    })
  }

  #sendLater(life: number): void {
    const delayMs = exponential(this.#random, this.#world.swarm.sendEveryMs)
    this.#world.kernel.schedule(delayMs, () => {
      if (this.#life !== life || !this.sending) return
      if (this.#unfinished < unfinishedMax) this.#send(life)
      this.#sendLater(life)
    })
  }

  /** Sends `count` messages to one session at the same time, and discards a few. */
  burst(count: number, random: Random): void {
    if (this.#core === undefined) return
    const session = pick(random, this.#sessions)
    for (let i = 0; i < count && this.#unfinished < unfinishedMax; i++) {
      const item = this.#send(this.#life, session)
      if (i % 16 === 15) this.#outbox!.cancel(item, new RingsetError('CANCELLED'))
    }
  }

  /** Sends one message to each of `count` random sessions. */
  sendSome(count: number): void {
    for (let i = 0; i < count; i++) this.#send(this.#life)
  }

  /** Sends one message. `onEnd` is not called if the device restarts first. */
  sendTo(session: string, onEnd: (result: SendResult) => void): void {
    this.#send(this.#life, session, onEnd)
  }

  /** Retries messages that were acknowledged long ago. */
  repeatLate(random: Random): void {
    if (this.state === 'connected') this.#repeats.send(this.#link!, random)
  }

  #send(
    life: number,
    session = pick(this.#random, this.#sessions),
    onEnd?: (result: SendResult) => void
  ): Outgoing {
    const { history, kernel } = this.#world
    const { uid, deviceId } = this
    const clientMsgId = this.#world.nextMessage(session)
    const process = `${this.name}#${clientMsgId}`
    const { type, body } = bodyOf(clientMsgId)
    const sent = { uid, deviceId, clientMsgId, ...contentOf(type, body) }
    history.add(process, 'invoke', 'send', session, sent)
    this.#unfinished++
    this.#world.contactWatch.sends(uid, session)
    const sentMs = kernel.nowMs()
    const deadlineAtMs =
      kernel.nowMs() + (clientMsgId % 16 === 0 ? shortDeadlineMs : sendDeadlineMs)
    const keyId = clientMsgId % 5 === 0 ? firstKeyId + clientMsgId : 0
    const onDone = (result: SendResult): void => {
      if (this.#life !== life) return
      this.#unfinished--
      onEnd?.(result)
      if (isFailure(result)) history.failed(process, 'send', session, result)
      else {
        const { msgid, duplicate } = result
        history.add(process, 'ok', 'send', session, { msgid, duplicate })
        this.#world.sendingOrder.stored(this.name, session, clientMsgId, msgid)
        this.#world.acked(session, msgid, clientMsgId)
        this.#world.contactWatch.stored(uid, session)
        this.#world.accessWatch.stored(uid, this.name, sentMs)
        // A key outside the deduplication window counts as new.
        if (keyId === 0) this.#repeats.acknowledged(item, msgid)
        if (!this.onlyMessages) this.#reads.acknowledged(this.#core!, session)
      }
    }
    const item = new Outgoing(session, type, body, deadlineAtMs, onDone, keyId)
    this.#outbox!.add(item)
    this.#core!.pump()
    return item
  }

  #deliver(session: string, message: Message): 'done' {
    const { uid, deviceId, name } = this
    const { msgid, from: sender, deviceId: senderDevice, type, body } = message
    this.#judgeSequence(session, message)
    this.held.set(session, msgid)
    this.receivedMs = this.#world.kernel.nowMs()
    this.#cursors.set(session, msgid)
    this.#world.received(session, msgid)
    if (!this.onlyMessages) this.reader.delivered(session, msgid)
    if (!this.onlyMessages) this.#signals.delivered(this.#core!, session)
    // Breaks are not sent by users.
    if (isBreak(message)) return 'done'
    const expiry = expiryIn(message)
    if (expiry !== undefined) {
      this.#world.history.add(name, 'ok', 'expiry', session, {
        session,
        msgid,
        first: expiry.first
      })
      return 'done'
    }
    this.#judgeTime(session, message)
    this.#world.rollback?.received?.(name, session, message)
    const identity = { msgid, clientMsgId: numberIn(body), sender, senderDevice }
    this.#world.sendingOrder.stored(`${sender}/${senderDevice}`, session, numberIn(body), msgid)
    const value = { uid, device: deviceId, session, ...identity, ...contentOf(type, body) }
    this.#world.history.add(name, 'ok', 'receive', session, value)
    return 'done'
  }
}
