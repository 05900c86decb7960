import { RingsetError } from '@ringset/base'
import { avoid, contextTrusting, endHandshake, turnEnd } from '@ringset/net'
import { type ClientTransports, WriteTurn } from '@ringset/net/portable'
import { WebSocket } from 'ws'
import { refusedDial } from '../connection/busy-server.ts'
import { type CreateWebSocket, openWebSocket } from '../connection/web-sockets.ts'
import { Outbound } from './outbound.ts'

/** Returns the page origin to present to a gateway, or undefined for a non-browser client. */
export type OriginFor = (gateway: URL) => string | undefined

const turn = new WriteTurn(turnEnd)

/** Connects clients in Node to `ws://` and `wss://`. */
export function webSockets(
  originFor: OriginFor = () => undefined,
  outbound = new Outbound()
): ClientTransports {
  const trust = { secureContext: contextTrusting(outbound.ca), agent: outbound.agent }
  const open: ClientTransports['open'] = async (address, signal) => {
    const connection = await outbound.connectTo(address, signal)
    // The proxy at this IP address may not reach the gateway, so avoid it until it succeeds.
    const restore = avoid({
      host: connection?.remoteAddress ?? '',
      port: connection?.remotePort ?? 0
    })
    const route = connection && { createConnection: () => connection }
    let cause: Error | undefined
    const create: CreateWebSocket = url => {
      const options = {
        ...trust,
        ...route,
        finishRequest: endHandshake,
        perMessageDeflate: false,
        origin: originFor(new URL(url))
      }
      const socket = new WebSocket(url, options)
      socket.on('unexpected-response', (_, { statusCode, headers }) => {
        cause = refusedDial(address, statusCode!, headers['retry-after'])
        socket.terminate()
      })
      return socket.once('open', restore).on('error', error => {
        cause ??= error
      })
    }
    return await openWebSocket(create, address, signal).catch((error: RingsetError) => {
      connection?.destroy()
      if (cause === undefined || cause instanceof RingsetError) throw cause ?? error
      throw new RingsetError(error.code, `${error.message}: ${cause.message}`, error.facts, cause)
    })
  }
  return { turn, open }
}
