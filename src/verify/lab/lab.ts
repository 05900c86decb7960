import { pause } from '@ringset/base/async'
import { dataFolder, readSecrets } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { LabFiles } from '@ringset/operations/console'
import type { Incident, LabCommand, LabState } from '@ringset/operations/console-api'
import { isLaunched, openCluster, placesOf, type RunningCluster } from '@ringset/operations/launch'
import { Probe } from '../traffic/probe.ts'
import { type Injected, LabFaults } from './lab-faults.ts'
import { type Effect, LabTraffic } from './lab-traffic.ts'

const commandPollMs = 50
const publishMs = 200
const lookMs = 1_000
/** Traffic, pauses and cuts end this long after the last command. */
const labMs = 10 * 60_000
/** The additional time allowed for the checker after `labMs`. */
const checkMs = 60_000
/** Without traffic or a fault, the process waits this long for the next command. */
const lingerMs = 30_000
const incidentsMax = 20

/**
 * Runs console commands against the local cluster in a directory, until there is nothing to do or
 * the cluster has stopped. Returns at once if another process is already doing so. Throws
 * NOT_RUNNING, SUPERVISED.
 */
export async function runLab(dataDirectory: string, stop: AbortSignal): Promise<void> {
  using cluster = openCluster(dataDirectory)
  const files = new LabFiles(dataFolder(dataDirectory))
  while (files.lock()) {
    await new Lab(cluster, files).run(stop)
    if (!isLaunched(dataDirectory)) return files.remove()
    if (!files.unlock() || stop.aborted) return
  }
}

class Lab {
  readonly #cluster: RunningCluster
  readonly #files: LabFiles
  readonly #faults: LabFaults
  readonly #traffic: LabTraffic
  /** A control client that does not wait for paused nodes. */
  readonly #observed: ClusterControl
  /** A control client that includes only the nodes without a fault. */
  readonly #sound: ClusterControl
  /** The incidents of earlier lab processes. */
  readonly #earlier: readonly Incident[]
  #incidents: { readonly injected: Injected; effect(): Effect }[] = []
  #orderedAtMs = performance.now()
  /** When a set was last seen to be down. It is infinite until the set is seen to be up again. */
  #downAtMs = Number.NEGATIVE_INFINITY
  /** Node → a promise that settles when its last command completes. */
  readonly #queues = new Map<string, Promise<void>>()

  constructor(cluster: RunningCluster, files: LabFiles) {
    const { credential } = readSecrets(cluster.dataDirectory)
    const options = { nodes: placesOf(cluster.config), credential, timeoutMs: 2_000 }
    this.#cluster = cluster
    this.#files = files
    this.#observed = new ClusterControl({ ...options, staleAfterMs: 200 })
    this.#sound = new ClusterControl(options)
    this.#faults = new LabFaults(cluster)
    const earlier = files.finalState()
    this.#earlier = earlier.incidents
    this.#traffic = new LabTraffic(earlier, {
      startProbe: () => {
        const places = placesOf(cluster.config)
        this.#sound.setNodes(places.filter(({ id }) => !this.#faults.active.has(id)))
        return Probe.start({ control: this.#sound, config: cluster.config, hasSettings: false })
      },
      wasDown: sinceMs => this.#downAtMs >= sinceMs,
      log: text => process.stderr.write(`${new Date().toISOString()} ${text}\n`)
    })
  }

  async run(stop: AbortSignal): Promise<void> {
    const looking = setInterval(() => void this.#look(), lookMs)
    try {
      for (let turn = 0; !stop.aborted; turn++) {
        if (turn % (publishMs / commandPollMs) === 0) {
          if (!isLaunched(this.#cluster.dataDirectory)) return
          if (this.#isOver()) break
          this.#traffic.tick()
          this.#files.publish(this.#state())
        }
        for (const command of this.#files.takeCommands()) this.#carryOut(command)
        await pause(commandPollMs)
      }
      await this.#faults.end()
      this.#files.publish({ ...this.#state(), traffic: 'off' })
    } finally {
      clearInterval(looking)
      this.#faults.stopWatching()
      this.#observed.close()
      this.#sound.close()
    }
  }

  #isOver(): boolean {
    const quietMs = performance.now() - this.#orderedAtMs
    if (quietMs > labMs) this.#traffic.expire()
    const hasTraffic = this.#traffic.phase !== 'off'
    if (hasTraffic) return quietMs > labMs + checkMs
    return quietMs > (this.#faults.isHolding ? labMs : lingerMs)
  }

  #carryOut(command: LabCommand): void {
    this.#orderedAtMs = performance.now()
    this.#cluster.refresh()
    if (command.do === 'traffic') {
      this.#traffic.set(command.on)
      return
    }
    const { do: fault, node } = command
    const before = this.#queues.get(node) ?? Promise.resolve()
    const done = before.then(async () =>
      this.#faults.inject(fault, node, await this.#look(), injected => {
        const effect = this.#traffic.measure(injected.startMs)
        this.#incidents = [{ injected, effect }, ...this.#incidents].slice(0, incidentsMax)
      })
    )
    this.#queues.set(node, done)
  }

  async #look(): Promise<ClusterStatus> {
    this.#cluster.refresh()
    this.#observed.setNodes(placesOf(this.#cluster.config))
    this.#faults.refresh()
    const status = clusterStatus(await this.#observed.sample())
    const isUp = ({ node, state }: { node: string; state: string }): boolean =>
      state === 'up' && !this.#faults.active.has(node)
    const isDown = status.sets.some(
      ({ slots, router, transfers, logics }) =>
        slots > 0 && (router.leader === null || !transfers.some(isUp) || !logics.some(isUp))
    )
    this.#downAtMs = isDown ? Number.POSITIVE_INFINITY : Math.min(this.#downAtMs, performance.now())
    return status
  }

  #state(): LabState {
    const own = this.#incidents.map(({ injected, effect }): Incident => {
      const { fault, node, error, elections, startMs } = injected
      const atMs = Math.round(performance.timeOrigin + startMs)
      return { atMs, fault, node, error, elections, ...effect() }
    })
    const incidents = [...own, ...this.#earlier].slice(0, incidentsMax)
    return { ...this.#traffic.state(), incidents, faults: Object.fromEntries(this.#faults.active) }
  }
}
