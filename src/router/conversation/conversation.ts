import type { KernelShares } from '#kernel/kernel.ts'
import type { LeaderRules } from '#kernel/leader/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import type { ConversationRules } from '#kernel/state/rules.ts'
import { Delivery } from './delivery/leader/delivery.ts'
import { Notices } from './delivery/leader/notices.ts'
import { Receipts } from './delivery/leader/receipts.ts'
import { GroupRequests } from './groups/leader/group-requests.ts'
import { LeftGroups } from './groups/leader/left-groups.ts'
import { OnlineUsers } from './groups/leader/online-users.ts'
import { groupHandlers } from './groups/leader/request-handlers.ts'
import { RosterMaintenance } from './groups/leader/roster-maintenance.ts'
import { groupCommands } from './groups/state/group-commands.ts'
import type { Host } from './host.ts'
import { InboxCache } from './inbox/leader/inbox-cache.ts'
import { OrderBuilder } from './inbox/leader/order-builder.ts'
import { OrderCache } from './inbox/leader/order-cache.ts'
import { Relisting } from './inbox/leader/relisting.ts'
import { RestrictionSender } from './inbox/leader/restriction-sender.ts'
import { settingsCommands } from './inbox/state/settings-commands.ts'
import { isOutsideTenant } from './messages/leader/access.ts'
import { Appends } from './messages/leader/appends.ts'
import { MessagePlans } from './messages/leader/message-plans.ts'
import { Quotas } from './messages/leader/quotas.ts'
import { conversationHandlers } from './messages/leader/request-handlers.ts'
import { sessionHandlers } from './messages/leader/session-handlers.ts'
import { appendRules } from './messages/state/append-rules.ts'
import { cursorCommands } from './messages/state/cursor-commands.ts'
import { importCommands } from './messages/state/import-commands.ts'
import { legacyMergeCommands } from './messages/state/legacy-merge.ts'
import { messageEffects } from './messages/state/message-effects.ts'
import { moveRules } from './move-rules.ts'
import {
  attachmentsPrefix,
  listsAttachments,
  orphanedAttachments
} from './records/leader/orphaned-attachments.ts'
import { RecordRequests } from './records/leader/record-requests.ts'
import { recordHandlers } from './records/leader/request-handlers.ts'
import { recordCommands } from './records/state/record-commands.ts'
import { cursorOf, holdExpiry, readBase } from './retention/leader/base-pieces.ts'
import { DeletionClock } from './retention/leader/deletion-clock.ts'
import { Expiry } from './retention/leader/expiry.ts'
import { KeyExpiry } from './retention/leader/key-expiry.ts'
import { logTime } from './retention/leader/log-time.ts'
import { retentionHandlers } from './retention/leader/request-handlers.ts'
import { SlotPolicies } from './retention/leader/slot-policies.ts'
import { StorageQuota } from './retention/leader/storage-quota.ts'
import { TenantQuota } from './retention/leader/tenant-quota.ts'
import { archiveCommands } from './retention/state/archive-commands.ts'
import { firstAfter, isPiece } from './retention/state/bases.ts'
import { retentionCommands } from './retention/state/retention-commands.ts'
import { startRevocationLog } from './revocations/leader/revocation-start.ts'
import type { MachineListener, RouterState } from './router-state.ts'
import { ChangeIndex } from './sync/leader/change-index.ts'
import { FormerChanges } from './sync/leader/former-changes.ts'
import { StartTimes } from './sync/leader/start-times.ts'
import type { Term } from './term.ts'
import { threadHandlers } from './threads/leader/request-handlers.ts'
import { ThreadedSessions } from './threads/leader/threaded-sessions.ts'
import { Leases } from './users/leader/leases.ts'
import { userHandlers } from './users/leader/user-handlers.ts'
import { userCommands } from './users/state/user-commands.ts'

/** The number of queued messages at which a leader starts dropping signals. */
const busyRequests = 256

const newClock = (host: Host): DeletionClock => new DeletionClock(host)
const newOnlineUsers = (host: Host): OnlineUsers => new OnlineUsers(host)

type Ports = Omit<Term, 'clock'> & KernelShares

/** The conversation's commands and leader. Its tables are those of `RouterState`. */
export const conversation = {
  commands: {
    ...userCommands,
    ...cursorCommands,
    ...importCommands,
    ...legacyMergeCommands,
    ...groupCommands,
    ...settingsCommands,
    ...retentionCommands,
    ...archiveCommands,
    ...recordCommands
  },

  leader(ports: Ports) {
    const term = { ...ports, clock: ports.lasting(newClock) }
    const { clock, limits, proposals } = term

    const quotas = new Quotas(term.env, limits)
    const storage = new StorageQuota(term, limits)
    const tenantQuota = new TenantQuota(term)
    const groups = new GroupRequests(term, proposals, limits)
    const plans = new MessagePlans(term)
    const appends = new Appends({ ...term, quotas, storage, tenantQuota, groups, plans })
    const records = new RecordRequests(term, term.fence, tenantQuota)

    const leases = new Leases(term)
    const online = term.lasting(newOnlineUsers)
    const delivery = new Delivery(term, online)
    const notices: Notices = new Notices(term, (uid, session) => receipts.deliveredTo(uid, session))
    const receipts = new Receipts(term, notices)

    // The indexes that let a read avoid scanning all of its user's conversations.
    const leftGroups = new LeftGroups(term)
    const orderBuilder = new OrderBuilder(term)
    const changes = new ChangeIndex(term, limits.indexedChanges)
    const orders = new OrderCache(term, limits, changes, leftGroups)
    const inboxes = new InboxCache(term, limits, orders)
    const threaded = new ThreadedSessions(term, limits, orders)
    const startTimes = new StartTimes(term, clock, limits.clockMarginMs)
    const formerChanges = new FormerChanges(term, limits, changes)

    const policies = new SlotPolicies(term)
    const expiry = new Expiry(term, groups)
    const shares = {
      clock,
      groups,
      storage,
      tenantQuota,
      appends,
      plans,
      leases,
      policies,
      formerChanges
    }
    const all = {
      ...term,
      ...shares,
      quotas,
      records,
      notices,
      receipts,
      leftGroups,
      orderBuilder,
      changes,
      orders,
      inboxes,
      threaded,
      startTimes
    }
    const { evictions } = leases
    return {
      shares,
      parts: [
        plans,
        appends,
        groups,
        online,
        new RosterMaintenance(term, groups),
        orderBuilder,
        leftGroups,
        startTimes,
        // Comes before `notices`, so that messages are sent before the notices that refer to them.
        delivery,
        notices,
        leases,
        receipts,
        tenantQuota,
        clock,
        policies,
        expiry,
        new KeyExpiry(term),
        new RestrictionSender(term, proposals),
        new Relisting(term)
      ],
      tasks: [
        { run: () => startRevocationLog(term), ignoresFence: true },
        { run: () => logTime(term) }
      ],
      handlers: {
        ...userHandlers(all),
        ...sessionHandlers(all),
        ...conversationHandlers(all),
        ...groupHandlers(all),
        ...threadHandlers(all),
        ...recordHandlers(all),
        ...retentionHandlers(all)
      },
      packets: {
        APPEND: (from, request) => appends.onAppend(from, request),
        SIGNAL(from, { payload }) {
          if (appends.waiting < busyRequests) notices.signal(from, payload)
        },
        GROUP_RECEIPT: (from, { payload }) => notices.takeReceipt(from, payload),
        RECEIPTS: (from, received) => receipts.take(from, received),
        INTEREST: (from, { payload }) => delivery.takeInterests(from, payload),
        OVERDUE_LEASES: (from, received) => leases.onOverdue(from, received),
        TENANT_STORAGE: (from, request) => tenantQuota.onQuestion(from, request),
        CLOCK: (from, received) => clock.take(from, received),
        CLOCK_OK: (from, received) => clock.take(from, received)
      },
      on: {
        appended: (row, msgid, message) => delivery.appended(row, msgid, message),
        stored: (session, atMs) => startTimes.stored(session, atMs),
        changed: (row, members, isReceipt) =>
          notices.changed(row, members, isReceipt ? receipts.unknownSinceMs(row, members) : 0),
        ownChanged: (row, uid) => notices.ownChanged(row, uid),
        registered: (route, replaced) => evictions.registered(route, replaced),
        ended: (routes, reason) => evictions.ended(routes, reason),
        unregistered: route => evictions.unregistered(route),
        connectionsChanged(slot, uid) {
          online.connectionsChanged(slot, uid)
          delivery.connectionsChanged(slot, uid)
        },
        largeGroupChanged: () => online.request(),
        membersChanged(row, uids) {
          groups.memberSlots.membersChanged(row, uids)
          delivery.groups.membersChanged(row.session, uids)
        },
        indexed(slot, uid) {
          if (term.isLeading) orderBuilder.examine({ slot, uid })
        },
        scheduled: dueMs => expiry.scheduled(dueMs),
        recordDue: dueAtMs => records.scheduled(dueAtMs)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>

/** The term that a module gets. */
export type ModuleTerm = Term & KernelShares & ReturnType<typeof conversation.leader>['shares']

/** What the kernel's commands ask of the conversation. */
export function conversationRules(state: RouterState): ConversationRules {
  return { append: appendRules(state), effects: messageEffects(state), moves: moveRules(state) }
}

/** What the kernel's leader asks of the conversation. */
export function leaderRules(term: ModuleTerm): LeaderRules {
  const { machine, rows, limits } = term
  return {
    isOutsideTenant: request => isOutsideTenant(term, request),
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
