import { RingsetError } from '@ringset/core/base/errors.ts'
import type { ClientTransports } from '@ringset/net/clients/client-connection.ts'
import { contextTrusting } from '@ringset/net/clients/gateway-sockets.ts'
import { WriteTurn } from '@ringset/net/packet-stream.ts'
import { turnEnd } from '@ringset/net/turn-end.ts'
import { WebSocket } from 'ws'
import { type CreateWebSocket, openWebSocket } from '../connection/web-sockets.ts'

/** The origin of the page that connects to a gateway; undefined: no browser. */
export type OriginFor = (gateway: URL) => string | undefined

const turn = new WriteTurn(turnEnd)

/**
 * Connects clients in Node to `ws://` and `wss://`.
 * @param ca PEM certificates of further authorities to trust.
 */
export function webSockets(originFor: OriginFor = () => undefined, ca?: string): ClientTransports {
  const trust = { secureContext: contextTrusting(ca) }
  const open: ClientTransports['open'] = address => {
    let cause: Error | undefined
    const create: CreateWebSocket = url => {
      const options = { ...trust, perMessageDeflate: false, origin: originFor(new URL(url)) }
      return new WebSocket(url, options).on('error', error => {
        cause ??= error
      })
    }
    return openWebSocket(create, address).catch((error: RingsetError) => {
      if (cause === undefined) throw error
      throw new RingsetError(error.code, `${error.message}: ${cause.message}`, error.facts, cause)
    })
  }
  return { turn, open }
}
