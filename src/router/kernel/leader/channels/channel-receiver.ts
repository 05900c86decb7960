/*
 * The receiving end of the *channels*, the ordered streams by which other sets keep this set's
 * copies of sessions up to date (see channel-sender.ts). Senders pipeline and retry their batches,
 * so batches may overlap or arrive after a gap. The leader tracks for each source how far it has
 * proposed, and proposes only the items after that position. channel-commands.ts applies them.
 *
 * Invariants:
 * - CHANNEL_OK is cumulative, and names an applied position, never one that is only proposed. The
 *   sender deletes its items on that basis.
 * - A batch is accepted only with a routing table at least as new as the sender's, because the
 *   table decides which members live here.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { type EndpointId, isGroup } from '@ringset/protocol'
import { type Packet, type PacketHeader, packet } from '@ringset/protocol/packets'
import { channelEpoch } from '@ringset/routing-table'
import type { ImportResult } from '#kernel/state/commands/channel-commands.ts'
import {
  type ImportItem,
  plannedItem,
  writeImport
} from '#kernel/state/commands/channel-commands.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { resumeCommands } from '#kernel/state/fence/resume-commands.ts'
import { isState } from '#kernel/state/sessions/session-state.ts'
import type { Fence } from '../fence/fence.ts'
import type { Witness } from '../fence/witness.ts'
import { isBehind } from '../host.ts'
import { headerOf } from '../replies.ts'
import type { KernelTerm } from '../term.ts'

type ChannelPacket = Packet<'CHANNEL'>

interface IncomingChannel {
  /** The leader has applied or proposed everything up to this position. */
  proposed: number
  /** Senders that retried an already proposed batch. They are answered once it is applied. */
  waiting: { from: EndpointId; header: PacketHeader }[]
}

/** Limits on a batch, independent of the frame limit. */
const batchItemsMax = 2_048
const batchBytesMax = 4 * 1024 * 1024
const channelsMax = 4_096
const waitingMax = 16

/** Answers CHANNEL on the leader. */
export class ChannelReceiver {
  readonly #term: KernelTerm
  readonly #fence: Fence
  readonly #witness: Witness
  readonly #channels = new Map<string, IncomingChannel>()

  constructor(term: KernelTerm, fencing: { fence: Fence; witness: Witness }) {
    this.#fence = fencing.fence
    this.#witness = fencing.witness
    this.#term = term
  }

  end(): void {
    for (const channel of this.#channels.values()) this.#refuseWaiting(channel, 'NO_LEADER')
    this.#channels.clear()
  }

  /** Handles a batch from another set. Throws RingsetError if it is malformed. */
  onChannel(from: EndpointId, request: ChannelPacket): void {
    const { env, setId } = this.#term
    const { sourceSet, targetSet, firstPosition, items } = request.payload
    if (targetSet !== setId || sourceSet === setId) {
      throw new RingsetError('BAD_PACKET', 'the channel belongs to another set')
    }
    if (!from.startsWith(`router/${sourceSet}/`)) throw new RingsetError('FORBIDDEN')
    checkSize(request)
    const code = this.#term.admission.leadership() ?? this.#term.admission.room()
    if (code !== undefined) {
      this.#term.replies.error(from, request, code, this.#term.admission.hint(code, request.slot))
      return
    }
    // Refuse the batch until this replica has caught up. With an older table, this replica could
    // miss that a member lives in this set now, and omit the session from that user's index.
    if (request.epoch > env.table().epoch || isBehind(this.#term)) {
      this.#term.replies.error(from, request, 'ROUTER_BEHIND')
      env.send(from, packet('TABLE_PULL', {}))
      return
    }
    if (request.payload.routeEpoch < env.table().epoch && this.#hasItemsWithoutMember(request)) {
      // The sender has a stale table, and must send these items to another set.
      this.#term.replies.error(from, request, 'STALE_SLOT')
      return
    }
    const channel = this.#channel(sourceSet)
    if (channel === undefined) {
      this.#term.replies.error(from, request, 'OVERLOADED')
      return
    }
    if (!this.#alignHistories(channel, request)) {
      this.#term.replies.error(from, request, 'ROUTER_BEHIND')
      return
    }
    const applied = this.#applied(sourceSet)
    channel.proposed = Math.max(channel.proposed, applied)
    const last = firstPosition + items.length - 1
    if (last <= applied || firstPosition > channel.proposed + 1) {
      this.#acknowledge(from, request, applied)
      return
    }
    if (last <= channel.proposed) {
      if (channel.waiting.length < waitingMax)
        channel.waiting.push({ from, header: headerOf(request) })
      return
    }
    if (this.#isThrottled(request)) this.#term.replies.error(from, request, 'OVERLOADED')
    else this.#propose(channel, from, request)
  }

  /** Whether the batch has messages for a moving slot whose writers must wait. */
  #isThrottled({ payload }: ChannelPacket): boolean {
    const { throttle } = this.#term.admission
    if (!throttle.isActive) return false
    const messages = payload.items.filter(({ message }) => !isState(message))
    return !throttle.admitsMessages(messages.map(({ session }) => session))
  }

  /**
   * Checks that both sets count positions from the same start. After one of them was resumed from a
   * rollback, this proposes a restart of the inbox.
   * @returns false if the sender must retry the batch.
   */
  #alignHistories(channel: IncomingChannel, { payload }: ChannelPacket): boolean {
    const { proposals } = this.#term
    const { sourceSet, restart } = payload
    const epoch = channelEpoch(this.#term.env.table().table, sourceSet, this.#term.setId)
    if ((restart?.epoch ?? 0) !== epoch || !this.#fence.mayReceiveFrom(sourceSet)) return false
    if (restart === undefined) return true
    if (this.#term.machine.channels.inboxEpoch(this.#term.rows, sourceSet) === epoch) return true
    const writer = proposals.open()
    if (writer === undefined) return false
    resumeCommands.restartInbox.write(writer, { sourceSet, ...restart })
    proposals.own(() => {
      channel.proposed = 0
    })
    return false
  }

  /** Whether the batch has items whose sessions have no member in this set. */
  #hasItemsWithoutMember(request: ChannelPacket): boolean {
    return request.payload.items.some(
      ({ session }) => this.#term.routes.ofItem(session).localMembers === 0
    )
  }

  #propose(channel: IncomingChannel, from: EndpointId, request: ChannelPacket): void {
    const { sourceSet, firstPosition, items } = request.payload
    const { routes } = this.#term
    const fresh: ImportItem[] = []
    const known = channel.proposed + 1 - firstPosition
    for (let i = known; i < items.length; i++) {
      const { session, message } = items[i]!
      // Route a group message by the table alone, because the command itself finds out whether this
      // set needs the copy.
      const isOfGroup = isGroup(session) && !isState(message)
      const route = isOfGroup ? routes.byTable(session) : routes.ofItem(session)
      const item = { slot: route.slot, localMembers: route.localMembers, session, message }
      const planned = plannedItem(this.#term.machine, item)
      if (planned) this.#term.replica.readBeforeApply(this.#term.rules.planMessage(planned, route))
      fresh.push(item)
    }
    this.#witness.note(sourceSet, request.payload.mark)
    const writer = this.#witness.store(sourceSet) ? this.#term.proposals.open() : undefined
    if (writer === undefined) {
      this.#term.replies.error(from, request, 'OVERLOADED')
      return
    }
    writeImport(writer, sourceSet, channel.proposed + 1, fresh)
    const last = firstPosition + items.length - 1
    channel.proposed = last
    this.#term.proposals.own(result => {
      if (isCommandError(result)) {
        channel.proposed = this.#applied(sourceSet)
        this.#term.replies.error(from, request, result.error)
        this.#refuseWaiting(channel, result.error)
        return
      }
      const { applied } = result as ImportResult
      if (applied < last) channel.proposed = applied
      this.#acknowledge(from, request, applied)
      this.#answerWaiting(channel, applied)
    })
  }

  #channel(sourceSet: string): IncomingChannel | undefined {
    const known = this.#channels.get(sourceSet)
    if (known !== undefined) return known
    if (this.#channels.size >= channelsMax) return undefined
    const fresh: IncomingChannel = { proposed: 0, waiting: [] }
    this.#channels.set(sourceSet, fresh)
    return fresh
  }

  #answerWaiting(channel: IncomingChannel, position: number): void {
    const { waiting } = channel
    if (waiting.length === 0) return
    channel.waiting = []
    for (const { from, header } of waiting) this.#acknowledge(from, header, position)
  }

  #acknowledge(to: EndpointId, request: PacketHeader, position: number): void {
    this.#term.replies.ok(to, request, 'CHANNEL_OK', { position, mark: this.#fence.mark() })
  }

  #refuseWaiting(channel: IncomingChannel, code: ErrorCode): void {
    const { waiting } = channel
    channel.waiting = []
    for (const { from, header } of waiting) this.#term.replies.error(from, header, code)
  }

  #applied(sourceSet: string): number {
    return this.#term.machine.channels.applied(this.#term.rows, sourceSet)
  }
}

function checkSize(request: ChannelPacket): void {
  const { firstPosition, items } = request.payload
  if (firstPosition < 1 || items.length === 0 || items.length > batchItemsMax) {
    throw new RingsetError('BAD_PACKET', 'a channel batch has an invalid size')
  }
  let bytes = 0
  for (const { message } of items) bytes += message.length
  if (bytes > batchBytesMax) throw new RingsetError('BAD_PACKET', 'a channel batch is too large')
}
