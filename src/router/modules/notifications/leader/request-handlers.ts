import { readSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { sessionRowOf, userOf } from '#conversation/messages/leader/user-views.ts'
import { atAllUsers, atKey } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { NotificationTerm } from './notification-term.ts'
import { currentNotification, NotificationView } from './notification-view.ts'

export function notificationHandlers(term: NotificationTerm) {
  const { proposer, replies } = term
  return {
    UNREAD_CHECK: {
      admit: request =>
        atAllUsers(term, request, [...new Set(request.payload.items.map(({ uid }) => uid))]),
      steps: ({ payload }) => checkUnread(term, payload)
    },
    NOTIFICATION_READ: {
      take(request, from) {
        const { code, slot } = atKey(term, request, request.payload.uid)
        if (code !== undefined) proposer.refuse(from, request, code, slot)
        else {
          const notification = currentNotification(term, request.payload)
          replies.ok(from, request, 'NOTIFICATION_READ_OK', { notification })
        }
      }
    }
  } satisfies Partial<HandlerTable>
}

function* checkUnread(
  term: NotificationTerm,
  { delayMs, items }: PayloadOf<'UNREAD_CHECK'>
): Generator<void, PayloadOf<'UNREAD_CHECK_OK'>> {
  const { machine, rows } = term
  const found: PayloadOf<'UNREAD_CHECK_OK'>['items'] = []
  for (const { uid, session, msgid } of items) {
    // Erased and deactivated users are banned too.
    const isBanned = machine.access.bannedSinceMs(rows, userOf(term, uid).slot, uid) > 0
    const isWanted = !isBanned && readSession(session) !== undefined
    const isBehind = isWanted && sessionRowOf(term, session).latest < msgid
    const view = isWanted && !isBehind ? NotificationView.of(term, uid, session) : undefined
    found.push({ unread: view?.reminderCount(msgid, delayMs) ?? 0, isBehind })
    yield
  }
  return { items: found }
}
