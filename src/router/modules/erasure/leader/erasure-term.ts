import type { Term } from '#conversation/term.ts'
import type { ErasureState } from '../state/erasures.ts'

/** What the erasure's leader needs. */
export type ErasureTerm = Term & { readonly machine: ErasureState }
