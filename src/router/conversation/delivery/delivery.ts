import type { groupsSubject } from '#conversation/groups/groups.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Delivery } from './leader/delivery.ts'
import { Notices } from './leader/notices.ts'
import { Receipts } from './leader/receipts.ts'

type Ports = SubjectTerm<SharesOf<typeof groupsSubject>>

/** Sends messages, notices and receipts to the gateways. */
export const deliverySubject = {
  leader(term: Ports) {
    const delivery = new Delivery(term, term.online)
    const notices: Notices = new Notices(term, (uid, session) => receipts.deliveredTo(uid, session))
    const receipts = new Receipts(term, notices)
    return {
      shares: { notices, receipts },
      // Messages are sent before the notices that refer to them.
      parts: [delivery, notices, receipts],
      packets: {
        GROUP_RECEIPT: (from, { payload }) => notices.takeReceipt(from, payload),
        RECEIPTS: (from, received) => receipts.take(from, received),
        INTEREST: (from, { payload }) => delivery.takeInterests(from, payload)
      },
      on: {
        appended: (row, msgid, message) => delivery.appended(row, msgid, message),
        changed: (row, members, isReceipt) =>
          notices.changed(row, members, isReceipt ? receipts.unknownSinceMs(row, members) : 0),
        ownChanged: (row, uid) => notices.ownChanged(row, uid),
        connectionsChanged: (slot, uid) => delivery.connectionsChanged(slot, uid),
        membersChanged: (row, uids) => delivery.groups.membersChanged(row.session, uids)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
