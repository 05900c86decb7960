import { isIP, type Socket } from 'node:net'
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node'
import {
  NatsConnectionImpl,
  setTransportFactory
} from '@nats-io/transport-node/lib/nats-base-client.js'
import { NodeTransport } from '@nats-io/transport-node/lib/node_transport.js'
import { dialServer } from '@ringset/net'

/**
 * The library tries the addresses of a name in turn, each for the whole timeout. It stays at
 * version 3.4, because later ones do not export their transport.
 */
class DialingTransport extends NodeTransport {
  override dial({ hostname, port }: { hostname: string; port: number }): Promise<Socket> {
    const host = hostname.replace(/^\[|\]$/g, '')
    // The socket knows only its IP address, so TLS needs the name from here.
    if (!isIP(host)) this.tlsName = host
    return dialServer({ host, port }, undefined)
  }
}

export function connectToNats(options: ConnectionOptions): Promise<NatsConnection> {
  setTransportFactory({ factory: () => new DialingTransport() })
  return NatsConnectionImpl.connect(options)
}
