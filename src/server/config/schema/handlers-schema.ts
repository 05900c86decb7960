import { z } from 'zod'
import {
  count,
  file,
  id,
  label,
  line,
  listOf,
  milliseconds,
  settable,
  text,
  webAddress,
  yesOrNo
} from './fields.ts'

const handlerName = z
  .string()
  .max(64)
  .regex(/^[\w-]+(\.[\w-]+)*$/, { error: 'must be words of letters, digits, _ and -, with dots' })

const endpoint = z.strictObject({
  id: id({
    about: 'Name of an [HTTP endpoint](../build/handlers.md#http-endpoints) in `ringset status`.',
    tradeOff: 'None.'
  }),
  url: webAddress({
    about: 'Address that gets each request as a signed POST.',
    tradeOff:
      'As a setting, it needs a host of an endpoint in the file, a public HTTPS address, or `outbound.allowedNetworks`.'
  }),
  healthPath: line(200, {
    about:
      'Path at the host of `url`, such as `/healthz`, that answers GET with 2xx while the service is healthy.',
    tradeOff: 'Without it, the health check notices only a service that does not respond.'
  }),
  secretFile: file({
    about: 'File on each node with one `whsec_` secret per line. Each signs the requests to `url`.',
    tradeOff: 'A changed file is used within two seconds.'
  }),
  names: listOf(handlerName, 256, {
    about: 'The name of a handler that the endpoint serves.',
    tradeOff: 'Several endpoints with one name share its requests.'
  }),
  version: text('0', 32, {
    about: 'Version of the handlers, for canary releases with `ringset app canary`.',
    tradeOff: 'A new version gets no users until a rule selects them.'
  }),
  tenant: label(63, {
    about: 'The tenant whose users the endpoint serves.',
    tradeOff: 'Without it, the endpoint serves all users.'
  }),
  concurrency: count({
    range: { initial: 100, min: 1, max: 2_000 },
    about: 'Requests that each gateway has in progress at the endpoint.',
    tradeOff: 'Each needs a connection. Further requests go to another endpoint, or are refused.'
  }),
  affinity: yesOrNo(true, {
    about: 'Whether a user stays at one endpoint.',
    tradeOff: 'Without it, the load is more even, but one user reaches all endpoints.'
  })
})
export type HandlerEndpoint = z.output<typeof endpoint>

const service = z
  .strictObject({
    name: text('', 64, {
      about: 'The first word of the names of its handlers, such as `orders`. Required.',
      tradeOff: 'None.'
    }),
    tenant: label(63, {
      about: 'The tenant of its instances.',
      tradeOff: 'Without it, the instances for all users count.'
    }),
    instances: count({
      range: { initial: 1, min: 0, max: 256 },
      about:
        'The [desired number](../build/handlers.md#monitoring) of healthy instances at each gateway.',
      tradeOff: 'Fewer raise an alert. For a service that scales automatically, state its minimum.'
    })
  })
  .refine(({ name }) => /^[\w-]+$/.test(name), {
    path: ['name'],
    error: 'must be one word of letters, digits, _ and -'
  })

/** Requests of clients to the operator's handlers. */
export const handlers = z.strictObject({
  silenceMs: milliseconds({
    range: { initial: 5_000, min: 2_000, max: 120_000 },
    about: 'An instance of [handlers](../build/handlers.md) that is silent for this time is lost.',
    tradeOff:
      'Longer tolerates handlers that block their process, but the requests at a frozen instance wait this long.',
    isSettable: true
  }),
  retries: count({
    range: { initial: 1, min: 0, max: 5 },
    about: 'How often a request with a key may run again after the loss of its instance.',
    tradeOff: 'A request that crashes its handler ends one instance more than this number.',
    isSettable: true
  }),
  services: settable(z.array(service).max(64).default([])),
  endpoints: settable(z.array(endpoint).max(64).default([]))
})
