import { nodeFeatures } from '@ringset/features/node-features.ts'
import { ServerApi } from '@ringset/net/rpc/gen/ringset/api/v1/api_pb.ts'
import { hasEffects } from '@ringset/services/api/dispatcher.ts'
import { loadMethods } from '@ringset/services/api/methods/methods.ts'
import { expect, it } from 'vitest'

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
