import { isGroup, parseSession } from '@ringset/protocol'
import type { MoveRules } from '#kernel/state/rules.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { storeDiverged } from './messages/state/legacy-merge.ts'
import { releaseFiles } from './records/state/message-attachments.ts'
import { countAsSeen, dropBase } from './retention/state/bases.ts'
import { takeBase } from './retention/state/retention-commands.ts'
import type { RouterState } from './router-state.ts'
import { mayHaveReplies } from './threads/state/pair-threads.ts'
import { dropFromPairThreads, forgetPairThreads } from './threads/state/thread-rules.ts'
import { disconnect } from './users/state/user-commands.ts'

/** Returns what the kernel calls when it moves, splits or drops the rows of these tables. */
export function moveRules(state: RouterState): MoveRules {
  return {
    hasBase: (rows, row) => state.retention.hasBase(rows, row),
    takeBase: (entry, row, base) => takeBase(state, entry, row, base),
    imported: ({ rows }, row) => countAsSeen(state, rows, row),
    // `orphanedAttachments` covers retired sets, timers and bases after the last import.
    recovered: (entry, row, encoded) => releaseFiles(state, entry, row, encoded),
    keepsOrders: rows => state.orders.isUsed(rows),
    buildOrder: (entry, user, count) => state.orders.build(entry, user, count),

    clearing({ rows }, row) {
      dropBase(state, rows, row)
      if (isGroup(row.session)) {
        state.groups.clear(rows, row)
        state.listener.membersChanged?.(row, undefined)
      } else if (mayHaveReplies(row)) forgetPairThreads({ groups: state.groups, rows, group: row })
    },

    dropping({ rows }, row, msgid) {
      state.retention.timers.putStubs(rows, row, [])
      const message = readMessage(rows, row, msgid)
      if (isGroup(row.session)) state.groups.threads.remove(rows, row, message)
      else dropFromPairThreads({ groups: state.groups, rows, group: row }, message)
      state.amendments.drop(rows, row, msgid)
    },

    abandoned(entry, row, message, dropping) {
      const { rows } = entry
      const isHome = state.ownership.state(rows, row.slot) === 'importing'
      if (isHome && state.resumption.ofGroup(rows).isRunning) {
        storeDiverged(state, entry, row, { ...dropping, message })
      }
      if (state.storedBytes.countsAny(rows)) state.storedBytes.free(entry, row, message)
    },

    reconnect: (entry, user) => void disconnect(state, entry, user, 'role-changed'),
    readdress: (rows, homeOf) => state.groups.restatements.readdress(rows, homeOf),
    eventPosition: (rows, slot) => state.journalView.head(rows, slot).latest,

    isExported(rows, parent, position) {
      const hasLeft = (session: string): boolean =>
        !state.ownership.holds(rows, parent, parseSession(session).routingKey)
      return (
        state.journalView.exportedTo(rows, parent) >= position &&
        !state.journalView
          .deadLetters(rows, parent)
          .some(({ item: { fact } }) => fact.type === 'message' && hasLeft(fact.session))
      )
    },

    divided: (rows, source, slot) => state.hooks.slotDivided?.(rows, source, slot),
    isLockedOut: (rows, { slot, uid }, wallMs) => state.access.isLockedOut(rows, slot, uid, wallMs),
    hasLockOutNotice: (rows, uid, table) => state.lockOuts.stateOf(rows, uid, table) !== 'admitted'
  }
}
