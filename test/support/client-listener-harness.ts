import { type ClientScheme, type Clock, noMetrics, silentLog } from '@ringset/base'
import { Certificate, type LinkFaults } from '@ringset/net'
import {
  type AllowedPages,
  ClientListener,
  type PollingPeers,
  type Translate
} from '@ringset/net/server'
import type { Packet } from '@ringset/protocol/packets'
import { frameSchemes } from '../../src/base/host-port.ts'
import type { ClientLimits } from '../../src/net/clients/client-limits.ts'
import { certificateFiles } from './certificates.ts'
import { realClock } from './peer-network-harness.ts'

/** A `ClientListener` with a gateway that only records its calls. */
export interface ListenerUnderTest {
  readonly listener: ClientListener
  readonly opened: number[]
  readonly closed: number[]
  readonly received: { readonly connId: number; readonly packet: Packet }[]
  readonly counts: Map<string, number>
  readonly port: number
  readonly address: string
  readonly ports: Readonly<Record<ClientScheme, number>>
}

export interface ListenerTestOptions {
  readonly limits?: Partial<ClientLimits>
  readonly clusterTag?: number
  readonly faults?: LinkFaults
  readonly clock?: Clock
  readonly pages?: AllowedPages
  readonly peers?: PollingPeers
  readonly certificate?: Certificate
  /** Opens the ports for MQTT. */
  readonly translate?: Translate
  /** If false, `received` stays empty. */
  readonly records?: boolean
  /** Called after `authenticated`, which follows every CONNECT. The token is the uid. */
  onPacket?(listener: ClientListener, connId: number, packet: Packet): void
}

export async function startListener(options: ListenerTestOptions = {}): Promise<ListenerUnderTest> {
  const counts = new Map<string, number>()
  const opened: number[] = []
  const closed: number[] = []
  const received: { connId: number; packet: Packet }[] = []
  const listener = new ClientListener({
    clusterTag: () => options.clusterTag ?? 0,
    limits: options.limits,
    faults: options.faults,
    pages: options.pages,
    peers: options.peers,
    log: silentLog,
    metrics: {
      ...noMetrics,
      count: (name, amount = 1) => counts.set(name, (counts.get(name) ?? 0) + amount)
    },
    clock: options.clock ?? realClock
  })
  const events = {
    onClientOpen: (connId: number) => opened.push(connId),
    onClientPacket: (connId: number, packet: Packet) => {
      if (options.records !== false) received.push({ connId, packet })
      if (packet.kind === 'CONNECT') listener.authenticated(connId, packet.payload.token)
      options.onPacket?.(listener, connId, packet)
    },
    onClientClosed: (connId: number) => closed.push(connId)
  }
  const host = '127.0.0.1'
  const ports = { tcp: 0, tls: 0, ws: 0, wss: 0, mqtt: 0, mqtts: 0 }
  const { certificate = new Certificate(certificateFiles('first'), silentLog) } = options
  for (const scheme of frameSchemes) {
    const tls = scheme === 'tls' || scheme === 'wss' ? { certificate } : {}
    ports[scheme] = (await listener.listen({ scheme, host, port: 0, ...tls }, events)).port
  }
  for (const scheme of options.translate ? (['mqtt', 'mqtts'] as const) : []) {
    const at = { scheme, host, port: 0, translate: options.translate }
    ports[scheme] = (
      await listener.listen(scheme === 'mqtts' ? { ...at, certificate } : at, events)
    ).port
  }
  const port = ports.tcp
  const address = `tcp://${host}:${port}`
  return { listener, opened, closed, received, counts, port, address, ports }
}
