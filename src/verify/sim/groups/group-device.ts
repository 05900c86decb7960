import { Prng, type RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { firstKeyId, isBreak, isMissedRange, lastBefore } from '@ringset/protocol'
import { summaryIn } from '@ringset/protocol/content'
import {
  blankChange,
  type Cursor,
  decodeGroupEvent,
  type GroupChange,
  isContent,
  type LogPosition,
  type Message,
  type MessageHeader,
  messageKinds,
  type Packet,
  plainHeader,
  type ReadState,
  type ThreadLink
} from '@ringset/protocol/packets'
import {
  AddressBook,
  type CallAnswer,
  type CallKind,
  ClientCore,
  type CoreEnv,
  defaultInboxOptions,
  defaultOutboxOptions,
  Inbox,
  Outbox,
  Outgoing
} from '@ringset/sdk/internal/client'
import type { GroupEntry } from '../../check/groups/group-values.ts'
import type { ClientEnd, SimGates } from '../cluster/sim-gates.ts'
import { issueToken } from '../cluster/sim-tokens.ts'
import type { SimContext } from '../context.ts'
import { isFailure } from '../history.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { exponential, pick } from '../swarm.ts'

export interface GroupContext extends SimContext {
  readonly gates: SimGates
}

/** State shared by the devices of all groups. */
export interface GroupPlan {
  readonly addresses: readonly string[]
  readonly sessions: readonly string[]
  readonly uids: readonly string[]
  /** The user who creates all groups and always remains a member. */
  readonly founder: string
  /**
   * The uid of the guest, who is not among `uids`, and has a device only in a world with `guests`.
   */
  readonly guest: string
  /** The highest requested and the highest acknowledged read cursor, by user and session. */
  readonly cursors: Map<string, { asked: number; stored: number }>
  /** Session and msgid of each message whose recall was acknowledged. */
  readonly recalled: Cursor[]
  /**
   * Each message's mentions, by idempotency key. An edited or recalled message no longer shows its
   * mentions.
   */
  readonly mentions: Map<number, readonly string[]>
  /** Users whose set was lost. Their read cursors may have moved back. */
  readonly ofLostSet: Set<string>
  isActive(): boolean
  nextId(): number
}

const tickMs = 100
const deadlineMs = 30_000
const idsPerRun = 1_000_000
const unfinishedMax = 20
/**
 * The limit on membership changes, which is needed because the checker's model keeps every
 * membership interval.
 */
const changesPerDevice = 12
const unexpectedErrors = ['BAD_PACKET', 'FORBIDDEN', 'INTERNAL', 'MESSAGE_ID_REUSED']

/** A device that changes groups, writes to them and reads them. It records what it observes. */
export class GroupDevice implements ClientEnd {
  readonly name: string
  readonly uid: string
  muted = false
  readsEveryMs = 0
  /** The number of pending requests. */
  unfinished = 0
  readonly #deviceId: string
  readonly #world: GroupContext
  readonly #plan: GroupPlan
  readonly #random: Prng
  #core: ClientCore | undefined
  #inbox = new Inbox(() => 'done')
  #outbox: Outbox | undefined
  #run = 0
  #changes = 0
  #sends = 0
  // Persistent state:
  readonly #cursors = new Map<string, number>()
  #position: LogPosition | undefined
  #connSeq = 0
  /** For each group, a few recent messages to reply to. All devices prefer the same messages. */
  readonly #roots = new Map<string, number[]>()
  /** The device's newest message, for an edit or a recall. */
  #own: Cursor | undefined
  /** The groups that the device displays. Defined only for passive devices. */
  #shown: string[] | undefined

  constructor(
    world: GroupContext,
    plan: GroupPlan,
    uid: string,
    deviceId: string,
    passive: boolean
  ) {
    this.#world = world
    this.#plan = plan
    this.uid = uid
    this.#deviceId = deviceId
    this.name = `${uid}/${deviceId}`
    this.#random = new Prng(world.seed, `group device ${this.name}`)
    this.#shown = passive ? [] : undefined
    this.#record('group.device', null, { device: deviceId, passive })
  }

  get isConnected(): boolean {
    return this.#core?.state === 'connected'
  }

  cursor(session: string): number {
    return this.#inbox.cursor(session)
  }

  start(): void {
    const { kernel } = this.#world
    const run = ++this.#run
    const random = new Prng(this.#random.id48())
    const cursors = [...this.#cursors].map(([session, msgid]) => ({ session, msgid }))
    const deliver = (session: string, message: Message): 'done' => {
      this.#cursors.set(session, message.msgid)
      if (isMissedRange(message)) return 'done'
      if (this.#recordSummary(session, message, true)) return 'done'
      if (isContent(message) && !message.header?.thread && message.msgid % 4 === 3) {
        this.#roots.set(session, [...(this.#roots.get(session) ?? []), message.msgid].slice(-3))
      }
      this.#record('group.message', session, {
        device: this.#deviceId,
        entry: this.#entryOf(message)
      })
      return 'done'
    }
    this.unfinished = 0
    this.#inbox = new Inbox(deliver, cursors, defaultInboxOptions, this.#position)
    const firstId = run * idsPerRun
    const ceiling = (run + 1) * idsPerRun
    const sending = { ...defaultOutboxOptions, repeatMs: 4_000 }
    this.#outbox = new Outbox(kernel.nowMs(), random.id48(), firstId, ceiling, sending)
    const device = { deviceId: this.#deviceId, connSeq: this.#connSeq, freshTokens: true }
    const options = { ...device, class: 'web' } as const
    const book = new AddressBook(this.#plan.addresses, random)
    this.#core = new ClientCore(this.#env(run, random), options, book, this.#inbox, this.#outbox)
    this.#core.start()
    this.#tick(run)
    this.#actLater(run)
  }

  /** @param onDone called with whether the request succeeded. */
  change(
    session: string,
    fields: Partial<GroupChange> & Pick<GroupChange, 'action'>,
    onDone: (done: boolean) => void = () => {}
  ): void {
    const id = this.#plan.nextId()
    const request = { uid: this.uid, session, id, change: { ...blankChange, ...fields } }
    this.#request('GROUP_CHANGE', request, result => {
      if (result?.changed === true && result.msgid > 0) {
        this.#world.marks.hit('group changed')
        const value = { id: idOf(this.uid, '', firstKeyId + id), msgid: result.msgid }
        this.#record('group.result', session, value)
      }
      onDone(result !== undefined)
    })
  }

  /** Records the state and the preview of each group in the conversation list. */
  list(onDone: (done: boolean) => void = () => {}, after = ''): void {
    const stored = new Map(
      this.#plan.sessions.map(session => [session, this.#cursorOf(session).stored])
    )
    this.#request('CONVERSATIONS', { uid: this.uid, limit: 2, after }, page => {
      for (const { state, message } of page?.conversations ?? []) {
        this.#recordState(state, stored.get(state.session)!)
        this.#recordRead(state.session, [message])
      }
      if (page === undefined || page.next === '') onDone(page !== undefined)
      else this.list(onDone, page.next)
    })
  }

  #env(run: number, random: Prng): CoreEnv {
    const { kernel, gates } = this.#world
    const isCurrent = (): boolean => this.#run === run
    return {
      nowMs: () => kernel.nowMs(),
      wallMs: () => 1_700_000_000_000 + kernel.nowMs(),
      random,
      dial: (address, events) =>
        gates.dial(address, this, {
          onOpen: link => (isCurrent() ? events.onOpen(link) : link.close()),
          onPacket: received => isCurrent() && this.#accepts(received) && events.onPacket(received),
          onClose: error => isCurrent() && events.onClose(error)
        }),
      shown: this.#shown && (() => this.#shown!),
      token: done => done(issueToken(this.#world, this.uid)),
      onState: state => {
        this.#connSeq = Math.max(this.#connSeq, this.#core?.connSeq ?? 0)
        if (state === 'kicked' || state === 'failed') this.#restart(500)
      }
    }
  }

  /** Records everything that a packet reveals. Some pushes are lost. */
  #accepts(received: Packet): boolean {
    if (received.kind === 'NOTICE' || received.kind === 'PONG') {
      for (const state of received.payload.reads) this.#recordState(state, 0)
    }
    if (received.kind !== 'PUSH') return true
    for (const { session, messages } of received.payload.pages) this.#recordRead(session, messages)
    return !this.#plan.isActive() || this.#random.below(20) > 0
  }

  #restart(offMs: number): void {
    const run = ++this.#run
    this.#core = undefined
    this.#world.gates.reset(this)
    this.#world.kernel.schedule(offMs, () => this.#run === run && this.start())
  }

  #tick(run: number): void {
    this.#world.kernel.schedule(tickMs, () => {
      if (this.#run !== run) return
      this.#core!.tick()
      for (const { session, msgid } of this.#inbox.takeChanged()) this.#cursors.set(session, msgid)
      this.#position = this.#inbox.takePosition() ?? this.#position
      this.#tick(run)
    })
  }

  #actLater(run: number): void {
    this.#world.kernel.schedule(exponential(this.#random, 250), () => {
      if (this.#run !== run || !this.#plan.isActive()) return
      this.act()
      this.#actLater(run)
    })
  }

  /** Makes one random request, unless the device is off or busy. */
  act(): void {
    if (this.#core === undefined || this.unfinished >= unfinishedMax) return
    this.#act(pick(this.#random, this.#plan.sessions))
  }

  #act(session: string): void {
    const random = this.#random
    const choice = random.below(54)
    const msgid = this.cursor(session)
    if (this.#shown && random.below(8) === 0) this.#show(random.below(2) === 0 ? [session] : [])
    else if (choice < 14) this.#sendContent(session)
    else if (choice < 18) this.#amend(session)
    else if (choice < 26) this.#changeAny(session)
    else if (choice < 32) this.#read(session, Math.max(msgid - random.below(3), 0))
    else if (choice < 36) {
      const range = { session, from: random.below(2) * Math.max(msgid - 8, 0), limit: 10 }
      this.#request('HISTORY', range, page => this.#recordRead(session, page?.messages ?? []))
    } else if (choice < 39) this.list()
    else if (choice < 53) this.#useThread(session, choice < 45)
    else if (this.uid !== this.#plan.founder) this.#restart(random.below(1_500))
  }

  #show(sessions: string[]): void {
    this.#shown = sessions
    this.#core!.shownChanged()
  }

  #changeAny(session: string): void {
    if (this.#changes++ >= changesPerDevice) return
    const random = this.#random
    const { founder, uids: all } = this.#plan
    const others = all.filter(uid => uid !== founder)
    const uids = [pick(random, others)]
    const choices: Parameters<GroupDevice['change']>[1][] = [
      { action: 'add', uids: [...uids, pick(random, others)] },
      { action: 'remove', uids },
      { action: 'join' },
      { action: this.uid === founder ? 'remove' : 'leave', uids: this.uid === founder ? uids : [] },
      { action: 'role', uids, role: pick(random, ['admin', 'admin', 'owner'] as const) },
      { action: 'update', settings: { history: pick(random, ['joined', 'all'] as const) } },
      { action: 'update', settings: { reading: pick(random, ['members', 'anyone'] as const) } }
    ]
    this.change(session, pick(random, choices))
  }

  #useThread(session: string, replies: boolean): void {
    const roots = this.#roots.get(session)
    if (roots === undefined) return
    const root = pick(this.#random, roots)
    if (replies)
      this.#sendContent(session, { root, broadcast: this.#random.below(4) === 0, author: '' })
    else this.#readThread(session, root)
  }

  /** Records the whole thread, and sometimes marks a part of it as read. */
  #readThread(session: string, root: number): void {
    const thread = { uid: this.uid, session, root }
    const cursor = this.#cursorOf(`${session} ${root}`)
    const { stored } = cursor
    const mainStored = this.#cursorOf(session).stored
    this.#request('THREAD', { ...thread, msgid: 0, backward: false, limit: 200 }, answer => {
      if (answer === undefined) return
      const { latest, messages } = answer.page
      const { following, readTo, unread } = answer.state
      const replies = messages.filter(message => message.header?.thread).map(({ msgid }) => msgid)
      const shown = messages.find(message => message.msgid === root && isContent(message))
      const count = shown && (shown.header?.replies?.count ?? 0)
      const bounds = {
        readMin: this.#plan.ofLostSet.has(this.uid) ? 0 : stored,
        readMax: cursor.asked,
        mainMin: this.#plan.ofLostSet.has(this.uid) ? 0 : mainStored,
        mainMax: this.#cursorOf(session).asked
      }
      this.#recordRead(session, messages.filter(isContent))
      if (messages.at(-1)?.msgid !== latest) return
      this.#record('group.thread', session, {
        root,
        latest,
        replies,
        count,
        following,
        readTo,
        unread,
        ...bounds
      })
      if (replies.length === 0 || this.#random.below(2) === 0) return
      const asked = pick(this.#random, replies)
      cursor.asked = Math.max(cursor.asked, asked)
      this.#request('THREAD_MARK', { ...thread, readTo: asked, version: 0 }, state => {
        if (state?.following && asked <= state.latest)
          cursor.stored = Math.max(cursor.stored, asked)
      })
    })
  }

  #sendContent(session: string, thread?: ThreadLink): void {
    const mentions = this.#random.below(3) === 0 ? [pick(this.#random, this.#plan.uids)] : []
    this.#send(
      session,
      { ...plainHeader, mentions, thread },
      `text ${this.#plan.nextId()}`,
      msgid => {
        this.#own = { session, msgid }
        if (thread && this.#random.below(2) === 0) this.#amend(session)
      }
    )
  }

  /** Edits or recalls the user's own newest message, or reacts to any earlier one. */
  #amend(session: string): void {
    const kind = pick(this.#random, [messageKinds.edit, messageKinds.recall, messageKinds.reaction])
    const own = this.#own
    if (kind === messageKinds.reaction) {
      const target = Math.max(this.cursor(session) - this.#random.below(10), 1)
      this.#send(session, { ...plainHeader, kind, target }, '👍', () => {})
    } else if (own !== undefined) {
      const header = { ...plainHeader, kind, target: own.msgid }
      this.#send(own.session, header, kind === messageKinds.edit ? 'edited' : '', () => {
        if (kind === messageKinds.recall) this.#plan.recalled.push(own)
      })
    }
  }

  #send(
    session: string,
    header: MessageHeader,
    text: string,
    onSent: (msgid: number) => void
  ): void {
    const run = this.#run
    const deadlineAtMs = this.#world.kernel.nowMs() + deadlineMs
    const keyId = header.mentions.length > 0 ? firstKeyId + this.#plan.nextId() : 0
    if (keyId > 0) this.#plan.mentions.set(keyId, header.mentions)
    this.unfinished++
    const item: Outgoing = new Outgoing(
      session,
      0,
      Buffer.from(text),
      deadlineAtMs,
      result => {
        if (this.#run !== run) return
        this.unfinished--
        const id = idOf(this.uid, this.#deviceId, item.clientMsgId)
        if (!isFailure(result)) {
          this.#record('group.result', session, { id, msgid: result.msgid })
          onSent(result.msgid)
        } else if (this.#checked(result).outcome === 'not-done') {
          this.#record('group.result', session, { id, msgid: 0 })
        }
      },
      keyId,
      { header }
    )
    // Defer every fourth message, because the outbox itself does so only after faults.
    item.isDeferred = this.#sends++ % 4 === 3
    this.#outbox!.add(item)
    this.#core!.pump()
  }

  #read(session: string, msgid: number): void {
    const cursor = this.#cursorOf(session)
    const { stored } = cursor
    cursor.asked = Math.max(cursor.asked, msgid)
    this.#request('READ', { uid: this.uid, session, msgid }, state => {
      if (state === undefined || state.latest === 0) return
      const readMin = Math.max(stored, msgid <= state.latest ? msgid : 0)
      cursor.stored = Math.max(cursor.stored, readMin)
      this.#recordState(state, readMin)
    })
  }

  /**
   * @param onDone called with the response, or with undefined on error. It is not called after a
   *   restart.
   */
  #request<K extends CallKind>(
    kind: K,
    payload: Packet<K>['payload'],
    onDone: (answer: CallAnswer<K> | undefined) => void
  ): void {
    const run = this.#run
    if (this.#core === undefined) {
      onDone(undefined)
      return
    }
    this.unfinished++
    this.#core.request(kind, payload as never, deadlineMs, result => {
      if (this.#run !== run) return
      this.unfinished--
      if (isFailure(result)) this.#checked(result)
      onDone(isFailure(result) ? undefined : (result as CallAnswer<K>))
    })
  }

  #checked(error: RingsetError): RingsetError {
    const isRefusedGuest = this.uid === this.#plan.guest && error.code === 'FORBIDDEN'
    if (isRefusedGuest || !unexpectedErrors.includes(error.code)) return error
    throw new SimFailure('errors', `a request of ${this.name} failed with ${error.code}`)
  }

  #cursorOf(session: string): { asked: number; stored: number } {
    const key = `${this.uid} ${session}`
    return getOrInsert(this.#plan.cursors, key, () => ({ asked: 0, stored: 0 }))
  }

  #recordState(state: ReadState, stored: number): void {
    const readMin = this.#plan.ofLostSet.has(this.uid) ? 0 : stored
    const { session, latest, readTo, unread, mentions = 0 } = state
    const readMax = this.#cursorOf(session).asked
    const prefix = `${this.uid} ${session} `
    const threadsMax = Object.fromEntries(
      [...this.#plan.cursors].flatMap(([key, { asked }]) =>
        key.startsWith(prefix) && asked > 0 ? [[key.slice(prefix.length), asked]] : []
      )
    )
    const bounds = { readMin, readMax, threadsMax }
    this.#record('group.state', session, { latest, readTo, unread, mentions, ...bounds })
  }

  #recordRead(session: string, messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.#recordSummary(session, message, false)) continue
      this.#record('group.message', session, { entry: this.#entryOf(message) })
    }
  }

  /** Records a summary. Returns false if the message is not a summary. */
  #recordSummary(session: string, message: Message, delivered: boolean): boolean {
    const summary = summaryIn(message)
    if (summary === undefined) return false
    const { covers, counted, preview } = summary
    const range = { after: message.clientMsgId, msgid: message.msgid }
    this.#record('group.summary', session, {
      device: this.#deviceId,
      delivered,
      ...range,
      covers,
      counted
    })
    if (preview) this.#recordRead(session, [preview])
    this.#world.marks.hit('summary received')
    return true
  }

  #entryOf(message: Message): GroupEntry {
    const entry = entryOf(message)
    if (message.header?.status === undefined || !isContent(message)) return entry
    return { ...entry, mentions: [...(this.#plan.mentions.get(message.clientMsgId) ?? [])] }
  }

  #record(f: string, session: string | null, value: object): void {
    this.#world.history.add(this.name, 'ok', f, session, { uid: this.uid, ...value })
  }
}

const idOf = (uid: string, deviceId: string, clientMsgId: number): string =>
  `${uid}/${deviceId}/${clientMsgId}`

function entryOf(message: Message): GroupEntry {
  const { msgid, from, deviceId, clientMsgId, header = plainHeader, body } = message
  if (isBreak(message)) return { msgid, kind: 'break', from, after: lastBefore(message) }
  const known = { msgid, from, id: idOf(from, deviceId, clientMsgId) }
  switch (header.kind) {
    case messageKinds.content:
      return {
        ...known,
        kind: 'content',
        mentions: [...header.mentions],
        thread: header.thread?.root,
        broadcast: header.thread?.broadcast,
        deferred: header.deferred
      }
    case messageKinds.membership: {
      const { action, uids, owner, settings } = decodeGroupEvent(body)
      const { history, joining, reading } = settings
      return { ...known, kind: 'event', action, uids, owner, history, joining, reading }
    }
    case messageKinds.recall:
      return { ...known, kind: 'other', recalls: header.target }
    case messageKinds.hidden:
      return { msgid, kind: 'hidden', from: '' }
    default:
      return { ...known, kind: 'other' }
  }
}
