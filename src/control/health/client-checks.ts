import { counted, visibleJson } from '@ringset/base'
import type { NodeStatus } from '../interface/control-source.ts'
import { type Check, perNode, topic } from './check.ts'

/** Fewer long-polling clients than this may simply be on networks that block WebSocket. */
const pollingClientsMin = 5

const ports = topic('client-ports', {
  ProxyNotTrusted: {
    severity: 'notice',
    remedy:
      'if `proxy_not_trusted` in the log names your proxy, add it to entry.trustedProxies; until then, its users count as one address',
    ...perNode(
      ({ metrics: { entry_untrusted_proxies_total: count } }) =>
        count && 'gets requests through a proxy that it does not trust'
    )
  },
  ProxyHeaderMissing: {
    severity: 'notice',
    remedy:
      '`proxy_header_refused` in the log names the sender: make it send the header, or remove it from cluster.proxyProtocolFrom',
    ...perNode(
      ({ metrics: { client_proxy_headers_refused_total: count } }) =>
        count && `has refused ${counted(count, 'connection')} without a valid PROXY header`
    )
  },
  OriginRefused: {
    severity: 'notice',
    remedy:
      'if `origin_refused` in the log names your own pages, add their origins to cluster.origins',
    ...perNode(
      ({ metrics: { client_origins_refused_total: count } }) =>
        count && `has refused web pages ${counted(count, 'time')}`
    )
  },
  MostClientsPoll: {
    severity: 'notice',
    remedy: 'if you operate the proxy in front of the gateways, make it forward the Upgrade header',
    ...perNode(({ metrics }) => {
      const { client_polling_connections: polling = 0, client_connections: all = 0 } = metrics
      const text = `serves ${polling} of its ${all} clients by long polling, which costs more than WebSocket`
      return polling >= pollingClientsMin && polling > all / 2 && text
    })
  }
})

/** Describes how often a node has recently applied a limit, and to whom. */
export function limitText(nodeId: string, use: NodeStatus['limits'][number]): string {
  const { limit, counts, setting, delayed, refused, callers } = use
  const names = callers.map(caller => visibleJson(caller)).join(', ')
  if (limit === 'tenantStorage') {
    return `node ${nodeId}: the storage quota of tenant ${names} has caused ${counted(refused, 'refusal')} recently`
  }
  const actions = `${counted(refused, 'refusal')} and ${counted(delayed, 'delay')}`
  const source = setting === '' ? 'it is not configurable' : `its setting is \`${setting}\``
  return `node ${nodeId}: the limit \`${limit}\` on ${counts} has caused ${actions} recently${names && `, mostly of ${names}`}; ${source}`
}

const slowDown = 'find out why these callers send so much'

const limits = topic('rate-limits', {
  // Delays are normal, so only refusals are a finding.
  CallersRefused: {
    severity: 'notice',
    remedy: slowDown,
    ...perNode(({ nodeId, limits }) =>
      limits.flatMap(use => {
        const raise = use.setting && `raise \`${use.setting}\``
        const remedy =
          use.limit === 'tenantStorage'
            ? `${raise}, or delete data with \`retention.tenants\``
            : slowDown + (raise && `; if their use is legitimate, ${raise}`)
        const subject = `${use.limit} on ${nodeId}`
        return use.refused > 0 ? { subject, text: limitText(nodeId, use), remedy } : []
      })
    )
  }
})

/** Reports clients that the nodes refuse, or that reach them through a misconfigured proxy. */
export const clientChecks: Check[] = [ports, limits].flat()
