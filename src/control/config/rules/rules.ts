import { hostPort, schemeOf } from '@ringset/base'
import { type FieldPath, fieldName, type Violation } from '../checked-yaml.ts'
import { fromFeatureSettings } from '../feature-settings.ts'
import { clientAddresses, isEncrypted, isLocalOnly, portsOf } from '../node-ports.ts'
import type { ClusterConfig, RoleConfig } from '../schema/schema.ts'
import { entryRules } from './entry-rules.ts'
import { eventRules } from './event-rules.ts'
import { fileRules } from './file-rules.ts'
import { permissionRules } from './permission-rules.ts'
import { relayRules } from './relay-rules.ts'
import { type Report, type Rule, rolesOf } from './rule.ts'

/** Rules that involve several fields, by name. Each reports every violation. */
const rules: Readonly<Record<string, Rule>> = {
  'slot-count-power-of-two': ({ cluster }, report) => {
    if ((cluster.slotCount & (cluster.slotCount - 1)) !== 0) {
      report(['cluster', 'slotCount'], 'must be a power of two')
    }
  },
  'slots-for-every-set': ({ cluster, sets }, report) => {
    if (sets.length > cluster.slotCount) {
      report(['cluster', 'slotCount'], `is less than the ${sets.length} sets`)
    }
  },
  'tenant-id-unique': ({ cluster: { tenants } }, report) => {
    unique(
      tenants.map((tenant, i) => [tenant.id, ['cluster', 'tenants', i, 'id']]),
      report
    )
  },
  'tenant-prefixes-apart': ({ cluster: { tenants, tenantSeparator } }, report) => {
    for (const [i, { prefix }] of tenants.entries()) {
      if (tenantSeparator !== undefined && prefix.includes(tenantSeparator))
        report(['cluster', 'tenants', i, 'prefix'], 'must not contain `cluster.tenantSeparator`')
      const other = tenants.find((tenant, j) => j !== i && prefix.startsWith(tenant.prefix))
      if (other === undefined) continue
      report(
        ['cluster', 'tenants', i, 'prefix'],
        `overlaps the prefix "${other.prefix}" of tenant ${other.id}: a user would belong to ` +
          'two tenants'
      )
    }
  },
  'tenants-leave-slots': ({ cluster: { tenants, slotCount } }, report) => {
    const slots = tenants.reduce((sum, tenant) => sum + tenant.slots, 0)
    if (slots < slotCount) return
    report(
      ['cluster', 'tenants'],
      `have ${slots} slots, which leaves none of ${slotCount} for other users`
    )
  },
  'set-id-unique': ({ sets }, report) => {
    unique(
      sets.map((set, i) => [set.id, ['sets', i, 'id']]),
      report
    )
  },
  'node-id-unique': ({ nodes }, report) => {
    unique(
      nodes.map((node, i) => [node.id, ['nodes', i, 'id']]),
      report
    )
  },
  'role-id-unique': (config, report) => {
    for (const kind of ['transfer', 'logic', 'api', 'entry'] as const) {
      const places = rolesOf(config, kind).map(
        ({ role, path }) => [role.id, [...path, 'id']] as const
      )
      unique(places, report)
    }
  },
  'replica-unique': (config, report) => {
    const replicas = [...rolesOf(config, 'router'), ...rolesOf(config, 'arbiter')]
    const places = replicas.map(
      ({ role, path }) =>
        [`${groupOf(role)}, replica ${role.replica}`, [...path, 'replica']] as const
    )
    unique(places, report)
  },
  'one-replica-per-node': (config, report) => {
    const replicas = [...rolesOf(config, 'router'), ...rolesOf(config, 'arbiter')]
    const seen = new Set<string>()
    for (const { role, node, path } of replicas) {
      const place = `${groupOf(role)} on node ${config.nodes[node]!.id}`
      if (seen.has(place))
        report(path, `is a second replica of the ${place}; both would fail together`)
      seen.add(place)
    }
  },
  'port-unique': ({ nodes }, report) => {
    const places = nodes.flatMap((node, i) =>
      portsOf(node).map(
        ({ port, path }) => [hostPort(node.host, port), ['nodes', i, ...path]] as const
      )
    )
    unique(places, report)
  },
  'set-exists': (config, report) => {
    const known = config.sets.map(set => set.id)
    for (const kind of ['router', 'transfer', 'logic'] as const) {
      for (const { role, path } of rolesOf(config, kind)) {
        if (known.includes(role.set)) continue
        report([...path, 'set'], `refers to set ${role.set}, but the sets are ${known.join(', ')}`)
      }
    }
  },
  'set-complete': (config, report) => {
    config.sets.forEach((set, i) => {
      for (const kind of ['router', 'transfer', 'logic'] as const) {
        const found = rolesOf(config, kind).some(({ role }) => role.set === set.id)
        if (!found) report(['sets', i], `no node runs a ${kind} for set ${set.id}`)
      }
    })
  },
  'gateway-has-port': (config, report) => {
    for (const { role, path } of rolesOf(config, 'transfer')) {
      if ((role.tcpPort ?? role.wsPort) === undefined) report(path, 'needs `tcpPort` or `wsPort`')
    }
  },
  'tcp-in-every-set': (config, report) => {
    const open = rolesOf(config, 'transfer').filter(({ role }) => role.tcpPort !== undefined)
    if (open.length === 0) return
    config.sets.forEach((set, i) => {
      if (open.some(({ role }) => role.set === set.id)) return
      const text = `no gateway of set ${set.id} has a \`tcpPort\`, unlike those of other sets: clients could not be redirected to it`
      report(['sets', i], text)
    })
  },
  'web-socket-in-every-set': (config, report) => {
    const open = rolesOf(config, 'transfer').filter(({ role }) => role.wsPort !== undefined)
    if (open.length === 0) return
    config.sets.forEach((set, i) => {
      if (open.some(({ role }) => role.set === set.id)) return
      const text = `no gateway of set ${set.id} has a \`wsPort\`, unlike those of other sets: its users could not connect from browsers`
      report(['sets', i], text)
    })
  },
  'encrypted-in-every-set': (config, report) => {
    const gateways = rolesOf(config, 'transfer').map(({ node, role }) => {
      const schemes = clientAddresses(config, config.nodes[node]!.host, role).map(schemeOf)
      return { set: role.set, schemes }
    })
    for (const scheme of ['wss', 'tls'] as const) {
      const offering = new Set(
        gateways.flatMap(gateway => (gateway.schemes.includes(scheme) ? gateway.set : []))
      )
      if (offering.size === 0) continue
      const field = scheme === 'wss' ? 'wsAddress' : 'tcpAddress'
      config.sets.forEach(({ id }, i) => {
        if (offering.has(id)) return
        const text = `no gateway of set ${id} has a ${scheme} address, unlike those of other sets: its users could not connect; set \`${field}\``
        report(['sets', i], text)
      })
    }
  },
  'set-founded': (config, report) => {
    config.sets.forEach((set, i) => {
      const routers = rolesOf(config, 'router').filter(({ role }) => role.set === set.id)
      if (routers.length === 0 || routers.some(({ role }) => !role.join)) return
      report(
        ['sets', i],
        `all routers of set ${set.id} have \`join\`; remove it from those that were already added`
      )
    })
  },
  'arbiter-exists': (config, report) => {
    const arbiters = rolesOf(config, 'arbiter')
    if (arbiters.length === 0) report(['nodes'], 'no node has an arbiter')
    else if (arbiters.every(({ role }) => role.join)) {
      report(['nodes'], 'all arbiters have `join`; remove it from those that were already added')
    }
  },
  'certificate-with-key': ({ tls }, report) => {
    if ((tls.certificate === undefined) === (tls.key === undefined)) return
    report(['tls'], 'must have both `certificate` and `key`')
  },
  'one-certificate': ({ tls }, report) => {
    if (tls.certificate === undefined || !tls.useNodeCertificate) return
    report(['tls'], 'must not have both `certificate` and `useNodeCertificate`')
  },
  'clients-encrypted': ({ nodes, tls }, report) => {
    if (isEncrypted({ tls }) || tls.allowPlaintext) return
    nodes.forEach((node, i) => {
      const hasClients = node.roles.some(role => ['transfer', 'entry', 'api'].includes(role.role))
      if (!hasClients || isLocalOnly(node)) return
      const text = `accepts clients at ${node.listenHost ?? node.host} without encryption: set \`tls.certificate\` and \`tls.key\`, or behind a proxy \`tls.useNodeCertificate\` or \`tls.allowPlaintext\``
      report(['nodes', i], text)
    })
  },
  'hook-complete': ({ hook: { url, module, secretFile } }, report) => {
    if (url === undefined) return
    if (module !== undefined) report(['hook'], 'must not have both `url` and `module`')
    else if (secretFile === undefined) report(['hook'], 'must have `secretFile` with `url`')
  },
  'handler-endpoints-complete': ({ handlers: { endpoints } }, report) => {
    for (const [i, { url, secretFile, names }] of endpoints.entries()) {
      if (url !== undefined && secretFile !== undefined && names.length > 0) continue
      report(['handlers', 'endpoints', i], 'must have `url`, `secretFile` and `names`')
    }
    unique(
      endpoints.map(({ id }, i) => [id, ['handlers', 'endpoints', i, 'id']]),
      report
    )
  },
  'host-names-one-machine': ({ nodes }, report) => {
    nodes.forEach((node, i) => {
      if (!isUnspecified(node.host)) return
      const text = `${node.host} means all addresses of the machine; use the one that clients and other nodes connect to, and set \`listenHost\``
      report(['nodes', i, 'host'], text)
    })
  },

  // Timing rules. A follower must tolerate lost heartbeats.
  'heartbeat-below-half-election': ({ raft }, report) => {
    if (raft.heartbeatMs * 2 < raft.electionMinMs) return
    report(['raft', 'heartbeatMs'], 'must be less than half of raft.electionMinMs')
  },
  'heartbeat-range': ({ presence }, report) => {
    if (presence.heartbeatMinMs <= presence.heartbeatMaxMs) return
    report(['presence', 'heartbeatMinMs'], 'must not be more than presence.heartbeatMaxMs')
  },
  'lease-outlasts-failover': ({ presence, raft }, report) => {
    if (presence.transferLeaseMs >= raft.electionMinMs * 4) return
    report(
      ['presence', 'transferLeaseMs'],
      'must be at least four times raft.electionMinMs, or an election would disconnect all users'
    )
  },
  'down-after-three-announcements': ({ arbiter }, report) => {
    if (arbiter.downAfterMs >= arbiter.announceMs * 3) return
    report(['arbiter', 'downAfterMs'], 'must be at least three times arbiter.announceMs')
  },

  // Size rules. Accepted data must fit into the frames and buffers that carry it.
  'body-fits-frame': ({ limits }, report) => {
    if (limits.bodyBytes + headroomBytes <= limits.frameBytes) return
    report(['limits', 'bodyBytes'], `plus ${headroomBytes} bytes must fit into limits.frameBytes`)
  },
  'backlog-holds-a-frame': ({ limits }, report) => {
    if (limits.pushBacklogHardBytes >= limits.frameBytes) return
    report(['limits', 'pushBacklogHardBytes'], 'must be at least limits.frameBytes')
  },
  ...eventRules,
  ...permissionRules,
  ...fileRules,
  ...relayRules,
  ...entryRules
}

/** The space that a frame needs besides the body, for the header, ids and a routing table. */
const headroomBytes = 24 * 1024

const allRules = fromFeatureSettings(features =>
  [rules, ...features.map(feature => feature.rules ?? {})].flatMap(some => Object.entries(some))
)

/** The names of all cross-field rules. */
export const ruleNames = (): string[] => allRules().map(([name]) => name)

/** The cross-field rules that `config` breaks, in the order of the rules. */
export function violations(config: ClusterConfig): Violation[] {
  const found: Violation[] = []
  for (const [rule, check] of allRules()) {
    check(config, (path, text) => found.push({ path, rule, text }))
  }
  return found
}

function groupOf(role: Extract<RoleConfig, { replica: number }>): string {
  return role.role === 'router' ? `router group of set ${role.set}` : 'arbiter group'
}

function unique(places: readonly (readonly [string, FieldPath])[], report: Report): void {
  const first = new Map<string, FieldPath>()
  for (const [value, path] of places) {
    const before = first.get(value)
    if (before === undefined) first.set(value, path)
    else report(path, `${value} is already used at ${fieldName(before)}`)
  }
}

/** Whether the host is `0.0.0.0` or `::`, in any notation. */
function isUnspecified(host: string): boolean {
  return /^[0.:]+$/.test(host)
}
