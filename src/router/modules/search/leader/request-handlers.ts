import { checkUid } from '@ringset/protocol'
import type { Term } from '#conversation/term.ts'
import type { CopyBarrier } from '#kernel/leader/channels/copy-barrier.ts'
import { atSlot, atUser } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { SearchIndex } from './index/search-index.ts'
import { checkOpenSearch, checkSearch, search, searchOpenGroups } from './search.ts'

export function searchHandlers(
  term: Term & { readonly searchIndex: SearchIndex; readonly barrier: CopyBarrier }
) {
  const { limits, barrier, searchIndex: index } = term
  const searchPorts = () => ({ ...term, index, barrier, limitBytes: limits.pageBytes })
  return {
    SEARCH: {
      admit(request) {
        checkSearch(request.payload)
        return atUser(term, request)
      },
      steps: ({ payload }) => search(searchPorts(), payload)
    },
    SEARCH_OPEN: {
      admit(request) {
        checkUid(request.payload.uid)
        checkOpenSearch(request.payload)
        return atSlot(term, request, request.slot)
      },
      steps: ({ payload }) => searchOpenGroups(searchPorts(), payload)
    }
  } satisfies Partial<HandlerTable>
}
