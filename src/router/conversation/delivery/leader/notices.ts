/*
 * Tells online devices about events that are not messages: changed *read states* (the cursors and
 * unread count of a session) and *signals* (ephemeral hints such as "typing"). It is the
 * counterpart of delivery.ts. The events of one event-loop turn are merged into one NOTIFY for each
 * gateway.
 *
 * Nothing is retried. A notice carries the whole current state and not a difference, so the next
 * notice or the response to the device's next PING replaces a lost notice. A lost signal is not
 * recovered, and a lost *receipt* of a small group only by READ_BY. Only the leader sends read
 * states; any replica forwards signals and receipts.
 */

import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  type EndpointId,
  isFrom,
  isGroup,
  memberIndexOf,
  parseSession,
  peerOf,
  transferEndpoint
} from '@ringset/protocol'
import {
  type GroupReceipt,
  groupLimits,
  type PayloadOf,
  packet,
  priorities,
  type ReadState,
  type Signal
} from '@ringset/protocol/packets'
import { smallGroupMembers } from '#conversation/groups/leader/small-groups.ts'
import { memberRefusal } from '#conversation/groups/state/group-rules.ts'
import { isPresent } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import {
  blocks,
  isBlocked,
  listedParticipant,
  shownState
} from '#conversation/messages/leader/user-views.ts'
import type { Term } from '#conversation/term.ts'
import { instanceId } from '#conversation/users/state/transfers.ts'
import type { SessionRoutes } from '#kernel/leader/session-routes.ts'
import { isContact } from '#kernel/state/sessions/read-cursors.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { keyOf, RecentChanges, UnsentChanges } from './unsent-changes.ts'

type Item = PayloadOf<'NOTIFY'>['items'][number]

interface Outgoing {
  readonly transferId: string
  readonly transferBootId: number
  /** The changes for each user. */
  readonly items: Map<string, Item>
}

/** A change to a session's read state. */
interface Change {
  readonly slot: number
  readonly session: string
  /** A bitmask in which bit i is set if member i sees the change. */
  readonly members: number
  /** If set, only this user sees the change, and `members` is ignored. */
  readonly uid?: string
  /** Connections opened before this wall-clock time already know of the change. */
  readonly sinceMs?: number
}

/** Maximum signals per turn. Excess signals are dropped. */
const signalsMax = 1_000

/**
 * Whether this endpoint may originate the signal. A `piece` of a streamed message must come from
 * the server API, which limits pieces according to the group's size. Users cannot send pieces.
 */
const isOrigin = (from: EndpointId, { piece }: PayloadOf<'SIGNAL'>): boolean =>
  isFrom(from, 'control') || (!piece && isFrom(from, 'logic'))

const recentChanges = ({ env }: Host) => new RecentChanges<Change>(env)

/** Collects the notices of one turn, and sends them in `flush`. */
export class Notices {
  hasWork = false
  readonly #term: Term
  readonly #routes: SessionRoutes
  readonly #deliveredTo: (viewer: string, session: string) => number
  /** The changes of this turn, by session. */
  #changes = new Map<string, Change>()
  readonly #unsent: UnsentChanges<Change>
  #outgoing = new Map<string, Outgoing>()
  #signals = 0
  #hasOnlyReceipts = true

  /**
   * Starts with no pending changes.
   * @param deliveredTo returns the msgid of the other member's unstored receipt, or 0 if none.
   */
  constructor(term: Term, deliveredTo: (viewer: string, session: string) => number) {
    const { routes } = term
    this.#term = term
    this.#routes = routes
    this.#deliveredTo = deliveredTo
    this.#unsent = new UnsentChanges(term, term.lasting(recentChanges))
    this.hasWork = this.#unsent.isWaiting
  }

  changed({ slot, session }: SessionRow, members: number, sinceMs = 0): void {
    if (this.#term.isLeading) this.#add({ slot, session, members, sinceMs })
    else this.#unsent.keep({ slot, session, members })
  }

  /**
   * Sends an unstored receipt immediately, since the device and gateway have already delayed it.
   */
  delivered({ slot, session }: SessionRow, members: number): void {
    this.#add({ slot, session, members }, true)
  }

  ownChanged({ slot, session }: SessionRow, uid: string): void {
    const change = { slot, session, members: 0, uid }
    if (this.#term.isLeading) this.#add(change)
    else this.#unsent.keep(change)
  }

  end(): void {
    this.#unsent.end()
    for (const change of this.#changes.values()) this.#unsent.keep(change)
  }

  /** Sends a signal to the other members' devices. Runs on both leaders and followers. */
  signal(from: EndpointId, payload: PayloadOf<'SIGNAL'>): void {
    const { uid: sender, session, name, piece } = payload
    this.hasWork = true
    if (isGroup(session)) {
      this.#signalGroup(from, payload)
      return
    }
    const uid = peerOf(parseSession(session), sender)
    if (uid === undefined || !isOrigin(from, payload)) throw new RingsetError('FORBIDDEN')
    const { machine, rows } = this.#term
    if (this.#signals >= signalsMax) return
    this.#signals++
    const row = machine.sessions.get(rows, this.#routes.route(session).slot, session)
    if (!piece && !isContact(row, memberIndexOf(session, sender))) return
    if (blocks(this.#term, uid, sender) || isBlocked(this.#term, uid, session, sender)) return
    this.#addSignal(uid, { session, from: sender, name, ...(piece && { piece }) })
  }

  /** Fans a signal out to a group. The sender's set also forwards it to the other members' sets. */
  #signalGroup(from: EndpointId, payload: PayloadOf<'SIGNAL'>): void {
    const { uid: sender, session, name, piece } = payload
    const isForwarded = isFrom(from, 'router')
    if (sender === '' || !(isForwarded || isOrigin(from, payload))) {
      throw new RingsetError('FORBIDDEN')
    }
    const { env, hints, machine, rows, setId } = this.#term
    const { groups } = machine
    const group = { slot: this.#routes.homeSlot(session), session }
    const { memberCount, isLarge } = groups.info(rows, group)
    if (isLarge || (!piece && memberCount > groupLimits.signalMembers)) return
    if (this.#signals >= signalsMax) return
    if (memberRefusal({ groups, rows, group }, sender) !== undefined) return
    const table = env.table()
    const signal = { session, from: sender, name, ...(piece && { piece }) }
    const otherSets = new Set<string>()
    // Only the sender's set knows whom the sender has blocked.
    const hiddenFrom = isForwarded ? (payload.hiddenFrom ?? []) : []
    for (const member of groups.members(rows, group)) {
      this.#signals++
      if (!isPresent(member) || member.uid === sender) continue
      if (!isForwarded && !piece && blocks(this.#term, sender, member.uid))
        hiddenFrom.push(member.uid)
      if (hiddenFrom.includes(member.uid)) continue
      const owner = table.owner(table.slotOf(member.uid))!.setId
      if (owner === setId) this.#addSignal(member.uid, signal)
      else if (!isForwarded) otherSets.add(owner)
    }
    const forwarded = { ...payload, hiddenFrom: hiddenFrom.length > 0 ? hiddenFrom : undefined }
    for (const other of otherSets) {
      const to = hints.endpoint(table, other)
      if (to !== undefined) env.send(to, packet('SIGNAL', forwarded, { priority: priorities.low }))
    }
  }

  /** Tells the other members of a small group how far a user of this set has read. */
  groupRead(receipt: GroupReceipt): void {
    const { env, hints, setId } = this.#term
    const table = env.table()
    const members = this.#membersOf(receipt.session)
    if (!members.includes(receipt.uid)) return
    const bySet = new Map<string, string[]>()
    for (const viewer of members) {
      if (viewer === receipt.uid || blocks(this.#term, receipt.uid, viewer)) continue
      getOrInsert(bySet, table.owner(table.slotOf(viewer))!.setId, () => []).push(viewer)
    }
    for (const [owner, viewers] of bySet) {
      const to = owner === setId ? undefined : hints.endpoint(table, owner)
      if (owner === setId) this.#addReceipt(receipt, viewers)
      else if (to !== undefined)
        env.send(to, packet('GROUP_RECEIPT', { receipt, viewers }, { priority: priorities.low }))
    }
  }

  /** Takes a receipt from the reader's set, whose copy may not know yet that a viewer has left. */
  takeReceipt(from: EndpointId, { receipt, viewers }: PayloadOf<'GROUP_RECEIPT'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const members = this.#membersOf(receipt.session)
    this.#addReceipt(
      receipt,
      viewers.filter(viewer => members.includes(viewer))
    )
  }

  #membersOf(session: string): string[] {
    return smallGroupMembers(this.#term, session, groupLimits.receiptMembers).map(({ uid }) => uid)
  }

  #addReceipt(receipt: GroupReceipt, viewers: readonly string[]): void {
    if (this.#signals >= signalsMax) return
    this.#signals++
    this.hasWork = true
    for (const viewer of viewers) {
      for (const notice of this.#noticesFor(viewer)) {
        notice.receipts ??= []
        if (notice.receipts.at(-1) !== receipt) notice.receipts.push(receipt)
      }
    }
  }

  #addSignal(uid: string, signal: Signal): void {
    for (const { signals } of this.#noticesFor(uid)) {
      if (signals.at(-1) !== signal) signals.push(signal)
    }
  }

  /** Yields this turn's notice for each of the user's connections. Several may share one. */
  *#noticesFor(uid: string): Generator<Item['notice']> {
    const { env, machine, rows } = this.#term
    for (const { transferId, transferBootId, connId } of machine.presence.routes(
      rows,
      env.table().slotOf(uid),
      uid
    )) {
      const { connIds, notice } = this.#item(transferId, transferBootId, uid)
      if (!connIds.includes(connId)) connIds.push(connId)
      yield notice
    }
  }

  /** Sends this turn's signals and, on a leader, its changes. */
  flush(): void {
    const hasSignals = this.#signals > 0
    this.#signals = 0
    if (this.#term.isLeading) {
      for (const change of this.#unsent.takeDue()) this.#add(change)
      for (const change of this.#changes.values()) {
        try {
          if (change.uid === undefined) this.#addReadStates(change)
          else this.#addOwnState(change, change.uid)
        } catch (error) {
          this.#term.damage.report(error)
        }
      }
    } else for (const change of this.#changes.values()) this.#unsent.keep(change)
    if (this.#changes.size > 0) this.#changes = new Map()
    this.hasWork = this.#unsent.isWaiting
    const ofReads = this.#hasOnlyReceipts && !hasSignals ? priorities.unhurried : priorities.normal
    this.#hasOnlyReceipts = true
    if (this.#outgoing.size === 0) return
    const outgoing = this.#outgoing
    this.#outgoing = new Map()
    const { env } = this.#term
    for (const { transferId, transferBootId, items } of outgoing.values()) {
      const all = [...items.values()]
      const isUrgent = all.some(({ notice }) => notice.reads.length > 0)
      const priority = isUrgent ? ofReads : priorities.low
      const notify = packet('NOTIFY', { transferBootId, items: all }, { priority })
      env.send(transferEndpoint(transferId), notify)
    }
  }

  #add(change: Change, isReceipt = false): void {
    this.hasWork = true
    this.#hasOnlyReceipts &&= isReceipt
    const key = keyOf(change)
    const earlier = this.#changes.get(key)
    this.#changes.set(
      key,
      earlier ? { ...change, members: change.members | earlier.members, sinceMs: 0 } : change
    )
  }

  #addOwnState(change: Change, uid: string): void {
    const { env } = this.#term
    const routes = this.#unsent.routes(env.table().slotOf(uid), uid, change)
    const state = routes.length > 0 && this.#stateOf(uid, change.session)
    if (!state) return
    for (const { transferId, transferBootId, connId } of routes) {
      const { connIds, notice } = this.#item(transferId, transferBootId, uid)
      if (!connIds.includes(connId)) connIds.push(connId)
      if (notice.reads.at(-1) !== state) notice.reads.push(state)
    }
  }

  #addReadStates(change: Change): void {
    const { slot, session, members: informed } = change
    const { machine, rows } = this.#term
    const row = machine.sessions.get(rows, slot, session)
    const { members, memberSlots } = this.#routes.route(session, row)
    for (let i = 0; i < members.length; i++) {
      const uid = members[i]!
      if ((informed & (1 << i)) === 0 || members.indexOf(uid) < i || !isContact(row, i)) continue
      for (const route of this.#unsent.routes(memberSlots[i]!, uid, change)) {
        if (route.sinceMs < (change.sinceMs ?? 0)) continue
        const { transferId, transferBootId, connId } = route
        const { connIds, notice } = this.#item(transferId, transferBootId, uid)
        if (!connIds.includes(connId)) connIds.push(connId)
        if (notice.reads.at(-1)?.session !== session)
          notice.reads.push(this.#stateOf(uid, session)!)
      }
    }
  }

  #stateOf(uid: string, session: string): ReadState | undefined {
    const participant = listedParticipant(this.#term, uid, session)
    if (participant === undefined) return undefined
    const state = shownState(this.#term, uid, participant)
    const deliveredTo = participant.peer ? this.#deliveredTo(uid, session) : 0
    state.peerDeliveredTo = Math.max(state.peerDeliveredTo, deliveredTo)
    return state
  }

  #item(transferId: string, transferBootId: number, uid: string): Item {
    const id = instanceId(transferId, transferBootId)
    const one = getOrInsert(this.#outgoing, id, () => ({
      transferId,
      transferBootId,
      items: new Map()
    }))
    return getOrInsert(one.items, uid, () => ({ connIds: [], notice: { reads: [], signals: [] } }))
  }
}
