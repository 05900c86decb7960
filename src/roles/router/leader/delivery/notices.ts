import { RingsetError } from '../../../../base/errors.ts'
import { type EndpointId, transferEndpoint } from '../../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import type { ReadState, Signal } from '../../../../protocol/packets/layouts.ts'
import { packet, priorities } from '../../../../protocol/packets/packet.ts'
import { parseSession, peerOf } from '../../../../protocol/session.ts'
import { isContact, readStateOf } from '../../state/sessions/read-cursors.ts'
import { positionOf } from '../../state/sessions/session-state.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import { instanceId } from '../../state/users/transfers.ts'
import type { RouterParts } from '../admission.ts'
import type { SessionRoutes } from '../session-routes.ts'
import { UnsentChanges } from './unsent-changes.ts'

type Item = PayloadOf<'NOTIFY'>['items'][number]

interface Outgoing {
  readonly transferId: string
  readonly transferBootId: number
  /** By user. */
  readonly items: Map<string, Item>
}

/** The read state of a session has changed. */
interface Change {
  readonly slot: number
  readonly session: string
  /** Bit i = member i sees the change. */
  readonly members: number
}

/** Further signals of a turn are dropped. */
const signalsMax = 1_000

/**
 * Sends changes to the devices of the users in this set, once per turn, without retries. A device
 * gets missed changes with the response to its next PING.
 */
export class Notices {
  readonly #parts: RouterParts
  readonly #routes: SessionRoutes
  readonly #deliveredTo: (viewer: string, session: string) => number
  /** The changes of this turn, by session. */
  #changes = new Map<string, Change>()
  readonly #unsent: UnsentChanges<Change>
  #outgoing = new Map<string, Outgoing>()
  #signals = 0

  /** @param deliveredTo the receipt of the other member that is not stored yet; 0 = none. */
  constructor(
    parts: RouterParts,
    routes: SessionRoutes,
    deliveredTo: (viewer: string, session: string) => number
  ) {
    this.#parts = parts
    this.#routes = routes
    this.#deliveredTo = deliveredTo
    this.#unsent = new UnsentChanges(parts)
  }

  changed({ slot, session }: SessionRow, members: number, leads: boolean): void {
    if (leads) this.#add({ slot, session, members })
    else this.#unsent.keep({ slot, session, members })
  }

  onLeadership(leading: boolean): void {
    this.#unsent.onLeadership(leading)
  }

  /** Informs the devices of the other member. Works at leaders and followers. */
  signal(from: EndpointId, { uid: sender, session, name }: PayloadOf<'SIGNAL'>): void {
    const uid = peerOf(parseSession(session), sender)
    if (uid === undefined || !from.startsWith('logic/')) throw new RingsetError('FORBIDDEN')
    const { env, machine, rows } = this.#parts
    if (this.#signals >= signalsMax) return
    this.#signals++
    const row = machine.sessions.get(rows, this.#routes.route(session).slot, session)
    if (!isContact(row, positionOf(session, sender))) return
    const signal: Signal = { session, from: sender, name }
    for (const { transferId, transferBootId, connId } of machine.presence.routes(
      rows,
      env.table().slotOf(uid),
      uid
    )) {
      const { connIds, notice } = this.#item(transferId, transferBootId, uid)
      if (!connIds.includes(connId)) connIds.push(connId)
      if (notice.signals.at(-1) !== signal) notice.signals.push(signal)
    }
  }

  /** Sends the signals of this turn, and a leader also the changes. */
  flush(leads: boolean): void {
    this.#signals = 0
    if (leads) {
      for (const change of this.#unsent.takeDue()) this.#add(change)
      for (const change of this.#changes.values()) this.#addReadStates(change)
    } else for (const change of this.#changes.values()) this.#unsent.keep(change)
    if (this.#changes.size > 0) this.#changes = new Map()
    if (this.#outgoing.size === 0) return
    const outgoing = this.#outgoing
    this.#outgoing = new Map()
    const { env } = this.#parts
    for (const { transferId, transferBootId, items } of outgoing.values()) {
      const all = [...items.values()]
      const isUrgent = all.some(({ notice }) => notice.reads.length > 0)
      const priority = isUrgent ? priorities.normal : priorities.low
      const notify = packet('NOTIFY', { transferBootId, items: all }, { priority })
      env.send(transferEndpoint(transferId), notify)
    }
  }

  #add(change: Change): void {
    const members = change.members | (this.#changes.get(change.session)?.members ?? 0)
    this.#changes.set(change.session, { ...change, members })
  }

  #addReadStates(change: Change): void {
    const { slot, session, members: informed } = change
    const { machine, rows } = this.#parts
    const row = machine.sessions.get(rows, slot, session)
    const { members, memberSlots } = this.#routes.route(session)
    for (const [i, uid] of members.entries()) {
      if ((informed & (1 << i)) === 0 || members.indexOf(uid) < i || !isContact(row, i)) continue
      for (const route of this.#unsent.routes(memberSlots[i]!, uid, change)) {
        const { transferId, transferBootId, connId } = route
        const { connIds, notice } = this.#item(transferId, transferBootId, uid)
        if (!connIds.includes(connId)) connIds.push(connId)
        if (notice.reads.at(-1)?.session !== session) notice.reads.push(this.#stateOf(row, i, uid))
      }
    }
  }

  #stateOf(row: SessionRow, position: number, uid: string): ReadState {
    const state = readStateOf(row, position)
    const deliveredTo = this.#deliveredTo(uid, row.session)
    return { ...state, peerDeliveredTo: Math.max(state.peerDeliveredTo, deliveredTo) }
  }

  #item(transferId: string, transferBootId: number, uid: string): Item {
    const id = instanceId(transferId, transferBootId)
    let one = this.#outgoing.get(id)
    if (one === undefined) {
      one = { transferId, transferBootId, items: new Map() }
      this.#outgoing.set(id, one)
    }
    let item = one.items.get(uid)
    if (item === undefined) {
      item = { connIds: [], notice: { reads: [], signals: [] } }
      one.items.set(uid, item)
    }
    return item
  }
}
