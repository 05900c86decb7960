import fc from 'fast-check'
import { isLongRun } from './sample.ts'

// The result of `npm test` must be reproducible for a given commit. A long run tries new inputs.
if (!isLongRun) fc.configureGlobal({ seed: 1 })
