import type { ModuleTerm } from '#conversation/conversation.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import type { SearchHost } from './leader/index/search-files.ts'
import { SearchIndex } from './leader/index/search-index.ts'
import { searchHandlers } from './leader/request-handlers.ts'

type Ports = ModuleTerm & SearchHost

/** Searches messages. Its index is a cache on the leader, so it has no rows or commands. */
export const searchModule = {
  leader(term: Ports) {
    const searchIndex = new SearchIndex(term)
    return {
      shares: { searchIndex },
      parts: [searchIndex],
      tasks: [
        { run: () => searchIndex.purgeRegularly(), workKind: 'search' },
        { run: () => searchIndex.keepUpRegularly(), workKind: 'search' }
      ],
      handlers: searchHandlers({ ...term, searchIndex }),
      on: {
        indexed: (_, uid) => searchIndex.listed(uid),
        published: (row, message) => searchIndex.published(row.session, message),
        rowDeleted: key => searchIndex.rowDeleted(key),
        copyDropped: row => searchIndex.copyDropped(row.session)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
