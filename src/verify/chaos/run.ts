import { Prng, RingsetError } from '@ringset/base'
import { pause, untilAborted, waitUntil, within } from '@ringset/base/async'
import { dataFolder, homeNodesOf } from '@ringset/control/config'
import { compileTable } from '@ringset/routing-table/codec'
import { routerAddresses } from '../traffic/addresses.ts'
import { calibrate } from '../traffic/calibration.ts'
import { Features } from '../traffic/features/features.ts'
import { HistoryRecorder } from '../traffic/history-recorder.ts'
import type { ServiceCheck } from '../traffic/service-check/service-check.ts'
import { Workload } from '../traffic/workload.ts'
import type { ChaosOptions } from './chaos-options.ts'
import type { Arena } from './cluster/arena.ts'
import { withRunningCluster } from './cluster/attach.ts'
import { withDedicatedCluster } from './cluster/dedicated-cluster.ts'
import { entryUrls } from './cluster/reach.ts'
import { recordNames, removeTestData } from './cluster/test-data.ts'
import { failureText } from './failure-text.ts'
import { FaultSchedule } from './faults/fault-schedule.ts'
import { putBack } from './faults/put-back.ts'
import { gatewaysOn } from './faults/targets.ts'
import { firstRate, measureRoom, withFewerUsers } from './fit-load.ts'
import { movableSlots } from './moving-slots.ts'
import { ClusterWatch } from './observe/cluster-watch.ts'
import { compareGroups, type GroupComparison } from './observe/compare-replicas.ts'
import { CpuMeter, lookEveryMs } from './observe/cpu-usage.ts'
import { externalFaults } from './observe/external-faults.ts'
import { judgeRun, unjudgedIn } from './observe/judge-run.ts'
import { LogMeter } from './observe/log-growth.ts'
import { PresenceLog } from './observe/presence-log.ts'
import { PresenceWatch } from './observe/presence-watch.ts'
import { ProcessCrashes } from './observe/process-crashes.ts'
import { readEachReplica } from './observe/read-back.ts'
import { logsWithMoves, sealedTimes, takings } from './observe/sealed-times.ts'
import { sinkBacklog } from './observe/sink-backlog.ts'
import { cutWhileIdle, droppedEarly, usersBack } from './observe/users-back.ts'
import { HandlerDrill } from './program/handler-drill.ts'
import { Program } from './program/program.ts'
import { programFaults } from './program/program-faults.ts'
import { Progress } from './progress.ts'
import { logTailsOf, RecoveryWatch, stoppedGroupsOf, tellingLines } from './recovery-watch.ts'
import { layoutOf } from './report/checks/liveness-check.ts'
import { buildReport, type ChaosReport } from './report/report.ts'
import { isTemporary, type ReportCheck, type RunFacts } from './report/report-checks.ts'
import { clearReport, historyFile, writeReport } from './report/report-folder.ts'
import { journeysOf, recordingOf } from './report/report-recording.ts'
import { unfinished } from './unfinished.ts'

/** Duration of the initial fault-free load, which serves as the baseline. */
const quietSeconds = 3
const settleMs = 60_000
/** Shorter wait for a cluster that could not be repaired. */
const failedSettleMs = 5_000
/** How long the drill still looks for lost messages once its verdict is certain. */
const lastReadsMs = 10_000
/** How long the load runs after the last repair, to check that the cluster serves all users. */
const finalLoadMs = 2_000
const resumeMs = 20_000
/** Before any fault, this many messages must be acknowledged within `baselineMs`. */
const baselineMessages = 3
const baselineMs = 20_000
/**
 * The longest interval between a replica's checkpoints. A restart applies the entries since the
 * last one again, which would restore a damaged message that was written meanwhile.
 */
const checkpointMs = 10_000
const tablePollMs = 500
/** Requests per second to the user's handlers, unless the scenario has a rate. */
const handlerRate = 20

/**
 * Runs a scenario against a cluster and checks the result. In all cases the drill's own cluster is
 * deleted, and a running cluster is repaired. Rejects with CANCELLED before the load, with the
 * error that kept the cluster from starting, and with the errors of `withRunningCluster`.
 */
export async function runChaos(options: ChaosOptions): Promise<ChaosReport> {
  const { scenario, attach, reportDirectory } = options
  using progress = new Progress(options.onProgress)
  const work = async (arena: Arena, fitted = scenario): Promise<ChaosReport> => {
    if (reportDirectory !== undefined) clearReport(reportDirectory)
    await using run = new ChaosRun({ ...options, scenario: fitted }, arena, progress)
    try {
      return await run.whole()
    } catch (error) {
      const interrupted = options.signal.aborted ? await run.interrupted() : undefined
      if (interrupted === undefined) throw error
      return interrupted
    }
  }
  progress.show()
  if (attach === undefined) return await withDedicatedCluster(options, work)
  const seconds = quietSeconds + scenario.seconds
  return await withRunningCluster({ ...options, attach, seconds }, work)
}

class ChaosRun {
  readonly #options: ChaosOptions
  readonly #arena: Arena
  readonly #history = new HistoryRecorder()
  readonly #watch: ClusterWatch
  /** The leader's node, by Raft group. */
  readonly #leaders = new Map<string, string>()
  readonly #schedule: FaultSchedule
  #presence: PresenceWatch | undefined
  readonly #presenceLog = new PresenceLog()
  readonly #crashes: ProcessCrashes | undefined
  readonly #recovery: RecoveryWatch
  readonly #progress: Progress
  readonly #cpu: CpuMeter
  readonly #cpuTimer: NodeJS.Timeout
  #workload: Workload | undefined
  #features: Features | undefined
  #program: Program | undefined
  #handlers: HandlerDrill | undefined
  #handlerChecks: ReportCheck[] = []
  #programChecks: ReportCheck[] | undefined
  #sinkBacklog: string[] | undefined
  #removed: Promise<string[] | undefined> | undefined
  /** What had not caught up when the drill stopped waiting. */
  readonly #missing: string[] = []
  /** When the load began, or 0 if it has not begun. */
  #startMs = 0
  #serviceCheck: ServiceCheck | undefined
  #isServiceChecked = false
  #loadEndMs = 0
  #left: Promise<void> | undefined
  #healedMs = 0
  /** When the final reads began, which keep the CPUs busy. */
  #readBackMs = 0
  #loadShare = 1
  #users = 0
  /** The final reads that did not succeed; undefined if the drill did not get that far. */
  #unread: string[] | undefined
  #comparisons: GroupComparison[] | undefined
  /** Why the cluster did not serve the users before any fault. */
  #failedBaseline: string | undefined
  #logs: LogMeter | undefined

  constructor(options: ChaosOptions, arena: Arena, progress: Progress) {
    const { scenario, seed, roll, signal } = options
    this.#options = options
    this.#arena = arena
    this.#progress = progress
    const leaders = this.#leaders
    this.#schedule = new FaultSchedule({
      arena,
      scenario,
      random: new Prng(seed, 'faults'),
      leaders,
      roll,
      records: {
        ledger: this.#history.ledger,
        contents: {
          slots: () => [...(this.#serviceCheck?.kept.slots ?? []), ...this.#workload!.busySlots],
          write: (slots, until) => this.#serviceCheck?.writeTo(slots, until)
        }
      },
      signal,
      onEvent: event => this.#reportEvent(event),
      onHit: ({ ledGroups, nodes, sets }) => {
        this.#workload?.flood(sets, scenario.workload.flood)
        this.#workload?.burst(sets)
        if (scenario.expect.firstAckMs === undefined) return
        const lost = nodes.flatMap(node => gatewaysOn(node, arena.cluster.config))
        for (const set of ledGroups) this.#workload?.probe(set, lost)
      },
      beforeFault: ended => this.#program?.beforeFault(ended)
    })
    progress.counts = () => ({
      secondsLeft: Math.max(0, (this.#loadEndMs - performance.now()) / 1_000),
      acked: this.#workload?.acked ?? 0,
      delivered: this.#workload?.delivered ?? 0,
      disturbed: this.#schedule.disturbed
    })
    // Create these last, because they poll the cluster until `end`.
    const processes = scenario.externalFaults ? undefined : arena.processes
    this.#crashes = processes && new ProcessCrashes(processes)
    this.#watch = new ClusterWatch(arena.cluster, this.#history, leaders)
    this.#cpu = new CpuMeter({ nodes: () => arena.processes?.processes().map(it => it.pid) ?? [] })
    this.#cpuTimer = setInterval(() => this.#cpu.look(), lookEveryMs)
    let unacked = 0
    this.#recovery = new RecoveryWatch({
      isDisturbed: () => this.#schedule.isUnderWay,
      crashed: () => processes?.exitedUnexpectedly().map(({ id }) => id) ?? [],
      stoppedGroups: async () => {
        // A status request would add to the measured latencies, so ask only while messages pile up.
        const before = unacked
        unacked = this.#workload!.sent - this.#workload!.acked
        const isServed = progress.phase === 'load' && (unacked <= before || unacked < 5)
        return isServed ? [] : stoppedGroupsOf(arena)
      }
    })
  }

  async whole(): Promise<ChaosReport> {
    const workload = await this.#baseline()
    if (workload === undefined) return this.#report(this.#startMs, performance.now())
    await this.#startPrograms()
    const startMs = await this.#load(workload)
    const hasFinished = await this.#finishLoad(workload)
    await this.#settle(workload)
    const endMs = performance.now()
    await this.#watch.end()
    if (hasFinished) {
      this.#programChecks = await this.#program?.checks(this.#schedule.faults.map(it => it.atMs))
      this.#handlerChecks = (await this.#handlers?.checks()) ?? []
    }
    if (!this.#hasFailed) await this.#checkService(workload)
    // The service check has waited for the leases of dead gateways to expire.
    await this.#presence?.end()
    if (!this.#hasFailed) await this.#verifyFeatures(workload)
    this.#missing.push(...(await this.#readBack(workload)))
    if (!this.#hasFailed) this.#history.presence.confirm()
    if (!this.#hasFailed && !this.#arena.lasting) await this.#compareReplicas()
    this.#progress.enter('judging')
    // Yield, so that an interrupt is handled before the synchronous work begins.
    await pause(0)
    this.#throwIfStopped()
    return this.#report(startMs, endMs)
  }

  /** Whether the verdict is certain, because the cluster has not recovered. */
  get #hasFailed(): boolean {
    return this.#recovery.hasFailed || this.#missing.length > 0
  }

  /** Waits for the operations in progress. Returns false if a failed cluster leaves some open. */
  async #finishLoad(workload: Workload): Promise<boolean> {
    const ends = [workload.end(), this.#features?.end(), this.#program?.finish(this.#patienceMs)]
    const finished = Promise.all([...ends, this.#handlers?.finish()])
    await this.#unlessFailed(finished)
    return (await this.#unlessStopped(within(failedSettleMs, finished))) !== undefined
  }

  /** Waits until devices and replicas have caught up, or stop making progress. */
  async #settle(workload: Workload): Promise<void> {
    this.#progress.enter('settling')
    const { signal: stopped } = this.#options
    const signal = this.#hasFailed ? stopped : AbortSignal.any([stopped, this.#recovery.signal])
    const behind = await workload.settle(this.#patienceMs, signal)
    this.#throwIfStopped()
    this.#missing.push(...behind)
    const open = await unfinished(this.#arena, this.#hasFailed ? 0 : this.#patienceMs, signal)
    this.#throwIfStopped()
    this.#missing.push(...open)
    this.#recovery.end()
    if (!this.#hasFailed) return this.#leadersAtHome()
    this.#progress.show('the cluster has not recovered; collecting evidence')
    await this.#recovery.explain()
  }

  /**
   * Connects the users, and starts their traffic. Returns undefined if the cluster does not serve
   * them even without a fault, so faults would show nothing.
   */
  async #baseline(): Promise<Workload | undefined> {
    const { roundTripMs } = this.#options.scenario
    const startMs = performance.now()
    try {
      if (roundTripMs !== undefined) await this.#schedule.separateZones(roundTripMs)
      await this.#leadersAtHome()
      await this.#measureRoom()
      const workload = await this.#connect()
      await this.#leadersAtHome()
      await this.#begin(workload)
      return workload
    } catch (error) {
      this.#throwIfStopped()
      if (!(error instanceof RingsetError && isTemporary(error.code))) throw error
      this.#failedBaseline = failureText(error)
      this.#startMs = startMs
      return undefined
    }
  }

  get #isCalibrated(): boolean {
    return this.#options.rate === undefined && this.#options.scenario.workload.calibrate
  }

  async #measureRoom(): Promise<void> {
    if (!this.#isCalibrated) return
    const { scenario, signal } = this.#options
    this.#progress.enter('calibrating')
    this.#loadShare = await measureRoom(this.#arena, scenario, signal)
  }

  /** Repairs the cluster and checks what was observed; undefined if nothing was observed. */
  async interrupted(): Promise<ChaosReport | undefined> {
    if (this.#startMs === 0) return undefined
    const endMs = performance.now()
    this.#recovery.end()
    this.#left = this.#leave()
    await this.#left
    return this.#report(this.#startMs, endMs)
  }

  async close(): Promise<void> {
    this.#recovery.end()
    clearInterval(this.#cpuTimer)
    try {
      await (this.#left ?? this.#leave())
    } finally {
      await this.#watch.end()
      await this.#presence?.end()
      await Promise.all([this.#crashes?.end(), this.#removeUsers()])
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Removes the test users and returns any failures, or undefined for a temporary cluster. */
  #removeUsers(): Promise<string[] | undefined> {
    const remove = async (): Promise<string[] | undefined> => {
      await Promise.all([
        this.#workload?.close(),
        this.#serviceCheck?.close(),
        this.#features?.close(),
        this.#handlers?.close(),
        this.#program?.close()
      ])
      if (!this.#arena.lasting) return undefined
      this.#progress.enter('removing test users')
      return removeTestData(this.#arena)
    }
    this.#removed ??= remove()
    return this.#removed
  }

  async #leave(): Promise<void> {
    if (this.#arena.lasting) {
      try {
        await this.#schedule.end()
      } catch (error) {
        // If the cluster could not be repaired, the report explains it.
        if (!this.#recovery.hasFailed) throw error
      } finally {
        await putBack(this.#arena.cluster.control, this.#arena.changes)
      }
      return
    }
    // Give up on the cluster, or the drill would wait for a node that is still starting.
    if (this.#options.signal.aborted) await this.#arena.giveUp()
    await this.#schedule.abandon()
  }

  async #connect(): Promise<Workload> {
    const { scenario, seed, signal } = this.#options
    const { cluster, secret, credential, prefix, token } = this.#arena
    const { config, control } = cluster
    const plan = withFewerUsers(scenario.workload, this.#loadShare, config.sets.length)
    this.#users = plan.users
    this.#progress.enter('connecting')
    const shared = {
      config,
      prefix,
      token,
      onName: recordNames(this.#arena.changes),
      table: compileTable(await control.any(node => node.table())),
      plan
    }
    const entries = await entryUrls(cluster)
    // With sites, connect through the entry points, because only they direct users to the gateways
    // in their set's home site.
    const entry = scenario.roundTripMs === undefined ? config.entry.publicUrl : entries
    const history = this.#history
    const workload = new Workload({ ...shared, secret, credential, entry, history, seed })
    this.#workload = workload
    await this.#unlessStopped(workload.connect(() => this.#throwIfStopped(), true))
    this.#features = new Features({
      ...shared,
      entries,
      ledger: history.ledger,
      invite: async uid => (await control.api.inviteAccount({ uid })).code,
      setOf: key => workload.setOf(key)
    })
    await this.#features.prepare()
    this.#serviceCheck = workload.serviceCheck(signal, movableSlots(scenario, shared.table.table!))
    await this.#serviceCheck?.prepare()
    if (scenario.faults.some(fault => fault.do === 'damageRow')) await this.#wait(checkpointMs)
    if (!signal.aborted) {
      const vanishing = this.#serviceCheck?.vanishingUsers ?? []
      this.#presenceLog.expectToVanish(vanishing)
      const users = workload.usersBySet(vanishing)
      const name = `${prefix}watch`
      const routers = routerAddresses(config)
      const records = { log: this.#presenceLog, history }
      this.#presence = new PresenceWatch(routers, credential, users, name, records)
      await this.#presence.start()
    }
    return workload
  }

  /** Set → the nodes in its home site. Empty unless the drill simulates sites. */
  get #homes(): Map<string, string[]> {
    const { config } = this.#arena.cluster
    const sets = this.#options.scenario.roundTripMs === undefined ? [] : config.sets
    const homes = sets.map(({ id }) => [id, homeNodesOf(config, id)] as const)
    return new Map(homes.filter(([, nodes]) => nodes.length > 0))
  }

  /** Waits for the leaders to return to their home sites. The `homes` check reports a timeout. */
  async #leadersAtHome(): Promise<void> {
    const areHome = () =>
      [...this.#homes].every(([set, nodes]) => nodes.includes(this.#leaders.get(set) ?? ''))
    const { signal } = this.#options
    await waitUntil(areHome, { timeoutMs: this.#patienceMs, intervalMs: 100, signal })
    this.#throwIfStopped()
  }

  /** Starts the traffic, and chooses its rate. Rejects with TIMEOUT if it is not acknowledged. */
  async #begin(workload: Workload): Promise<void> {
    const { scenario, rate, signal } = this.#options
    const share = this.#loadShare
    const most = scenario.workload.messagesPerSecond
    const least = firstRate(scenario, this.#arena.cluster.config.sets.length) * share
    workload.rate = this.#isCalibrated ? least : (rate ?? most)
    workload.start()
    this.#features?.start()
    const timeoutMs = baselineMs + (1_000 * baselineMessages) / workload.rate
    const isServed = (): boolean => workload.acked >= baselineMessages
    if (!(await waitUntil(isServed, { timeoutMs, intervalMs: 20, signal }))) {
      const text = `${workload.acked} of ${workload.sent} messages were acknowledged`
      throw new RingsetError('TIMEOUT', text)
    }
    if (!this.#isCalibrated) return
    if (share === 1) await this.#unlessStopped(calibrate(workload, { least, most }))
    const load = `${this.#users} users, ${workload.rate} messages per second`
    this.#progress.show(`${load}; --rate sets a different rate`)
  }

  /** Starts the user's program and the handler instances, if the drill has them. */
  async #startPrograms(): Promise<void> {
    const { scenario, seed, reportDirectory, signal, program, handlers } = this.#options
    const shared = {
      arena: this.#arena,
      history: this.#history,
      faults: this.#options.programFaults ?? programFaults,
      reportDirectory,
      signal,
      onEvent: (event: string) => this.#reportEvent(event)
    }
    if (program !== undefined) {
      const seconds = Math.ceil(quietSeconds + scenario.seconds)
      this.#program = new Program({ ...shared, command: program, seed, seconds })
      this.#progress.enter('starting the program')
      await this.#program.start()
    }
    this.#throwIfStopped()
    const { handlerRequestsPerSecond: perSecond = handlers && handlerRate } = scenario.workload
    if (perSecond) {
      this.#handlers = new HandlerDrill({ ...shared, command: handlers, perSecond })
      await this.#handlers.start()
    }
    this.#throwIfStopped()
  }

  async #verifyFeatures(workload: Workload): Promise<void> {
    const { scenario, signal } = this.#options
    await this.#unlessStopped(this.#features!.verify())
    if (!scenario.workload.sink) return
    this.#sinkBacklog = await sinkBacklog(this.#arena, workload.samples(), this.#patienceMs, signal)
    this.#throwIfStopped()
  }

  async #load(workload: Workload): Promise<number> {
    const { scenario, finish } = this.#options
    const loadMs = (quietSeconds + scenario.seconds) * 1_000
    const { processes } = this.#arena
    const ids = this.#arena.cluster.config.nodes.map(({ id }) => id)
    this.#logs = processes && new LogMeter(processes, ids)
    const startMs = performance.now()
    this.#startMs = startMs
    this.#loadEndMs = startMs + loadMs
    this.#schedule.start(quietSeconds)
    this.#progress.enter('load')
    this.#recovery.start()
    const loaded = new AbortController()
    void this.#followTable(workload, loaded.signal)
    try {
      const over = new AbortController()
      if (scenario.untilDone) void this.#schedule.over().then(() => over.abort())
      if (scenario.externalFaults) {
        await this.#wait(quietSeconds * 1_000)
        this.#progress.show(
          'inject your faults now, and repair them; Ctrl-C then gives the verdict'
        )
      }
      const ends = AbortSignal.any([
        over.signal,
        this.#recovery.signal,
        ...(finish ? [finish] : [])
      ])
      await this.#wait(Math.max(0, this.#loadEndMs - performance.now()), ends)
      // Extend the load by the time that faults spent waiting for the user's program.
      if (this.#program) await this.#wait(this.#schedule.delayMs, ends)
      this.#progress.enter('healing')
      await this.#heal()
      this.#healedMs = performance.now()
      workload.sendToGroups()
      await this.#wait(finalLoadMs)
      // Give operations that still fail the time to show whether they recover.
      const endMs = performance.now() + resumeMs
      while (this.#lastingErrors?.length && performance.now() < endMs) await this.#wait(500)
    } finally {
      loaded.abort()
    }
    return startMs
  }

  /**
   * Repairs the cluster. A failure is recorded as a result, so that the drill reaches a verdict.
   */
  async #heal(): Promise<void> {
    try {
      await this.#schedule.end(this.#recovery.signal)
    } catch (error) {
      this.#throwIfStopped()
      if (!this.#recovery.hasFailed) this.#recovery.fail(failureText(error))
    }
  }

  get #lastingErrors(): RunFacts['lastingErrors'] {
    return this.#healedMs > 0 ? this.#history.ledger.lasting.since(this.#healedMs) : undefined
  }

  get #patienceMs(): number {
    if (this.#hasFailed) return failedSettleMs
    // Wait for at least one heartbeat, which is how a device discovers a session's last message if
    // the push was lost.
    return Math.max(settleMs, this.#arena.cluster.config.presence.heartbeatMinMs + settleMs / 2)
  }

  /** Waits for the work, or until the drill is interrupted. */
  async #unlessStopped<T>(work: Promise<T>): Promise<T> {
    await untilAborted(this.#options.signal, work)
    this.#throwIfStopped()
    return await work
  }

  /**
   * Keeps the workload on the newest table of any node until the signal aborts, so that messages
   * are attributed to the right set while slots move.
   */
  async #followTable(workload: Workload, signal: AbortSignal): Promise<void> {
    for (let epoch = 0; !signal.aborted; await pause(tablePollMs, signal)) {
      if (this.#watch.epoch <= epoch) continue
      try {
        const view = compileTable(await this.#arena.cluster.control.any(node => node.table()))
        epoch = view.epoch
        workload.adopt(view)
      } catch {
        // Ignore the failure, because the next poll retries.
      }
    }
  }

  /** Waits for the work, or until the cluster is certain not to recover. */
  #unlessFailed(work: Promise<unknown>): Promise<void> {
    return this.#unlessStopped(untilAborted(this.#recovery.signal, work))
  }

  /**
   * Runs the service check. Slots may have moved and sets may have been added since the load ended.
   */
  async #checkService(workload: Workload): Promise<void> {
    const { cluster } = this.#arena
    this.#progress.enter('trying all functions')
    const { table } = await this.#unlessStopped(cluster.control.sample())
    if (table !== undefined) workload.adopt(compileTable(table))
    const electedMs = Math.max(0, ...this.#watch.leaderChanges.map(({ atMs }) => atMs))
    if (this.#serviceCheck)
      await this.#unlessStopped(this.#serviceCheck.run(cluster.config, electedMs))
    this.#isServiceChecked = true
  }

  /**
   * Reads all messages back, even if devices are behind: in that case only a read can reveal a
   * loss. Returns what new devices did not get from the replicas.
   */
  async #readBack(workload: Workload): Promise<string[]> {
    const { cluster, lasting } = this.#arena
    this.#progress.enter('reading back')
    const traffic = workload.readBack()
    this.#readBackMs = performance.now()
    if (this.#hasFailed) {
      const unread = await this.#unlessStopped(within(lastReadsMs, traffic.byCalls(false)))
      this.#unread = unread ?? [`the reads did not finish within ${lastReadsMs / 1_000} s`]
      return []
    }
    this.#unread = await this.#unlessStopped(traffic.byCalls(true, settleMs))
    if (this.#unread.length > 0) return this.#unread
    // Do not transfer leadership on an existing cluster, where only its operators choose the
    // leaders.
    const control = lasting ? undefined : cluster.control
    return this.#unlessStopped(readEachReplica(traffic, control, settleMs, this.#options.signal))
  }

  async #compareReplicas(): Promise<void> {
    this.#progress.enter('comparing replicas')
    const compared = compareGroups(this.#arena.cluster.control, settleMs, this.#options.signal)
    this.#comparisons = await this.#unlessStopped(compared)
  }

  #reportEvent(event: string): void {
    this.#history.fault(event)
    this.#progress.show(event)
  }

  /** @param over a signal that ends the wait early. */
  async #wait(ms: number, over?: AbortSignal): Promise<void> {
    const { signal: stopped } = this.#options
    const signal = over === undefined ? stopped : AbortSignal.any([stopped, over])
    await pause(ms, signal)
    this.#throwIfStopped()
  }

  #throwIfStopped(): void {
    if (this.#options.signal.aborted) throw new RingsetError('CANCELLED', 'the drill was stopped')
  }

  async #report(startMs: number, endMs: number): Promise<ChaosReport> {
    const { reportDirectory, isSafetyOnly } = this.#options
    const facts = await this.#facts(startMs, endMs)
    const report = buildReport({ ...facts, notRemoved: await this.#removeUsers() })
    if (reportDirectory === undefined) return report
    const recording = recordingOf(reportDirectory, report, this.#logFiles())
    const whole = { ...report, journeys: journeysOf(report, recording) }
    writeReport(reportDirectory, whole, isSafetyOnly)
    return whole
  }

  /** Node → its log. The logs are copied into the report only after the nodes have exited. */
  #logFiles(): Map<string, string> {
    const { processes } = this.#arena
    if (processes === undefined) return new Map()
    const folder = dataFolder(processes.dataDirectory)
    return new Map(this.#watch.nodes.map(({ id }) => [id, folder.nodeLogFile(id)]))
  }

  /** Excludes calibration traffic, and copies any state that closing the clients would change. */
  #trafficBetween(startMs: number, endMs: number) {
    const { cluster, receiver } = this.#arena
    const workload = this.#workload
    const features = this.#features
    const entries = cluster.config.nodes.filter(node =>
      node.roles.some(role => role.role === 'entry')
    )
    return {
      rate: workload?.rate ?? 0,
      users: this.#users,
      hasReachedRetention: workload?.hasReachedRetention === true,
      samples: workload?.samples().filter(({ dueMs }) => dueMs >= startMs) ?? [],
      reads: workload?.reads.filter(({ atMs }) => atMs >= startMs) ?? [],
      lookups: this.#presence?.lookups.filter(({ atMs }) => atMs >= startMs && atMs < endMs),
      layout: layoutOf(cluster.config),
      errors: new Map(workload?.errors),
      ledger: this.#history.ledger.rows(),
      lastingErrors: this.#lastingErrors,
      burst: workload?.burstSamples ?? [],
      attempts: [...(workload?.groupMessages ?? []), ...(features?.samples ?? [])].filter(
        operation => operation.atMs >= startMs
      ),
      features,
      electionMinMs: cluster.config.raft.electionMinMs,
      heartbeatMs: cluster.config.presence.heartbeatMinMs,
      entryNodes: entries.map(({ id }) => id),
      receiver,
      sinkBacklog: this.#sinkBacklog
    }
  }

  async #facts(startMs: number, endMs: number): Promise<RunFacts> {
    const deaths = await this.#crashes?.end()
    const { scenario, seed, reportDirectory, signal } = this.#options
    const { cluster } = this.#arena
    const gatewaysOf = (node: string): string[] => gatewaysOn(node, cluster.config)
    const { outcomes, failStops, rowDamages, failures } = this.#schedule
    const faults = scenario.externalFaults
      ? externalFaults(this.#watch, cluster.config, { startMs, endMs })
      : this.#schedule.faults
    const workload = this.#workload
    workload?.recordUnfinished()
    this.#history.presence.writeTo(this.#history, startMs)
    const idle = this.#serviceCheck?.idle
    const outages = [...(workload?.outages ?? []), ...(idle?.outages ?? [])]
    const logs = logsWithMoves(this.#arena, this.#watch.nodes, startMs)
    const taken = logs === undefined ? [] : takings(logs)
    for (const { node, ...owner } of taken) this.#history.add(node, 'ok', 'owner', null, owner)
    // Write the history first, because a history that cannot be checked is needed for debugging.
    if (reportDirectory !== undefined) this.#history.writeTo(historyFile(reportDirectory))
    // Check the history first: this step needs the most memory, and releases it afterwards.
    const judged = judgeRun(this.#history, unjudgedIn(scenario, taken.length > 0))
    return {
      scenario,
      interrupted: signal.aborted,
      seed,
      historyStartMs: this.#history.startMs,
      startMs,
      endMs,
      healedMs: this.#healedMs,
      isAttached: this.#arena.lasting,
      ...this.#trafficBetween(startMs, endMs),
      faults,
      outcomes,
      failStops,
      rowDamages,
      comparisons: this.#comparisons,
      powerLossUnable: this.#arena.disks?.unable,
      failures,
      unrecovered: this.#recovery,
      logLines: tellingLines(logTailsOf(this.#arena), Date.now() - performance.now() + startMs),
      deaths,
      wrongOnline: this.#presenceLog.after(faults, gatewaysOf, this.#watch.leaderChanges),
      outages,
      usersBack: usersBack(faults, outages, gatewaysOf, endMs),
      gatewaysOf: (uid, atMs) => this.#presenceLog.gatewaysOf(uid, atMs),
      leaderChanges: this.#watch.leaderChanges,
      homes: this.#homes,
      commitWaits: this.#watch.commitWaits.long,
      followings: this.#watch.followings,
      epochChanges: this.#watch.epochChanges,
      sights: this.#watch.sights,
      logs: this.#logs?.growth(this.#watch.nodes.map(({ id }) => id)),
      missing: this.#missing,
      serviceCheck: this.#isServiceChecked ? this.#serviceCheck : undefined,
      inboxes: this.#serviceCheck?.inboxes,
      connections: [
        ...(workload?.lateLogins ?? []),
        ...droppedEarly(outages, faults, this.#healedMs),
        ...cutWhileIdle(idle?.cuts ?? [], faults, gatewaysOf)
      ],
      programChecks: [
        ...(this.#programChecks ?? this.#program?.checksSoFar() ?? []),
        ...this.#handlerChecks
      ],
      ...judged,
      unread: this.#unread,
      failedBaseline: this.#failedBaseline,
      ...this.#cpu.ofDrill(startMs, this.#healedMs || endMs, this.#readBackMs),
      slotsMoved: new Set(taken.map(({ slot, epoch }) => `${slot} ${epoch}`)).size,
      sealedMs: logs && sealedTimes(logs)
    }
  }
}
