import { atKey } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { currentNotification } from './notification-view.ts'

export function notificationHandlers(ports: SharedPorts) {
  const { parts, proposer, replies } = ports
  return {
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
