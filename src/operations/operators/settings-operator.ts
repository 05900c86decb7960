import { counted, exactDuration, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import {
  ArbiterCalls,
  type ClusterControl,
  type ControlClient,
  type NodeSample,
  operatorTimeoutMs,
  type RequestOf
} from '@ringset/control/interface'

export interface SettingsChange {
  readonly version: number
  /** False if the settings already had these values. */
  readonly changed: boolean
  /** Nodes that use this version or a later one. */
  readonly applied: readonly string[]
  /** Nodes that do not respond, or have not received the version yet. */
  readonly pending: readonly string[]
  /**
   * Nodes whose configuration file or release rejects the values. They keep their previous values.
   */
  readonly refused: readonly string[]
  /** Describes what the change deletes, how much, and when the deletion starts. */
  readonly deletion?: string
}

type Change = Omit<RequestOf<'changeSettings'>, 'confirmed'>

export interface SettingView {
  readonly name: string
  /** The value in effect. */
  readonly value: unknown
  /** The value in the configuration file of the node that responded. */
  readonly fileValue: unknown
  /** Whether a cluster-wide setting overrides the file. */
  readonly overridden: boolean
}

export interface SettingsVersion {
  readonly version: number
  /** Milliseconds since 1970. */
  readonly atMs: number
  readonly comment: string
  /** All overridden fields of this version. */
  readonly values: Readonly<Record<string, unknown>>
}

/** How long to wait for a change to reach all responsive nodes. */
const spreadMs = 3_000
const pollMs = 50

/**
 * Reads and changes the cluster-wide settings. Unless `mayDelete` is set, a change that deletes
 * data throws DELETION_UNCONFIRMED, which reports how much would be deleted.
 */
export class SettingsOperator {
  readonly #cluster: ClusterControl
  readonly #arbiters: ArbiterCalls<ControlClient>

  constructor(cluster: ClusterControl, timeoutMs = operatorTimeoutMs) {
    this.#cluster = cluster
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
  }

  /** Reads the settings from the node with the newest table, so it works without the arbiters. */
  async get(): Promise<{ version: number; settings: SettingView[] }> {
    const { status } = await this.#arbiters.look()
    const newest = status.nodes.reduce((best, node) => (node.epoch > best.epoch ? node : best))
    const { version, settings } = await this.#cluster.node(newest.id).calls.getSettings({})
    return {
      version,
      settings: settings.map(({ name, json, fileJson, overridden }) => {
        return { name, value: JSON.parse(json), fileValue: JSON.parse(fileJson), overridden }
      })
    }
  }

  /** Newest first. */
  async history(): Promise<SettingsVersion[]> {
    const { versions } = await this.#arbiters.ask(({ calls }) => calls.getSettingsHistory({}))
    return versions.map(({ version, atMs, comment, values }) => {
      const entries = Object.entries(values).map(([name, json]) => [name, JSON.parse(json)])
      return { version, atMs, comment, values: Object.fromEntries(entries) }
    })
  }

  /** Changes all values or none. Throws SETTING_INVALID. */
  set(
    values: Readonly<Record<string, unknown>>,
    comment = '',
    mayDelete = false
  ): Promise<SettingsChange> {
    const entries = Object.entries(values).map(([name, value]) => [name, JSON.stringify(value)])
    return this.#change({ set: Object.fromEntries(entries), unset: [], comment }, mayDelete)
  }

  /** Reverts settings to their configuration file values. Throws SETTING_INVALID. */
  unset(names: readonly string[], comment = '', mayDelete = false): Promise<SettingsChange> {
    return this.#change({ set: {}, unset: [...names], comment }, mayDelete)
  }

  /**
   * Creates a new version with the values of an earlier version. Throws SETTINGS_VERSION_UNKNOWN.
   *
   * @param version the version to restore, or 0 to clear all overrides. Defaults to the previous
   * version.
   */
  async rollback(version?: number, comment?: string, mayDelete = false): Promise<SettingsChange> {
    // Determine the version once, so that a retried request does not roll back further.
    const restoreVersion = version ?? (await this.get()).version - 1
    if (restoreVersion < 0) {
      throw new RingsetError('SETTINGS_VERSION_UNKNOWN', 'the settings have never been changed')
    }
    const text = comment ?? `rollback to ${restoreVersion}`
    return this.#change({ set: {}, unset: [], restoreVersion, comment: text }, mayDelete)
  }

  async #change(change: Change, mayDelete: boolean): Promise<SettingsChange> {
    try {
      return await this.#write({ ...change, confirmed: false })
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code !== 'DELETION_UNCONFIRMED') throw error
      const deletion = `${error.message}: ${await this.extentOf(change)}`
      if (!mayDelete) throw new RingsetError('DELETION_UNCONFIRMED', deletion)
      return { ...(await this.#write({ ...change, confirmed: true })), deletion }
    }
  }

  /** How much a change would delete, and when. */
  async extentOf({ set, unset, restoreVersion }: Change): Promise<string> {
    const base =
      restoreVersion === undefined
        ? (await this.get()).settings
            .filter(setting => setting.overridden)
            .map(({ name, value }) => [name, value] as const)
        : Object.entries(
            (await this.history()).find(one => one.version === restoreVersion)?.values ?? {}
          )
    const kept = base
      .filter(([name]) => !unset.includes(name))
      .map(([name, value]) => [name, JSON.stringify(value)])
    const values = { ...Object.fromEntries(kept), ...set }
    const { sets } = (await this.#arbiters.look()).status
    const answers = await Promise.all(
      sets.map(({ id, router }) => {
        const node = router.replicas.find(({ role }) => role === 'leader')?.node
        if (node === undefined) return undefined
        return this.#cluster
          .node(node)
          .calls.measureDeletion({ set: id, values })
          .catch(() => undefined)
      })
    )
    const known = answers.filter(answer => answer !== undefined)
    if (known[0] === undefined) return 'no set reported how much would be deleted'
    const sum = (noun: 'message' | 'conversation' | 'event'): string =>
      counted(
        known.reduce((total, one) => total + one[`${noun}s`], 0),
        noun
      )
    const bound = known.every(({ exact }) => exact) ? '' : 'at least '
    const { graceMs } = known[0]
    return [
      `${bound}${sum('message')} in ${sum('conversation')} and ${sum('event')}`,
      ...sets.filter((_, i) => !answers[i]).map(({ id }) => `an unknown amount in set ${id}`),
      graceMs === 0 ? 'at once' : `after a grace period of ${exactDuration(graceMs)}`
    ].join(', ')
  }

  async #write(request: RequestOf<'changeSettings'>): Promise<SettingsChange> {
    const { version, changed } = await this.#arbiters.ask(node =>
      node.calls.changeSettings(request)
    )
    const stateOf = ({ status }: NodeSample) => {
      const { settings_version = 0, settings_refused_version = 0 } = status?.metrics ?? {}
      if (status !== undefined && settings_version >= version) return 'applied'
      return settings_refused_version >= Math.max(1, version) ? 'refused' : 'pending'
    }
    let nodes: readonly NodeSample[] = []
    const hasSpread = async (): Promise<boolean> => {
      nodes = (await this.#cluster.sample()).nodes
      return !nodes.some(node => node.status && stateOf(node) === 'pending')
    }
    await waitUntil(hasSpread, { timeoutMs: spreadMs, intervalMs: pollMs })
    const ids = (state: string) => nodes.filter(node => stateOf(node) === state).map(({ id }) => id)
    return {
      version,
      changed,
      applied: ids('applied'),
      pending: ids('pending'),
      refused: ids('refused')
    }
  }
}
