import { z } from 'zod'
import { api } from './api-schema.ts'
import { backup } from './backup-schema.ts'
import { webConsole } from './console-schema.ts'
import { directory } from './directory-schema.ts'
import { entry } from './entry-schema.ts'
import { eventsSection, type SinkType } from './events-schema.ts'
import { settable } from './fields.ts'
import { files } from './files-schema.ts'
import { handlers } from './handlers-schema.ts'
import { hook } from './hook-schema.ts'
import { mail, outbound } from './outbound-schema.ts'
import { permissions } from './permissions-schema.ts'
import { retention } from './retention-schema.ts'
import { cluster, node, set, tls } from './topology-schema.ts'
import {
  arbiter,
  autoscale,
  devices,
  limits,
  log,
  presence,
  raft,
  storage,
  watermarks
} from './tuning-schema.ts'

/**
 * The maximum cluster size. Every node links to the arbiter leader, which accepts this many links.
 * @limit Cluster: nodes → the configuration is rejected
 */
const nodesMax = 4_096

/** The core sections: types, defaults, bounds and documentation. */
export const coreSchema = (sinkTypes: readonly SinkType[]) =>
  z.strictObject({
    cluster,
    sets: z.array(set).min(1).max(1000),
    nodes: z.array(node).min(1).max(nodesMax),
    raft: raft.prefault({}),
    tls: tls.prefault({}),
    entry: entry.prefault({}),
    console: webConsole.prefault({}),
    api: settable(api).prefault({}),
    directory: settable(directory).prefault({}),
    permissions: settable(permissions).prefault({}),
    hook: hook.prefault({}),
    handlers: handlers.prefault({}),
    events: eventsSection(sinkTypes).prefault({}),
    outbound: outbound.prefault({}),
    files: files.prefault({}),
    mail: mail.prefault({}),
    backup: backup.prefault({}),
    limits: limits.prefault({}),
    devices: settable(devices).prefault({}),
    presence: presence.prefault({}),
    arbiter: arbiter.prefault({}),
    storage: storage.prefault({}),
    retention: settable(retention).prefault({}),
    watermarks: settable(watermarks).prefault({}),
    autoscale: settable(autoscale).prefault({}),
    log: settable(log).prefault({})
  })

type CoreSchema = ReturnType<typeof coreSchema>

/** A feature adds the schema of each of its sections here, by module augmentation. */
// biome-ignore lint/suspicious/noEmptyInterface: features add the members
export interface FeatureSections {}

/** A configuration with every default filled in. */
export type ClusterConfig = z.output<CoreSchema> & {
  [Name in keyof FeatureSections]: z.output<FeatureSections[Name]>
}
/** The input form: fields with defaults may be missing. */
export type ClusterConfigInput = z.input<CoreSchema> & {
  [Name in keyof FeatureSections]?: z.input<FeatureSections[Name]>
}
export type NodeInput = ClusterConfigInput['nodes'][number]
export type RoleInput = NodeInput['roles'][number]
export type NodeConfig = ClusterConfig['nodes'][number]
export type RoleConfig = NodeConfig['roles'][number]
/** The set that a role belongs to. Arbiters and entry points serve all sets. */
export function setOfRole(role: RoleConfig): string | undefined {
  return 'set' in role ? role.set : undefined
}
/** The settings of one kind of role. */
export type RoleConfigOf<K extends RoleConfig['role']> = Extract<RoleConfig, { role: K }>

/** A configuration without the roles of some sets. */
export function withoutRolesOf(config: ClusterConfig, setIds: readonly string[]): ClusterConfig {
  const nodes = config.nodes.map(node => {
    const roles = node.roles.filter(role => !setIds.includes(setOfRole(role) ?? ''))
    return { ...node, roles }
  })
  return { ...config, nodes, sets: config.sets.filter(({ id }) => !setIds.includes(id)) }
}
