import {
  type AnswerKind,
  eraMessages,
  type PayloadOf,
  p2pSession,
  parseSession,
  plainHeader,
  type RequestKind,
  type RoleEnv
} from '@ringset/core/protocol'
import { encodeValue, keyIn, scheduleRecords } from '@ringset/core/protocol/records'
import { featureLevels, hasLevel } from '@ringset/core/protocol/table'
import { RouteRole } from '@ringset/core/roles/route'
import type { SimContext } from '../context.ts'
import { isFailure } from '../history.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

const deadlineMs = 2_000
const pauseMs = 100
const uid = 'p0'
const sessions = ['p1', 'p2', 'p3'].map(peer => p2pSession(uid, peer))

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
 * and possibly with a cancellation, and a third one follows the decision. Each attempt has another
 * message id, so deduplication cannot help. The model: the session has exactly one message for each
 * permit that was used, and none for a revoked one.
 */
export class SimScheduler extends RouteRole {
  working = true
  isBusy = false
  readonly #world: SimContext
  readonly #env: RoleEnv
  /** The newest msgid after the last round, by session. */
  readonly #latest = new Map<string, number>()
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
    if (hasLevel(env.table().table, featureLevels.deferredMessages)) this.#begin()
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

  /** @param mayWait the attempt may begin later, so that other requests overtake it. */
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

  #check({ session, owner, permit, acknowledged }: Round, msgid: number): void {
    this.#insist(owner, 'LATEST', { sessions: [session] }, ({ cursors }) => {
      const before = this.#latest.get(session) ?? 0
      const latest = cursors[0]!.msgid
      this.#latest.set(session, latest)
      this.isBusy = false
      this.#world.counted(msgid > 0 ? 'permit used' : 'permit revoked')
      const hasGrown = msgid === 0 ? latest === before : latest === before + 1 && latest === msgid
      // Notices of expiry take msgids too, so only the acknowledgements tell in such a world.
      const { retention, groups, keptMessages } = this.#world.swarm
      const expires = retention && !groups && keptMessages > 0
      const isRight = (hasGrown || expires) && [...acknowledged].every(one => one === msgid)
      // The loss of a set may lose messages and permits.
      if (isRight || latest >= eraMessages) return
      const text = `permit ${permit} has msgid ${msgid}, but ${session} has grown from ${before} to ${latest}, with acknowledgements for [${[...acknowledged]}]`
      throw new SimFailure('permits', text)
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
