/* The program, with the leak that RINGSET_LEAK names. */

import { leakMutants } from './mutants.ts'

leakMutants[process.env.RINGSET_LEAK!]!.plant()
await import('../../../cmd/ringset.ts')
