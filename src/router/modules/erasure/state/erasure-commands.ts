import { list, platformBytes, struct, u16, uint } from '@ringset/base/encoding'
import { decodeMessage, isRecalled, messageTypes } from '@ringset/protocol/content'
import {
  defaultConversationSettings,
  erasureTask,
  isContent,
  type Message,
  messageKinds,
  name,
  plainHeader,
  recordKey,
  session,
  uid
} from '@ringset/protocol/packets'
import { keyIn, teamRecords } from '@ringset/protocol/records'
import { featureLevels } from '@ringset/routing-table'
import { noBody } from '#conversation/messages/state/amendments.ts'
import { logRecall } from '#conversation/revocations/state/session-revocations.ts'
import { logErasure, withRevocationLog } from '#conversation/revocations/state/user-revocations.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { queueNotice } from '#conversation/users/state/lock-out-commands.ts'
import { appendOwnMessage, beginEra } from '#kernel/state/commands/append.ts'
import {
  type AppliedEntry,
  commandError,
  commandsFor,
  namesIn,
  owned
} from '#kernel/state/commands/command.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import { messageOrMark, replaceDamaged } from './damaged-messages.ts'
import type { ErasureState } from './erasures.ts'
import { erasuresPerSlot } from './erasures.ts'

const { ownerCommand } = commandsFor<ErasureState>()

/** Limits on how many of a session's messages one command examines. */
const stepMessages = 256
const stepBytes = 1024 * 1024

/**
 * How long an erasure waits for the user's in-flight messages. The wait is longer if the user was
 * connected, because a gateway retries a message for 5 s.
 */
const delayMs = { connected: 7_000, offline: 1_000 } as const

const done = { done: true }
const taskAt = (dueAtMs: number) => ({ value: Buffer.from('{}'), dueAtMs, isTask: true })
const ofErasure = { ...owned, uid, beginsAtMs: uint() }

/** The commands that erase a user: see docs/operate/user-data.md. */
export const erasureCommands = {
  /** Bans the user, and starts or restarts the erasure. See `userChange` for `after`. */
  beginErasure: ownerCommand({
    number: 111,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, after: uint() }),
    apply(state, { slot, uid, after }, entry) {
      const { access, erasures, journal, presence, listener } = state
      const { rows, wallMs } = entry
      const isRunning = erasures.of(rows, { slot, uid }) !== undefined
      if (access.changes(rows, slot, uid) !== after) {
        return isRunning ? done : commandError('USER_CHANGED')
      }
      if (!isRunning && erasures.ofSlot(rows, slot).length >= erasuresPerSlot) {
        return commandError('OVERLOADED')
      }
      const ended = presence.clear(rows, slot, uid)
      listener.ended?.(ended, 'banned')
      journal.addPresence(entry, { slot, uid }, [], 'banned')
      withRevocationLog(state, entry, { slot, uid }, () =>
        access.change(rows, slot, uid, { change: 'ban', after, wallMs }, () => ended.length)
      )
      logErasure(state, entry, { slot, uid })
      const beginsAtMs = wallMs + delayMs[ended.length > 0 ? 'connected' : 'offline']
      erasures.put(rows, slot, { uid, beginsAtMs, position: 0 })
      queueNotice(state, entry, { slot, uid })
      // The entry points suspend what the user has created, without waiting for the erasure.
      if (state.lockOuts.isQueueing(rows)) {
        const key = keyIn(teamRecords.creationReview)
        state.records.put(entry, { slot, owner: uid }, key, taskAt(wallMs))
      }
      return done
    }
  }),

  /**
   * Withdraws a batch of the user's messages in a session's home, starting at `from`. See ERASE.
   */
  eraseMessages: ownerCommand({
    number: 112,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, targetSets: list(name), session, uid, from: uint() }),
    apply(state, { slot, targetSets, session, uid, from }, entry) {
      const row = state.sessions.get(entry.rows, slot, session)
      const withdraw = (withdrawal: Withdrawal, { withheld, thread } = plainHeader): void => {
        beginEra(state, entry, row, targetSets)
        const fields = { from: uid, clientMsgId: 0, type: messageTypes.text, ...withdrawal }
        appendOwnMessage(state, entry, row, { ...fields, withheld, thread }, targetSets)
      }
      let next = Math.max(from, row.first, 1)
      for (let count = 0, bytes = 0; count < stepMessages && bytes < stepBytes; count++) {
        const found = messageOrMark(entry, row, next)
        if (found === undefined) return { next: 0, latest: row.latest }
        if (found === 'marked') {
          replaceDamaged(entry, row, next, uid)
          withdraw({ kind: messageKinds.recall, target: next++, body: noBody })
          continue
        }
        next = found.msgid + 1
        bytes += found.row.length
        const message = decodeMessage(found.row)
        const withdrawal = message.from === uid && withdrawalOf(state, entry, row, message)
        if (!withdrawal) continue
        withdraw(withdrawal, message.header)
        if (isContent(message)) logRecall(state, entry, row, message, uid)
      }
      return { next, latest: row.latest }
    }
  }),

  /** Resets the settings of a session in the user's slot, and hides its remaining messages. */
  eraseSettings: ownerCommand({
    number: 113,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...ofErasure, homeSlot: u16(), session, clearedTo: uint(), position: uint() }),
    apply(state, { slot, uid, beginsAtMs, homeSlot, session, clearedTo, position }, { rows }) {
      if (state.erasures.of(rows, { slot, uid })?.beginsAtMs !== beginsAtMs) return done
      resetSettings(state, rows, { slot, uid, homeSlot, session, clearedTo })
      state.erasures.put(rows, slot, { uid, beginsAtMs, position })
      return done
    }
  }),

  /** Like `eraseSettings`, for the postponed part of a finished erasure. */
  eraseLateSettings: ownerCommand({
    number: 184,
    level: featureLevels.lockOutNotices,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, homeSlot: u16(), session, clearedTo: uint() }),
    example: {
      slot: 0,
      slotEpoch: 1,
      uid: 'ann',
      homeSlot: 0,
      session: 'p2p/ann/bob',
      clearedTo: 2
    },
    apply(state, fields, { rows }) {
      resetSettings(state, rows, fields)
      return done
    }
  }),

  eraseRoomMessages: ownerCommand({
    number: 114,
    isHousekeeping: false,
    names: ({ rooms }) => rooms,
    layout: struct({ ...owned, rooms: list(name), uid }),
    apply({ rooms, eras }, { slot, rooms: names, uid }, { rows, wallMs }) {
      for (const room of names) {
        rooms.erase(rows, slot, room, uid)
        // Give the settings a new id, which makes gateways reload the room's retained messages.
        const request = { slot, room, uid: '', nonce: 0 }
        const { id } = rooms.accept(rows, request, wallMs, eras.get(rows, slot))
        rooms.configure(rows, slot, room, { ...rooms.settings(rows, slot, room), id })
      }
      return done
    }
  }),

  /**
   * Stores the slots that an erasure has yet to reach. `beginsAtMs` is 0 for a finished erasure.
   */
  postponeRooms: ownerCommand({
    number: 191,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...ofErasure, slots: list(u16()) }),
    apply({ erasures }, { slot, uid, beginsAtMs, slots }, { rows }) {
      const user = { slot, uid }
      if ((erasures.of(rows, user)?.beginsAtMs ?? 0) === beginsAtMs)
        erasures.postpone(rows, user, slots)
      return done
    }
  }),

  finishErasure: ownerCommand({
    number: 115,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct(ofErasure),
    apply(
      { access, eras, erasures, journal, records, settings },
      { slot, uid, beginsAtMs },
      entry
    ) {
      const { rows, wallMs } = entry
      const user = { slot, uid }
      if (erasures.of(rows, user)?.beginsAtMs !== beginsAtMs) return done
      const { version, userLevel } = settings.privacy(rows, user)
      if (userLevel) settings.setUserLevel(rows, user, 'all', eras.get(rows, slot))
      const privacy = { uid, version, firstMessage: 'allow', groupAdds: 'everyone' } as const
      settings.changePrivacy(rows, slot, privacy, wallMs)
      const { changes } = access.visibility(rows, slot, uid)
      access.setVisibility(rows, slot, uid, { visible: true, changes })
      erasures.finish(rows, user, wallMs)
      journal.add(entry, slot, { type: 'erased', uid })
      records.put(entry, { slot, owner: uid }, recordKey('shared', erasureTask, ''), taskAt(wallMs))
      return done
    }
  })
}

function resetSettings(
  state: RouterState,
  rows: AppliedEntry['rows'],
  at: UserRef & { homeSlot: number; session: string; clearedTo: number }
): void {
  const { eras, sessions, settings } = state
  const { slot, uid, homeSlot, session, clearedTo } = at
  const user = { slot, uid }
  const version = settings.of(rows, user, session)?.version ?? 0
  const patch = { ...defaultConversationSettings, clearedTo }
  settings.change(rows, user, session, { version, patch }, eras.get(rows, slot))
  state.groups.threads.marks.update(rows, { slot, session }, uid, () => [])
  state.ownChanged(sessions.get(rows, homeSlot, session), uid)
}

/** Whether a message is of a kind that an erasure withdraws. */
export function isWithdrawable(message: Message): boolean {
  const kind = message.header?.kind
  return isContent(message) || kind === messageKinds.edit || kind === messageKinds.reaction
}

interface Withdrawal {
  readonly kind: number
  readonly target: number
  readonly body: Buffer
  readonly late?: []
}

/** Returns the amendment that withdraws a message, unless it is already fully withdrawn. */
function withdrawalOf(
  { amendments }: RouterState,
  { rows }: AppliedEntry,
  row: SessionRow,
  message: Message
): Withdrawal | undefined {
  if (!isWithdrawable(message)) return undefined
  const { msgid, from, header, body } = message
  // Recalling a message erases its edits, so a remaining edit must belong to an expired message.
  // Recall it separately.
  const isEdit = header?.kind === messageKinds.edit
  if (isEdit || (isContent(message) && !isRecalled(message))) {
    return { kind: messageKinds.recall, target: msgid, body: noBody }
  }
  if (header?.kind !== messageKinds.reaction) return undefined
  if (header.late !== undefined) {
    for (const later of amendments.late.after(rows, row, header.target, msgid)) {
      const isRecall = later.header!.kind === messageKinds.recall
      const isEdit = later.header!.kind === messageKinds.edit
      if (isRecall || (!isEdit && later.from === from && later.body.equals(body))) return undefined
    }
    return { kind: messageKinds.unreaction, target: header.target, body, late: [] }
  }
  const { reactions } = amendments.ofMessage(rows, row, header.target)
  const isShown = reactions.get(platformBytes.decode(body))?.has(from) === true
  return isShown ? { kind: messageKinds.unreaction, target: header.target, body } : undefined
}
