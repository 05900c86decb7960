import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterConfig } from '@ringset/control/config'
import type { ClusterControl, ControlClient } from '@ringset/control/interface'
import { readiness, type WaitOptions } from '@ringset/operations/launch'
import type { DrillCluster } from './arena.ts'

const readyTimeoutMs = 60_000
const pollMs = 200

/** A cluster that the drill reaches only over the control interface. */
export class RemoteCluster implements DrillCluster {
  readonly config: ClusterConfig
  readonly control: ClusterControl

  constructor(control: ClusterControl, config: ClusterConfig) {
    this.control = control
    this.config = config
  }

  node(id: string): ControlClient {
    return this.control.node(id)
  }

  async waitReady({ timeoutMs = readyTimeoutMs, signal }: WaitOptions = {}): Promise<void> {
    const isReady = async (isLast: boolean): Promise<boolean> => {
      const { ready, waitingFor } = readiness(this.config, await this.control.sample())
      if (ready || !isLast) return ready
      if (signal?.aborted)
        throw new RingsetError('CANCELLED', 'stopped while waiting for the cluster')
      const missing = waitingFor.slice(0, 3).join('; ')
      throw new RingsetError('TIMEOUT', `not ready after ${timeoutMs} ms, missing: ${missing}`)
    }
    await waitUntil(isReady, { timeoutMs, intervalMs: pollMs, signal })
  }
}
