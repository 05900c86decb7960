import type { LeaderRules } from '#kernel/leader/term.ts'
import type { ConversationRules } from '#kernel/state/rules.ts'
import { deliverySubject } from './delivery/delivery.ts'
import { groupsSubject } from './groups/groups.ts'
import { inboxSubject } from './inbox/inbox.ts'
import { isOutsideTenant } from './messages/leader/access.ts'
import { messagesSubject } from './messages/messages.ts'
import { appendRules } from './messages/state/append-rules.ts'
import { messageEffects } from './messages/state/message-effects.ts'
import { moveRules } from './move-rules.ts'
import {
  attachmentsPrefix,
  listsAttachments,
  orphanedAttachments
} from './records/leader/orphaned-attachments.ts'
import { recordsSubject } from './records/records.ts'
import { cursorOf, holdExpiry, readBase } from './retention/leader/base-pieces.ts'
import { quotasSubject } from './retention/quotas.ts'
import { retentionSubject } from './retention/retention.ts'
import { firstAfter, isPiece } from './retention/state/bases.ts'
import type { RouterState } from './router-state.ts'
import { syncSubject } from './sync/sync.ts'
import { confinedRefusal } from './tenants/leader/confined-clients.ts'
import { tenantsSubject } from './tenants/tenants.ts'
import type { SharesOf, SubjectTerm } from './term.ts'
import { threadsSubject } from './threads/threads.ts'
import { usersSubject } from './users/users.ts'

/**
 * The conversation's commands and leader, declared by subject. Each comes after those whose shares
 * it needs. Their tables are those of `RouterState`.
 */
export const subjects = [
  quotasSubject,
  usersSubject,
  groupsSubject,
  deliverySubject,
  syncSubject,
  inboxSubject,
  threadsSubject,
  messagesSubject,
  recordsSubject,
  retentionSubject,
  tenantsSubject
] as const

/** The term that a module gets. */
export type ModuleTerm = SubjectTerm<
  SharesOf<typeof quotasSubject> &
    SharesOf<typeof usersSubject> &
    SharesOf<typeof groupsSubject> &
    SharesOf<typeof syncSubject> &
    SharesOf<typeof messagesSubject>
>

/** What the kernel's commands ask of the conversation. */
export function conversationRules(state: RouterState): ConversationRules {
  return { append: appendRules(state), effects: messageEffects(state), moves: moveRules(state) }
}

/** What the kernel's leader asks of the conversation. */
export function leaderRules(term: ModuleTerm): LeaderRules {
  const { machine, rows, limits } = term
  return {
    isOutsideTenant: request => isOutsideTenant(term, request),
    confinedRefusal: (request, prefix) => confinedRefusal(term, request, prefix),
    settleAppend: (caller, request, result) => term.appends.settle(caller, request, result),
    planMessage: (message, route) => term.plans.ofMessage(message, route),
    slotsOfGroup: group => machine.groups.info(rows, group).slots,
    needsOrder(user) {
      const { sessionCount, groupCount } = machine.users.counts(rows, user.slot, user.uid)
      if (sessionCount + groupCount <= limits.unorderedSessions) return false
      return !machine.orders.of(rows, user).isComplete
    },
    attachments: {
      isList: listsAttachments,
      prefixOf: session => attachmentsPrefix(term, session),
      orphaned: rowKeys => orphanedAttachments(term, rowKeys)
    },
    bases: {
      read: (row, range, limitBytes) => readBase(term, row, range, limitBytes),
      hold: row => holdExpiry(term, row),
      cursorOf: copy => cursorOf(term, copy),
      isPiece,
      firstAfter
    },
    arrivals: {
      begin: slot => term.formerChanges.begin(slot),
      forget: slot => term.formerChanges.forget(slot),
      noteAhead: (slot, session) => term.formerChanges.noteAhead(slot, session)
    }
  }
}
