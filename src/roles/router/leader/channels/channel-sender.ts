import { type ErrorCode, errorCodeOf } from '../../../../base/error-codes/error-codes.ts'
import type { EndpointId } from '../../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import { type Packet, packet } from '../../../../protocol/packets/packet.ts'
import type { RouterLimits } from '../../limits.ts'
import { commandError, isCommandError } from '../../state/commands/command.ts'
import { type CommandOf, writeCommand } from '../../state/commands.ts'
import { isState } from '../../state/sessions/session-state.ts'
import { decodeMessage } from '../../state/sessions/timelines.ts'
import { isBehind, type RouterParts } from '../admission.ts'
import type { Proposals } from '../proposals.ts'
import type { SessionRoutes } from '../session-routes.ts'
import { OutgoingChannel } from './outgoing-channel.ts'

/** A batch without an answer after this time is sent again, to another replica. */
const answerMs = 1_000
/** The outbox is trimmed after this many acknowledged items, or after this time. */
const trimItems = 4_096
const trimMs = 1_000

/** Errors of a replica that is the leader nevertheless. */
const leadsStill = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_NEARLY_FULL',
  'ROUTER_BEHIND',
  'STALE_SLOT',
  'PROPOSAL_DROPPED'
])

type Batch = Pick<PayloadOf<'CHANNEL'>, 'firstPosition' | 'items'>

interface TargetSet {
  readonly channel: OutgoingChannel
  trimmedAtMs: number
  trimming: boolean
}

/** The leader's senders of the channels to all other sets. */
export class ChannelSender {
  readonly #parts: RouterParts
  readonly #routes: SessionRoutes
  readonly #limits: RouterLimits
  readonly #proposals: Proposals
  readonly #nextSequence: () => number
  readonly #targets = new Map<string, TargetSet>()
  /** Sequence of a batch in flight → target set of its channel. */
  readonly #flights = new Map<number, string>()

  constructor(
    parts: RouterParts,
    routes: SessionRoutes,
    limits: RouterLimits,
    proposals: Proposals,
    nextSequence: () => number
  ) {
    this.#parts = parts
    this.#routes = routes
    this.#limits = limits
    this.#proposals = proposals
    this.#nextSequence = nextSequence
  }

  onLeadership(leading: boolean): void {
    this.#targets.clear()
    this.#flights.clear()
    if (!leading) return
    const { machine, rows } = this.#parts
    for (const targetSet of machine.channels.targetSets(rows)) this.#target(targetSet)
  }

  queued(targetSet: string, position: number, session: string, message: Buffer): void {
    this.#target(targetSet).channel.queued(position, session, message)
  }

  /** True when `answer` belongs to a batch of this sender. */
  onAnswer(from: EndpointId, answer: Packet<'CHANNEL_OK'> | Packet<'ERROR'>): boolean {
    const targetSet = this.#flights.get(answer.sequence)
    if (targetSet === undefined) return false
    if (!from.startsWith(`router/${targetSet}/`)) return true
    this.#flights.delete(answer.sequence)
    const target = this.#targets.get(targetSet)
    if (target === undefined) return true
    if (answer.kind === 'CHANNEL_OK') this.#onAcked(target, from, answer)
    else this.#onError(target, from, answer.payload)
    return true
  }

  /**
   * The process behind `peer` is unreachable: batches sent to it need not wait for their timeout.
   */
  onPeerDown(peer: EndpointId): void {
    for (const { channel } of this.#targets.values()) {
      if (channel.flights.some(({ to }) => to === peer)) this.#fail(channel, peer)
    }
  }

  flush(leading: boolean): void {
    if (!leading || isBehind(this.#parts)) return
    for (const { channel } of this.#targets.values()) this.#pump(channel)
  }

  tick(): void {
    const nowMs = this.#parts.env.nowMs()
    for (const target of this.#targets.values()) {
      const oldest = target.channel.flights[0]
      if (oldest !== undefined && nowMs - oldest.sentAtMs > answerMs) {
        this.#fail(target.channel, oldest.to)
      }
      this.#trim(target, nowMs)
    }
  }

  /** Unacknowledged items per target set. */
  depths(): { targetSet: string; items: number }[] {
    const { machine, rows } = this.#parts
    return machine.channels.targetSets(rows).map(targetSet => {
      const outbox = machine.channels.outbox(rows, targetSet)
      const acked = this.#targets.get(targetSet)?.channel.acked ?? 0
      return { targetSet, items: outbox.last - Math.max(acked, outbox.acked) }
    })
  }

  #target(targetSet: string): TargetSet {
    let target = this.#targets.get(targetSet)
    if (target === undefined) {
      const channel = new OutgoingChannel(this.#parts, this.#limits, targetSet)
      target = { channel, trimmedAtMs: this.#parts.env.nowMs(), trimming: false }
      this.#targets.set(targetSet, target)
    }
    return target
  }

  #pump(channel: OutgoingChannel): void {
    const { env, hints, setId: sourceSet } = this.#parts
    const { targetSet } = channel
    const routeEpoch = env.table().epoch
    for (;;) {
      const nowMs = env.nowMs()
      const batch = channel.nextBatch(nowMs)
      if (batch === undefined || this.#redirect(channel, batch)) return
      if (this.#targetGone(channel)) {
        this.#settle(channel, batch, nowMs)
        continue
      }
      const sequence = this.#nextSequence()
      const header = { bootId: env.bootId, sequence, deadlineMs: answerMs }
      const to = hints.endpoint(env.table(), targetSet)
      const sent =
        to !== undefined &&
        env.send(to, packet('CHANNEL', { sourceSet, targetSet, routeEpoch, ...batch }, header))
      if (!sent) {
        this.#fail(channel, to)
        return
      }
      channel.launched(sequence, to, batch.items.length, nowMs)
      this.#flights.set(sequence, targetSet)
    }
  }

  /** The target set was removed from the cluster. A set name is never used again. */
  #targetGone({ targetSet }: OutgoingChannel): boolean {
    const { table } = this.#parts.env.table()
    return table !== undefined && !table.sets.some(({ id }) => id === targetSet)
  }

  /**
   * The remaining items for a removed set have been redirected. No other process can acknowledge
   * them.
   */
  #settle(channel: OutgoingChannel, { firstPosition, items }: Batch, nowMs: number): void {
    if (channel.flights.length > 0) {
      channel.rewind(nowMs)
      this.#dropStale(channel)
      return
    }
    channel.answered(0, firstPosition + items.length - 1, nowMs)
  }

  /**
   * Redirects messages whose members have left the target set since the messages were queued. Only
   * then may the target, which does not need them, acknowledge them. True: the batch has to wait.
   */
  #redirect(channel: OutgoingChannel, { firstPosition, items }: Batch): boolean {
    if (channel.redirecting) return true
    const { env } = this.#parts
    const redirections: { position: number; redirection: CommandOf<'redirect'> }[] = []
    for (const [i, { session, message }] of items.entries()) {
      const position = firstPosition + i
      if (channel.redirected.has(position)) continue
      const route = this.#routes.route(session)
      const { slot, localMembers } = route
      const targetSets = route.targetSets.filter(setId => setId !== channel.targetSet)
      const wanted = targetSets.length < route.targetSets.length
      // The target set is now the home of the session, but the member for whose copy the message
      // was queued may have left it.
      const home = !isState(message) && env.table().owner(slot)?.setId === channel.targetSet
      if (wanted && !(home && (targetSets.length > 0 || localMembers !== 0))) continue
      const { msgid } = decodeMessage(message)
      const redirection = { slot, session, msgid, localMembers, targetSets }
      redirections.push({ position, redirection })
    }
    let open = redirections.length
    channel.redirecting = open > 0
    for (const { position, redirection } of redirections) {
      const writer = this.#proposals.open()
      const settled = (result: unknown): void => {
        const done = !isCommandError(result) && (result as { done: boolean }).done
        if (done) channel.redirected.add(position)
        channel.redirecting = --open > 0
      }
      if (writer === undefined) {
        settled(commandError('OVERLOADED'))
        continue
      }
      writeCommand(writer, 'redirect', redirection)
      this.#proposals.own(settled)
    }
    return redirections.length > 0
  }

  #onAcked(target: TargetSet, from: EndpointId, answer: Packet<'CHANNEL_OK'>): void {
    const { env, machine, rows, hints } = this.#parts
    const { channel } = target
    const { position } = answer.payload
    const replicaId = Number(from.slice(from.lastIndexOf('/') + 1))
    hints.note(env.table(), { setId: channel.targetSet, replicaId, term: answer.term })
    if (position > machine.channels.outbox(rows, channel.targetSet).last) {
      env.log.error('channel_acknowledged_beyond_its_end', {
        targetSet: channel.targetSet,
        position
      })
      this.#fail(channel, from)
      return
    }
    channel.answered(answer.sequence, position, env.nowMs())
    this.#dropStale(channel)
  }

  #onError(target: TargetSet, from: EndpointId, error: PayloadOf<'ERROR'>): void {
    const { env, hints } = this.#parts
    const { channel } = target
    const code: ErrorCode = errorCodeOf(error.code)
    const { hint } = error
    if (code === 'NOT_LEADER' && hint !== undefined && hint.setId === channel.targetSet) {
      const before = hints.endpoint(env.table(), channel.targetSet)
      hints.note(env.table(), hint)
      if (hints.endpoint(env.table(), channel.targetSet) !== before) {
        channel.rewind(env.nowMs())
        this.#dropStale(channel)
        return
      }
    }
    env.log.debug('channel_refused', { targetSet: channel.targetSet, from, code })
    this.#fail(channel, leadsStill.has(code) ? undefined : from)
  }

  /** @param to the replica that failed, if another one should be tried. */
  #fail(channel: OutgoingChannel, to: EndpointId | undefined): void {
    if (to !== undefined) this.#parts.hints.failed(this.#parts.env.table(), to)
    channel.failed(this.#parts.env.nowMs())
    this.#dropStale(channel)
  }

  /** Drops batches that the channel no longer counts as in flight. */
  #dropStale(channel: OutgoingChannel): void {
    for (const [sequence, targetSet] of this.#flights) {
      if (targetSet !== channel.targetSet) continue
      if (!channel.flights.some(one => one.sequence === sequence)) this.#flights.delete(sequence)
    }
  }

  #trim(target: TargetSet, nowMs: number): void {
    const { machine, rows } = this.#parts
    const { channel } = target
    const { acked } = machine.channels.outbox(rows, channel.targetSet)
    const items = channel.acked - acked
    if (target.trimming || items === 0) return
    if (items < trimItems && nowMs - target.trimmedAtMs < trimMs) return
    const writer = this.#proposals.open()
    if (writer === undefined) return
    target.trimming = true
    target.trimmedAtMs = nowMs
    const { targetSet, acked: position } = channel
    writeCommand(writer, 'channelAcked', { targetSet, position })
    this.#proposals.own(() => {
      target.trimming = false
    })
  }
}
