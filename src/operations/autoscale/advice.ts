import { counted } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { PlannedMove } from '../operators/move-sizes.ts'

export type ScaleSettings = Pick<ClusterConfig, 'autoscale' | 'watermarks'>

/** A metric summarized over time. */
export interface Level {
  /** The level sustained for most of `growAfterMs`. */
  readonly sustained: number
  /** The peak within `shrinkAfterMs`; infinite until that much history exists. */
  readonly peak: number
}

export interface SetLoad {
  readonly id: string
  /** Messages stored per second. */
  readonly messages: Level
  readonly connections: Level
  /** The slots that may move, with their share of the messages. */
  readonly slots: readonly (readonly [slot: number, share: number])[]
  /** Whether pins target the set. If so, it receives no more slots and is never removed. */
  readonly isReserved: boolean
  /** The set's gateways. `isAlone` is true if the gateway's node has no other role. */
  readonly gateways: readonly { id: string; node: string; isAlone: boolean }[]
  /** The connection watermark for a single gateway. */
  readonly connectionsEach: number
}

export interface ClusterLoad {
  /** Oldest first. */
  readonly sets: readonly SetLoad[]
  readonly machines: number
  /** For each resource, the highest utilization on any machine, from 0 to 1. */
  readonly resources: Readonly<Record<'cpu' | 'memory' | 'disk', Level>>
}

export type Step =
  | { readonly do: 'move'; readonly moves: readonly PlannedMove[] }
  | { readonly do: 'add-set' | 'add-machine' }
  | { readonly do: 'remove-set' | 'add-gateway'; readonly set: string }
  | {
      readonly do: 'remove-gateway'
      readonly set: string
      readonly id: string
      readonly node: string
    }

export interface Advice {
  /** The finding and the recommended step, as full sentences. */
  readonly text: string
  readonly step?: Step
  /** Set if a watermark is exceeded and none of the allowed steps would help. */
  readonly isStuck?: true
}

/**
 * The load allowed after a move and after a removal, as fractions of a watermark. The gap between
 * the two prevents flapping.
 */
const afterMove = 0.8
const afterRemoval = 0.6

/** Recommends the next scaling step. Nothing is removed while any watermark is exceeded. */
export function adviceFor(load: ClusterLoad, settings: ScaleSettings): Advice {
  const hottestFirst = load.sets.toSorted((a, b) => b.messages.sustained - a.messages.sustained)
  const needs = [
    ...hottestFirst.map(set => forMessages(set, load, settings)),
    ...load.sets.map(set => forConnections(set, settings)),
    forMachines(load, settings)
  ].filter(advice => advice !== undefined)
  const found = needs.find(({ step }) => step) ?? needs[0]
  const idle = { text: 'The load is below the watermarks.' }
  return found ?? spareGateway(load, settings) ?? spareSet(load, settings) ?? idle
}

/** @param part the kind of component that the step adds, for use in the message. */
function limited(finding: string, part: string, isAllowed: boolean, advice: Advice): Advice {
  if (isAllowed) return { ...advice, text: `${finding} ${advice.text}` }
  const text = `${finding} Another ${part} would help, but the autoscale limit has been reached.`
  return { text, isStuck: true }
}

function forMessages(hot: SetLoad, { sets }: ClusterLoad, settings: ScaleSettings) {
  const watermark = settings.watermarks.messagesPerSecond
  const rate = hot.messages.sustained
  if (rate <= watermark) return undefined
  const finding = `Set ${hot.id} stores ${Math.round(rate)} messages per second; its watermark is ${watermark}.`
  const goal = afterMove * watermark
  const targets = sets.filter(set => set !== hot && !set.isReserved)
  const { moves, left } = relief(hot, targets, goal)
  const to = [...new Set(moves.map(move => move.to))].join(', ')
  const text = `${finding} Move ${counted(moves.length, 'busy slot')} to ${to}.`
  const moving: Advice = { text, step: { do: 'move', moves } }
  const empty = { id: '', messages: { sustained: 0, peak: 0 } }
  const isWorthIt = (gain: number): boolean => gain >= 0.1 * watermark
  const helpsToAdd = isWorthIt(left - relief(hot, [...targets, empty], goal).left)
  const mayAdd = sets.length < settings.autoscale.maxSets
  if (left <= watermark || (isWorthIt(rate - left) && !(helpsToAdd && mayAdd))) return moving
  if (helpsToAdd) {
    return limited(finding, 'set', mayAdd, { text: 'Add a set.', step: { do: 'add-set' } })
  }
  const stuck: Advice = {
    text: `${finding} Its busy slots are pinned, or too busy for any set.`,
    isStuck: true
  }
  return stuck
}

/** Assigns the busiest slots to the quietest sets, as long as those sets stay below `goal`. */
function relief(hot: SetLoad, sets: readonly Pick<SetLoad, 'id' | 'messages'>[], goal: number) {
  const targets = sets.map(({ id, messages }) => ({ id, rate: messages.sustained }))
  const moves: PlannedMove[] = []
  let left = hot.messages.sustained
  for (const [slot, share] of hot.slots.toSorted((a, b) => b[1] - a[1])) {
    const rate = share * hot.messages.sustained
    const [target] = targets.sort((a, b) => a.rate - b.rate)
    if (left <= goal || target === undefined) break
    if (target.rate + rate > goal) continue
    target.rate += rate
    left -= rate
    moves.push({ slot, from: hot.id, to: target.id })
  }
  return { moves, left }
}

function forConnections(set: SetLoad, { autoscale }: ScaleSettings): Advice | undefined {
  const { id, connections, gateways, connectionsEach } = set
  if (connections.sustained <= connectionsEach * gateways.length) return undefined
  const finding = `Set ${id} has ${connections.sustained} connections on ${counted(gateways.length, 'gateway')}.`
  const advice: Advice = { text: 'Add a gateway.', step: { do: 'add-gateway', set: id } }
  return limited(finding, 'gateway', gateways.length < autoscale.maxGateways, advice)
}

const resourceNames = ['cpu', 'memory', 'disk'] as const

function forMachines({ machines, resources }: ClusterLoad, settings: ScaleSettings) {
  const { watermarks, autoscale } = settings
  const name = resourceNames.find(
    name => 100 * resources[name].sustained > watermarks[`${name}Percent`]
  )
  if (name === undefined) return undefined
  const finding = `A machine uses ${Math.round(100 * resources[name].sustained)} % of its ${name === 'cpu' ? 'CPU time' : name}; its watermark is ${watermarks[`${name}Percent`]} %.`
  const advice: Advice = { text: 'Add a machine.', step: { do: 'add-machine' } }
  return limited(finding, 'machine', machines < autoscale.maxMachines, advice)
}

function spareGateway({ sets }: ClusterLoad, { autoscale }: ScaleSettings): Advice | undefined {
  for (const { id: set, gateways, connections, connectionsEach } of sets) {
    const spare = gateways.findLast(({ isAlone }) => isAlone)
    if (spare === undefined || gateways.length <= autoscale.minGateways) continue
    if (connections.peak > afterRemoval * connectionsEach * (gateways.length - 1)) continue
    const text = `Set ${set} had at most ${counted(connections.peak, 'connection')}. Remove gateway ${spare.id}.`
    return { text, step: { do: 'remove-gateway', set, id: spare.id, node: spare.node } }
  }
  return undefined
}

/** Recommends removing the newest set if any other set could absorb its entire load. */
function spareSet(load: ClusterLoad, { autoscale, watermarks }: ScaleSettings): Advice | undefined {
  const { sets, machines, resources } = load
  const [spare, other] = sets.filter(({ isReserved }) => !isReserved).reverse()
  if (spare === undefined || other === undefined || sets.length <= autoscale.minSets)
    return undefined
  const hasRoom = ({ messages, connections, connectionsEach, gateways }: SetLoad): boolean =>
    messages.peak + spare.messages.peak <= afterRemoval * watermarks.messagesPerSecond &&
    connections.peak + spare.connections.peak <= afterRemoval * connectionsEach * gateways.length
  if (!sets.every(set => set === spare || hasRoom(set))) return undefined
  const growth = machines === 1 ? 1 : sets.length / (sets.length - 1)
  const isTight = (name: (typeof resourceNames)[number]): boolean =>
    100 * growth * resources[name].sustained > watermarks[`${name}Percent`]
  if (resourceNames.some(isTight)) return undefined
  const text = `The other sets have room for the load of ${spare.id}. Remove set ${spare.id}.`
  return { text, step: { do: 'remove-set', set: spare.id } }
}
