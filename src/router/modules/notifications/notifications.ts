import type { NotificationRef } from '@ringset/protocol/features'
import type { ModuleTerm } from '#conversation/conversation.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import type { NotificationTerm } from './leader/notification-term.ts'
import { currentNotification } from './leader/notification-view.ts'
import { Notifier } from './leader/notifier.ts'
import { notificationHandlers } from './leader/request-handlers.ts'

type Ports = ModuleTerm & NotificationTerm

/** Push notifications for the messages that no device has acknowledged. */
export const notificationsModule = {
  leader(term: Ports) {
    const notifier = new Notifier(term)
    return {
      shares: { currentNotification: (ref: NotificationRef) => currentNotification(term, ref) },
      parts: [notifier],
      handlers: notificationHandlers(term),
      packets: {
        UNACKNOWLEDGED: (from, received) => notifier.onUnacknowledged(from, received),
        WEB_PUSH_OK(from, answer) {
          if (answer.bootId === term.env.bootId) notifier.output.onAnswer(from, answer)
        }
      },
      on: term.isLeading
        ? {
            planRecipient: uid => notifier.prepare(uid),
            appended: (row, msgid, message) => notifier.appended(row, msgid, message),
            membersChanged: (row, uids) => notifier.groups.membersChanged(row.session, uids),
            ownChanged: (row, uid) => notifier.groups.ownChanged(row.session, uid),
            recordChanged: (at, key, exists) => notifier.recordChanged(at, key, exists)
          }
        : {}
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
