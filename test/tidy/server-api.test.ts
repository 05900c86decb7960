import { readFileSync } from 'node:fs'
import type { MethodName } from '@ringset/net/rpc/api-calls.ts'
import { ServerApi } from '@ringset/net/rpc/gen/ringset/api/v1/api_pb.ts'
import { hasEffects } from '@ringset/server/services/api/dispatcher.ts'
import { expect, it } from 'vitest'
import { methods } from '../../src/server/services/api/methods/methods.ts'
import { openApiProblems } from '../support/openapi-lint.ts'

it('each method of the server API with effects has a title for the audit log', () => {
  const names = ServerApi.methods.filter(hasEffects).map(({ localName }) => localName as MethodName)
  expect(names.filter(name => methods[name].audit === undefined)).toEqual([])
})

// principals.slow.test.ts checks that of the entry point, which depends on the configuration.
it('the OpenAPI description of the server API passes the linter', async () => {
  expect(await openApiProblems(readFileSync('docs/openapi.json', 'utf8'))).toEqual([])
}, 60_000)
