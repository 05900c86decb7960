import { isDeepStrictEqual } from 'node:util'
import { type Log, type Metrics, reasonOf } from '@ringset/base'
import { type ClusterConfig, settableFields, withOverrides } from '@ringset/control/config'
import { noSettings, type Settings, type TableKeeper } from '@ringset/routing-table'

type Fields = Record<string, unknown>

/**
 * The configuration that is in effect on a node: its file, overridden by the cluster-wide settings
 * in the routing table. Objects are changed in place and between events, so code that reads a limit
 * when it needs it always gets the current value.
 */
export class LiveSettings {
  readonly file: ClusterConfig
  readonly config: ClusterConfig
  readonly #listeners: (() => void)[] = []
  #version = 0
  /** Whether the cluster began before 6.0.0, and so keeps the defaults of that time. */
  #isOlder = false

  constructor(file: ClusterConfig) {
    this.file = file
    this.config = this.#resolved(structuredClone(file))
  }

  /** Applies the settings from the current routing table, and from every later table. */
  follow(keeper: TableKeeper, log: Log, metrics: Metrics): void {
    metrics.gauge('settings_version', 0)
    metrics.gauge('settings_refused_version', 0)
    const adopt = (): void => {
      const { table } = keeper.view()
      if (table === undefined) return
      const { settings = noSettings, firstLevel } = table
      const { version } = settings
      const isOlder = firstLevel === undefined
      if (version === this.#version && isOlder === this.#isOlder) return
      this.#version = version
      this.#isOlder = isOlder
      const isApplied = this.#apply(settings, log)
      if (isApplied) metrics.gauge('settings_version', version)
      metrics.gauge('settings_refused_version', isApplied ? 0 : version)
    }
    adopt()
    keeper.onAdopted(adopt)
  }

  /** Calls `listener` now and after each change. */
  watch(listener: () => void): void {
    this.#listeners.push(listener)
    listener()
  }

  /** An object that is derived from the configuration, and is updated in place when it changes. */
  derive<T extends object>(compute: () => T): T {
    const derived = compute()
    this.#listeners.push(() => update(derived as Fields, compute() as Fields))
    return derived
  }

  /**
   * The arbiter leader has checked the values against its own file and release. If they are invalid
   * here, the node keeps its current settings.
   */
  #apply({ version, values }: Settings, log: Log): boolean {
    const known = values.filter(({ name }) => settableFields().includes(name))
    let next: ClusterConfig
    try {
      next = withOverrides(this.file, known)
    } catch (error) {
      log.error('settings_refused', { version, reason: reasonOf(error) })
      return false
    }
    update(this.config, this.#resolved(next))
    for (const listener of this.#listeners) listener()
    const unknown = values.filter(value => !known.includes(value)).map(({ name }) => name)
    if (version > 0)
      log.info('settings_applied', { version, ...(unknown.length > 0 && { unknown }) })
    return true
  }

  #resolved(config: ClusterConfig): ClusterConfig {
    if (config.cluster.isolateTenants !== 'auto') return config
    return { ...config, cluster: { ...config.cluster, isolateTenants: !this.#isOlder } }
  }
}

/** Makes `target` equal to `source`. Its nested plain objects keep their identity. */
function update(target: Fields, source: Fields): void {
  for (const key of new Set([...Object.keys(target), ...Object.keys(source)])) {
    const before = target[key]
    const after = source[key]
    if (isDeepStrictEqual(before, after)) continue
    if (isPlain(before) && isPlain(after)) update(before, after)
    else target[key] = after
  }
}

function isPlain(value: unknown): value is Fields {
  return typeof value === 'object' && value?.constructor?.name === 'Object'
}
