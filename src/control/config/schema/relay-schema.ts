import { z } from 'zod'
import { clientAddress, id, listOf, optionalPort, text, yesOrNo } from './fields.ts'

/** A list of relay ids. */
export const relayIds = (about: string, tradeOff: string) =>
  listOf(z.string().max(63), 4, { about, tradeOff })

export const relay = z.strictObject({
  id: id({
    about: 'Name of a [relay](../operate/relays.md), and of its certificate.',
    tradeOff: 'Gateways close the links of a relay that is removed from the list.'
  }),
  host: text('127.0.0.1', 240, {
    about: 'Host name or address by which clients and other relays reach the relay.',
    tradeOff: "The relay's public certificate must be valid for this host."
  }),
  listenHost: text('0.0.0.0', 64, {
    about: 'Address that the relay listens on; use `::` for IPv4 and IPv6.',
    tradeOff: 'With 0.0.0.0, the ports are open on all IPv4 interfaces.'
  }),
  tcpPort: optionalPort({
    about: 'Port for TCP connections from non-browser clients.',
    tradeOff:
      'Without it, non-browser clients use `wsPort`, which takes one more round trip to the relay.'
  }),
  wsPort: optionalPort({
    about: 'Port for client connections over WebSocket.',
    tradeOff: 'Browsers need it.'
  }),
  tcpAddress: clientAddress(/^(tcp|tls):\/\/[^/\s]{1,230}:\d{1,5}$/, {
    about: 'Address of `tcpPort` advertised to clients. Default: derived from `host`.',
    tradeOff: 'Needed if the port is forwarded.'
  }),
  wsAddress: clientAddress(/^wss?:\/\/[^\s;,]{1,240}$/, {
    about: 'Address of `wsPort` advertised to clients. Default: derived from `host`.',
    tradeOff: 'Needed if the port is forwarded.'
  }),
  plaintext: yesOrNo(false, {
    about: 'Disables TLS on the client ports. The links to the gateways are always encrypted.',
    tradeOff:
      'Anyone between client and relay can read messages and tokens. Use it only for testing.'
  }),
  linkPort: optionalPort({
    about: 'Port for links from other relays that list this one in `via`.',
    tradeOff: 'This relay can read and change the client traffic of those relays.'
  }),
  via: relayIds(
    'Id of a relay through which this relay reaches the gateways. The first working relay is used.',
    'Without it, the relay connects directly to all gateways.'
  ),
  monitorPort: optionalPort({
    about: "Port for the relay's `/metrics`, `/healthz` and `/readyz` endpoints.",
    tradeOff: "Without it, only `ringset status` and the log show the relay's state."
  }),
  monitorHost: text('127.0.0.1', 240, {
    about: 'Address that `monitorPort` listens on.',
    tradeOff: 'The port has neither authentication nor encryption.'
  })
})

export type RelayConfig = z.output<typeof relay>
