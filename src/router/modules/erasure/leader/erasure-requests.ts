/*
 * Serves the requests that erase a user's messages. The messages are spread over the home sets of
 * all the user's sessions and rooms, and are too many for one log entry. So a first ERASE only
 * records the erasure in the user's own set. The `Eraser` there then drives it, with an ERASE for
 * each step in a session, and USER_ROOMS for the rooms of a slot.
 *
 * Invariants: each request does a bounded amount of work and can be retried, and only a router may
 * request a step that deletes.
 */

import { RingsetError } from '@ringset/base'
import type { ByteWriter } from '@ringset/base/encoding'
import { checkUid, type EndpointId, isFrom, isGroup } from '@ringset/protocol'
import { blankChange, type Packet, type PayloadOf } from '@ringset/protocol/packets'
import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import { memberRefusal } from '#conversation/groups/state/group-rules.ts'
import type { SenderPage } from '#conversation/retention/leader/archive.ts'
import { archiveCommands } from '#conversation/retention/state/archive-commands.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { erasureCommands } from '../state/erasure-commands.ts'
import type { Eraser } from './eraser.ts'
import type { ErasureTerm } from './erasure-term.ts'
import { RoomSlots, roomsRange } from './room-slots.ts'
import { SenderSpans } from './sender-spans.ts'

type Request = Packet<'ERASE'> | Packet<'USER_ROOMS'>
type Scanned = PayloadOf<'USER_ROOMS_OK'>['scanned']

interface Ports extends ErasureTerm {
  readonly groups: GroupRequests
  readonly eraser: Eraser
}

/** Limits on how much one USER_ROOMS request scans. */
const pageRooms = 8
const pageBytes = 256 * 1024

/** What an ERASE asks for: to begin an erasure, or to erase stored or archived messages. */
type EraseMode = 'begin' | 'stored' | 'archived'

function modeOf({ session, inArchive }: PayloadOf<'ERASE'>): EraseMode {
  if (session === '') return 'begin'
  return inArchive ? 'archived' : 'stored'
}

/** Answers ERASE and USER_ROOMS, on the leader. */
export class ErasureRequests {
  readonly #term: Ports
  readonly #roomSlots: RoomSlots
  readonly #senders: SenderSpans

  constructor(term: Ports) {
    this.#term = term
    this.#roomSlots = new RoomSlots(term)
    this.#senders = new SenderSpans(term)
  }

  /** Throws RingsetError for malformed input. */
  onErase(from: EndpointId, request: Packet<'ERASE'>): void {
    if (!this.#admit(from, request, this.#slotOf(from, request))) return
    const mode = modeOf(request.payload)
    if (mode === 'begin') this.#begin(from, request)
    else if (mode === 'archived') this.#eraseArchived(from, request)
    else {
      const isLeaving = this.#proposeLeaveIfMember(from, request)
      if (!isLeaving) this.#eraseMessages(from, request)
    }
  }

  /** Throws RingsetError for malformed input. */
  onUserRooms(from: EndpointId, request: Packet<'USER_ROOMS'>): void {
    if (!this.#admit(from, request, this.#slotOf(from, request))) return
    const { admission, proposer } = this.#term
    // Confirm the leadership first: a deposed leader must not report that a slot has no messages.
    const refusal = this.#term.confirm(confirmed => {
      const read = (scanned?: Scanned): void => this.#readRooms(from, request, scanned)
      if (!confirmed) proposer.refuse(from, request, 'NO_LEADER')
      else if (!request.payload.scansAhead) read()
      else this.#roomSlots.ahead(request.payload.slot, read)
    })
    if (refusal !== undefined)
      proposer.refuse(from, request, admission.leadership() ?? 'OVERLOADED')
  }

  /**
   * Validates the uid, authorizes the sender and returns the request's slot. Only a router's eraser
   * may request individual steps.
   */
  #slotOf(from: EndpointId, request: Request): number {
    const { routes } = this.#term
    checkUid(request.payload.uid)
    const isStep =
      request.kind === 'ERASE' ? modeOf(request.payload) !== 'begin' : request.payload.erases
    if (isStep && !isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    if (request.kind === 'USER_ROOMS') return request.payload.slot
    const { uid, session } = request.payload
    return isStep ? routes.homeSlot(session) : this.#term.env.table().slotOf(uid)
  }

  #begin(from: EndpointId, request: Packet<'ERASE'>): void {
    const { slot, slotEpoch, payload } = request
    const command = { slot, slotEpoch, uid: payload.uid, after: payload.from }
    const write = (writer: ByteWriter): void => erasureCommands.beginErasure.write(writer, command)
    this.#term.proposer.propose(from, request, write, () => {
      this.#term.eraser.examine(slot)
      this.#term.lockOutNotices.announce({ slot, uid: payload.uid }, () =>
        this.#term.replies.ok(from, request, 'ERASE_OK', { next: 0, latest: 0 })
      )
    })
  }

  /**
   * Makes the user leave a group, which is the first step of the erasure there.
   * @returns false if the user is not a member.
   */
  #proposeLeaveIfMember(from: EndpointId, request: Packet<'ERASE'>): boolean {
    const { groups, replies } = this.#term
    const { machine, rows } = this.#term
    const { uid, session } = request.payload
    const row = machine.sessions.get(rows, request.slot, session)
    const at = { groups: machine.groups, rows, group: row }
    if (!isGroup(session) || memberRefusal(at, uid) !== undefined) return false
    const change = { ...blankChange, action: 'leave' } as const
    const payload = { uid, session, id: this.#term.env.random.id48(), change }
    groups.propose({ ...request, kind: 'GROUP_CHANGE', payload }, 'backend', result => {
      const answer = { next: request.payload.from, latest: row.latest }
      if (isCommandError(result)) this.#term.proposer.refuse(from, request, result.error)
      else replies.ok(from, request, 'ERASE_OK', answer)
    })
    return true
  }

  #targetSets({ slot, slotEpoch, payload: { session } }: Packet<'ERASE'>): readonly string[] {
    return this.#term.groups.routing({ slot, slotEpoch, session }).targetSets
  }

  #eraseMessages(from: EndpointId, request: Packet<'ERASE'>): void {
    const { replies } = this.#term
    const { slot, slotEpoch, payload } = request
    const row = this.#term.machine.sessions.get(this.#term.rows, slot, payload.session)
    const { msgid, isDue } = this.#senders.next(row, payload.uid, payload.from)
    if (!isDue) {
      replies.ok(from, request, 'ERASE_OK', { next: msgid, latest: row.latest })
      return
    }
    const targetSets = this.#targetSets(request)
    const command = { slot, slotEpoch, targetSets, ...payload, from: msgid }
    const write = (writer: ByteWriter): void => erasureCommands.eraseMessages.write(writer, command)
    this.#term.proposer.propose<PayloadOf<'ERASE_OK'>>(from, request, write, answer =>
      replies.ok(from, request, 'ERASE_OK', answer)
    )
  }

  /**
   * Erases a page of archived messages by recalling them, which also updates devices, sinks and
   * attachments.
   */
  #eraseArchived(from: EndpointId, request: Packet<'ERASE'>): void {
    const { replies } = this.#term
    const { slot, slotEpoch, payload } = request
    const { uid, session } = payload
    const range = this.#term.machine.retention.archivedRange(this.#term.rows, { slot, session })
    const answer = (next: number, latest = 0): void =>
      replies.ok(from, request, 'ERASE_OK', { next, latest })
    const onPage = (page: SenderPage | undefined): void => {
      if (page === undefined) this.#term.proposer.refuse(from, request, 'ARCHIVE_UNAVAILABLE')
      else if (page.withdrawals.length === 0 && !page.hasGaps) answer(page.next)
      else if (this.#admit(from, request, slot)) {
        const command = {
          ...page,
          slot,
          slotEpoch,
          uid,
          session,
          targetSets: this.#targetSets(request)
        }
        const write = (writer: ByteWriter): void =>
          archiveCommands.eraseArchived.write(writer, command)
        this.#term.proposer.propose<{ latest: number }>(from, request, write, ({ latest }) =>
          answer(page.next, latest)
        )
        this.#term.env.flushIn(0)
      }
    }
    if (range === undefined || payload.from > range.to) answer(0)
    else if (this.#term.lacksArchive()) onPage(undefined)
    else if (this.#term.archive === undefined) answer(0)
    else
      this.#term.archive.findSent(
        { uid, session, from: Math.max(payload.from, range.from), to: range.to },
        onPage
      )
  }

  #readRooms(from: EndpointId, request: Packet<'USER_ROOMS'>, scanned: Scanned): void {
    const { slot, after } = request.payload
    this.#term.readRows(roomsRange(slot, after, 1_024), ({ rows, more }) => {
      const rooms = rows.map(([key]) => slotRowName(key).id)
      if (this.#admit(from, request, slot))
        this.#answerRooms(from, request, rooms, { more, scanned })
    })
  }

  #answerRooms(
    from: EndpointId,
    request: Packet<'USER_ROOMS'>,
    found: readonly string[],
    { more, scanned }: { readonly more: boolean; readonly scanned: Scanned }
  ): void {
    const { replies } = this.#term
    const { slot, slotEpoch, payload } = request
    const { uid, erases } = payload
    const messages: PayloadOf<'USER_ROOMS_OK'>['messages'] = []
    let count = 0
    for (let bytes = 0; count < Math.min(found.length, pageRooms) && bytes < pageBytes; count++) {
      const room = found[count]!
      for (const message of this.#term.machine.rooms.stored(this.#term.rows, slot, room, uid)) {
        messages.push({ room, message })
        bytes += message.body.length
      }
    }
    const next = more || count < found.length ? found[count - 1]! : ''
    const answer = (): void =>
      replies.ok(from, request, 'USER_ROOMS_OK', {
        messages: erases ? [] : messages,
        next,
        scanned
      })
    const rooms = erases ? [...new Set(messages.map(({ room }) => room))] : []
    const write = (writer: ByteWriter): void =>
      erasureCommands.eraseRoomMessages.write(writer, { slot, slotEpoch, rooms, uid })
    if (rooms.length === 0) answer()
    else this.#term.proposer.propose(from, request, write, answer)
  }

  #admit(from: EndpointId, request: Request, slot: number): boolean {
    const refusal = this.#term.admission.refusal(request, slot)
    if (refusal !== undefined) this.#term.proposer.refuse(from, request, refusal)
    return refusal === undefined
  }
}
