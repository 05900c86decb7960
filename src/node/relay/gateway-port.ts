import { schemeOf, sdkAddresses } from '@ringset/base'
import {
  clientAddresses,
  listenHostOf,
  type RoleConfigOf,
  relayScheme,
  standbyGateways
} from '@ringset/control/config'
import { gatewayRank, gatewayRanks } from '@ringset/limits'
import { FailureLog } from '@ringset/net'
import {
  type ClientListener,
  type Directory,
  encodeDirectory,
  isAllowedAtGateway,
  originRefusal,
  RelayPort
} from '@ringset/net/server'
import type { TableView } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import { allowedPages } from '../services/entry-points.ts'

/** Opens the `relayPort` of a gateway. Rejects with a `listenFailure`. */
export async function openRelayPort(
  parts: NodeParts,
  gateway: RoleConfigOf<'transfer'>,
  listener: ClientListener
): Promise<RelayPort> {
  const { config, node, secrets, keeper, settings, clock, log, metrics } = parts
  const own = clientAddresses(config, node.host, gateway)
  const pages = settings.derive(() => allowedPages(config))
  const refusedPages = new FailureLog(log, 'origin_refused')
  const standbys = standbyGateways(config)
  const relays = () => config.cluster.relays.map(({ id }) => id)
  // The settings are part of the table, so the directory changes only with the epoch.
  const encode = () => encodeDirectory(directoryOf(keeper.view(), relays(), standbys))
  let directory = encode()
  const port = new RelayPort({
    clock,
    log,
    credential: secrets.credential,
    isListed: relay => config.cluster.relays.some(({ id }) => id === relay),
    directory: () => {
      if (directory.epoch !== keeper.view().epoch) directory = encode()
      return directory
    },
    onClient: ({ address, origin, gatewayAddress }, transport, linked) => {
      if (!own.includes(gatewayAddress)) return false
      if (!listener.acceptRelayed(transport, schemeOf(gatewayAddress), address, linked))
        return false
      metrics.count('client_relayed_connections_total')
      const host = gatewayAddress.split('/')[2]
      if (origin !== undefined && !isAllowedAtGateway(origin, host, pages)) {
        const error = originRefusal(origin)
        metrics.count('client_origins_refused_total')
        refusedPages.warn('', error.facts)
        transport.owner.failed(error)
      }
      return true
    }
  })
  await port.listen({ host: listenHostOf(node), port: gateway.relayPort! })
  return port
}

function directoryOf(view: TableView, relays: string[], standbys: readonly string[]): Directory {
  const gateways = (view.table?.sets ?? [])
    .flatMap(({ transfers }) => transfers)
    .flatMap(gateway => {
      const { id, nodeId, clientAddresses: all } = gateway
      const port = all.find(address => address.startsWith(relayScheme))
      if (port === undefined) return []
      const link = `${nodeId}@${port.slice(relayScheme.length)}`
      const rank = gatewayRank(view.table, gateway, { isStandby: standbys.includes(id) })
      const isSpare = rank !== gatewayRanks.regular
      return [{ id, link, addresses: sdkAddresses(all), isSpare }]
    })
  return { epoch: view.epoch, relays, gateways }
}
