import type { ModuleTerm } from '#conversation/conversation.ts'
import type { ErasureView } from '#conversation/hooks.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Eraser } from './leader/eraser.ts'
import { ErasureRequests } from './leader/erasure-requests.ts'
import type { ErasureTerm } from './leader/erasure-term.ts'
import { erasureHandlers } from './leader/request-handlers.ts'
import { erasureCommands } from './state/erasure-commands.ts'
import type { ErasureState } from './state/erasures.ts'
import { Erasures } from './state/erasures.ts'

type Ports = ModuleTerm & ErasureTerm

/** The erasure of a user's data in all sets: see docs/operate/user-data.md. */
export const erasureModule = {
  tables: ({ catalog, ownership }: RouterState) => {
    const erasures = new Erasures(catalog, ownership)
    return { erasures, erasureView: erasures satisfies ErasureView }
  },
  commands: erasureCommands,

  leader(term: Ports) {
    const eraser = new Eraser(term)
    const erasureRequests = new ErasureRequests({ ...term, eraser })
    return {
      tasks: [eraser],
      handlers: erasureHandlers({ ...term, erasureRequests })
    } satisfies Leader
  }
} satisfies RouterModule<ErasureState, Ports>
