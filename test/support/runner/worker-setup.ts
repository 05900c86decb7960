import '../extra-certificates.ts'
import '../registered-features.ts'
import * as fc from 'fast-check'
import { expect } from 'vitest'
import { testSeed } from '../seed.ts'

fc.configureGlobal({ seed: testSeed() })

// Vitest takes a second to compare 100 KB. It still handles buffers that differ.
expect.addEqualityTesters([
  (a, b) => (a instanceof Buffer && b instanceof Buffer && a.equals(b) ? true : undefined)
])

// Vitest attributes console output to a test, so the reporter can omit it if that test passes.
process.removeAllListeners('warning').on('warning', warning => console.warn(String(warning)))
