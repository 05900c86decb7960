import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { bindingVersion, checkBinding } from './level.ts'

it('accepts only the version of the binding that the package installs', () => {
  const manifest = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')
  expect(JSON.parse(manifest).dependencies['classic-level']).toBe(bindingVersion)
  expect(() => checkBinding()).not.toThrow()
  expect(() => checkBinding('3.0.1')).toThrow(expect.objectContaining({ code: 'WRONG_BINDING' }))
})
