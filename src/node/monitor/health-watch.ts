import { readCredential } from '@ringset/control/config'
import { type Check, checksOf, type Finding, healthOf } from '@ringset/control/health'
import type { ClusterControl } from '@ringset/control/interface'
import type { NodeReport } from '../control/node-report.ts'
import type { NodeParts } from '../node-parts.ts'

/** Only this many nodes run the cluster-wide checks, because each of them queries all nodes. */
const collectorsMax = 3
/**
 * The minimum intervals between checks. They bound the work that requests to the unauthenticated
 * monitor port can cause.
 */
const intervalsMs = { own: 250, cluster: 5_000 } as const
/** The age at which findings become stale. Prometheus uses the same limit for its samples. */
const staleMs = 300_000

/** Runs the health checks for `/readyz` and `/metrics`, on demand only. */
export class HealthWatch {
  readonly #parts: NodeParts
  readonly #report: NodeReport
  readonly #checks: readonly Check[]
  #own = { atMs: Number.NEGATIVE_INFINITY, findings: [] as readonly Finding[] }
  #cluster = this.#own
  #connected: { readonly control: ClusterControl; readonly credential: unknown } | undefined
  #isCollecting = false
  #isClosed = false

  constructor(parts: NodeParts, report: NodeReport) {
    this.#parts = parts
    this.#report = report
    this.#checks = checksOf(parts.features)
  }

  /** The texts of the findings that make the node, or each of its gateways, unready. */
  unreadiness(isForGateway: boolean): string[] {
    return this.#ownFindings().flatMap(({ code, text }) => {
      const { unready } = this.#checks.find(check => check.code === code)!
      return unready === 'gateways' || (unready && !isForGateway) ? text : []
    })
  }

  /**
   * A scrape must not wait for other nodes, so this returns the findings collected after the
   * previous scrape.
   */
  findings(): Finding[] {
    const ageMs = performance.now() - this.#cluster.atMs
    if (ageMs >= intervalsMs.cluster && this.#isCollector()) void this.#collect()
    return [...this.#ownFindings(), ...(ageMs < staleMs ? this.#cluster.findings : [])]
  }

  close(): void {
    this.#isClosed = true
    this.#connected?.control.close()
  }

  #ownFindings(): readonly Finding[] {
    const atMs = performance.now()
    if (atMs - this.#own.atMs < intervalsMs.own) return this.#own.findings
    const status = this.#report.status(true)
    const nodes = [{ id: status.nodeId, controlAddress: '', status, error: undefined }]
    const checks = this.#checks.filter(({ scope }) => scope === 'node')
    const { findings } = healthOf({ atMs, nodes, table: this.#parts.keeper.view().table }, checks)
    this.#own = { atMs, findings }
    return findings
  }

  /**
   * Whether this node runs the cluster-wide checks. Arbiters are preferred, because they are spread
   * over the failure domains.
   */
  #isCollector(): boolean {
    const { config, node, keeper } = this.#parts
    const arbiters = new Set(keeper.view().table?.arbiters.map(({ nodeId }) => nodeId))
    return config.nodes
      .filter(({ monitorPort }) => monitorPort !== undefined)
      .sort((a, b) => Number(arbiters.has(b.id)) - Number(arbiters.has(a.id)))
      .slice(0, collectorsMax)
      .some(({ id }) => id === node.id)
  }

  async #collect(): Promise<void> {
    if (this.#isCollecting) return
    this.#isCollecting = true
    // An isolated node cannot tell whether the other nodes are serving users.
    const isIsolated = this.#ownFindings().some(({ code }) => code === 'NodeIsolated')
    const checks = this.#checks.filter(
      ({ scope = 'cluster', impact }) => scope === 'cluster' && !(isIsolated && impact)
    )
    let { findings } = this.#cluster
    try {
      const sample = await (await this.#control())?.sample()
      if (sample?.nodes.some(({ status }) => status)) findings = healthOf(sample, checks).findings
    } catch (error) {
      this.#parts.log.error('monitor_failed', { error })
    }
    this.#cluster = { atMs: performance.now(), findings }
    this.#isCollecting = false
  }

  /** Reconnects after the node's certificate has changed. */
  async #control(): Promise<ClusterControl | undefined> {
    const { ClusterControl } = await import('@ringset/control/interface')
    const { secrets } = this.#parts
    if (this.#isClosed) return undefined
    if (this.#connected?.credential !== secrets.credential.value) {
      const credential = readCredential(secrets.credentialFile)
      const { nodes } = this.#report.status(true)
      const control = new ClusterControl({ nodes, credential, follow: true })
      this.#connected?.control.close()
      this.#connected = { control, credential: secrets.credential.value }
    }
    return this.#connected.control
  }
}
