import type { RingsetError } from '@ringset/base'
import { firstKeyId, parseSession, type RoleEnv } from '@ringset/protocol'
import type { AnswerKind, PayloadOf, RequestKind } from '@ringset/protocol/packets'
import { HistoryReads, OrderedAppends, type RequestOptions, RouteRole } from '@ringset/route-client'
import { contentOf } from '../../check/message-content.ts'
import type { UserContext } from '../context.ts'
import { isFailure, recordedPage } from '../history.ts'
import { bodyOf } from '../message-body.ts'
import { exponential } from '../swarm.ts'
import { simRooms } from './room-listener.ts'

export const simSequences = ['sequence-0', 'sequence-1', 'sequence-2']

const deadlineMs = 8_000
const thinkMs = 30
const burstMax = 12

/**
 * A backend that sends requests directly to routers, one at a time: appends (sometimes concurrent),
 * latest msgids, history pages and sequences.
 */
export class SimBackend extends RouteRole {
  readonly #world: UserContext
  readonly #env: RoleEnv
  readonly #reads: HistoryReads
  readonly #name: string
  readonly #sessions: readonly string[]
  readonly #appends: OrderedAppends
  #openCalls = 0
  #nextAtMs = 0
  #clientMsgId = 0
  #hasConfiguredRoom = false
  working = true

  /** @param sessions the sessions of the user `bot`, whom this backend represents. */
  constructor(world: UserContext, env: RoleEnv, sessions: readonly string[]) {
    super(env)
    this.#world = world
    this.#env = env
    this.#name = env.self
    this.#sessions = sessions
    this.#appends = new OrderedAppends(env, this.route)
    this.#reads = new HistoryReads(env, this.route)
  }

  get busy(): boolean {
    return this.#openCalls > 0
  }

  /** Whether a routing table has arrived. Until then, requests throw NO_TABLE. */
  get hasTable(): boolean {
    return this.#env.table().epoch > 0
  }

  override tick(): void {
    super.tick()
    const nowMs = this.#env.nowMs()
    if (this.busy || !this.working || nowMs < this.#nextAtMs) return
    this.#nextAtMs = nowMs + exponential(this.#env.random, thinkMs)
    if (!this.hasTable) return
    if (this.#world.swarm.rooms && !this.#hasConfiguredRoom) this.#configureRoom()
    if (this.#world.swarm.lookups) {
      this.lookup(this.#pick(this.#world.members(this.#pick(this.#world.sessions))), () => {})
    }
    const choice = this.#env.random.below(10)
    if (choice < 1) this.#burst(this.#pick(this.#sessions))
    else if (choice < 4) this.#append(this.#pick(this.#sessions))
    else if (choice < 6) this.#latest(this.#pick(this.#sessions))
    else if (choice < 7) this.#history(this.#pick(this.#world.sessions))
    else if (choice < 8) this.#latest(this.#pick(this.#world.sessions))
    else this.#sequence(simSequences[this.#env.random.below(simSequences.length)]!)
  }

  #configureRoom(): void {
    this.#hasConfiguredRoom = true
    const [, room] = simRooms
    const change = { room, nonce: this.#env.random.id48(), keep: 5, ban: [], unban: [] }
    this.route.request({ key: room }, 'ROOM_CHANGE', change, { deadlineMs, onDone: () => {} })
  }

  #pick(sessions: readonly string[]): string {
    return sessions[this.#env.random.below(sessions.length)]!
  }

  #burst(session: string): void {
    for (let left = 2 + this.#env.random.below(burstMax - 1); left > 0; left--)
      this.#append(session)
  }

  #append(session: string): void {
    const clientMsgId = this.#world.nextMessage(session)
    const counted = ++this.#clientMsgId
    // Every second message has an idempotency key.
    const id = counted % 2 === 0 ? counted : firstKeyId + this.#env.random.below(2 ** 48)
    const identity = { uid: 'bot', deviceId: this.#name, clientMsgId: id }
    const { type, body } = bodyOf(clientMsgId)
    const sent = { ...identity, clientMsgId, ...contentOf(type, body) }
    const stored = ({ msgid, duplicate }: PayloadOf<'APPEND_OK'>): unknown => {
      this.#world.acked(session, msgid, clientMsgId)
      this.#world.sendingOrder.stored(`bot/${this.#name}`, session, clientMsgId, msgid)
      return { msgid, duplicate }
    }
    this.#run<'APPEND'>('send', session, sent, stored, options =>
      this.#appends.append({ session, ...identity, type, body }, options)
    )
  }

  #latest(session: string): void {
    this.#operate('latest', session, null, 'LATEST', { sessions: [session] }, ({ cursors }) => ({
      msgid: cursors[0]!.msgid
    }))
  }

  /** Reads on behalf of one of the two members. */
  #history(session: string): void {
    const from = Math.max(this.#world.latestOf(session) - this.#env.random.below(3), 1)
    const range = { uid: this.#pick(this.#world.members(session)), session, from, limit: 5 }
    this.#run<'HISTORY_READ'>('history', session, { from, uid: range.uid }, recordedPage, options =>
      this.#reads.read({ ...range, copy: false }, options)
    )
  }

  #sequence(name: string): void {
    const count = 1 + this.#env.random.below(3)
    this.#operate('sequence.next', name, null, 'SEQUENCE', { name, count }, range => range)
  }

  /**
   * @param onDone receives the number of connections of the user, or undefined if the read fails.
   */
  lookup(uid: string, onDone: (connections: number | undefined) => void): void {
    const record = this.#world.history.presence.lookup(this.#world.kernel.nowMs())
    this.route.request(
      { key: uid },
      'LOOKUP',
      { uids: [uid] },
      {
        deadlineMs,
        onDone: result => {
          const routes = isFailure(result) ? undefined : result.payload.users[0]!.routes
          if (routes !== undefined) record(uid, routes)
          onDone(routes?.length)
        }
      }
    )
  }

  #operate<K extends RequestKind>(
    f: string,
    key: string,
    request: unknown,
    kind: K,
    payload: PayloadOf<K>,
    answerOf: (payload: PayloadOf<AnswerKind<K>>) => unknown
  ): void {
    const routedBy = f === 'sequence.next' ? key : parseSession(key).routingKey
    this.#run<K>(f, key, request, answerOf, options =>
      this.route.request({ key: routedBy }, kind, payload, options)
    )
  }

  #run<K extends RequestKind>(
    f: string,
    key: string,
    request: unknown,
    answerOf: (payload: PayloadOf<AnswerKind<K>>) => unknown,
    start: (options: RequestOptions<K>) => void
  ): void {
    const { history } = this.#world
    // Use a separate process name, since a history process runs one operation at a time.
    const process = this.#openCalls === 0 ? this.#name : `${this.#name}#${this.#openCalls}`
    this.#openCalls++
    history.add(process, 'invoke', f, key, request)
    start({
      deadlineMs,
      onDone: result => {
        this.#openCalls--
        const answered: unknown = result
        if (isFailure(answered)) history.failed(process, f, key, answered as RingsetError)
        else {
          const ok = answered as { readonly payload: PayloadOf<AnswerKind<K>> }
          history.add(process, 'ok', f, key, answerOf(ok.payload))
        }
      }
    })
  }
}
