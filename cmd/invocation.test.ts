import { withProgram } from '@ringset/operations/terminal'
import { afterEach, expect, it, vi } from 'vitest'

afterEach(() => {
  vi.unstubAllEnvs()
})

it('remedies name a command that works in the terminal of the reader', () => {
  const remedy =
    'to start one: ringset up, ringset node start. A ringset process, /x/ringset up, `npx ringset status`'
  vi.stubEnv('npm_command', undefined)
  expect(withProgram(remedy)).toBe(remedy)
  vi.stubEnv('npm_command', 'exec')
  expect(withProgram(remedy)).toBe(
    'to start one: npx ringset up, npx ringset node start. A ringset process, /x/ringset up, `npx ringset status`'
  )
})
