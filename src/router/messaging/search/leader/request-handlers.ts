import { checkUid } from '@ringset/protocol/session.ts'
import type { CopyBarrier } from '#leader/channels/copy-barrier.ts'
import { atSlot, atUser } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import type { SearchIndex } from './index/search-index.ts'
import { checkOpenSearch, checkSearch, search, searchOpenGroups } from './search.ts'

export function searchHandlers(
  ports: SharedPorts & { readonly searchIndex: SearchIndex; readonly barrier: CopyBarrier }
) {
  const { parts, limits, barrier, searchIndex: index } = ports
  const searchPorts = () => ({ parts, index, barrier, limitBytes: limits.pageBytes })
  return {
    SEARCH: {
      admit(request) {
        checkSearch(request.payload)
        return atUser(ports, request)
      },
      steps: ({ payload }) => search(searchPorts(), payload)
    },
    SEARCH_OPEN: {
      admit(request) {
        checkUid(request.payload.uid)
        checkOpenSearch(request.payload)
        return atSlot(ports, request, request.slot)
      },
      steps: ({ payload }) => searchOpenGroups(searchPorts(), payload)
    }
  } satisfies Partial<HandlerTable>
}
