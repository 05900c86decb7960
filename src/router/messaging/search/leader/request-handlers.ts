import { checkUid } from '@ringset/protocol/session.ts'
import { atSlot, atUser } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { checkOpenSearch, checkSearch, search, searchOpenGroups } from './search.ts'

export function searchHandlers(ports: SharedPorts) {
  const { parts, limits } = ports
  return {
    SEARCH: {
      admit(request) {
        checkSearch(request.payload)
        return atUser(ports, request)
      },
      steps: ({ payload }) => search(parts, payload, limits.pageBytes)
    },
    SEARCH_OPEN: {
      admit(request) {
        checkUid(request.payload.uid)
        checkOpenSearch(request.payload)
        return atSlot(ports, request, request.slot)
      },
      steps: ({ payload }) => searchOpenGroups(parts, payload, limits.pageBytes)
    }
  } satisfies Partial<HandlerTable>
}
