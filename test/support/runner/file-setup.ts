/* Vitest runs this module before each test file, and its imports once per worker. */

import './worker-setup.ts'
import { relative } from 'node:path'
import { expect } from 'vitest'
import { root } from '../../tidy/files.ts'

// These tests look for sentences in the output of commands, which must not be wrapped.
const withProcesses = /^test\/(cluster|integration|long|media)\/|\.integration\.test\.ts$/
const file = relative(root, expect.getState().testPath!)
process.env.COLUMNS = withProcesses.test(file) ? '1000' : '80'
