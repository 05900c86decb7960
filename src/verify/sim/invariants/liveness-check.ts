import { Prng } from '@ringset/base'
import { allowsDetours, parseSession, peerAddresses } from '@ringset/protocol'
import type { TableView } from '@ringset/routing-table'
import {
  boundMs,
  judgeLiveness,
  type LivenessResult,
  overdueText,
  type Timeouts,
  type Wait
} from '../../check/liveness.ts'
import { dutyOf, type Faults, type Layout } from '../../check/reachability.ts'
import { freeze } from '../faults/frozen-faults.ts'
import { isFailure } from '../history.ts'
import { pick } from '../swarm.ts'
import type { SimDevice } from '../users/sim-device.ts'
import type { World } from '../world.ts'
import { headlineMismatch } from './headline-check.ts'
import { SimFailure } from './invariants.ts'

const pollMs = 100
const roundMs = 2_000
/** How far the status headline may lag. A delivery counts as delayed after 30 s. */
const headlineLagMs = 60_000
const retryAfterMs = 500
const heartbeatAnswerMs = 10_000
const readDeadlineMs = 10_000
/**
 * A simulated device dials one address at a time. It wastes this much time on each unusable
 * gateway.
 */
const dialMs = { refused: 2_000, silent: 10_000 }

/**
 * Injects permanent faults, lets all users work until the earlier leases have expired, and applies
 * the liveness rule. Call it when each set has a leader, and no slot moves.
 * @throws SimFailure `liveness`, or `headline` if `ringset status` would misreport the result.
 */
export function checkLiveness(world: World, frozen: Faults): LivenessResult {
  const { kernel, nodes, swarm } = world
  const view = nodes.find(({ alive }) => alive)!.keeper.view()
  const layout = layoutOf(world, view)
  freeze(world, frozen)
  const faults = {
    crashed: nodes.flatMap(node => (!node.alive && node.powered ? node.nodeId : [])),
    silent: nodes.flatMap(node => (node.paused || !node.powered ? node.nodeId : [])),
    cuts: frozen.cuts ?? [],
    fromMs: kernel.nowMs(),
    untilMs: Number.POSITIVE_INFINITY
  }
  const timeouts = timeoutsOf(world, layout, faults)
  const probes = new Probes(world, view)
  while (kernel.nowMs() < faults.fromMs + timeouts.linkMs + swarm.transferLeaseMs + roundMs) {
    probes.startRound()
    probes.run(roundMs)
  }
  const longestMs = boundMs(timeouts) + timeouts.heartbeatMs
  const isUndecided = (wait: Wait): boolean =>
    wait.outcome === 'open' &&
    wait.untilMs - wait.fromMs <= longestMs &&
    dutyOf(layout, faults, wait) !== 'none'
  while (probes.waits.some(isUndecided)) probes.run(roundMs)

  const result = judgeLiveness(layout, [faults], probes.waits, timeouts)
  if (result.unmasked.length > 0) world.counted('partial_partition_unmasked')
  const [worst] = result.overdue
  const cause = `faults: ${JSON.stringify(frozen)}`
  if (worst !== undefined) throw new SimFailure('liveness', `${overdueText(worst)}; ${cause}`)
  for (let lagMs = 0; ; lagMs += roundMs) {
    const mismatch = headlineMismatch(world, probes.waits)
    if (mismatch === undefined) return result
    if (lagMs >= headlineLagMs) throw new SimFailure('headline', `${mismatch}; ${cause}`)
    probes.startRound()
    probes.run(roundMs)
  }
}

function layoutOf(world: World, view: TableView): Layout {
  const { topology } = world
  const sets = view.table!.sets.map(({ id }) => {
    const { voters } = world.leadersOf(id)[0]!.api.status().membership
    const hosts = (role: 'transfer' | 'logic'): string[] =>
      topology.nodes.flatMap(node =>
        node.roles.some(plan => plan.role === role && plan.set === id) ? node.id : []
      )
    const places = topology.replicasOf(id).filter(({ replicaId }) => voters.includes(replicaId))
    const roles = { gateways: hosts('transfer'), logics: hosts('logic') }
    return [id, { voters: places.map(({ nodeId }) => nodeId), ...roles }] as const
  })
  const { table } = view
  const forwarders =
    world.swarm.detours && allowsDetours(table) ? [...peerAddresses(table).keys()] : []
  return { nodes: topology.nodes.map(({ id }) => id), sets: new Map(sets), forwarders }
}

/** The timeouts of the simulated replicas, links and devices. */
function timeoutsOf({ swarm }: World, layout: Layout, faults: Faults): Timeouts {
  const dialsMs = [...layout.sets].flatMap(([id, set]) =>
    set.gateways.map((node): number => {
      if (faults.crashed?.includes(node)) return dialMs.refused
      const alone = { ...layout, sets: new Map([[id, { ...set, gateways: [node] }]]) }
      return dutyOf(alone, faults, { sets: [id] }) === 'none' ? dialMs.silent : 0
    })
  )
  const heartbeatMs = swarm.heartbeatMaxMs + heartbeatAnswerMs
  return {
    electionMinMs: 250,
    linkMs: 3_000,
    retryMs: dialsMs.reduce((sum, ms) => sum + ms, 5_000),
    heartbeatMs,
    idleHeartbeatMs: heartbeatMs
  }
}

type Request = Omit<Wait, 'fromMs' | 'untilMs' | 'outcome'>
type Probe = Request & {
  readonly fromMs: number
  untilMs: number
  outcome: Wait['outcome']
  isDone(): boolean
}

/** Sends, deliveries, reads and lookups for all users. Requests are retried until they succeed. */
class Probes {
  readonly waits: Probe[] = []
  readonly #world: World
  readonly #view: TableView
  readonly #random: Prng

  constructor(world: World, view: TableView) {
    this.#world = world
    this.#view = view
    this.#random = new Prng(world.seed, 'probes')
  }

  startRound(): void {
    const { devices, backends, sessions } = this.#world
    for (const device of devices) {
      const { uid, name: who } = device
      const own = sessions.filter(session => this.#world.members(session).includes(uid))
      const session = pick(this.#random, own)
      const sets = [this.#setOf(uid)]
      this.#send(device, session)
      this.#retry({ kind: 'read', who, sets }, device, end => {
        const range = { session, from: 1, limit: 1 }
        device.core!.request('HISTORY', range, readDeadlineMs, page => end(!isFailure(page)))
      })
      if (backends.length === 0) continue
      this.#retry({ kind: 'lookup', who: uid, sets, backend: 'b0' }, device, end =>
        backends[0]!.lookup(uid, connections => end(connections !== undefined))
      )
    }
  }

  run(forMs: number): void {
    const { kernel } = this.#world
    for (let ranMs = 0; ranMs < forMs; ranMs += pollMs) {
      kernel.runUntil(kernel.nowMs() + pollMs)
      for (const probe of this.waits.filter(({ outcome }) => outcome === 'open')) {
        probe.untilMs = kernel.nowMs()
        if (probe.isDone()) probe.outcome = 'done'
      }
    }
  }

  #send(sender: SimDevice, session: string): void {
    const home = this.#setOf(parseSession(session).routingKey)
    const needsOf = ({ uid, name }: SimDevice) => ({ who: name, sets: [this.#setOf(uid), home] })
    const members = this.#world.members(session)
    this.#retry({ kind: 'send', ...needsOf(sender) }, sender, end =>
      sender.sendTo(session, result => {
        end(!isFailure(result))
        if (isFailure(result)) return
        for (const device of this.#world.devices) {
          if (device === sender || !members.includes(device.uid)) continue
          const hasIt = (): boolean => (device.held.get(session) ?? 0) >= result.msgid
          this.#add({ kind: 'delivery', ...needsOf(device) }, hasIt)
        }
      })
    )
  }

  /** Retries a request after an error, or after a device restart has dropped it. */
  #retry(request: Request, device: SimDevice, attempt: (end: (ok: boolean) => void) => void): void {
    const { kernel } = this.#world
    let core: SimDevice['core']
    let dueMs = 0
    let isDone = false
    this.#add(request, () => {
      const isDue = kernel.nowMs() >= dueMs || device.core !== core
      if (isDone || !isDue || device.core === undefined) return isDone
      core = device.core
      dueMs = Number.POSITIVE_INFINITY
      attempt(ok => {
        isDone ||= ok
        dueMs = kernel.nowMs() + retryAfterMs
      })
      return false
    })
  }

  #add(request: Request, isDone: () => boolean): void {
    const nowMs = this.#world.kernel.nowMs()
    this.waits.push({ ...request, fromMs: nowMs, untilMs: nowMs, outcome: 'open', isDone })
  }

  #setOf(key: string): string {
    return this.#view.owner(this.#view.slotOf(key))!.setId
  }
}
