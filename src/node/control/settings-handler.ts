import { isDeepStrictEqual } from 'node:util'
import { commentBytes, type SettingsRevision } from '@ringset/arbiter'
import { RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  changedFields,
  checkSettable,
  idleChanges,
  isDeployment,
  policyOf,
  settableFields,
  settingOf,
  valueIn,
  withOverrides
} from '@ringset/control/config'
import { proxyLockout, type RequestOf, type ResponseOf } from '@ringset/control/interface'
import {
  type AccessChange,
  accessLists,
  type ListedItem,
  listChanges,
  subjectOfItem
} from '@ringset/protocol/records'
import {
  featureLevels,
  hasLevel,
  rolledBack,
  type Setting,
  type Settings,
  tableLimits,
  validSettings
} from '@ringset/routing-table'
import type { Policy } from '@ringset/routing-table/access'
import type { NodeParts } from '../node-parts.ts'
import { refuseDeletion } from './deleting-settings.ts'

/** This node's arbiter. Both functions throw unless it is the leader. */
interface SettingsStore {
  read(): { readonly settings: Settings; readonly history: readonly SettingsRevision[] }
  write(revision: SettingsRevision, listed: readonly AccessChange[]): Promise<void>
}

/** Reads this node's settings, and changes the cluster-wide settings through its arbiter. */
export class SettingsHandler {
  readonly #parts: NodeParts
  readonly #store: SettingsStore

  constructor(parts: NodeParts, store: SettingsStore) {
    this.#parts = parts
    this.#store = store
  }

  get(): ResponseOf<'getSettings'> {
    const { keeper, settings } = this.#parts
    const { table } = keeper.view()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    const overridden = new Set(table.settings?.values.map(({ name }) => name))
    return {
      version: table.settings?.version ?? 0,
      settings: settableFields().map(name => ({
        name,
        json: JSON.stringify(valueIn(settings.config, name) ?? null),
        fileJson: JSON.stringify(valueIn(settings.file, name) ?? null),
        overridden: overridden.has(name)
      }))
    }
  }

  history(): ResponseOf<'getSettingsHistory'> {
    const versions = this.#store.read().history.map(({ values, ...rest }) => {
      return { ...rest, values: Object.fromEntries(values.map(({ name, json }) => [name, json])) }
    })
    return { versions }
  }

  /** Throws SETTING_INVALID, SETTINGS_VERSION_UNKNOWN, SETTINGS_CHANGED, DELETION_UNCONFIRMED. */
  async change(request: RequestOf<'changeSettings'>): Promise<ResponseOf<'changeSettings'>> {
    const { comment, restoreVersion } = request
    if (Buffer.byteLength(comment) > commentBytes) {
      throw new RingsetError('USAGE', `a comment must be at most ${commentBytes} bytes`)
    }
    const { settings, history } = this.#store.read()
    const present = byName(settings.values)
    const base =
      restoreVersion === undefined
        ? present
        : rolledBack(present, byName(valuesOf(restoreVersion, history)))
    const values = edited(Object.values(base), request)
    if (isDeepStrictEqual(values, settings.values)) {
      return { version: settings.version, changed: false }
    }
    const version = settings.version + 1
    if (!validSettings({ version, values })) {
      const text = `the settings must not exceed ${tableLimits.settingsBytes} bytes in total`
      throw new RingsetError('SETTING_INVALID', text)
    }
    // During an upgrade, a newer leader may have set fields that this node does not know.
    const known = values.filter(({ name }) => settableFields().includes(name))
    const next = withOverrides(this.#parts.settings.file, known)
    mustTakeEffect(this.#parts, next)
    if (!request.confirmed) refuseDeletion(this.#parts.settings.config, next)
    const atMs = Math.max(0, Math.round(this.#parts.clock.wallMs()))
    const listed = accessLists.flatMap(name => {
      const subjects = (all: readonly Setting[]) => this.#itemsOf(name, all).map(subjectOfItem)
      return listChanges({ kind: 'listed', name }, subjects(settings.values), subjects(values))
    })
    await this.#store.write({ version, values, atMs, comment }, listed)
    return { version, changed: true }
  }

  /** Removes an item from one of `accessLists`, if it is there. */
  async removeListed(name: string, subject: string): Promise<void> {
    const items = this.#itemsOf(name, this.#store.read().settings.values)
    const kept = items.filter(item => subjectOfItem(item) !== subject)
    if (kept.length === items.length) return
    const set = { [name]: JSON.stringify(kept) }
    await this.change({ set, unset: [], comment: 'replayed revocation', confirmed: true })
  }

  #itemsOf(name: string, overrides: readonly Setting[]): ListedItem[] {
    const json = overrides.find(setting => setting.name === name)?.json
    return json === undefined
      ? (valueIn(this.#parts.settings.file, name) as ListedItem[])
      : JSON.parse(json)
  }
}

/**
 * The limits that a deployment's nginx takes from the file. It would keep enforcing the old values
 * after a runtime change.
 */
const proxyLimits = ['limits.connectionsPerAddress', 'presence.heartbeatMaxMs']

/** Throws SETTING_INVALID for a change that has no effect, locks users out, or lets everyone in. */
function mustTakeEffect({ settings, keeper }: NodeParts, next: ClusterConfig): void {
  const { config, file } = settings
  const faults = idleChanges(config, next, keeper.view().table)
  const lockout = isDeployment(file) && proxyLockout(config, next)
  if (lockout) faults.push(lockout)
  // A node of the previous release would ignore the whole setting, and so allow everything.
  const isNew = ({ allow, formerMembers, tenantPrefixOf }: Policy[number]) =>
    formerMembers || tenantPrefixOf || allow.includes('delete')
  if (!hasLevel(keeper.view().table, featureLevels.formerMembers) && policyOf(next).some(isNew)) {
    faults.push(
      '`formerMembers`, `perTenant` and the action `delete` need `ringset upgrade --finalize`'
    )
  }
  for (const name of isDeployment(file) ? changedFields(config, next) : []) {
    if (name === 'entry.publicUrl' && next.entry.publicUrl !== file.entry.publicUrl) {
      faults.push(
        'the proxy and its certificate depend on `entry.publicUrl`: use `ringset deploy domain`'
      )
    } else if (
      proxyLimits.includes(name) &&
      Number(valueIn(next, name)) > Number(valueIn(file, name))
    ) {
      faults.push(
        `the proxy still enforces the lower \`${name}\` from the configuration file: raise it ` +
          'there'
      )
    }
  }
  if (faults.length > 0) throw new RingsetError('SETTING_INVALID', faults.join('; '))
}

function valuesOf(version: number, history: readonly SettingsRevision[]): readonly Setting[] {
  if (version === 0) return []
  const found = history.find(revision => revision.version === version)
  if (found !== undefined) return found.values
  throw new RingsetError('SETTINGS_VERSION_UNKNOWN', `the history has no version ${version}`)
}

const byName = (settings: readonly Setting[]): Record<string, Setting> =>
  Object.fromEntries(settings.map(setting => [setting.name, setting]))

function edited(base: readonly Setting[], { set, unset }: RequestOf<'changeSettings'>): Setting[] {
  const all = new Map(base.map(setting => [setting.name, setting]))
  for (const name of unset) if (!all.delete(name)) checkSettable(name)
  for (const [name, json] of Object.entries(set)) all.set(name, settingOf(name, json))
  return [...all.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}
