import { join } from 'node:path'
import { type Instruments, RingsetError } from '@ringset/base'
import { loadRelayFile, type RelayFile, relayFiles } from '@ringset/control/config'
import { shareDescriptors } from '@ringset/control/machine'
import {
  Certificate,
  type Credential,
  parseCredential,
  Reloaded,
  refuseExpired
} from '@ringset/net'
import { encodeDirectory, RelayPort } from '@ringset/net/server'
import { ClientPorts } from './client-ports.ts'
import { joinTunnel } from './tunnel.ts'
import { Upstreams } from './upstreams.ts'

export interface RelayStatus {
  /** The number of clients of this relay and of the relays that connect through it. */
  readonly connections: number
  readonly links: number
  /** The number of gateways that the relay can currently reach. */
  readonly gateways: number
}

/**
 * A process near distant users that carries their connections to the gateways:
 * docs/operate/relays.md.
 */
export class Relay {
  readonly config: RelayFile
  readonly #credential: Reloaded<Credential>
  readonly #certificate: Certificate | undefined
  readonly #upstreams: Upstreams
  readonly #clients: ClientPorts
  readonly #linkPort: RelayPort | undefined

  /**
   * Rejects with CONFIG_INVALID, BAD_CREDENTIAL and a `listenFailure`.
   * @param folder the folder that `ringset deploy relay init` created.
   */
  static async start(folder: string, env: Instruments): Promise<Relay> {
    const relay = new Relay(folder, env)
    const { listenHost: host, tcpPort, wsPort, linkPort } = relay.config
    try {
      if (tcpPort !== undefined) await relay.#clients.listen({ host, port: tcpPort }, false)
      if (wsPort !== undefined) await relay.#clients.listen({ host, port: wsPort }, true)
      if (linkPort !== undefined) await relay.#linkPort!.listen({ host, port: linkPort })
    } catch (error) {
      await relay.close()
      throw error
    }
    return relay
  }

  private constructor(folder: string, env: Instruments) {
    this.config = loadRelayFile(join(folder, relayFiles.config))
    const { id, plaintext, tcpPort, wsPort, linkPort, via, upstreams, limits } = this.config
    const credential = credentialOf(join(folder, relayFiles.credential), id, env)
    this.#credential = credential
    if (!plaintext && (tcpPort ?? wsPort) !== undefined) {
      const certificate = join(folder, relayFiles.certificate)
      const files = { certificate, key: join(folder, relayFiles.key) }
      this.#certificate = new Certificate(files, env.log, env.metrics)
    }
    const behind = () => this.#linkPort?.linkedRelays ?? []
    const areRelays = via.length > 0
    this.#upstreams = new Upstreams({ ...env, upstreams, areRelays, credential, behind })
    const connections = Math.min(limits.connections, shareDescriptors(upstreams.length).clients)
    this.#clients = new ClientPorts({
      ...env,
      id,
      upstreams: this.#upstreams,
      certificate: this.#certificate,
      limits: { ...limits, connections, exemptNetworks: ['127.0.0.1', '::1'] }
    })
    this.#linkPort = linkPort === undefined ? undefined : this.#newLinkPort(env)
  }

  status(): RelayStatus {
    const links = this.#upstreams.links()
    const connections = links.reduce((sum, link) => sum + link.connections, 0)
    const gateways = this.#upstreams.reachable().gateways.length
    return { connections, links: links.length, gateways }
  }

  async close(): Promise<void> {
    this.#credential.close()
    this.#certificate?.close()
    const closed = [this.#clients.close(), this.#linkPort?.close()]
    this.#upstreams.close()
    await Promise.all(closed)
  }

  #newLinkPort({ clock, log }: Instruments): RelayPort {
    return new RelayPort({
      clock,
      log,
      credential: this.#credential,
      isListed: relay => this.#upstreams.isListed(relay),
      directory: () => encodeDirectory(this.#upstreams.reachable()),
      onClient: (client, transport) => {
        const route = this.#upstreams.routeTo(client.gatewayAddress, client.gateway)
        if (route !== undefined) joinTunnel(transport, route.link.open(client))
        return route !== undefined
      }
    })
  }
}

function credentialOf(path: string, id: string, env: Instruments): Reloaded<Credential> {
  const parse = ([text = '']: readonly string[]): Credential => {
    const credential = parseCredential(text, path)
    const { role, name, expiresAtMs } = credential
    if (role !== 'relay' || name !== id) {
      throw new RingsetError('BAD_CREDENTIAL', `${path} is for ${role} ${name}, not relay ${id}`)
    }
    refuseExpired(credential, env.clock.wallMs())
    env.metrics.gauge('certificate_expiry_timestamp_seconds', expiresAtMs / 1_000)
    return credential
  }
  return new Reloaded({ ...env, name: 'credential', paths: [path], parse })
}
