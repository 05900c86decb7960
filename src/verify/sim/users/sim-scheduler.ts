import { ordinalOf, p2pSession, parseSession, type RoleEnv } from '@ringset/protocol'
import {
  type AnswerKind,
  type PayloadOf,
  plainHeader,
  type RequestKind
} from '@ringset/protocol/packets'
import { encodeValue, keyIn } from '@ringset/protocol/records'
import { scheduleRecords } from '@ringset/protocol/server'
import { RouteRole } from '@ringset/route-client'
import type { SimContext } from '../context.ts'
import { isFailure } from '../history.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

const deadlineMs = 2_000
const pauseMs = 100
const uid = 'p0'
const sessions = ['p1', 'p2', 'p3'].map(peer => p2pSession(uid, peer))

/** The end of a session. Expiry notices take msgids too, so `messages` may be less than `msgid`. */
interface Head {
  readonly msgid: number
  /** The number of content messages, including expired ones. */
  readonly messages: number
}

const emptyHead: Head = { msgid: 0, messages: 0 }

/** One scheduled message. */
interface Round {
  readonly session: string
  readonly owner: string
  readonly permit: number
  /** The msgids that the attempts of the round were answered with. */
  readonly acknowledged: Set<number>
}

/**
 * Sends messages with permits, as the schedule does (ADR 380). Two attempts race with each other,
 * and possibly with a cancellation, and a third one is made after the outcome is settled. Each
 * attempt has a different message id, so deduplication cannot help. The model: the session has
 * exactly one message for each permit that was used, and none for a revoked one.
 */
export class SimScheduler extends RouteRole {
  working = true
  isBusy = false
  readonly #world: SimContext
  readonly #env: RoleEnv
  /** The head after the last round, by session. */
  readonly #heads = new Map<string, Head>()
  #retries: (() => void)[] = []
  #nextAtMs = 0
  #lastId = 0

  constructor(world: SimContext, env: RoleEnv) {
    super(env)
    this.#world = world
    this.#env = env
  }

  override tick(): void {
    super.tick()
    const env = this.#env
    if (env.nowMs() < this.#nextAtMs) return
    this.#nextAtMs = env.nowMs() + pauseMs
    for (const retry of this.#retries.splice(0)) retry()
    if (this.isBusy || !this.working) return
    if (env.table().table !== undefined) this.#begin()
  }

  #begin(): void {
    this.isBusy = true
    const session = pick(this.#env.random, sessions)
    const { routingKey: owner } = parseSession(session)
    const round = { session, owner, permit: ++this.#lastId, acknowledged: new Set<number>() }
    this.#write(round, 0, 0, () => {
      const cancels = this.#env.random.below(2) === 0
      let open = cancels ? 3 : 2
      const done = (): void => {
        if (--open === 0)
          this.#settle(round, msgid => this.#attempt(round, () => this.#check(round, msgid)))
      }
      this.#attempt(round, done, cancels)
      this.#attempt(round, done, true)
      if (cancels) this.#settle(round, done)
    })
  }

  /** @param mayWait if true, the attempt may be delayed, so that other requests overtake it. */
  #attempt(round: Round, done: () => void, mayWait = false): void {
    if (mayWait && this.#env.random.below(4) > 0) {
      this.#retries.push(() => this.#attempt(round, done))
      return
    }
    const { session, owner, permit } = round
    const identity = { uid, deviceId: 'scheduler', clientMsgId: ++this.#lastId }
    const header = { ...plainHeader, deferred: true, permit }
    const message = { ...identity, session, type: 0, header, body: Buffer.from(`${permit}`) }
    this.route.request({ key: owner }, 'APPEND', message, {
      deadlineMs,
      onDone: result => {
        if (!isFailure(result)) round.acknowledged.add(result.payload.msgid)
        done()
      }
    })
  }

  /** Revokes the permit unless it was used. `done` gets its msgid, or 0. */
  #settle(round: Round, done: (msgid: number) => void): void {
    const { owner, permit } = round
    const key = keyIn(scheduleRecords.permit, `${permit}`)
    this.#insist(owner, 'RECORDS_READ', { owner, key, after: '', limit: 0 }, ({ records }) => {
      const [record] = records
      const msgid = record ? (JSON.parse(`${record.value}`) as { msgid: number }).msgid : -1
      if (msgid === 0) this.#write(round, record!.version, -1, () => this.#settle(round, done))
      else done(Math.max(msgid, 0))
    })
  }

  #write({ owner, permit }: Round, version: number, msgid: number, done: () => void): void {
    const content = { value: encodeValue({ uid, id: '', msgid }), dueAtMs: 0, isTask: true }
    const changes = [{ key: keyIn(scheduleRecords.permit, `${permit}`), version, content }]
    this.#insist(owner, 'RECORDS_WRITE', { owner, id: this.#env.random.id48(), changes }, done)
  }

  #check(round: Round, msgid: number): void {
    const { session, permit, acknowledged } = round
    this.#readHead(round, head => {
      const before = this.#heads.get(session) ?? emptyHead
      this.#heads.set(session, head)
      this.isBusy = false
      this.#world.counted(msgid > 0 ? 'permit used' : 'permit revoked')
      const added = head.messages - before.messages
      if (head.msgid - before.msgid > added) this.#world.counted('expiry notice between permits')
      const isNew = before.msgid < msgid && msgid <= head.msgid
      const isCountRight = msgid === 0 ? added === 0 : added === 1 && isNew
      if (isCountRight && [...acknowledged].every(one => one === msgid)) return
      const text = `permit ${permit} has msgid ${msgid}, but ${session} has grown by ${added} messages from msgid ${before.msgid} to ${head.msgid}, with acknowledgements for [${[...acknowledged]}]`
      throw new SimFailure('permits', text)
    })
  }

  #readHead(round: Round, done: (head: Head) => void): void {
    const { session, owner } = round
    this.#insist(owner, 'LATEST', { sessions: [session] }, ({ cursors }) => {
      const from = cursors[0]!.msgid
      if (from === 0) return done(emptyHead)
      const range = { uid, session, from, limit: 1, copy: false }
      this.#insist(owner, 'HISTORY_READ', range, ({ messages: [newest] }) => {
        // Retry if a lagging copy answered, or if the message has expired in the meantime.
        if (newest === undefined) this.#retries.push(() => this.#readHead(round, done))
        else done({ msgid: newest.msgid, messages: ordinalOf(newest)! })
      })
    })
  }

  /** Retries a request until it succeeds. */
  #insist<K extends RequestKind>(
    key: string,
    kind: K,
    payload: PayloadOf<K>,
    done: (answer: PayloadOf<AnswerKind<K>>) => void
  ): void {
    this.route.request({ key }, kind, payload, {
      deadlineMs,
      onDone: (result: unknown) => {
        if (isFailure(result)) this.#retries.push(() => this.#insist(key, kind, payload, done))
        else done((result as { readonly payload: PayloadOf<AnswerKind<K>> }).payload)
      }
    })
  }
}
