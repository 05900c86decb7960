/* Measures the example of each method of the server API, over HTTP and over gRPC. */

import { type CallMethod, declaredMethods, prepareExample } from '../../support/method-examples.ts'
import { type Operation, repeated } from './operation.ts'
import { general as group, sentence, team, member as uid } from './shapes.ts'

export const apiOperations: Operation[] = declaredMethods
  .filter(({ example }) => example.needs === undefined)
  .flatMap(method =>
    (['HTTP', 'gRPC'] as const).map(via =>
      repeated(method.name, via, async (world, name) => {
        const old = 100 + world.random.below((await world.once(team)).inGeneral - 100)
        const text = sentence(world)
        const stage = { uid, peer: 'u1', group, old, name, bot: `${name}:bot`, text }
        const call: CallMethod = (method, request) => world.api[via][method.name](request as never)
        const request = await prepareExample(method, stage, call)
        return () => call(method, request)
      })
    )
  )
