import { atUser } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { ErasureRequests } from './erasure-requests.ts'
import type { ErasureTerm } from './erasure-term.ts'
import { userDataOf } from './user-data.ts'

interface Ports extends ErasureTerm {
  readonly erasureRequests: ErasureRequests
}

export function erasureHandlers(term: Ports) {
  const { erasureRequests } = term
  return {
    USER_DATA: {
      admit: request => atUser(term, request),
      read: ({ payload }) => userDataOf(term, payload)
    },
    ERASE: { take: (request, from) => erasureRequests.onErase(from, request) },
    USER_ROOMS: { take: (request, from) => erasureRequests.onUserRooms(from, request) }
  } satisfies Partial<HandlerTable>
}
