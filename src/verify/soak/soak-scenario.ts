import {
  type ClusterConfig,
  type ClusterConfigInput,
  parseConfig,
  type RoleInput
} from '@ringset/control/config'
import { type Scenario, scenarioSchema } from '#chaos/scenario.ts'
import { cacheBytes } from './growth.ts'

export const nodeIds = ['m1', 'm2', 'm3']
/** The nodes that are measured. Faults never restart them, because that would hide a leak. */
export const measuredNodes = ['m1', 'm2']
/** Messages, events and ids for deduplication all expire after this time. */
const retentionMs = 60_000

/** A drill whose population does not grow. Each round injects the next of its faults. */
export const soakScenario: Scenario = scenarioSchema.parse({
  name: 'soak',
  workload: {
    users: 23,
    messagesPerSecond: 8,
    largeMessages: 0,
    newDevicesPerSecond: 0,
    newUsersPerSecond: 0,
    groupOperationsPerSecond: 2,
    editsPerSecond: 0.7,
    signInsPerSecond: 0,
    filesPerSecond: 0.3,
    backends: 0
  },
  faults: [
    { do: 'kill', target: 'node m3', seconds: 5 },
    { do: 'pause', target: 'node m2', seconds: 5 },
    { do: 'cut', target: 'node m2', seconds: 5 }
  ]
})

export const soakSettings: Partial<ClusterConfigInput> = {
  events: { keepMs: retentionMs },
  retention: { maxAgeMs: retentionMs, deduplicationMs: retentionMs, graceMs: 0 },
  limits: { idempotencyWindowMs: retentionMs },
  storage: { cacheBytes }
}

/**
 * Three nodes with all roles. Each measured node leads one of the two sets. The drill's cluster
 * replaces the ports with free ones.
 */
export function soakLayout(): ClusterConfig {
  let nextPort = 10_000
  const port = (): number => nextPort++
  const sets = measuredNodes.map((zone, i) => ({ id: `s${i + 1}`, zone }))
  const rolesOf = (id: string, replica: number): RoleInput[] => [
    { role: 'arbiter', replica },
    { role: 'entry', id: `${id}-e`, httpPort: port() },
    { role: 'api', id: `${id}-a`, httpPort: port() },
    ...sets.flatMap(({ id: set }): RoleInput[] => {
      const ports = { tcpPort: port(), wsPort: port(), mqttPort: port() }
      return [
        { role: 'router', set, replica },
        { role: 'logic', id: `${id}-${set}-l`, set },
        { role: 'transfer', id: `${id}-${set}-t`, set, ...ports }
      ]
    })
  ]
  const nodes = nodeIds.map((id, i) => {
    return { id, zone: id, peerPort: port(), controlPort: port(), roles: rolesOf(id, i + 1) }
  })
  return parseConfig({
    cluster: { name: 'soak', slotCount: 16 },
    sets,
    nodes,
    entry: { signIn: 'demo' }
  })
}
