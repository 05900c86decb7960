import { hostPort } from '@ringset/base'
import { type ClusterConfig, zonesIn } from '@ringset/control/config'
import type { RequestOf } from '@ringset/control/interface'
import { type LinkAction, type NodeAction, plainFault, type ScenarioFault } from '../scenario.ts'

type LinkFault = RequestOf<'setFaults'>['links'][number]
type DiskFault = NonNullable<RequestOf<'setFaults'>['disk']>
type PressureFault = NonNullable<RequestOf<'setFaults'>['pressure']>

/** Faults that one node injects into itself. */
export interface Disturbance {
  readonly links: readonly LinkFault[]
  readonly disk: DiskFault | undefined
  readonly clockOffsetMs: number
  readonly pressure?: PressureFault | undefined
  /** The isolated Raft group: a set id, or `arbiter`. */
  readonly isolated?: string
}

/** Node id → its faults. */
export type Disturbances = ReadonlyMap<string, Disturbance>

/** Represents users and backends as the other end of a link. */
export const clientPeer = 'clients'
/** The write delay of a stuck disk. It exceeds any fault, so writes wait until the fault ends. */
const stuckMs = 60_000

const untouchedLink: LinkFault = {
  peer: '',
  address: '',
  direction: 'both',
  cut: false,
  flapMs: 0,
  delayMs: 0,
  jitterMs: 0,
  lossShare: 0,
  bytesPerSecond: 0
}
const soundDisk: DiskFault = { delayMs: 0, jitterMs: 0, failure: '' }
const untouched: Disturbance = { links: [], disk: undefined, clockOffsetMs: 0 }

/** The effect of a link fault at the node that applies it. */
function disturbance(fault: ScenarioFault): Partial<LinkFault> {
  switch (fault.do as LinkAction) {
    case 'cut':
    case 'cutOneWay':
      return { cut: true }
    case 'flap':
      return { cut: true, flapMs: fault.flapMs }
    case 'delay':
      return { delayMs: fault.delayMs, jitterMs: fault.jitterMs }
    case 'loss':
      return { lossShare: fault.share }
    case 'bandwidth':
      return { bytesPerSecond: fault.bytesPerSecond }
  }
}

/**
 * The link faults that each node must apply for a fault between `from` and `to`. Both ends apply a
 * cut; the sender applies a delay or a limit.
 * @param to the nodes at the other end, or undefined for the clients.
 */
export function linkDisturbances(
  fault: ScenarioFault,
  config: ClusterConfig,
  from: readonly string[],
  to: readonly string[] | undefined
): Disturbances {
  const byNode = new Map<string, Disturbance>()
  const what = disturbance(fault)
  const oneWay = fault.do === 'cutOneWay'
  const addressOf = (node: string): string => {
    const { host, peerPort } = config.nodes.find(({ id }) => id === node)!
    return hostPort(host, peerPort)
  }
  const add = (node: string, peer: string, direction: string): void => {
    const address = peer === clientPeer ? '' : addressOf(peer)
    const { links } = byNode.get(node) ?? untouched
    const one = { ...untouchedLink, ...what, peer, address, direction }
    byNode.set(node, { ...untouched, links: [...links, one] })
  }
  for (const a of from) {
    if (to === undefined) add(a, clientPeer, oneWay ? 'out' : 'both')
    for (const b of to ?? []) {
      if (a === b) continue
      const twice = to!.includes(a) && from.includes(b)
      const both = what.cut === true && !oneWay
      add(a, b, both ? 'both' : 'out')
      if (!twice) add(b, a, both ? 'both' : oneWay ? 'in' : 'out')
    }
  }
  return byNode
}

/** Delays all links between different zones. */
export function distances(roundTripMs: number, config: ClusterConfig): Disturbances[] {
  const delay = { ...plainFault('delay'), delayMs: Math.round(roundTripMs / 2), jitterMs: 0 }
  const sites = zonesIn(config).map(site =>
    config.nodes.flatMap(({ id, zone }) => (zone === site ? id : []))
  )
  return sites.map((nodes, i) => linkDisturbances(delay, config, nodes, sites.slice(i + 1).flat()))
}

/** The faults that nodes must apply to their disk, clock or process. */
export function nodeDisturbances(
  action: Exclude<NodeAction, 'isolate'> | 'diskFull' | 'syncError',
  { delayMs, jitterMs, offsetMs, stalledShare, heldBytes }: ScenarioFault,
  nodes: readonly string[]
): Disturbances {
  const disk = (change: Partial<DiskFault>): Disturbance => {
    return { ...untouched, disk: { ...soundDisk, ...change } }
  }
  const what: Readonly<Record<typeof action, Disturbance>> = {
    slowDisk: disk({ delayMs, jitterMs }),
    stuckDisk: disk({ delayMs: stuckMs }),
    diskFull: disk({ failure: 'full' }),
    syncError: disk({ failure: 'sync' }),
    clockOffset: { ...untouched, clockOffsetMs: offsetMs },
    cpuPressure: { ...untouched, pressure: { stalledShare, heldBytes: 0 } },
    memoryPressure: { ...untouched, pressure: { stalledShare: 0, heldBytes } }
  }
  return new Map(nodes.map(node => [node, what[action]]))
}

/** Makes all nodes drop the packets to and from a group's replicas. */
export function isolation(group: string, { nodes }: ClusterConfig): Disturbances {
  return new Map(nodes.map(({ id }) => [id, { ...untouched, isolated: group }]))
}

/**
 * Combines all faults of a node into one request. Delays and offsets are summed; for resource
 * pressure, the highest value wins.
 */
export function faultRequestOf(
  all: readonly Disturbance[],
  leaseMs: number
): RequestOf<'setFaults'> {
  const disks = all.flatMap(({ disk }) => disk ?? [])
  const pressures = all.flatMap(({ pressure }) => pressure ?? [])
  const failures = ['full', 'sync'].filter(name => disks.some(({ failure }) => failure === name))
  const total = (of: 'delayMs' | 'jitterMs'): number =>
    Math.min(
      stuckMs,
      disks.reduce((sum, disk) => sum + disk[of], 0)
    )
  return {
    links: all.flatMap(({ links }) => links),
    isolatedGroups: all.flatMap(({ isolated }) => isolated ?? []),
    leaseMs,
    disk:
      disks.length === 0
        ? undefined
        : { delayMs: total('delayMs'), jitterMs: total('jitterMs'), failure: failures[0] ?? '' },
    clockOffsetMs: all.reduce((sum, { clockOffsetMs }) => sum + clockOffsetMs, 0),
    pressure:
      pressures.length === 0
        ? undefined
        : {
            stalledShare: Math.max(...pressures.map(pressure => pressure.stalledShare)),
            heldBytes: Math.max(...pressures.map(pressure => pressure.heldBytes))
          }
  }
}
