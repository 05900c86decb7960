import { nodeFeatures } from '@ringset/features/node'
import { ServerApi } from '@ringset/net/proto/api'
import { hasEffects, loadMethods } from '@ringset/services/api'
import { expect, it } from 'vitest'
import { readText } from './files.ts'
import { withMethodPermissions } from './permission-page.ts'

const methods = await loadMethods(nodeFeatures)

it('each method of the server API is implemented', () => {
  expect(ServerApi.methods.filter(method => !methods.find(method)).map(({ name }) => name)).toEqual(
    []
  )
})

it('each method of the server API with effects has a title for the audit log', () => {
  const untitled = ServerApi.methods.filter(
    method => hasEffects(method) && !methods.get(method).audit
  )
  expect(untitled.map(({ name }) => name)).toEqual([])
})

it('a method that only reads needs no key', () => {
  const reads = ServerApi.methods.filter(method => !hasEffects(method))
  expect(
    reads.filter(method => methods.get(method).retry !== 'safe').map(({ name }) => name)
  ).toEqual([])
})

it('docs/operate/security.md has the callers of each method: run `npm run docs`', () => {
  const page = readText('docs/operate/security.md')
  expect(page).toBe(withMethodPermissions(page))
})
