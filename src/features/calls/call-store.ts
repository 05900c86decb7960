import { ignoring, isFinalRefusal, RingsetError } from '@ringset/base'
import { callLimits, streamAnnouncement } from '@ringset/protocol/features'
import type { RecordChange } from '@ringset/protocol/packets'
import type { ServiceContext } from '@ringset/services/foundation'
import {
  type Collection,
  compareAndSet,
  conflict,
  ignoreUnavailable
} from '@ringset/services/records'
import type { Caller } from '@ringset/services/routes'
import { CallAccess, type CallTarget, callTargetOf } from './call-access.ts'
import { noticesOf, withoutNumbers } from './call-notices.ts'
import { applyEvent, applyTimeouts, type CallEvent, checkMs, infoOf } from './call-rules.ts'
import type { MediaLink } from './media/media-server.ts'
import { MediaServers } from './media/media-servers.ts'
import { callRecords, type StoredCall, type StoredMember } from './records.ts'
import { type DialOut, isDialOut, leaseMs } from './telephones/dial-out-rules.ts'
import { TrunkRefusals } from './telephones/trunk-refusals.ts'

/** Whether a sign-in has been revoked or has expired, or its user is banned. */
type HasEnded = (caller: Caller) => Promise<boolean>

/** How long an ended call is kept for devices that query it late. */
const keptMs = 120_000

const isSettled = (call: StoredCall): boolean =>
  call.unrevoked.length === 0 && call.announced === noticesOf(call).length

/**
 * Stores the call of each place, and carries out the effects of its changes: messages, and closing
 * media connections. The record is also a task, which retries these after a crash.
 */
export class CallStore {
  readonly access: CallAccess
  readonly servers: MediaServers
  readonly refusals: TrunkRefusals
  readonly #context: ServiceContext
  readonly #calls: Collection<StoredCall>

  constructor(context: ServiceContext) {
    this.#context = context
    this.#calls = context.records.collection(callRecords.call)
    this.access = new CallAccess(context)
    this.refusals = new TrunkRefusals(context)
    this.servers = new MediaServers(context.config, context.clock.nowMs, context.log)
  }

  nowMs(): number {
    return Math.floor(this.#context.clock.wallMs())
  }

  /**
   * @param takeOver called for a running dial-out whose lease has expired. It must write the call's
   * record.
   */
  runTasks(hasEnded: HasEnded, takeOver: (call: DialOut) => Promise<void>): void {
    this.#context.records.onDue(this.#calls, ({ value }) => {
      const done = isDialOut(value) && !value.end ? takeOver(value) : this.#check(value, hasEnded)
      return done.catch(ignoring('CALL_OVER'))
    })
  }

  async get({ owner, id }: CallTarget): Promise<StoredCall | undefined> {
    const stored = await this.#calls.get(owner, id)
    return stored && applyTimeouts(stored.value, this.nowMs())
  }

  /** A page of the running calls. It may be short even if more follow. */
  async list(after: string | undefined, tenant: string | undefined) {
    const { items, ...rest } = await this.#calls.find({ after, tenant })
    const running = items
      .map(({ value }) => applyTimeouts(value, this.nowMs()))
      .filter(({ end }) => !end)
    return {
      calls: running.map(call => ({ ...infoOf(call, this.nowMs()), server: call.server })),
      ...rest
    }
  }

  /**
   * Rejects with the errors of `applyEvent`.
   * @param withNew an extra change to write together with a new call. Its record must have the same
   * owner as the place.
   */
  async apply(place: CallTarget, event: CallEvent, withNew?: RecordChange): Promise<StoredCall> {
    let hasEffects = false
    const change = (before: StoredCall | undefined): StoredCall => {
      // Finish the previous call's pending work first, because a new call would overwrite it.
      const isStart = event.type === 'start' || event.type === 'dial-out'
      const mustWait = isStart && before?.end && !isSettled(before)
      const after = mustWait ? before : applyEvent(before, event, this.nowMs())
      hasEffects = event.type !== 'report' && !isSettled(after)
      return after
    }
    const call = await this.#change(place, change, withNew)
    if (hasEffects)
      await this.#settle(place, call)
        .catch(ignoring('MEDIA_FAILED', 'CALL_OVER'))
        .catch(ignoreUnavailable)
    return call
  }

  /** Changes fields that the rules do not use. Rejects with CALL_OVER if another call has begun. */
  patch(
    { place, id }: StoredCall,
    change: (call: StoredCall) => Partial<StoredCall>
  ): Promise<StoredCall> {
    return this.#change(callTargetOf(place), call => {
      if (call?.id !== id) throw new RingsetError('CALL_OVER')
      return { ...call, ...change(call) }
    })
  }

  /** Removes the members who may no longer be in the call. */
  async removeExcluded(call: StoredCall): Promise<StoredCall> {
    const place = callTargetOf(call.place)
    const uids = await this.access.findExcluded(
      call.members.map(({ uid }) => uid),
      place
    )
    return uids.length === 0 ? call : await this.apply(place, { type: 'remove', id: call.id, uids })
  }

  /**
   * Returns the media link on which a device sends its own media or receives another leg's. A
   * restored cluster uses different link names.
   */
  linkOf({ id, generation }: StoredCall, leg: string, source = leg): MediaLink {
    const room = `${this.#context.table().table!.clusterId}/${id}/${generation}`
    return { room, name: `${room}/${source}/${leg}` }
  }

  #change(
    { owner, id }: CallTarget,
    change: (call: StoredCall | undefined) => StoredCall,
    withNew?: RecordChange
  ): Promise<StoredCall> {
    const { metrics, records } = this.#context
    return compareAndSet<StoredCall>(async () => {
      const { value: before, version = 0 } = (await this.#calls.get(owner, id)) ?? {}
      const call = change(before)
      if (JSON.stringify(call) === JSON.stringify(before)) return call
      const checkAtMs = call.checkedAtMs + (isDialOut(call) ? leaseMs : checkMs)
      const dueAtMs = call.end && isSettled(call) ? this.nowMs() + keptMs : checkAtMs
      const earlier = before?.id === call.id ? before : undefined
      const changes = [this.#calls.putting(id, call, { version, dueAtMs })]
      if (withNew && !earlier) changes.push(withNew)
      if (!(await records.write(owner, changes))) return conflict
      if (!earlier) metrics.count('calls_started_total')
      if (earlier && earlier.generation !== call.generation) metrics.count('calls_moved_total')
      if (call.end && !earlier?.end) {
        metrics.count('calls_ended_total')
        metrics.count('calls_failed_total', Number(call.end.reason === 'failed'))
      }
      return call
    })
  }

  async #settle(place: CallTarget, call: StoredCall): Promise<void> {
    const notices = noticesOf(call)
    const announce = async (): Promise<void> => {
      if (call.announced >= notices.length) return
      const wasErased = await this.#areNumbersErased(call)
      const shown = wasErased ? noticesOf(withoutNumbers(call)) : notices
      for (const notice of shown.slice(call.announced)) await this.#announce(place, notice)
      // Rerun an erasure that began in the meantime, because it may have missed these notices.
      if (!wasErased && (await this.#areNumbersErased(call)))
        await this.#context.asBackend().eraseUser(call.from)
    }
    await Promise.all([announce(), this.revoke(call)])
    await this.patch(call, ({ announced, unrevoked }) => ({
      announced: Math.max(announced, notices.length),
      unrevoked: unrevoked.filter(leg => !call.unrevoked.includes(leg))
    }))
  }

  /** Whether the user who placed a phone call has been erased since it started. */
  async #areNumbersErased({ kind, from, startedAtMs }: StoredCall): Promise<boolean> {
    if (kind !== 'phone') return false
    const { state, finishedAtMs = 0 } = await this.#context.asBackend().erasure(from)
    return state === 'running' || finishedAtMs >= startedAtMs
  }

  async #announce(
    { kind, id, owner }: CallTarget,
    { uncounted = false, ...notice }: ReturnType<typeof noticesOf>[number]
  ): Promise<void> {
    const { asBackend } = this.#context
    try {
      if (kind === 'stream')
        await asBackend().publish({ ...notice, room: owner, body: streamAnnouncement })
      else await asBackend().append({ ...notice, session: id, notice: true, uncounted })
    } catch (error) {
      // Ignore a final refusal: the conversation may no longer accept messages, for example after a
      // block.
      if (!isFinalRefusal(error)) throw error
    }
  }

  /** Closes the links of the legs that have left, and the room of a call that has ended. */
  async revoke(call: StoredCall): Promise<void> {
    const { unrevoked, members, end } = call
    // Skip an unreachable server, where the links expire on their own.
    if (unrevoked.length === 0 || (end && (await this.servers.problemOf(call.server!)))) return
    const server = this.servers.get(call.server)
    for (const leg of unrevoked) {
      const sources = [leg, ...members.map(member => member.leg)]
      await Promise.all(sources.map(source => server.close(this.linkOf(call, leg, source))))
    }
    const { room } = this.linkOf(call, '')
    if (end && isDialOut(call)) await server.closeMixer(room)
    if (end && call.kind !== 'phone') await server.closeRoom(room)
  }

  /** Runs the call's task. The record is deleted afterwards, unless the task rewrites it. */
  async #check(due: StoredCall, hasEnded: HasEnded): Promise<void> {
    const { id } = due
    const place = callTargetOf(due.place)
    if (due.end) return await this.#settle(place, due)
    const call = await this.removeExcluded(await this.apply(place, { type: 'check', id }))
    const isTooLong =
      call.kind === 'phone' &&
      this.nowMs() - call.startedAtMs > this.#context.config.calls.phone.maxDurationMs
    if (isTooLong) await this.apply(place, { type: 'end', id, reason: 'stopped' })
    // Do not await these, because they may hang on a failed server. The next run retries them.
    void Promise.allSettled([
      this.#removeSignedOut(place, call, hasEnded),
      this.#silenceIfRefused(place, call),
      this.#replaceServer(place, call)
    ])
  }

  async #removeSignedOut(
    place: CallTarget,
    { id, members }: StoredCall,
    hasEnded: HasEnded
  ): Promise<void> {
    const remove = async (member: StoredMember): Promise<void> => {
      if (await hasEnded(member))
        await this.apply(place, { type: 'remove', id, uids: [member.uid] })
    }
    await Promise.allSettled(members.map(remove))
  }

  /** Stops the ringing if the callee has blocked the caller since the call started. */
  async #silenceIfRefused(place: CallTarget, call: StoredCall): Promise<void> {
    const rings = (one: StoredCall) => !one.end && !one.isSilent && one.answeredAtMs === undefined
    if (call.kind !== 'pair' || !rings(call) || (await this.access.mayRing(call.from, place)))
      return
    await this.patch(call, now => (rings(now) ? { isSilent: true } : {}))
  }

  async #replaceServer(place: CallTarget, call: StoredCall): Promise<void> {
    if (call.end || !call.server || !(await this.servers.problemOf(call.server))) return
    // A phone call cannot fail over, because another server would have to dial again.
    if (call.kind === 'phone')
      return void (await this.apply(place, { type: 'end', id: call.id, reason: 'lost' }))
    const server = await this.servers.choose(call)
    await this.patch(call, ({ generation, end, kind, members }) => {
      if (end || generation !== call.generation) return {}
      if (server) return { server, generation: generation + 1, unrevoked: [] }
      const canBeDirect = kind === 'conference' && members.length <= callLimits.directMembers
      return canBeDirect ? { server: undefined, generation: 0, unrevoked: [] } : {}
    })
  }
}
