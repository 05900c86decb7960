import { Agent, type ClientRequestArgs } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { ConnectionOptions } from 'node:tls'
import { avoid } from './dial.ts'
import { dialServer } from './dial-server.ts'

/** The idle timeout. It is below the 5 s after which many servers close an idle connection. */
const idleMs = 4_000

/** Node withholds a request's `signal` from its agent, so a request repeats it under this name. */
export interface Abortable {
  readonly dialSignal?: AbortSignal | undefined
}

/** A pool of HTTP connections that `dial` opens. */
export class DialingAgent extends Agent {
  protocol: string
  defaultPort: number

  /** @param protocol `http:` or `https:`. All requests must trust the same CAs. */
  constructor(protocol: string, keepAlive = true) {
    super({ keepAlive, timeout: idleMs })
    this.protocol = protocol
    this.defaultPort = protocol === 'https:' ? 443 : 80
  }

  override createConnection(
    options: ClientRequestArgs &
      Abortable &
      Pick<ConnectionOptions, 'secureContext' | 'rejectUnauthorized'>,
    done?: (error: Error | null, socket: Duplex) => void
  ): undefined {
    const { host, port, secureContext, rejectUnauthorized, lookup, dialSignal } = options
    const trust = { secureContext, ...(rejectUnauthorized === false && { rejectUnauthorized }) }
    const tls = this.protocol === 'https:' ? trust : undefined
    dialServer({ host: host!, port: Number(port) }, tls, { lookup }, dialSignal).then(
      socket => done!(null, socket),
      error => done!(error, undefined as never)
    )
  }

  /** Sends later requests to the host's other addresses, if it has any. */
  leave(host: string, port: number): void {
    avoid({ host, port })
    const isThere = (it: Socket): boolean => it.remoteAddress === host && it.remotePort === port
    const idle = Object.values(this.freeSockets).flatMap(sockets => sockets ?? [])
    for (const socket of idle.filter(isThere)) socket.destroy().emit('agentRemove')
    const busy = Object.values(this.sockets).flatMap(sockets => sockets ?? [])
    for (const socket of busy.filter(isThere))
      socket.prependOnceListener('free', () => socket.destroy())
  }
}
