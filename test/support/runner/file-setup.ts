/* Vitest runs this module before each test file, and its imports once per worker. */

import './worker-setup.ts'
import { expect } from 'vitest'

// Cluster tests look for sentences in the output of commands, which must not be wrapped.
process.env.COLUMNS = /\/test\/cluster\/[^/]+$/.test(expect.getState().testPath!) ? '1000' : '80'
