import { isDeepStrictEqual } from 'node:util'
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
import { rolledBack } from '@ringset/routing-table'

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
  readonly values: Overrides
}

/** The settings that override the configuration file, by name. */
export type Overrides = Readonly<Record<string, unknown>>

/** What a rollback would do. */
export interface Rollback {
  /** The version to restore, or 0 for none of the overrides. */
  readonly version: number
  readonly presentVersion: number
  readonly before: Overrides
  readonly after: Overrides
}

/** How long to wait for a change to reach all responsive nodes. */
const spreadMs = 3_000
const pollMs = 50

const inJson = (values: Overrides): Record<string, string> =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, JSON.stringify(value)]))

/** The overrides that remain after these settings are unset. */
export const withoutSettings = (overrides: Overrides, names: readonly string[]): Overrides =>
  Object.fromEntries(Object.entries(overrides).filter(([name]) => !names.includes(name)))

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
  set(values: Overrides, comment = '', mayDelete = false): Promise<SettingsChange> {
    return this.#change({ set: inJson(values), unset: [], comment }, mayDelete)
  }

  /** Reverts settings to their configuration file values. Throws SETTING_INVALID. */
  unset(names: readonly string[], comment = '', mayDelete = false): Promise<SettingsChange> {
    return this.#change({ set: {}, unset: [...names], comment }, mayDelete)
  }

  /**
   * Throws SETTINGS_VERSION_UNKNOWN.
   * @param version defaults to the latest version to which a rollback would change something.
   */
  async planRollback(version?: number): Promise<Rollback> {
    const history = await this.history()
    const { version: presentVersion = 0, values: before = {} } = history[0] ?? {}
    if (version === undefined && presentVersion === 0) {
      throw new RingsetError('SETTINGS_VERSION_UNKNOWN', 'the settings have never been changed')
    }
    const plans = [...history, { version: 0, values: {} }].map(({ version, values }) => {
      return { version, presentVersion, before, after: rolledBack(before, values) }
    })
    const plan =
      version === undefined
        ? (plans.find(({ after }) => !isDeepStrictEqual(after, before)) ?? plans[0])
        : plans.find(one => one.version === version)
    if (plan !== undefined) return plan
    throw new RingsetError('SETTINGS_VERSION_UNKNOWN', `the history has no version ${version}`)
  }

  /**
   * Creates a new version with the values of an earlier one, and the present sinks. Throws
   * SETTINGS_VERSION_UNKNOWN.
   */
  rollback(version: number, comment?: string, mayDelete = false): Promise<SettingsChange> {
    const text = comment ?? `rollback to ${version}`
    return this.#change({ set: {}, unset: [], restoreVersion: version, comment: text }, mayDelete)
  }

  /** The overrides that are in force. */
  async overrides(): Promise<Overrides> {
    const overridden = (await this.get()).settings.filter(setting => setting.overridden)
    return Object.fromEntries(overridden.map(({ name, value }) => [name, value]))
  }

  async #change(change: Change, mayDelete: boolean): Promise<SettingsChange> {
    try {
      return await this.#write({ ...change, confirmed: false })
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code !== 'DELETION_UNCONFIRMED') throw error
      const deletion = `${error.message}: ${await this.extentOf(await this.#overridesAfter(change))}`
      if (!mayDelete) throw new RingsetError('DELETION_UNCONFIRMED', deletion)
      return { ...(await this.#write({ ...change, confirmed: true })), deletion }
    }
  }

  async #overridesAfter({ set, unset, restoreVersion }: Change): Promise<Overrides> {
    if (restoreVersion !== undefined) return (await this.planRollback(restoreVersion)).after
    const values = Object.entries(set).map(([name, json]) => [name, JSON.parse(json)])
    return { ...withoutSettings(await this.overrides(), unset), ...Object.fromEntries(values) }
  }

  /** How much would be deleted with these overrides, and when. */
  async extentOf(overrides: Overrides): Promise<string> {
    const values = inJson(overrides)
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
