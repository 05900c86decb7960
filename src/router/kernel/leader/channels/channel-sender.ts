/*
 * The sending end of the *channels* between sets. A message is committed in its session's *home*
 * set, but members in other sets read it from a *copy* in their own set. Waiting for those sets
 * would let one outage block all users. So this is a transactional outbox: the log entry that
 * stores a message also queues it for each target set, and the leader sends it afterwards.
 *
 * Items have consecutive positions. `OutgoingChannel` keeps a window of batches in flight, and the
 * target's `ChannelReceiver` acknowledges the position that it has applied. Delivery is at least
 * once: a new leader resends everything after the last logged acknowledgement.
 *
 * Invariants:
 * - An item leaves the outbox only when the target has applied it, or has left the cluster.
 * - If the recipient has moved, the item is queued for the new set before the old one may
 *   acknowledge it. Group messages are exempt, because the new set pulls them.
 * - Nothing is sent while the routing table is behind the log, or the `Fence` forbids it.
 */

import { restMs } from '@ringset/base/collections'
import { isGroup } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { type PayloadOf, priorities } from '@ringset/protocol/packets'
import { channelEpoch } from '@ringset/routing-table'
import { channelCommands } from '#kernel/state/commands/channel-commands.ts'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { commandError, isCommandError } from '#kernel/state/commands/command.ts'
import { isState } from '#kernel/state/sessions/session-state.ts'
import type { Fence } from '../fence/fence.ts'
import type { Witness } from '../fence/witness.ts'
import { isBehind } from '../host.ts'
import type { CallResult, SetCall } from '../set-calls.ts'
import type { KernelTerm } from '../term.ts'
import { BacklogAge } from './backlog-age.ts'
import { OutgoingChannel } from './outgoing-channel.ts'

/** The outbox is trimmed after this many acknowledged items, or after this time. */
const trimItems = 4_096
const trimMs = 1_000

type Batch = Pick<PayloadOf<'CHANNEL'>, 'firstPosition' | 'items'>

interface TargetSet {
  readonly channel: OutgoingChannel
  readonly age: BacklogAge
  trimmedAtMs: number
  trimming: boolean
}

/** Drives the leader's outgoing channels to all other sets. */
export class ChannelSender {
  readonly #term: KernelTerm
  readonly #fence: Fence
  readonly #witness: Witness
  readonly #targets = new Map<string, TargetSet>()
  /** The channels with items to send. Only they cost time in a turn, however many sets exist. */
  readonly #unsent = new Set<OutgoingChannel>()
  /** The targets whose outbox is not empty. */
  readonly #untrimmed = new Set<TargetSet>()

  constructor(term: KernelTerm, { fence, witness }: { fence: Fence; witness: Witness }) {
    this.#fence = fence
    this.#witness = witness
    this.#term = term
  }

  start(): void {
    const { machine, rows } = this.#term
    for (const targetSet of machine.channels.targetSets(rows)) {
      this.#term.damage.run(() => this.#activate(targetSet))
    }
  }

  get hasWork(): boolean {
    return this.#unsent.size > 0
  }

  queued(targetSet: string, position: number, session: string, message: Buffer): void {
    this.#activate(targetSet).queued(position, session, message)
  }

  flush(): void {
    if (isBehind(this.#term)) return
    for (const channel of this.#unsent) {
      try {
        if (this.#fence.maySendTo(channel.targetSet)) this.#pump(channel)
        if (channel.isSent) this.#unsent.delete(channel)
      } catch (error) {
        // The item is not skipped, because the next leader may have it.
        this.#term.damage.report(error)
        channel.failed(this.#term.env.nowMs())
      }
    }
  }

  tick(nowMs: number): number {
    const { machine, rows } = this.#term
    for (const target of this.#untrimmed) {
      this.#trim(target, nowMs)
      this.#ageMs(target)
      const { acked, last } = machine.channels.outbox(rows, target.channel.targetSet)
      if (acked === last) this.#untrimmed.delete(target)
    }
    return restMs - (nowMs % restMs)
  }

  /** Unacknowledged items per target set. Only the leader knows the age of the oldest one. */
  depths(): { targetSet: string; items: number; ageMs: number }[] {
    const { machine, rows } = this.#term
    return machine.channels.targetSets(rows).map(targetSet => {
      const outbox = machine.channels.outbox(rows, targetSet)
      const target = this.#targets.get(targetSet)
      const items = outbox.last - this.acked(targetSet)
      return { targetSet, items, ageMs: target ? this.#ageMs(target) : 0 }
    })
  }

  /** The position up to which a set has acknowledged its items. */
  acked(targetSet: string): number {
    const { machine, rows } = this.#term
    const logged = machine.channels.outbox(rows, targetSet).acked
    return Math.max(this.#targets.get(targetSet)?.channel.acked ?? 0, logged)
  }

  #ageMs({ channel, age }: TargetSet): number {
    const { machine, rows, env } = this.#term
    const { last } = machine.channels.outbox(rows, channel.targetSet)
    return Math.round(age.sampleMs(channel.acked, last, env.nowMs()))
  }

  #activate(targetSet: string): OutgoingChannel {
    const target = this.#targets.get(targetSet) ?? this.#addTarget(targetSet)
    this.#unsent.add(target.channel)
    this.#untrimmed.add(target)
    return target.channel
  }

  #addTarget(targetSet: string): TargetSet {
    const target = {
      channel: new OutgoingChannel(this.#term, this.#term.limits, targetSet),
      age: new BacklogAge(),
      trimmedAtMs: this.#term.env.nowMs(),
      trimming: false
    }
    this.#targets.set(targetSet, target)
    return target
  }

  #pump(channel: OutgoingChannel): void {
    const { env, calls, setId: sourceSet } = this.#term
    const { targetSet } = channel
    const routeEpoch = env.table().epoch
    for (;;) {
      const nowMs = env.nowMs()
      const batch = channel.nextBatch(nowMs)
      if (batch === undefined || this.#redirect(channel, batch)) return
      if (this.#targetGone(channel)) {
        this.#acknowledgeForRemovedSet(channel, batch, nowMs)
        continue
      }
      const epoch = channelEpoch(env.table().table, sourceSet, targetSet)
      const restart = epoch === 0 ? undefined : { epoch, acked: channel.acked }
      const mark = this.#fence.mark()
      const payload = { sourceSet, targetSet, routeEpoch, ...batch, mark, restart }
      const priority = channel.needsAnswer ? priorities.normal : priorities.unhurried
      const call = calls.send(targetSet, 'CHANNEL', payload, { priority }, (result, call) =>
        this.#answered(channel, call, result)
      )
      if (call === undefined) {
        channel.failed(nowMs)
        return
      }
      channel.launched(call, batch.items.length)
    }
  }

  /** Whether the target set was removed from the cluster. */
  #targetGone({ targetSet }: OutgoingChannel): boolean {
    const { table } = this.#term.env.table()
    return table !== undefined && !table.sets.some(({ id }) => id === targetSet)
  }

  /**
   * Acknowledges the remaining items for a removed set, after they have been redirected. No other
   * process can acknowledge them.
   */
  #acknowledgeForRemovedSet(
    channel: OutgoingChannel,
    { firstPosition, items }: Batch,
    nowMs: number
  ): void {
    if (channel.flights.length > 0) channel.rewind(nowMs)
    else channel.answered(undefined, firstPosition + items.length - 1, nowMs)
  }

  /**
   * Redirects messages whose members have left the target set since the messages were queued. Only
   * then may the target, which does not need them, acknowledge them.
   * @returns true if the batch has to wait.
   */
  #redirect(channel: OutgoingChannel, { firstPosition, items }: Batch): boolean {
    if (channel.redirecting) return true
    const { env } = this.#term
    const redirections: {
      position: number
      redirection: FieldsOf<typeof channelCommands.redirect>
    }[] = []
    for (const [i, { session, message }] of items.entries()) {
      const position = firstPosition + i
      // Group messages need no redirect: a member's new set pulls them after the move.
      if (channel.redirected.has(position) || isGroup(session)) continue
      const route = this.#term.routes.ofItem(session)
      const { slot, localMembers } = route
      const targetSets = route.targetSets.filter(setId => setId !== channel.targetSet)
      const wanted = targetSets.length < route.targetSets.length
      // Also redirect if the target is on the route because it has become the session's home: the
      // member for whom the message was queued may have left it.
      const home = !isState(message) && env.table().owner(slot)?.setId === channel.targetSet
      const hasMemberElsewhere = targetSets.length > 0 || localMembers !== 0
      const needsRedirect = !wanted || (home && hasMemberElsewhere)
      if (!needsRedirect) continue
      const { msgid } = decodeMessage(message)
      const redirection = { slot, session, msgid, localMembers, targetSets }
      redirections.push({ position, redirection })
      // Send the read cursors again after the first message (msgid 0 stands for the session's
      // state). A set drops cursors that arrive before it has any message of the session.
      if (msgid === 1 && targetSets.length > 0) {
        redirections.push({ position, redirection: { ...redirection, msgid: 0 } })
      }
    }
    let open = redirections.length
    channel.redirecting = open > 0
    for (const { position, redirection } of redirections) {
      const writer = this.#term.proposals.open()
      const settled = (result: unknown): void => {
        const done = !isCommandError(result) && (result as { done: boolean }).done
        if (done) channel.redirected.add(position)
        channel.redirecting = --open > 0
      }
      if (writer === undefined) {
        settled(commandError('OVERLOADED'))
        continue
      }
      channelCommands.redirect.write(writer, redirection)
      this.#term.proposals.own(settled)
    }
    return redirections.length > 0
  }

  #answered(channel: OutgoingChannel, call: SetCall, result: CallResult<'CHANNEL'>): void {
    const nowMs = this.#term.env.nowMs()
    // Any result but a complete acknowledgement rewinds the channel.
    this.#unsent.add(channel)
    if (result === 'redirected') channel.rewind(nowMs)
    else if (result === 'failed') channel.failed(nowMs)
    else if (this.#isInOutbox(channel, result.position)) {
      this.#witness.note(channel.targetSet, result.mark)
      channel.answered(call, result.position, nowMs)
    } else {
      this.#term.calls.avoid(call)
      channel.failed(nowMs)
      this.#fenceIfItemsLost(channel, result.position)
    }
  }

  #isInOutbox({ targetSet }: OutgoingChannel, position: number): boolean {
    const { machine, rows } = this.#term
    return position <= machine.channels.outbox(rows, targetSet).last
  }

  /**
   * Handles an acknowledgement beyond the end of the outbox. That is normal if a newer leader has
   * sent those items. If a quorum confirms this leader, the set has lost entries, and is fenced.
   */
  #fenceIfItemsLost(channel: OutgoingChannel, position: number): void {
    this.#term.confirm(confirmed => {
      if (!confirmed || this.#isInOutbox(channel, position)) return
      this.#fence.onLostItems(channel.targetSet)
    })
  }

  #trim(target: TargetSet, nowMs: number): void {
    const { machine, rows } = this.#term
    const { channel } = target
    const { acked } = machine.channels.outbox(rows, channel.targetSet)
    const items = channel.acked - acked
    if (target.trimming || items === 0) return
    // Trim the outboxes at whole seconds, so that all channels and the receipts share one log
    // entry.
    const isDue = Math.floor(nowMs / trimMs) > Math.floor(target.trimmedAtMs / trimMs)
    if ((items < trimItems && !isDue) || !this.#witness.store(channel.targetSet)) return
    const writer = this.#term.proposals.open()
    if (writer === undefined) return
    target.trimming = true
    target.trimmedAtMs = nowMs
    const { targetSet, acked: position } = channel
    channelCommands.channelAcked.write(writer, { targetSet, position })
    this.#term.proposals.own(() => {
      target.trimming = false
    })
  }
}
