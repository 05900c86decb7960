import type { ErrorCode } from '@ringset/base'
import { defaultLogicLimits, Logic } from '@ringset/logic'
import { p2pSession, parseSession } from '@ringset/protocol'
import {
  type AnswerKind,
  blankChange,
  type ConversationPatch,
  type GroupChange,
  type Message,
  messageKinds,
  type Packet,
  type PayloadOf,
  packet,
  plainHeader,
  type ReadState,
  type RequestWith
} from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import type { RouterLimits } from '../../src/router/kernel/limits.ts'
import { codeOf } from './codes.ts'
import { FakeRoleEnv } from './fake-role-env.ts'
import { route } from './router-entries.ts'
import { twoSetTable, uidsOf } from './router-table.ts'
import { RouterWorld, type WorldOptions } from './router-world.ts'

type Kind = keyof typeof messageKinds
const kindNames = Object.keys(messageKinds) as Kind[]

/** Two sets behind a logic. The test acts as the gateway of all users. */
export class UserWorld extends RouterWorld {
  readonly #env = new FakeRoleEnv('logic/l1', 66)
  readonly #logic: Logic
  readonly #connIds = new Map<string, number>()
  #id = 0

  constructor(
    limits: Partial<RouterLimits> = {},
    options: WorldOptions = {},
    view = twoSetTable()
  ) {
    super(view, ['s1', 's2'], { limits, transferLeaseMs: 1e12, ...options })
    this.#env.view = () => this.view
    const identity = { id: 'l1', setId: 's1', nodeId: 'n1', address: '127.0.0.1:1', version: '1' }
    const { refusesUnknownUsers = false } = limits
    this.#logic = new Logic(this.#env, {
      ...defaultLogicLimits,
      ...identity,
      arbiters: [],
      refusesUnknownUsers
    })
  }

  /** A request of a user: its response, or the code of its error. */
  request<K extends RequestWith<'gateways'>>(
    kind: K,
    payload: PayloadOf<K>
  ): PayloadOf<AnswerKind<K>> | ErrorCode {
    const header = { bootId: 55, sequence: ++this.#id, deadlineMs: 5_000 }
    this.#logic.onPacket('transfer/t1', packet(kind, payload, header) as Packet)
    for (;;) {
      const sent = this.#env.take()
      for (const { to, packet: one, epoch } of sent) {
        if (to === 'transfer/t1') return resultOf(one)
        if (!this.cut.has(to)) this.nodes.get(to)?.router.onPacket('logic/l1', { ...one, epoch })
      }
      if (sent.length > 0) this.settle()
      else {
        this.pass(10)
        this.#env.now += 10
        this.#logic.tick()
      }
      const answers = this.outside.filter(packet => packet.to === 'logic/l1')
      this.outside = this.outside.filter(packet => packet.to !== 'logic/l1')
      for (const { from, packet: one } of answers) this.#logic.onPacket(from, one)
    }
  }

  /** Like `request`, but throws on an error. */
  call<K extends RequestWith<'gateways'>>(kind: K, payload: PayloadOf<K>) {
    const result = this.request(kind, payload)
    if (typeof result === 'string') throw new Error(`${kind}: ${result}`)
    return result as PayloadOf<AnswerKind<K>>
  }

  message(uid: string, session: string, text: string, kind: Kind = 'content', target = 0) {
    const header = { ...plainHeader, kind: messageKinds[kind], target }
    const body = Buffer.from(text)
    return { session, uid, deviceId: 'd', clientMsgId: ++this.#id, type: 0, header, body }
  }

  /** @returns the msgid, or the error code. */
  send(...message: Parameters<UserWorld['message']>): number | ErrorCode {
    const result = this.request('APPEND', this.message(...message))
    return typeof result === 'string' ? result : result.msgid
  }

  /** Like `send`, but from a back end. */
  sendAsBackEnd(...message: Parameters<UserWorld['message']>): ErrorCode | 'OK' {
    const key = parseSession(message[1]).routingKey
    const payload = this.message(...message)
    return codeOf(this.ask(this.leaderOf(key), 'APPEND', payload, this.routedBy(key), 'client/b'))
  }

  changeGroup(uid: string, session: string, change: Partial<GroupChange>): ErrorCode | 'OK' {
    const whole = { ...blankChange, action: 'update' as const, ...change }
    const result = this.request('GROUP_CHANGE', { uid, session, id: ++this.#id, change: whole })
    if (typeof result === 'string') return result
    // Other sets pull the timeline.
    this.pass(300)
    return 'OK'
  }

  state(uid: string, session: string, msgid = 0): ReadState {
    return this.call('READ', { uid, session, msgid })
  }

  change(uid: string, session: string, patch: ConversationPatch): ReadState {
    const version = this.state(uid, session).settings?.version ?? 0
    return this.call('SETTINGS', { uid, session, version, patch })
  }

  history(uid: string, session: string, copy = false): Message[] {
    return this.call('HISTORY_READ', { uid, session, from: 1, limit: 1_000, copy }).messages
  }

  conversations(uid: string) {
    return this.call('CONVERSATIONS', { uid, limit: 200, after: '' }).conversations
  }

  /** Connects a device of the user. @returns its position. */
  connect(uid: string) {
    const connId = ++this.#id
    this.#connIds.set(uid, connId)
    const answer = this.register(this.leaderOf(uid), uid, route({ connId }))
    return (answer.payload as PayloadOf<'REGISTER_OK'>).position
  }

  /** All messages and notices for the device since `outside` was emptied. */
  received(uid: string) {
    const connId = this.#connIds.get(uid)!
    const packets = this.outside.map(packet => packet.packet)
    const isOwn = ({ connIds }: { connIds: number[] }): boolean => connIds.includes(connId)
    const pages = packets.flatMap(packet => (packet.kind === 'DELIVER' ? packet.payload.items : []))
    const notices = packets.flatMap(packet =>
      packet.kind === 'NOTIFY' ? packet.payload.items : []
    )
    return {
      messages: pages.filter(isOwn).flatMap(({ page }) => page.messages),
      reads: notices.filter(isOwn).flatMap(({ notice }) => notice.reads),
      signals: notices.filter(isOwn).flatMap(({ notice }) => notice.signals),
      receipts: notices.filter(isOwn).flatMap(({ notice }) => notice.receipts ?? [])
    }
  }

  setOf(key: string): string {
    return this.view.owner(this.view.slotOf(key))!.setId
  }

  leaderOf(key: string) {
    return this.leader(this.setOf(key)).endpoint
  }

  /** A user of `s1` and one of `s2`, whose session has its home in the given set. */
  pair(homeSet: string): { ann: string; bob: string; session: string } {
    const [ann = ''] = uidsOf(this.view, 's1', 1)
    const bob = uidsOf(this.view, 's2', 30).find(
      uid => this.setOf(parseSession(p2pSession(ann, uid)).routingKey) === homeSet
    )!
    return { ann, bob, session: p2pSession(ann, bob) }
  }

  /** Lets another set copy the messages of a key's slot, and aborts the move before the seal. */
  abortMove(key: string, to: string): void {
    const table = this.view.table!
    const epoch = table.epoch + 1
    // A set requests the seal only while it reaches an arbiter.
    this.cut.add('arbiter/1')
    this.pass(5_000)
    this.adopt(
      compileTable({ ...table, epoch, moves: [{ slot: this.view.slotOf(key), to, epoch }] })
    )
    this.pass(300)
    this.adopt(compileTable({ ...table, epoch: epoch + 1 }))
    this.cut.clear()
  }

  override adopt(view: TableView): void {
    super.adopt(view)
    this.#logic.onTable()
  }

  /** The keys of the rows of a set whose key or value contains a text. */
  rowsWith(setId: string, text: string): string[] {
    const rows = [...this.leader(setId).disk.rows]
    return rows
      .filter(([key, value]) => key.includes(text) || value.includes(text))
      .map(([key]) => key)
  }
}

function resultOf<T>(answer: Packet): T | ErrorCode {
  const code = codeOf(answer)
  return code === 'OK' ? (answer.payload as T) : code
}

/** Summarizes a message: its kind unless it is content, its text, and its status. */
export function brief({ header, body }: Message): string {
  const { kind = 0, status } = header ?? {}
  return [
    kind !== 0 && `[${kindNames.find(name => messageKinds[name] === kind)}]`,
    kind !== messageKinds.membership && body.toString(),
    status?.editedAtMs && '(edited)',
    status?.recalledAtMs && '(recalled)',
    status?.pinned && '(pinned)',
    ...(status?.reactions ?? []).map(({ emoji, count, own }) => `${emoji}${count}${own ? '!' : ''}`)
  ]
    .filter(Boolean)
    .join(' ')
}
