import { atUser } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import type { ErasureRequests } from './erasure-requests.ts'
import { userDataOf } from './user-data.ts'

interface Ports extends SharedPorts {
  readonly erasureRequests: ErasureRequests
}

export function erasureHandlers(ports: Ports) {
  const { parts, erasureRequests } = ports
  return {
    USER_DATA: {
      admit: request => atUser(ports, request),
      read: ({ payload }) => userDataOf(parts, payload)
    },
    ERASE: { take: (request, from) => erasureRequests.onErase(from, request) },
    USER_ROOMS: { take: (request, from) => erasureRequests.onUserRooms(from, request) }
  } satisfies Partial<HandlerTable>
}
