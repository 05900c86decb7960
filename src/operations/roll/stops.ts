/* How a maintenance command stops a node: only with the cluster's consent (ADR 473). */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { StopScope } from '@ringset/control/health'
import type { ClusterControl, ControlClient, NodeStatus } from '@ringset/control/interface'
import { type DrainProgress, TransferOperator } from '../operators/transfer-operator.ts'
import { confirmMaintenanceLease } from './maintenance-lease.ts'

export interface StopOptions extends StopScope {
  /** Stops the node whatever the consequences. */
  readonly force?: boolean | undefined
}

/** A refusal is final after this long. An election or a hand-over takes less time. */
const refusedAfterMs = 5_000
const pollMs = 500
/** An older permission is requested again, because this process may have been suspended. */
const permissionMaxAgeMs = 10_000
const passingRefusals: readonly ErrorCode[] = [
  'QUORUM_AT_RISK',
  'LAST_TRANSFER',
  'ZONE_NEEDED',
  'NO_LEADER',
  'CHANGE_PENDING',
  'OVERLOADED'
]

export class Stops {
  readonly #control: ClusterControl
  readonly #scope: { readonly mayPause: boolean; readonly withoutArbiters: boolean }
  readonly #force: boolean

  constructor(control: ClusterControl, options: StopOptions = {}) {
    const { mayPause = false, withoutArbiters = false, force = false } = options
    this.#control = control
    this.#scope = { mayPause, withoutArbiters }
    this.#force = force
  }

  /**
   * Asks a node to stop, which it does only if the cluster can do without it at that moment.
   * Resolves once the node has begun to stop. Throws as `permit` does.
   */
  async stop(node: NodeStatus, how: { graceful: boolean; restart: boolean }): Promise<void> {
    const { calls } = this.#control.node(node.nodeId)
    const send = (request: Promise<unknown>) =>
      request.catch(error => this.#mustBeStopping(node, error))
    await untilPermitted(async () => {
      if (!this.#force) return await send(calls.stopIfSafe({ ...how, ...this.#scope }))
      await this.#recently(confirmMaintenanceLease)
      return await send(calls.stop(how))
    })
  }

  /**
   * Asks whether these nodes may stop now. Use it if something else stops them, and start that at
   * once. Throws MAINTENANCE_LEASE_LOST, and the errors of `stopFault`.
   */
  async permit(nodes: readonly string[]): Promise<void> {
    const request = { nodes: [...nodes], ...this.#scope, isForwarded: false }
    // Any node can decide, which matters if the one in question is already down.
    const check = ({ calls }: ControlClient) => calls.checkStop(request)
    const ask = () =>
      check(this.#control.node(nodes[0]!)).catch(on('UNREACHABLE', () => this.#control.any(check)))
    await untilPermitted(() => this.#recently(this.#force ? confirmMaintenanceLease : ask))
  }

  /**
   * Drains these gateways, and then runs `stop`. If either fails, it undoes its own drains, because
   * the node may still be running.
   * @param isOptional if true, a failed drain does not prevent the stop: the remaining clients then
   *   reconnect when the node stops.
   */
  async afterDrain<T>(
    gateways: readonly string[],
    stop: () => Promise<T>,
    {
      isOptional = this.#force,
      onProgress
    }: { isOptional?: boolean; onProgress?: (progress: DrainProgress) => void } = {}
  ): Promise<T> {
    const operator = new TransferOperator(this.#control)
    try {
      // Wait for all drains, so that none starts after it was undone.
      const drains = await Promise.allSettled(
        gateways.map(gateway => operator.drain(gateway, { onProgress, isRevocable: true }))
      )
      const failed = drains.find(drain => drain.status === 'rejected')
      if (failed !== undefined && !isOptional) throw failed.reason
      return await stop()
    } catch (error) {
      await operator.withdrawDrains()
      throw error
    }
  }

  /** Runs a check whose result this process acts on. Throws OVERLOADED if the result is stale. */
  async #recently(check: () => Promise<unknown>): Promise<void> {
    // Use both clocks, because the monotonic one stands still while a laptop sleeps.
    const [startMs, startWallMs] = [performance.now(), Date.now()]
    const maxAgeMs = permissionMaxAgeMs * this.#control.slowdown()
    await check()
    const ageMs = Math.max(performance.now() - startMs, Date.now() - startWallMs)
    if (ageMs <= maxAgeMs) return
    const text = `the permission to stop a node arrived after ${Math.round(ageMs)} ms, and is stale`
    throw new RingsetError('OVERLOADED', text)
  }

  /** A stopping node may close the connection before it responds. Rethrows any other error. */
  async #mustBeStopping({ nodeId, bootId }: NodeStatus, error: unknown): Promise<void> {
    if (!(error instanceof RingsetError) || error.outcome !== 'unknown') throw error
    const status = await this.#control
      .node(nodeId)
      .status(true)
      .catch(() => undefined)
    if (status?.state === 'running' && status.bootId === bootId) throw error
  }
}

/**
 * Stops all nodes of a machine for good, or none of them if the cluster needs one. Throws as
 * `Stops.permit` does.
 * @param remove removes the nodes from their supervisor.
 */
export async function retireMachine(
  control: ClusterControl,
  ids: readonly string[],
  remove: () => Promise<void>
): Promise<void> {
  const { nodes } = await control.sample({ isFresh: true, isBrief: true })
  const running = nodes.flatMap(({ id, status }) => (ids.includes(id) && status) || [])
  const gateways = running.flatMap(({ transfers }) => transfers.map(({ id }) => id))
  const stops = new Stops(control, { mayPause: true })
  const stop = async () => {
    if (ids.length > 0) await stops.permit(ids)
    for (const node of running) await stops.stop(node, { graceful: true, restart: false })
    await confirmMaintenanceLease()
  }
  await stops.afterDrain(gateways, stop, { isOptional: true })
  await remove()
}

async function untilPermitted(ask: () => Promise<unknown>): Promise<void> {
  const attempt = (isLast: boolean) =>
    ask().then(
      () => true,
      error => {
        if (isLast || !passingRefusals.includes(error.code)) throw error
        return false
      }
    )
  await waitUntil(attempt, { timeoutMs: refusedAfterMs, intervalMs: pollMs })
}

/** Returns a `catch` handler for one error code. */
const on = (code: ErrorCode, fallback: () => Promise<unknown>) => (error: RingsetError) => {
  if (error.code !== code) throw error
  return fallback()
}
