import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type Clock, type Log, reasonOf, timeUnits } from '@ringset/base'
import type { NodeStatus } from '@ringset/control/interface'
import {
  type Expiry,
  expiringOf,
  expiryFileName,
  type Leftover,
  leftoverKeepMs,
  leftoversIn,
  leftoverWarningMs,
  markLeftover
} from '@ringset/control/machine'
import { featureLevels } from '@ringset/routing-table'

export interface LeftoverPorts {
  readonly log: Log
  readonly clock: Pick<Clock, 'wallMs'>
  /** The cluster's feature level, or 0 without a table, and the time of its last good backup. */
  cluster(): { readonly level: number; readonly lastBackupMs: number }
}

/**
 * Reports and deletes the leftovers in a data directory: see `leftoversIn`. The start of the
 * warning is stored with the leftover. So a node that was down for long, or whose clock has jumped,
 * still warns for the full time before it deletes anything.
 */
export class LeftoverGuard {
  readonly #root: string
  readonly #ports: LeftoverPorts
  #checkedMs = Number.NEGATIVE_INFINITY

  constructor(root: string, ports: LeftoverPorts) {
    this.#root = root
    this.#ports = ports
  }

  report(): NodeStatus['leftovers'] {
    const wallMs = this.#ports.clock.wallMs()
    const { all, expiring } = this.#find()
    return all.map(one => ({
      path: one.path,
      madeAtMs: Math.round(one.madeAtMs),
      expiresAtMs: expiring.has(one) ? Math.round(deadlineOf(one.expiry!, wallMs)) : 0
    }))
  }

  /** Does what is due, at most once an hour. Never rejects. */
  async check(): Promise<void> {
    const { clock, log, cluster } = this.#ports
    const wallMs = clock.wallMs()
    if (cluster().level === 0 || Math.abs(wallMs - this.#checkedMs) < timeUnits.h) return
    this.#checkedMs = wallMs
    const { all, expiring } = this.#find()
    for (const one of all) {
      await this.#advance(one, expiring.has(one), wallMs).catch(error => {
        // Another node on this machine may have deleted it.
        if (error.code === 'ENOENT') return
        log.warn('leftover_not_deleted', { path: one.path, reason: reasonOf(error) })
      })
    }
  }

  async #advance({ path, expiry }: Leftover, isExpiring: boolean, wallMs: number): Promise<void> {
    if (expiry === undefined) return
    const isDue = isExpiring && wallMs >= expiry.madeAtMs + leftoverKeepMs - leftoverWarningMs
    if (isDue && wallMs >= deadlineOf(expiry, wallMs)) {
      // The expiry file goes last, so that an interrupted deletion continues.
      for (const name of await readdir(path)) {
        if (name !== expiryFileName) await rm(join(path, name), { recursive: true, force: true })
      }
      await rm(path, { recursive: true, force: true })
      this.#ports.log.info('leftover_deleted', { path })
      return
    }
    const warnedAtMs = isDue ? Math.min(expiry.warnedAtMs ?? wallMs, wallMs) : undefined
    if (warnedAtMs !== expiry.warnedAtMs) markLeftover(path, { ...expiry, warnedAtMs })
  }

  #find(): { all: Leftover[]; expiring: ReadonlySet<Leftover> } {
    const cluster = this.#ports.cluster()
    const all = leftoversIn(this.#root)
    const mayDelete = cluster.level >= featureLevels.leftoverExpiry
    return { all, expiring: mayDelete ? expiringOf(all, cluster) : new Set() }
  }
}

function deadlineOf({ madeAtMs, warnedAtMs }: Expiry, wallMs: number): number {
  return Math.max(madeAtMs + leftoverKeepMs, (warnedAtMs ?? wallMs) + leftoverWarningMs)
}
