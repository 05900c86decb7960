import { z } from 'zod'
import {
  count,
  file,
  id,
  label,
  line,
  listOf,
  milliseconds,
  settableList,
  text,
  webAddress,
  yesOrNo
} from './fields.ts'

const handlerName = z
  .string()
  .max(64)
  .regex(/^[\w-]+(\.[\w-]+)*$/, {
    error: 'must be dot-separated words made of letters, digits, _ and -'
  })

const endpoint = z.strictObject({
  id: id({
    about: 'Name of an [HTTP endpoint](../build/handlers.md#http-endpoints) in `ringset status`.',
    tradeOff: 'None.'
  }),
  url: webAddress({
    about: 'URL that receives each request as a signed POST.',
    tradeOff:
      'When set at runtime, it must use the host of an endpoint in the configuration file, a public HTTPS address, or an address in `outbound.allowedNetworks`.'
  }),
  healthPath: line(200, {
    about:
      'Path at the host of `url`, such as `/healthz`, that answers GET with 2xx while the service is healthy.',
    tradeOff: 'Without it, the health check detects only an unresponsive service.'
  }),
  secretFile: file({
    about:
      'File on each node with one `whsec_` secret per line. Requests to `url` are signed with ' +
      'each secret.',
    tradeOff: 'A changed file is reloaded within two seconds.'
  }),
  names: listOf(handlerName, 256, {
    about: 'The name of a handler that the endpoint serves.',
    tradeOff: 'Requests are distributed across all endpoints that serve the same name.'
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
    about: 'Maximum number of concurrent requests from each gateway to the endpoint.',
    tradeOff:
      'Each request needs a connection. Further requests go to another endpoint, or are refused.'
  }),
  affinity: yesOrNo(true, {
    about: "Whether a user's requests stick to one endpoint.",
    tradeOff:
      "When disabled, load is spread more evenly, but a user's requests can reach any endpoint."
  })
})
export type HandlerEndpoint = z.output<typeof endpoint>

const service = z
  .strictObject({
    name: text('', 64, {
      about: "The first word of the service's handler names, such as `orders`. Required.",
      tradeOff: 'None.'
    }),
    tenant: label(63, {
      about: "The tenant that the service's instances serve.",
      tradeOff: 'If unset, the instances that serve all users are counted.'
    }),
    instances: count({
      range: { initial: 1, min: 0, max: 256 },
      about:
        'The [desired number](../build/handlers.md#monitoring) of healthy instances at each gateway.',
      tradeOff: 'An alert fires below this number. For an autoscaled service, use its minimum size.'
    })
  })
  .refine(({ name }) => /^[\w-]+$/.test(name), {
    path: ['name'],
    error: 'must be one word of letters, digits, _ and -'
  })

/** Settings for client requests to operator-supplied handlers. */
export const handlers = z.strictObject({
  silenceMs: milliseconds({
    range: { initial: 5_000, min: 2_000, max: 120_000 },
    plausible: ['2s', '2m'],
    about:
      'A [handler](../build/handlers.md) instance that is silent for this long is considered lost.',
    tradeOff:
      'A higher value tolerates handlers that block their process, but requests to a frozen instance wait this long.',
    isSettable: true
  }),
  retries: count({
    range: { initial: 1, min: 0, max: 5 },
    about:
      'How many times a request with an idempotency key is retried after its instance is lost.',
    tradeOff:
      'A request that crashes its handler takes down one instance on the first attempt, and ' +
      'one more on each retry.',
    isSettable: true
  }),
  services: settableList(service, 64, {
    about: 'How many healthy instances each service of handlers should have.',
    example: '[{name: orders, instances: 2}]'
  }),
  endpoints: settableList(endpoint, 64, {
    about: 'The HTTP services that answer requests to handlers.',
    example:
      '[{id: orders, url: https://api.example.com/chat, secretFile: /etc/ringset/orders.secret, names: [orders.list]}]'
  })
})
