import { readFileSync } from 'node:fs'
import { nodeFeatures } from '@ringset/features/node-features.ts'
import { ServerApi } from '@ringset/net/rpc/gen/ringset/api/v1/api_pb.ts'
import { hasEffects } from '@ringset/server/services/api/dispatcher.ts'
import { loadMethods } from '@ringset/server/services/api/methods/methods.ts'
import { expect, it } from 'vitest'
import { openApiProblems } from '../support/openapi-lint.ts'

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

// principals.slow.test.ts checks the entry point's description, which depends on the configuration.
it('the OpenAPI description of the server API passes the linter', async () => {
  expect(await openApiProblems(readFileSync('docs/openapi.json', 'utf8'))).toEqual([])
}, 60_000)
