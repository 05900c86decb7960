import type { ModuleTerm } from '#conversation/conversation.ts'
import type { Term } from '#conversation/term.ts'
import type { ErasureState } from '../state/erasures.ts'

/** What the erasure's leader needs. */
export type ErasureTerm = Term &
  Pick<ModuleTerm, 'barrier' | 'lockOutNotices'> & { readonly machine: ErasureState }
