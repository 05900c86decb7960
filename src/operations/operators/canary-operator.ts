import {
  ArbiterCalls,
  type Callable,
  operatorTimeoutMs,
  type TableCluster
} from '@ringset/control/interface'
import type { CanaryRule, RoutingTable, StableVersion } from '@ringset/routing-table'
import { stableChangesMax } from '@ringset/routing-table/handlers'

type CanaryNode = Callable<'setGrey' | 'undoGrey' | 'setStableVersions'>

/** A logic service in the routing table. */
export interface CanaryLogic {
  readonly id: string
  readonly set: string
  readonly node: string
  readonly version: string
  readonly state: string
}

/** A rule, and the logic services of its version. */
export type RuleView = CanaryRule & { readonly logics: readonly CanaryLogic[] }

export interface CanaryReport {
  readonly epoch: number
  /** False when the table already had the change. */
  readonly changed: boolean
  /** All rules that are in effect now. */
  readonly rules: readonly RuleView[]
  /** The logic services whose version has no rule. */
  readonly others: readonly CanaryLogic[]
}

/** Changes the rules that select logic services of a version for some users. */
export class CanaryOperator {
  readonly #arbiters: ArbiterCalls<CanaryNode>

  constructor(cluster: TableCluster<CanaryNode>, timeoutMs = operatorTimeoutMs) {
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
  }

  /**
   * Replaces an earlier rule for the same version. Throws USAGE for an invalid rule, BAD_UID,
   * OVERLOADED when there are too many rules.
   */
  async set({ version, percent, uids, prefixes }: CanaryRule): Promise<CanaryReport> {
    const hundredths = Math.round(percent * 100)
    const request = { version, hundredths, uids: [...uids], prefixes: [...prefixes] }
    const { epoch, changed } = await this.#arbiters.ask(({ calls }) => calls.setGrey(request))
    return reportOf(await this.#arbiters.table(epoch), changed)
  }

  /**
   * Removes the rule of a version, or all rules if the version is empty.
   * @param rejectedServices the handler services in which the version must never become stable
   * automatically. An empty name stands for all services.
   */
  async undo(version: string, rejectedServices: string[] = []): Promise<CanaryReport> {
    const { epoch, changed } = await this.#arbiters.ask(({ calls }) =>
      calls.undoGrey({ version, rejectedServices })
    )
    return reportOf(await this.#arbiters.table(epoch), changed)
  }

  /**
   * Stores the handlers' stable versions. An empty version deletes the entry. Returns once all
   * responsive nodes have the change.
   */
  async setStable(all: readonly StableVersion[]): Promise<void> {
    for (let at = 0; at < all.length; at += stableChangesMax) {
      const versions = all
        .slice(at, at + stableChangesMax)
        .map(({ tenant, name, version }) => ({ tenant, name, version }))
      const { epoch } = await this.#arbiters.ask(({ calls }) =>
        calls.setStableVersions({ versions })
      )
      await this.#arbiters.spread(epoch)
    }
  }

  async list(): Promise<Omit<CanaryReport, 'changed'>> {
    const { changed: _changed, ...report } = reportOf(await this.#arbiters.table(), false)
    return report
  }
}

function reportOf({ epoch, grey, sets }: RoutingTable, changed: boolean): CanaryReport {
  const logics = sets.flatMap(set =>
    set.logics.map(({ id, nodeId, version, state }): CanaryLogic => {
      return { id, set: set.id, node: nodeId, version, state }
    })
  )
  const ofVersion = (version: string) => logics.filter(logic => logic.version === version)
  return {
    epoch,
    changed,
    rules: grey.map(rule => ({ ...rule, logics: ofVersion(rule.version) })),
    others: logics.filter(({ version }) => grey.every(rule => rule.version !== version))
  }
}
