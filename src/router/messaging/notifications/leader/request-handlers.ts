import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { readSession } from '@ringset/protocol/session.ts'
import type { RouterParts } from '#leader/admission.ts'
import { atAllUsers, atKey } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { sessionRowOf, userOf } from '../../conversations/leader/user-views.ts'
import { currentNotification, NotificationView } from './notification-view.ts'

export function notificationHandlers(ports: SharedPorts) {
  const { parts, proposer, replies } = ports
  return {
    UNREAD_CHECK: {
      admit: request =>
        atAllUsers(ports, request, [...new Set(request.payload.items.map(({ uid }) => uid))]),
      steps: ({ payload }) => checkUnread(parts, payload)
    },
    NOTIFICATION_READ: {
      take(request, from) {
        const { code, slot } = atKey(ports, request, request.payload.uid)
        if (code !== undefined) proposer.refuse(from, request, code, slot)
        else {
          const notification = currentNotification(parts, request.payload)
          replies.ok(from, request, 'NOTIFICATION_READ_OK', { notification })
        }
      }
    }
  } satisfies Partial<HandlerTable>
}

function* checkUnread(
  parts: RouterParts,
  { delayMs, items }: PayloadOf<'UNREAD_CHECK'>
): Generator<void, PayloadOf<'UNREAD_CHECK_OK'>> {
  const { machine, rows } = parts
  const found: PayloadOf<'UNREAD_CHECK_OK'>['items'] = []
  for (const { uid, session, msgid } of items) {
    // Erased and deactivated users are banned too.
    const isBanned = machine.access.bannedSinceMs(rows, userOf(parts, uid).slot, uid) > 0
    const isWanted = !isBanned && readSession(session) !== undefined
    const isBehind = isWanted && sessionRowOf(parts, session).latest < msgid
    const view = isWanted && !isBehind ? NotificationView.of(parts, uid, session) : undefined
    found.push({ unread: view?.reminderCount(msgid, delayMs) ?? 0, isBehind })
    yield
  }
  return { items: found }
}
