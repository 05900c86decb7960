import { spawn } from 'node:child_process'
import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterControl, NodeStatus } from '@ringset/control/interface'
import type { RunningCluster } from '../launch/running-cluster.ts'
import { leaseEnvironment } from './maintenance-lease.ts'
import { superviseProcessGroup } from './process-group.ts'
import { type StopOptions, Stops } from './stops.ts'

export interface RestartOptions extends StopOptions {
  /** The processes that `up` has started on this machine, if any. */
  readonly local?: RunningCluster | undefined
  /** A shell command that restarts the node `$RINGSET_NODE` on the machine `$RINGSET_HOST`. */
  readonly command?: string | undefined
  /** The timeout for the command, and for a supervised node to start. */
  readonly timeoutMs: number
}

/** The default of `RestartOptions.timeoutMs`. */
export const restartTimeoutMs = 120_000
const pollMs = 200

/** Restarts nodes: with the operator's command, as processes of `up`, or by their supervisor. */
export class Restarts {
  readonly #control: ClusterControl
  readonly #options: RestartOptions
  readonly #stops: Stops

  constructor(control: ClusterControl, options: RestartOptions) {
    this.#control = control
    this.#options = options
    this.#stops = new Stops(control, options)
  }

  /** Why a running node cannot be restarted from here. */
  fault({ nodeId, supervised }: NodeStatus): RingsetError | undefined {
    const { local, command } = this.#options
    if (command !== undefined || supervised || local?.isRunning(nodeId)) return undefined
    const text = `node ${nodeId} runs from another data directory, and has no supervisor`
    return new RingsetError('NOT_SUPERVISED', text, { node: nodeId })
  }

  /**
   * Restarts a node, and resolves with the status of the new process. Throws RESTART_FAILED,
   * NODE_FAILED, TIMEOUT, and the refusals of `Stops`.
   * @param before the status of the running process.
   * @param onStopped called when that process has exited or was asked to stop.
   * @param graceful if false, a supervised node does not wait for others to take over its work.
   */
  async restart(before: NodeStatus, onStopped: () => void, graceful = true): Promise<NodeStatus> {
    const { local, command } = this.#options
    const { nodeId } = before
    if (command !== undefined) {
      await this.#stops.permit([nodeId])
      await this.#run(command, before)
    } else if (local?.isRunning(nodeId)) {
      const { how } = await local.stopNodeWith(nodeId, () =>
        this.#stops.stop(before, { graceful: true, restart: false })
      )
      if (how === 'stuck') throw new RingsetError('NODE_FAILED', `node ${nodeId} cannot be stopped`)
      onStopped()
      await local.startNode(nodeId)
      return this.#replaced(before)
    } else await this.#stops.stop(before, { graceful, restart: true })
    onStopped()
    return this.#replaced(before)
  }

  /** Runs the restart command in its own process group, so that Ctrl-C does not interrupt it. */
  async #run(command: string, { nodeId, peerAddress }: NodeStatus): Promise<void> {
    const host = peerAddress.slice(0, peerAddress.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1')
    const child = spawn(command, {
      shell: true,
      detached: true,
      env: { ...process.env, ...leaseEnvironment(), RINGSET_NODE: nodeId, RINGSET_HOST: host },
      stdio: ['ignore', process.stderr, process.stderr]
    })
    const [code, signal] = await superviseProcessGroup(child, this.#options.timeoutMs)
    if (code === 0) return
    const text = `the command for node ${nodeId} exited with ${signal ?? `exit code ${code}`}`
    throw new RingsetError('RESTART_FAILED', text, { node: nodeId })
  }

  /**
   * Waits for the node's new process. It samples the whole cluster, because the node may come back
   * at another address.
   */
  async #replaced({ nodeId, bootId }: NodeStatus): Promise<NodeStatus> {
    const { timeoutMs } = this.#options
    const look = async (isLast: boolean) => {
      const { nodes } = await this.#control.sample()
      const status = nodes.find(({ id }) => id === nodeId)?.status
      if (status?.state === 'running' && status.bootId !== bootId) return status
      if (isLast) {
        const state = status?.bootId === bootId ? 'has not stopped' : 'has not restarted'
        const text = `node ${nodeId} ${state} after ${timeoutMs / 1_000} s`
        throw new RingsetError('RESTART_FAILED', text, { node: nodeId })
      }
      return undefined
    }
    return (await waitUntil(look, { timeoutMs, intervalMs: pollMs }))!
  }
}
