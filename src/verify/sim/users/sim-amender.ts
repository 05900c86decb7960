import { type ErrorCode, errorCodeOf, errorCodes } from '@ringset/base'
import {
  type EndpointId,
  endpointOf,
  groupSession,
  isGroup,
  p2pSession,
  type Role,
  type RoleEnv
} from '@ringset/protocol'
import {
  type AnswerKind,
  blankChange,
  isContent,
  type Message,
  messageKinds,
  type Packet,
  type PayloadOf,
  packet,
  plainHeader,
  type RequestWith,
  type RetentionPolicy
} from '@ringset/protocol/packets'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

const attemptMs = 2_000
const pauseMs = 30
const users = ['a0', 'a1', 'a2', 'a3', 'a4']
/**
 * How many of the newest messages most operations target. These are still in flight between sets.
 */
const recentMessages = 4
const editsMax = 5
/** Users who join and leave the group, so that sets create new copies of it. */
const visitors = ['v0', 'v1', 'v2', 'v3']

type Request = Pick<Packet<RequestWith<'gateways'>>, 'kind' | 'payload'>
/** Yields requests, and gets the payloads of their responses. */
type Script<T = void> = Generator<Request, T, unknown>

/** A content message as one member must see it. */
interface Shown {
  text: string
  readonly reactions: Set<string>
}

interface Sent {
  readonly msgid: number
  readonly from: string
  /** What each member must see. A member who had blocked the sender has no entry. */
  readonly shown: Map<string, Shown>
  readonly edits: number[]
  recalled: boolean
  /** The conversation's retention policy when the message was sent. */
  readonly timer: RetentionPolicy | undefined
}

interface Conversation {
  readonly session: string
  readonly members: readonly string[]
  readonly sent: Sent[]
  /** The member who blocks the other one. */
  blocker: string | undefined
  /** The policy of the conversation, once it has one. */
  policy?: RetentionPolicy
  /** The number of messages that the cluster keeps, or 0 for all. */
  keptCount?: number
}

interface Running {
  readonly script: Script
  readonly request: Request
  attempts: number
  dueAtMs: number
}

const pairs = users.slice(1).map((uid, i) => [users[i]!, uid])
export const amendedConversations = [...pairs, users].map(members => ({
  session: members === users ? groupSession('amended') : p2pSession(members[0]!, members[1]!),
  members
}))

/**
 * Users who edit, recall, react and block, and a model of what each of them must then read. They
 * send their requests to logics, as a gateway does. Each conversation has one request at a time,
 * which is retried until it succeeds.
 */
export class SimAmender implements Role {
  working = true
  readonly #env: RoleEnv
  readonly #logics: readonly EndpointId[]
  readonly #conversations: readonly Conversation[]
  /** Keyed by request sequence number. */
  readonly #running = new Map<number, Running>()
  readonly #expires: boolean
  #logic: EndpointId
  #sequence = 0
  /**
   * Whether the group exists. Blocks wait for it, since blocking its owner prevents being added.
   */
  #hasGroup = false
  #clientMsgId = 0
  /** Why a copy does not match the model yet. */
  #lag = ''

  constructor({ topology, swarm }: SimContext, env: RoleEnv) {
    this.#expires = swarm.retention
    this.#env = env
    this.#logics = topology.nodes
      .flatMap(({ roles }) => roles.filter(({ role }) => role === 'logic'))
      .map(endpointOf)
    this.#logic = this.#logics[0]!
    this.#conversations = amendedConversations.map(conversation => ({
      ...conversation,
      sent: [],
      blocker: undefined
    }))
  }

  /**
   * Describes the outstanding work. Undefined once all scripts have ended and all copies match the
   * model.
   */
  get problem(): string | undefined {
    const [first] = this.#running.values()
    return first && `the amending users wait for ${first.request.kind} ${this.#lag}`
  }

  /** The routing keys of the slots that these users use. */
  get keys(): string[] {
    return [...users, ...visitors, 'amended']
  }

  /** The conversations with a policy, and their messages that must be gone. */
  get expiring(): { readonly session: string; readonly overdue: readonly number[] }[] {
    return this.#conversations
      .filter(({ policy }) => policy !== undefined)
      .map(conversation => ({ session: conversation.session, overdue: overdueIn(conversation) }))
  }

  /** The messages whose bodies no set may keep. */
  *erased(): Generator<{ readonly session: string; readonly msgid: number }> {
    for (const { session, sent } of this.#conversations) {
      for (const { msgid, edits } of sent.filter(sent => sent.recalled)) {
        for (const one of [msgid, ...edits]) yield { session, msgid: one }
      }
    }
  }

  start(): void {
    for (const conversation of this.#conversations) this.#resume(this.#script(conversation))
  }

  tick(): void {
    const { random, bootId } = this.#env
    const nowMs = this.#env.nowMs()
    for (const [sequence, running] of this.#running) {
      if (nowMs < running.dueAtMs) continue
      if (running.attempts++ > 0) this.#logic = pick(random, this.#logics)
      const { kind, payload } = running.request
      const request = packet(kind, payload, { bootId, sequence, deadlineMs: attemptMs })
      const isSent = this.#env.send(this.#logic, request as Packet)
      running.dueAtMs = nowMs + (isSent ? attemptMs : pauseMs)
    }
  }

  onPacket(from: EndpointId, { kind, payload, bootId, sequence }: Packet): void {
    const running = this.#running.get(sequence)
    if (running === undefined || bootId !== this.#env.bootId) return
    if (kind === 'ERROR' && this.#expires && errorCodeOf(payload.code) === 'MESSAGE_NOT_FOUND') {
      // The target has expired.
      this.#running.delete(sequence)
      this.#resume(running.script, { msgid: 0 })
    } else if (kind === 'ERROR') {
      const code: ErrorCode = errorCodeOf(payload.code)
      // A logic reports a refusal as CANCELLED if one of its own attempts had no response.
      const isRepeated = errorCodes[code].retry || (this.#expires && code === 'CANCELLED')
      if (!isRepeated) fail(`${from} refuses ${running.request.kind}: ${code} ${payload.text}`)
      running.dueAtMs = this.#env.nowMs() + pauseMs
    } else {
      this.#running.delete(sequence)
      this.#resume(running.script, payload)
    }
  }

  onPeer(): void {}

  onTable(): void {}

  flush(): void {}

  stopping(): boolean {
    return true
  }

  #resume(script: Script, answer?: unknown): void {
    const { done, value: request } = script.next(answer)
    if (done) return
    this.#running.set(++this.#sequence, {
      script,
      request,
      attempts: 0,
      dueAtMs: this.#env.nowMs() + pauseMs
    })
  }

  *#script(conversation: Conversation): Script {
    const { random } = this.#env
    const { session, members, sent } = conversation
    if (isGroup(session)) {
      const change = { ...blankChange, action: 'create' as const, uids: users.slice(1) }
      yield* ask('GROUP_CHANGE', { uid: users[0]!, session, id: 1, change })
      this.#hasGroup = true
    }
    if (this.#expires) yield* this.#setPolicy(conversation)
    while (this.working) {
      if (this.#expires && random.below(8) === 0) yield* this.#vary(conversation)
      const maySet = this.#expires && conversation.blocker === undefined
      if (maySet && random.below(25) === 0) yield* this.#setPolicy(conversation)
      const uid = pick(random, members)
      const choice = random.below(10)
      const targets = sent
        .slice(-recentMessages)
        .filter(sent => !sent.recalled && sent.shown.has(uid))
      const mayBlock = !isGroup(session) && this.#hasGroup
      if (choice === 0 && mayBlock) yield* this.#toggleBlock(conversation, uid)
      else if (choice < 3) yield* this.#readRecent(conversation, uid)
      else if (conversation.blocker === uid) continue
      else if (choice < 6 || targets.length === 0) yield* this.#send(conversation, uid)
      else yield* this.#amend(conversation, uid, pick(random, targets))
    }
    for (const uid of members) this.#resume(this.#readCopy(conversation, uid))
  }

  *#setPolicy(conversation: Conversation): Script {
    const { random } = this.#env
    const { session, members } = conversation
    yield* this.#send(conversation, members[0]!)
    const policy = pick(random, [
      { maxAgeMs: 0, maxCount: 0 },
      { maxAgeMs: 1_000, maxCount: 0 },
      { maxAgeMs: 0, maxCount: 1 + random.below(12) }
    ])
    const request = { uid: members[0]!, session }
    const { version } = yield* ask('RETENTION', { ...request, version: 0, policy: undefined })
    const { inherited } = yield* ask('RETENTION', { ...request, version, policy })
    conversation.policy = policy
    conversation.keptCount = inherited.maxCount
  }

  /** Moves a read cursor, or changes the roster. */
  *#vary({ session, members, sent }: Conversation): Script {
    const { random } = this.#env
    if (!isGroup(session)) {
      yield* ask('READ', {
        uid: pick(random, members),
        session,
        msgid: pick(random, sent.slice(-20)).msgid
      })
      return
    }
    const action = pick(random, ['add', 'remove'] as const)
    const change = { ...blankChange, action, uids: [pick(random, visitors)] }
    yield* ask('GROUP_CHANGE', { uid: users[0]!, session, id: 1 + ++this.#clientMsgId, change })
  }

  *#append(session: string, uid: string, text: string, kind: number, target = 0): Script<number> {
    const header = { ...plainHeader, kind, target }
    const sender = { uid, deviceId: 'd', clientMsgId: ++this.#clientMsgId }
    const message = { session, ...sender, type: 0, header, body: Buffer.from(text) }
    return (yield* ask('APPEND', message)).msgid
  }

  *#send({ session, members, sent, blocker, policy }: Conversation, from: string): Script {
    const text = `text ${this.#clientMsgId}`
    const msgid = yield* this.#append(session, from, text, messageKinds.content)
    const viewers = members.filter(uid => uid !== blocker)
    const shown = new Map(viewers.map(uid => [uid, { text, reactions: new Set<string>() }]))
    sent.push({ msgid, from, shown, edits: [], recalled: false, timer: policy })
  }

  *#amend({ session, blocker }: Conversation, uid: string, target: Sent): Script {
    const views = [...target.shown].flatMap(([viewer, shown]) => (viewer === blocker ? [] : shown))
    const choice = target.from === uid ? this.#env.random.below(4) : 3
    if (choice < 2 && target.edits.length < editsMax) {
      const text = `edit ${this.#clientMsgId}`
      const msgid = yield* this.#append(session, uid, text, messageKinds.edit, target.msgid)
      if (msgid > 0) target.edits.push(msgid)
      for (const shown of views) shown.text = text
    } else if (choice < 3) {
      const msgid = yield* this.#append(session, uid, '', messageKinds.recall, target.msgid)
      target.recalled = msgid > 0
    } else {
      const removes = target.shown.get(uid)!.reactions.has(uid)
      const kind = removes ? messageKinds.unreaction : messageKinds.reaction
      yield* this.#append(session, uid, '+', kind, target.msgid)
      for (const { reactions } of views) reactions[removes ? 'delete' : 'add'](uid)
    }
  }

  *#toggleBlock(conversation: Conversation, next: string): Script {
    const { session, blocker } = conversation
    const uid = blocker ?? next
    const blocked = blocker === undefined
    const { settings: before } = yield* ask('READ', { uid, session, msgid: 0 })
    const change = { uid, session, version: before?.version ?? 0, patch: { blocked } }
    const { settings } = yield* ask('SETTINGS', change)
    if (settings?.blocked !== blocked) fail(`a change of ${uid} in ${session} has no effect`)
    conversation.blocker = blocked ? uid : undefined
  }

  /** Reads from the home set, which must be up to date. */
  *#readRecent(conversation: Conversation, uid: string): Script {
    const { session, sent } = conversation
    const from = sent.at(-recentMessages)?.msgid ?? 1
    const page = yield* ask('HISTORY_READ', { uid, session, from, limit: 20, copy: false })
    const wrong = page.stale ? undefined : mismatch(conversation, uid, page.messages)
    if (wrong !== undefined) fail(wrong)
    const { keptCount = 0 } = conversation
    const kept = sent.slice(-keptCount).find(other => !mayBeGone(sent, other))?.msgid ?? page.first
    if (page.first > kept) fail(`${session} ${kept} has expired too early`)
  }

  /** Reads from a copy, which must eventually catch up. */
  *#readCopy(conversation: Conversation, uid: string): Script {
    const { session, sent } = conversation
    for (let from = 1; from <= (sent.at(-1)?.msgid ?? 0);) {
      const { messages } = yield* ask('HISTORY_READ', {
        uid,
        session,
        from,
        limit: 500,
        copy: true
      })
      const last = messages.at(-1)?.msgid
      const lag =
        last === undefined
          ? `${session} ends before ${from}`
          : mismatch(conversation, uid, messages)
      if (lag === undefined) from = last! + 1
      else this.#lag = lag
    }
  }
}

function* ask<K extends RequestWith<'gateways'>>(
  kind: K,
  payload: PayloadOf<K>
): Script<PayloadOf<AnswerKind<K>>> {
  return (yield { kind, payload } as Request) as PayloadOf<AnswerKind<K>>
}

function mayBeGone(sent: readonly Sent[], other: Sent): boolean {
  const { maxAgeMs = 0, maxCount = 0 } = other.timer ?? {}
  return maxAgeMs > 0 || (maxCount > 0 && sent.length - sent.indexOf(other) > maxCount)
}

/** The messages that must be gone once the conversation is idle. */
function overdueIn({ sent, keptCount = 0 }: Conversation): number[] {
  const isOverdue = ({ timer }: Sent, i: number): boolean =>
    (timer?.maxAgeMs ?? 0) > 0 ||
    [timer?.maxCount ?? 0, keptCount].some(
      count => count > 0 && sent.length - i > count + Math.ceil(count / 4)
    )
  return sent.filter(isOverdue).map(({ msgid }) => msgid)
}

/** Describes the first message that differs from the model. */
function mismatch(
  { session, sent }: Conversation,
  uid: string,
  messages: readonly Message[]
): string | undefined {
  for (const message of messages) {
    const { msgid, header, body } = message
    const model = sent.find(sent => sent.msgid === msgid)
    if (model !== undefined && !isContent(message) && mayBeGone(sent, model)) continue
    const shown = model?.shown.get(uid)
    const wanted =
      shown && (model!.recalled ? 'recalled ' : `${shown.text} ${shown.reactions.size}`)
    const { recalledAtMs = 0, reactions = [] } = header?.status ?? {}
    const text = recalledAtMs > 0 ? `recalled ${body}` : `${body} ${reactions[0]?.count ?? 0}`
    const found = isContent(message) ? text : undefined
    if (header?.withheld === true) return `${uid} sees that ${session} ${msgid} is withheld`
    if (found !== wanted) return `${uid} reads "${found}" at ${session} ${msgid}, not "${wanted}"`
  }
  return undefined
}

function fail(text: string): never {
  throw new SimFailure('amendments', text)
}
