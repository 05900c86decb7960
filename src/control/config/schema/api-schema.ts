import { z } from 'zod'
import { count, id, optionalPort, port } from './fields.ts'

export const apiRole = z
  .strictObject({
    role: z.literal('api'),
    id: id({ about: 'Name of the API server, unique in the cluster.', tradeOff: 'None.' }),
    httpPort: port({
      about: 'Port for HTTP with JSON.',
      tradeOff: 'None; the port must be free on the host.'
    }),
    grpcPort: optionalPort({
      about: 'Port for gRPC.',
      tradeOff: 'Without it, the API is available only as HTTP with JSON.'
    })
  })
  .meta({
    description: 'A server of the [API for back ends](../build/api.md). It has no durable state.'
  })

export const api = z.strictObject({
  callsPerSecond: count({
    range: { initial: 1_000, min: 1, max: 1_000_000 },
    about:
      'Rate limit: calls per second that an API key may make at each API server, unless it has its own limit. Each message in a batch counts as one call.',
    tradeOff: "A high limit lets one back end use up a set's capacity and starve its users."
  })
})
