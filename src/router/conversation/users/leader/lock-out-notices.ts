import { RingsetError } from '@ringset/base'
import { crc32OfString } from '@ringset/base/encoding'
import { type EndpointId, isFrom } from '@ringset/protocol'
import { type LockOutNotice, noticesPerPacket, type Packet } from '@ringset/protocol/packets'
import { keyIn, teamRecords } from '@ringset/protocol/records'
import type { RowPage } from '@ringset/raft'
import {
  featureLevels,
  hasLevel,
  incarnationOf,
  lacksMajority,
  type RoutingTable
} from '@ringset/routing-table'
import { localPrefix, recordSeparator } from '#conversation/records/state/records.ts'
import type { Term } from '#conversation/term.ts'
import { call, commit, concurrently, eachPage, retry } from '#kernel/leader/steps.ts'
import { idle, type Steps, type Task, untilNewTable } from '#kernel/leader/tasks.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { isNoticePending, lockOutCommands, noticeOf } from '../state/lock-out-commands.ts'
import { historyOf, nobodyInformed } from '../state/lock-outs.ts'

/** How long a ban waits for the other sets, before it is answered as partial. */
const waitMaxMs = 2_000
/** The pause between rounds while a set has not confirmed. */
const retryMs = 500
const pageBytes = 8 * 1024
const pendingPrefix = localPrefix + keyIn(teamRecords.pendingNotice)

/** Sends this set's notices, and receives those of all sets: see lock-outs.ts. */
export class LockOutNotices {
  readonly #term: Term
  /** Whether a notice was queued since the last round began. */
  hasQueued = false
  readonly tasks: readonly Task[] = [
    { run: () => this.#sendPending(), workKind: 'sweep' },
    { run: () => this.#informAll(), workKind: 'sweep' }
  ]

  constructor(term: Term) {
    this.#term = term
  }

  get isEnabled(): boolean {
    return hasLevel(this.#term.env.table().table, featureLevels.lockOutNotices)
  }

  /**
   * Sends the notice of a user whose access has just changed, so that the response can wait for it.
   * @param done is told whether a set has yet to confirm.
   */
  announce(user: UserRef, done: (isPartial: boolean) => void): void {
    const { machine, rows, tasks } = this.#term
    const isPending = (): boolean => isNoticePending(machine, rows, user)
    const steps = this.#deliver([user])
    function* run(): Steps {
      yield* tasks.within(waitMaxMs, steps)
      done(isPending())
    }
    if (isPending()) tasks.start(run(), { onDamage: () => done(true) })
    else done(false)
  }

  /** Answers LOCK_OUTS. Throws FORBIDDEN. */
  onRequest(from: EndpointId, request: Packet<'LOCK_OUTS'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { admission, proposer, replies, tasks } = this.#term
    const steps = this.#store(request.payload.history, request.payload.notices)
    function* run(): Steps {
      if (yield* steps) replies.ok(from, request, 'LOCK_OUTS_OK', {})
      else proposer.refuse(from, request, admission.leadership() ?? 'ROUTER_BEHIND')
    }
    const refusal = admission.leadership()
    if (refusal === undefined) tasks.start(run())
    else proposer.refuse(from, request, refusal)
  }

  /** Makes one attempt. Returns whether the set has stored the notices. */
  *send(setId: string, notices: LockOutNotice[]): Steps<boolean> {
    const history = historyOf(this.#term.env.table().table!)
    if (setId === this.#term.setId) return yield* this.#store(history, notices)
    return (yield* call(this.#term, setId, 'LOCK_OUTS', { history, notices })) !== undefined
  }

  /** Whether the table shows another set without a majority. */
  isDown(setId: string): boolean {
    const set = this.#term.env.table().set(setId)
    return setId !== this.#term.setId && set !== undefined && lacksMajority(set)
  }

  *#store(history: number, all: readonly LockOutNotice[]): Steps<boolean> {
    const { env, machine, rows } = this.#term
    if (!this.isEnabled || history !== historyOf(env.table().table!)) return false
    const notices = all.filter(notice => machine.lockOuts.isNews(rows, notice, history))
    if (notices.length === 0) return true
    const { storeNotices } = lockOutCommands
    // Messages that were admitted before the first entry was applied may follow it in the log. The
    // empty entry follows those too.
    return (
      (yield* commit(this.#term, storeNotices, { history, notices })) &&
      (yield* commit(this.#term, storeNotices, { history, notices: [] }))
    )
  }

  /** Sends notices to the sets that are up. Returns whether all sets have confirmed. */
  *#broadcast(notices: LockOutNotice[]): Steps<boolean> {
    const setIds = () => this.#term.env.table().table!.sets.map(({ id }) => id)
    const confirmed = new Set<string>()
    const inform = (setId: string) => retry(() => this.#tryOnce(setId, notices, confirmed))
    const asked = setIds()
    yield* this.#term.tasks.within(waitMaxMs, concurrently(asked, asked.length, inform))
    return setIds().every(setId => confirmed.has(setId))
  }

  /** Returns false if another attempt may help. */
  *#tryOnce(setId: string, notices: LockOutNotice[], confirmed: Set<string>): Steps<boolean> {
    if (this.isDown(setId)) return true
    if (yield* this.send(setId, notices)) confirmed.add(setId)
    return confirmed.has(setId)
  }

  /** Broadcasts pending notices. Returns whether none of them is pending any more. */
  *#deliver(users: readonly UserRef[]): Steps<boolean> {
    const term = this.#term
    const { machine, rows } = term
    const notices = users.map(user => noticeOf(machine, rows, user))
    let isDone = yield* this.#broadcast(notices)
    if (!isDone) return false
    yield* concurrently(users.entries(), users.length, function* ([i, user]) {
      const slotEpoch = machine.ownership.slotEpoch(rows, user.slot)
      const fields = { ...user, slotEpoch, changes: notices[i]!.changes }
      if (!(yield* commit(term, lockOutCommands.confirmNotice, fields))) isDone = false
    })
    return isDone
  }

  /** Delivers the notices that were not confirmed at once, or that have arrived with a slot. */
  *#sendPending(): Steps {
    const { env, machine, rows } = this.#term
    const deliver = (users: readonly UserRef[]) => this.#deliver(users)
    for (;;) {
      const { epoch, table } = env.table()
      const { changes } = machine.ownership
      let isDone = true
      function* visit(page: RowPage['rows']): Steps {
        const users = page
          .map(([key]) => key.slice(key.lastIndexOf(recordSeparator) + 1))
          .map(uid => ({ uid, slot: env.table().slotOf(uid) }))
          .filter(({ slot }) => machine.ownership.state(rows, slot) === 'owned')
        for (const some of chunksOf(users)) if (!(yield* deliver(some))) isDone = false
      }
      this.hasQueued = false
      if (this.isEnabled) yield* eachPage(this.#term, pendingPrefix, pageBytes, visit)
      // Only a new table can show that a set is back.
      const mayRetry = !isDone && !table!.sets.some(({ id }) => this.isDown(id))
      const hasNews = () =>
        this.hasQueued || env.table().epoch !== epoch || machine.ownership.changes !== changes
      while (!mayRetry && !hasNews()) yield idle()
      // `announce` usually delivers a new notice meanwhile.
      yield retryMs
    }
  }

  /**
   * Sends the notices of all this set's locked-out users when the cluster gains a set or begins a
   * new history, and when this set gains a slot, whose former set may not have finished that.
   */
  *#informAll(): Steps {
    const { env, machine, rows } = this.#term
    const { setInformed } = lockOutCommands
    if (!this.isEnabled) return yield untilNewTable
    if (!machine.lockOuts.isQueueing(rows)) {
      if (!(yield* commit(this.#term, setInformed, nobodyInformed))) return
    }
    const table = env.table().table!
    const runs = table.runs.filter(({ setId }) => setId === this.#term.setId)
    const slots = runs.flatMap(({ first, count }) =>
      Array.from({ length: count }, (_, i) => first + i)
    )
    const isHere = (slot: number): boolean =>
      ['owned', 'sealed'].includes(machine.ownership.state(rows, slot))
    const before = machine.lockOuts.informed(rows)
    const audience = audienceOf(table)
    const slotEpoch = runs.reduce((most, run) => Math.max(most, run.slotEpoch), 0)
    if (before.audience === audience && before.slotEpoch === slotEpoch) return yield untilNewTable
    // One round after a rebalancing is enough, but a new set cannot wait for its end.
    const isSettled = table.moves.length === 0 && slots.every(isHere)
    if (!isSettled && before.audience === audience) return
    const notices: LockOutNotice[] = []
    let isDone = true
    const broadcast = () => this.#broadcast(notices.splice(0, noticesPerPacket))
    function* flush(least: number): Steps {
      while (notices.length >= least) if (!(yield* broadcast())) isDone = false
    }
    for (const slot of slots) {
      yield* eachPage(this.#term, slotRowKey(slot, 'access', ''), pageBytes, function* (page) {
        if (!isHere(slot)) return false
        const all = page.map(([key]) => noticeOf(machine, rows, { slot, uid: slotRowName(key).id }))
        notices.push(...all.filter(({ state }) => state !== 'admitted'))
        yield* flush(noticesPerPacket)
        return true
      })
    }
    yield* flush(1)
    if (isDone)
      yield* commit(this.#term, setInformed, { audience, slotEpoch: isSettled ? slotEpoch : 0 })
    else if (table === env.table().table && table.sets.some(({ id }) => this.isDown(id)))
      yield untilNewTable
  }
}

/** A hash of the history and the sets, above `nobodyInformed`. */
function audienceOf(table: RoutingTable): number {
  const sets = table.sets.map(({ id }) => `${id}/${incarnationOf(table, id)}`)
  return nobodyInformed.audience + 1 + crc32OfString([historyOf(table), ...sets].join())
}

function* chunksOf<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let i = 0; i < items.length; i += noticesPerPacket)
    yield items.slice(i, i + noticesPerPacket)
}
