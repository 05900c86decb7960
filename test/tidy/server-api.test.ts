import { getOption } from '@bufbuild/protobuf'
import { nodeFeatures } from '@ringset/features/node'
import { deduplicated, ServerApi } from '@ringset/net/proto/api'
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

it('api.proto tells gRPC clients how each method is retried', () => {
  for (const method of ServerApi.methods) {
    const changing = getOption(method, deduplicated) ? 'routers' : 'stored'
    expect(methods.get(method).retry, method.name).toBe(hasEffects(method) ? changing : 'safe')
  }
})

it('docs/operate/security.md has the callers of each method: run `npm run docs`', () => {
  const page = readText('docs/operate/security.md')
  expect(page).toBe(withMethodPermissions(page))
})
