import { Prng, RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { storeAfterMs } from '@ringset/router'
import { getMessage } from '@ringset/router/rows'
import { type JudgeName, judge } from '../check/check.ts'
import type { HistoryLine } from '../check/history.ts'
import type { Faults } from '../check/reachability.ts'
import type { Recording } from '../follow/journey.ts'
import type { CoveragePoint } from './coverage-points.ts'
import { drawFrozenFaults } from './faults/frozen-faults.ts'
import { type DueFault, Nemesis } from './faults/nemesis.ts'
import { SetRollback } from './faults/set-rollback.ts'
import { slotsOnTheirWay } from './faults/slot-operations.ts'
import { unbanUsers } from './faults/user-operations.ts'
import { workInDrainedZones } from './faults/zone-operations.ts'
import { expiryProblem } from './invariants/expiry-check.ts'
import { SimFailure } from './invariants/invariants.ts'
import { checkLiveness } from './invariants/liveness-check.ts'
import { isMember } from './invariants/member-watch.ts'
import { checkOrdinal } from './invariants/ordinals.ts'
import { presenceProblem } from './invariants/presence-check.ts'
import { freshState, rowsOf } from './invariants/router-rows.ts'
import { compareRows } from './invariants/row-comparison.ts'
import { checkService, unserved } from './invariants/service-check.ts'
import { TimeTravel } from './lineage/time-travel.ts'
import { bodyOf } from './message-body.ts'
import type { Swarm } from './swarm.ts'
import type { Variant } from './tampering.ts'
import { arbiterGroup } from './topology.ts'
import { Trace, type TraceRecord } from './trace.ts'
import { World } from './world.ts'

export interface SimOptions {
  readonly seed: number
  /** The duration of the fault phase, in virtual time. */
  readonly faultMs: number
  /** The virtual time allowed for recovery after the last fault. */
  readonly calmMs?: number
  readonly variant?: Variant | undefined
  /** Overrides values that the seed would choose. */
  readonly swarm?: Partial<Swarm> | undefined
  /**
   * If set, only the faults with these numbers happen. Each keeps the kind and time that it has in
   * the full run.
   */
  readonly faults?: readonly number[] | undefined
  /**
   * Called with the world before its first event, to schedule events that the seed would not
   * choose. It must be deterministic.
   */
  readonly script?: ((world: World) => void) | undefined
  /** Chooses the permanent faults that follow the recovery, instead of the seed. */
  readonly freeze?: ((world: World) => Faults) | undefined
  /** Checks to omit, because they cannot account for the events of a script. */
  readonly unjudged?: readonly JudgeName[] | undefined
  /** Receives the history at the end, in the format of `ringset chaos check`. */
  readonly history?: ((lines: readonly HistoryLine[]) => void) | undefined
  /** Receives a log of the run, line by line. */
  readonly story?: ((line: string) => void) | undefined
  /** Receives the hops of all messages, and the lines of the log. */
  readonly record?: TraceRecord | undefined
}

export interface SimVerdict {
  readonly seed: number
  readonly ok: boolean
  /** The invariant that was violated. */
  readonly check: string | undefined
  readonly text: string | undefined
  /** The hash of all events. The same seed always produces the same hash. */
  readonly hash: string
  readonly events: number
  readonly virtualMs: number
  readonly acked: number
  readonly received: number
  readonly elections: number
  /** The faults that were injected. */
  readonly faults: readonly DueFault[]
  /** Counts of faults, state changes and warnings of roles. */
  readonly counts: Readonly<Record<string, number>>
  /** Rare situations that occurred, with their counts. */
  readonly marks: Readonly<Partial<Record<CoveragePoint, number>>>
}

const defaultCalmMs = 120_000
/**
 * The settling time. A lost receipt is delivered once stored, and a new leader restarts that delay.
 */
const settleMs = 2 * storeAfterMs
const pollMs = 100
/** How long to check that no banned user is served. */
const servedMs = 1_000
const unbannedMs = 60_000
/**
 * A lagging device or replica may exceed the deadline as long as it receives a page or chunk at
 * least this often.
 */
const pageMs = 5_000
/** The maximum extra wait, even if progress continues. */
const patienceMs = 600_000
/** Late events, such as a leader that finds itself alone, occur within this time. */
const lateEventMs = 700
/** Timeout for a slow disk to write all rows. */
const writtenMs = 20_000
/** The simulation checks these directly, without the history. */
const notRecorded: readonly JudgeName[] = ['ownership', 'epochs', 'terms', 'leaders']

/**
 * The checks that do not apply after data loss, because they allow neither lost messages nor a
 * message stored again after a break.
 */
const notAfterLoss: readonly JudgeName[] = [
  'loss',
  'duplicates',
  'contiguity',
  'reassigned',
  'session-log',
  'read-state'
]

/** Packets on a healthy link take less time than this. */
const latePacketMs = 500

/** Runs one seed to its end, or to the first violation. */
export function simulate(options: SimOptions): SimVerdict {
  const trace = new Trace(options.story, options.record)
  const run = new Run(options, trace)
  try {
    run.toTheEnd()
    return run.verdict(undefined)
  } catch (error) {
    return run.verdict(error)
  }
}

/** Runs one seed, and records all that is needed to follow its messages. */
export function recordRun(options: SimOptions): { verdict: SimVerdict; recording: Recording } {
  const record: TraceRecord = { hops: [], notes: [] }
  let lines: readonly HistoryLine[] = []
  const history = (all: readonly HistoryLine[]): void => {
    lines = all
  }
  const verdict = simulate({ ...options, record, history })
  const sources = { history: () => lines, hops: () => record.hops, notes: () => record.notes }
  return { verdict, recording: { historyStartMs: 0, startMs: 0, ...sources } }
}

/**
 * Whether a packet was delayed for long, which only a slow link can cause. A REGISTER that arrives
 * long after its connection closed shows the user as online until the next message.
 */
function hasLatePacket({ kernel, network }: World): boolean {
  const byMs = kernel.nowMs() + latePacketMs
  return network.links.some(({ a, b }) => Math.max(a.arrivesAtMs, b.arrivesAtMs) > byMs)
}

class Run {
  readonly #options: SimOptions
  readonly #trace: Trace
  #world: World | undefined
  #nemesis: Nemesis | undefined
  /**
   * The number of history lines to check. It excludes the permanent faults, under which some
   * messages never arrive.
   */
  #judgedLines: number | undefined

  constructor(options: SimOptions, trace: Trace) {
    this.#options = options
    this.#trace = trace
  }

  toTheEnd(): void {
    const { seed, variant, swarm, faultMs, calmMs = defaultCalmMs } = this.#options
    const world = new World(seed, this.#trace, variant, swarm)
    this.#world = world
    this.#options.script?.(world)
    const Kind = ['connected', 'first'].includes(world.swarm.rollback) ? SetRollback : TimeTravel
    const rollback = world.swarm.rollback === 'none' ? undefined : new Kind(world, faultMs)
    world.rollback = rollback
    if (rollback !== undefined) for (const device of world.devices) device.onlyMessages = true
    const nemesis = new Nemesis(world, this.#options.faults)
    this.#nemesis = nemesis
    world.kernel.runUntil(faultMs)
    world.replicaWatch.startsComparisons = false
    nemesis.stop()
    rollback?.run()
    if (rollback instanceof TimeTravel) return
    for (const device of world.devices) device.sending = false
    for (const worker of [...world.backends, ...world.newDevices]) worker.working = false
    world.groups?.stop()
    if (world.handlers !== undefined) world.handlers.working = false
    if (world.amender !== undefined) world.amender.working = false
    if (world.exporter !== undefined) world.exporter.working = false
    if (world.replayer !== undefined) world.replayer.working = false
    if (world.searcher !== undefined) world.searcher.working = false
    if (world.scheduler !== undefined) world.scheduler.working = false
    // The final checks need connections that stay where they are.
    world.balance.isEnabled = false
    if (world.accessWatch.restricted.length > 0) this.#endBans(world)
    const byMs = world.kernel.nowMs() + calmMs
    this.#untilCalm(world, byMs)
    // Extend the deadline, because the recovery may have used it up and the next steps cause new
    // traffic.
    const settledByMs = (): number => Math.max(byMs, world.kernel.nowMs() + settleMs)
    if (world.groups !== undefined) {
      world.groups.touch()
      this.#untilCalm(world, settledByMs())
    }
    world.transferWatch?.check()
    world.history.presence.confirm()
    for (const device of world.newDevices) device.uninstall()
    checkService(world)
    this.#compareReplicas(world, settledByMs() + writtenMs)
    this.#compareCopies(world, rollback)
    this.#checkErasure(world)
    this.#readLists(world)
    world.groups?.check()
    world.history.presence.writeTo(world.history)
    this.#judge(world)
    const { freeze = world.swarm.frozen ? drawFrozenFaults : undefined } = this.#options
    if (freeze === undefined) return
    this.#untilCalm(world, settledByMs())
    this.#judgedLines = world.history.lines.length
    checkLiveness(world, freeze(world))
  }

  /**
   * Keeps users banned until every gateway must have learned of the bans, and lets all devices send
   * once. Then unbans them.
   */
  #endBans(world: World): void {
    const { accessWatch, devices, kernel, seed } = world
    const random = new Prng(seed, 'unbans')
    accessWatch.faultsEnded()
    kernel.runUntil(kernel.nowMs() + accessWatch.boundMs)
    for (const device of devices) device.burst(3, random)
    kernel.runUntil(kernel.nowMs() + servedMs)
    const byMs = kernel.nowMs() + unbannedMs
    while (accessWatch.restricted.length > 0) {
      if (kernel.nowMs() >= byMs) {
        throw new SimFailure('liveness', `${accessWatch.restricted.join(', ')} cannot be unbanned`)
      }
      unbanUsers(world, random)
      kernel.runUntil(kernel.nowMs() + pollMs)
    }
  }

  #untilCalm(world: World, byMs: number): void {
    const { kernel } = world
    for (;;) {
      const problem = this.#problem(world)
      if (problem === undefined) return
      if (kernel.nowMs() >= byMs && !this.#catchesUp(world, byMs)) throw problem
      kernel.runUntil(kernel.nowMs() + pollMs)
    }
  }

  /** The violation to report if the current state persists. */
  #problem(world: World): SimFailure | undefined {
    const missing = world.rowDamage.problem() ?? this.#missing(world)
    if (missing !== undefined) return new SimFailure('liveness', missing)
    const undrained = workInDrainedZones(world)
    if (undrained !== undefined) return new SimFailure('drain', undrained)
    const unequal = expiryProblem(world)
    if (unequal !== undefined) return new SimFailure('retention', unequal)
    const unexported = world.exporter?.problem(world.acks.keys())
    if (unexported !== undefined) return new SimFailure('journal', unexported)
    const misplaced = presenceProblem(world)
    if (misplaced !== undefined) return new SimFailure('presence', misplaced)
    for (const { reader, presence, onlyMessages } of world.devices) {
      if (onlyMessages && world.rollback !== undefined) continue
      const unseen = presence.problem()
      if (unseen !== undefined) return new SimFailure('presence', unseen)
      const differing = reader.problem()
      if (differing !== undefined) return new SimFailure('read-state', differing)
    }
    return undefined
  }

  /** Describes a part of the world that has not recovered yet; undefined if all have. */
  #missing(world: World): string | undefined {
    for (const device of world.devices) {
      const waits = unserved(world, device)
      if (waits !== undefined) return waits
    }
    for (const { problem } of world.newDevices) if (problem !== undefined) return problem
    if (world.backends.some(backend => backend.busy)) return 'a backend is waiting for a response'
    if (world.backends.some(backend => !backend.hasTable)) return 'a backend has no routing table'
    if (world.replayer?.isBusy) return 'a replayed message is waiting for a response'
    if (world.scheduler?.isBusy) return 'a message with a permit is waiting for a response'
    if (world.amender?.problem !== undefined) return world.amender.problem
    if (world.handlers?.problem !== undefined) return world.handlers.problem
    const leaving = world.nodes.find(node => node.leaving)
    if (leaving !== undefined) return `${leaving.nodeId} is still closing its connections`
    if (hasLatePacket(world)) return 'a packet from the time of the faults has not arrived'
    return slotsOnTheirWay(world) ?? this.#unequal(world) ?? world.groups?.problem()
  }

  /**
   * Whether a lagging device or replica is still making progress. All sends have ended, so the
   * backlog becomes smaller. A world with small pages and slow links needs time for it.
   */
  #catchesUp(world: World, byMs: number): boolean {
    const sinceMs = world.kernel.nowMs() - pageMs
    if (sinceMs > byMs + patienceMs) return false
    return (
      world.replicaWatch.installsSince(sinceMs) ||
      world.devices.some(({ unfinished, receivedMs }) => unfinished === 0 && receivedMs > sinceMs)
    )
  }

  #unequal(world: World): string | undefined {
    const living = world.nodes.filter(({ retired }) => !retired)
    const epoch = living[0]!.keeper.view().epoch
    const lagging = living.find(({ keeper }) => keeper.view().epoch !== epoch)
    if (lagging !== undefined) return `${lagging.nodeId} has another table`
    for (const group of groupsOf(world)) {
      const [leader] = world.leadersOf(group)
      if (leader === undefined) return `${group} has no leader`
      const { membership, changing, applied } = leader.api.status()
      if (changing) return `${group} has a membership change in progress`
      for (const { nodeId, replicas } of living) {
        for (const { group: own, replicaId, api } of replicas) {
          if (own !== group || !isMember(membership, replicaId)) continue
          const status = api.status()
          if (status.quarantined) return `${nodeId} is quarantined`
          if (status.applied !== applied) return `${nodeId} has not applied all entries of ${group}`
        }
      }
    }
    return undefined
  }

  #compareReplicas(world: World, byMs: number): void {
    const { kernel } = world
    for (let left = groupsOf(world); left.length > 0;) {
      if (kernel.nowMs() >= byMs) {
        throw new SimFailure('liveness', `a replica of ${left[0]} does not write its rows`)
      }
      kernel.runUntil(kernel.nowMs() + lateEventMs)
      this.#untilCalm(world, byMs)
      left = left.filter(group => !compareRows(world, group))
    }
  }

  /** Checks that every acknowledged message is stored in the set of every member. */
  #compareCopies(world: World, rollback: SetRollback | undefined): void {
    const view = world.nodes.find(({ retired }) => !retired)!.keeper.view()
    for (const [key, message] of world.acks) {
      const at = key.lastIndexOf(' ')
      const session = key.slice(0, at)
      const msgid = Number(key.slice(at + 1))
      if (rollback?.isLost(session, msgid)) continue
      const slot = view.slotOf(parseSession(session).routingKey)
      const sets = new Set(world.members(session).map(uid => view.owner(view.slotOf(uid))!.setId))
      for (const setId of world.topology.setIds) {
        if (!sets.has(setId)) continue
        const leader = world.leadersOf(setId)[0]!
        const rows = rowsOf(leader.api)
        if (world.swarm.retention && msgid < freshState().sessions.get(rows, slot, session).first)
          continue
        checkOrdinal(rows, slot, session, msgid)
        const row = getMessage(rows, slot, session, msgid)
        const body = row && decodeMessage(row).body
        if (body?.equals(bodyOf(message).body)) continue
        const held = body === undefined ? 'nothing' : body.toString().slice(0, 80)
        throw new SimFailure('copies', `${setId} has ${held} at ${key} instead of ${message}`)
      }
    }
  }

  /**
   * Checks that no set keeps a recalled body, including sets that a slot has left or has not
   * reached.
   */
  #checkErasure(world: World): void {
    const view = world.nodes.find(({ retired }) => !retired)!.keeper.view()
    for (const { session, msgid } of world.amender?.erased() ?? []) {
      const slot = view.slotOf(parseSession(session).routingKey)
      for (const { id } of view.table!.sets) {
        const { api } = world.leadersOf(id)[0]!
        const row = getMessage(rowsOf(api), slot, session, msgid)
        if (row === undefined || decodeMessage(row).body.length === 0) continue
        throw new SimFailure('amendments', `${id} keeps the recalled body of ${session} ${msgid}`)
      }
    }
  }

  /** Makes every device reread its conversation list, for the history check. */
  #readLists({ devices, kernel }: World): void {
    let open = devices.length
    for (const { reader, name } of devices) {
      reader.settle(done => {
        open--
        if (!done) throw new SimFailure('read-state', `${name} cannot read its conversation list`)
      })
    }
    while (open > 0) kernel.runUntil(kernel.nowMs() + pollMs)
  }

  #judge(world: World): void {
    const { unjudged = [] } = this.#options
    const silent = world.backends.length > 0 ? [] : ['sequences' as const]
    const lossy = world.rollback === undefined ? [] : notAfterLoss
    const without = [...notRecorded, ...silent, ...lossy, ...unjudged]
    const { lines } = world.history
    const quick = judge(lines, { without, stepsPerKey: 200_000 })
    // If a short search is undecided, search longer. If that is also undecided, the run must not
    // pass.
    const { checks } = quick.verdict === 'unknown' ? judge(lines, { without }) : quick
    for (const ok of [false, 'unknown'] as const) {
      const bad = checks.find(check => check.ok === ok)
      if (bad === undefined) continue
      throw new SimFailure(bad.name, `${bad.detail}: ${bad.examples.join(' / ')}`)
    }
  }

  verdict(error: unknown): SimVerdict {
    const world = this.#world
    const failure =
      error === undefined || error instanceof SimFailure
        ? error
        : new SimFailure(error instanceof RingsetError ? error.code : 'throw', textOf(error))
    if (world !== undefined)
      this.#options.history?.(world.history.lines.slice(0, this.#judgedLines))
    return {
      seed: this.#options.seed,
      ok: failure === undefined,
      check: failure?.check,
      text: failure?.message,
      hash: this.#trace.hash,
      events: world?.kernel.eventCount ?? 0,
      virtualMs: world?.kernel.nowMs() ?? 0,
      acked: world?.acks.size ?? 0,
      received: world?.history.lines.filter(({ f }) => f === 'receive').length ?? 0,
      elections: world?.invariants.elections ?? 0,
      faults: this.#nemesis?.done ?? [],
      counts: Object.fromEntries([...(world?.counts ?? [])].sort(([a], [b]) => (a < b ? -1 : 1))),
      marks: world?.marks.counts ?? {}
    }
  }
}

/** The groups of the routing table, and the arbiter group. */
function groupsOf({ nodes, topology }: World): string[] {
  const { table } = nodes.find(({ retired }) => !retired)!.keeper.view()
  const listed = table?.sets.map(({ id }) => id) ?? []
  return topology.groups.filter(group => group === arbiterGroup || listed.includes(group))
}

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const facts = error instanceof RingsetError ? ` ${JSON.stringify(error.facts)}` : ''
  const at = (error.stack ?? '').split('\n').slice(1, 5).join('\n')
  return `${error.message}${facts}\n${at}`
}
