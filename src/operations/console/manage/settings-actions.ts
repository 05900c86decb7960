import { RingsetError, reasonOf } from '@ringset/base'
import {
  type ClusterConfig,
  checkSettable,
  forbiddenBy,
  refuseImplausible,
  settableFields,
  settingOf,
  settingOfYaml,
  typedValue,
  valueIn,
  withOverrides
} from '@ringset/control/config'
import { refuseDeletion } from '@ringset/node/console'
import { operatorRecords, webhookOwner } from '@ringset/protocol/records'
import { rolledBack, sinkSettings } from '@ringset/routing-table'
import { KeyOperator } from '../../operators/key-operator.ts'
import {
  type Overrides,
  type SettingsChange,
  SettingsOperator,
  withoutSettings
} from '../../operators/settings-operator.ts'
import type { SettingsAction } from '../api/actions.ts'
import type { Of, Preparation, Scene } from '../scene.ts'
import { changedSettings, changeSentence, shownValue } from './setting-changes.ts'

export type Webhook = ClusterConfig['events']['webhooks'][number]

/** The settings in which a mistake can lock operators out of the console. */
const accessSettings = /^(console\.enabled|entry\.(administrators|publicUrl|requestsPer.*))$/

export const pendingText = (pending: readonly string[]): string =>
  pending.length === 0
    ? 'All nodes have applied the change.'
    : `Not yet applied on ${pending.join(', ')}.`

export async function prepareSettingsAction(scene: Scene, action: SettingsAction): Preparation {
  if (action.do === 'roll-back') return rollBack(scene, action)
  if (action.do === 'cancel-deletion') return cancelDeletion(scene)
  const { name } = action
  const toggling = (setting: string, on: boolean) => () =>
    editList<string>(scene, setting, all => [
      ...all.filter(one => one !== name),
      ...(on ? [name] : [])
    ])
  switch (action.do) {
    case 'setting':
      return changeSetting(scene, action)
    case 'default-group':
      return {
        title: action.on
          ? `Make ${name} a default group`
          : `Remove ${name} from the default groups`,
        effects: [
          'New users join the default groups at their first sign-in, even closed ones. Existing members are not affected.'
        ],
        run: toggling('directory.defaultGroups', action.on)
      }
    case 'pause-sink':
      return {
        title: `${action.on ? 'Pause' : 'Resume'} the sink ${name}`,
        effects: ['The events of a paused sink are kept for `events.backlogMs`.'],
        run: toggling('events.paused', action.on)
      }
    case 'remove-sink':
      if (!webhookOf(scene, name))
        throw new RingsetError('BAD_REQUEST', 'no such sink was created in the console')
      return {
        title: `Remove the sink ${name}`,
        effects: ['Deletes its address and its secret. Pending events are not delivered.'],
        run: async () => {
          const result = await replaceWebhook(scene, name, [])
          if (scene.place.parts.config.events.paused.includes(name))
            await toggling('events.paused', false)()
          return result
        }
      }
    case 'key-scopes':
      return {
        title: `Give the API key ${name} the scopes ${action.scopes.join(', ')}`,
        effects: ['It loses all other scopes at once. The key itself stays the same.'],
        run: () =>
          scene.place.withControl(async control =>
            pendingText((await new KeyOperator(control).setScopes(name, action.scopes)).pending)
          )
      }
  }
}

export function webhookOf({ place }: Scene, name: string): Webhook | undefined {
  return place.parts.config.events.webhooks.find(({ id }) => id === name)
}

/** Replaces a webhook, and deletes its address and secret if they are no longer used. */
export async function replaceWebhook(scene: Scene, name: string, next: Webhook[]): Promise<string> {
  const before = webhookOf(scene, name)
  const result = await editList<Webhook>(scene, 'events.webhooks', all => [
    ...all.filter(({ id }) => id !== name),
    ...next
  ])
  if (before !== undefined && before.record !== next[0]?.record) {
    await scene.place.routes.records
      .collection(operatorRecords.webhook)
      .delete(webhookOwner, before.record)
  }
  return result
}

let lastEdit: Promise<unknown> = Promise.resolve()

/** Edits run one at a time, because each writes the whole list, and would undo a concurrent one. */
function editList<T>(scene: Scene, name: string, edit: (all: T[]) => T[]): Promise<string> {
  const result = lastEdit.then(() => editNow(scene, name, edit))
  lastEdit = result.catch(() => {})
  return result
}

function editNow<T>(scene: Scene, name: string, edit: (all: T[]) => T[]): Promise<string> {
  return change(scene, async (operator, comment) => {
    const present = (await operator.get()).settings.find(setting => setting.name === name)
    if (present === undefined) throw new RingsetError('FEATURE_DISABLED')
    const edited = edit(present.value as T[])
    // A refusal by the leader arrives as text, from which the form could not name its field.
    settingOf(name, JSON.stringify(edited))
    return await operator.set({ [name]: edited }, comment)
  })
}

const withOperator = <T>({ place }: Scene, work: (operator: SettingsOperator) => Promise<T>) =>
  place.withControl(control => work(new SettingsOperator(control)))

async function change(
  scene: Scene,
  write: (operator: SettingsOperator, comment: string) => Promise<SettingsChange>
): Promise<string> {
  const comment = `${scene.uid ?? 'demo'}, in the console`
  const { pending, refused } = await withOperator(scene, operator => write(operator, comment))
  if (refused.length === 0) return pendingText(pending)
  return `Stored, but not valid with the configuration files of ${refused.join(', ')}.`
}

async function changeSetting(scene: Scene, action: Of<'setting'>): Preparation {
  const { name, value, deletes } = action
  checkSettable(name)
  if (value?.includes('/…'))
    throw new RingsetError('BAD_REQUEST', 'an address is abbreviated: enter it in full')
  const json = value === undefined ? undefined : settingOfYaml(name, value).json
  if (value !== undefined && !action.force) {
    const howToForce = 'To set it anyway, select "Allow an unusual value".'
    refuseImplausible(name, typedValue(name, value), howToForce)
  }
  const others = withoutSettings(await withOperator(scene, operator => operator.overrides()), [
    name
  ])
  const after = json === undefined ? others : { ...others, [name]: JSON.parse(json) }
  const risks = await risksOf(scene, [name], after)
  return {
    title:
      json === undefined
        ? `Reset ${name}`
        : `Set ${name} to ${shownValue(name, JSON.parse(json)).slice(0, 200)}`,
    action: { ...action, deletes: risks.deletes },
    effects: [
      json === undefined
        ? 'The value from the configuration file applies again.'
        : 'All nodes use the value, without a restart.',
      ...risks.warnings
    ],
    run: () =>
      change(scene, (operator, comment) =>
        json === undefined
          ? operator.unset([name], comment, deletes)
          : operator.set({ [name]: JSON.parse(json) }, comment, deletes)
      )
  }
}

async function rollBack(scene: Scene, action: Of<'roll-back'>): Preparation {
  const { version, deletes } = action
  const { config, settings } = scene.place.parts
  const { presentVersion, before, after } = await withOperator(scene, operator =>
    operator.planRollback(version)
  )
  if ((action.presentVersion ?? presentVersion) !== presentVersion) {
    const remedy = 'Nothing was changed. Cancel, and start again to see what would change now.'
    throw new RingsetError('SETTINGS_CHANGED', 'the settings have changed meanwhile', { remedy })
  }
  const names = changedSettings(before, after)
  const risks = await risksOf(scene, names, after)
  const valueWith = (name: string, values: Overrides) =>
    name in values ? values[name] : valueIn(settings.file, name)
  const hasSinks = sinkSettings.some(name => (valueIn(config, name) as unknown[]).length > 0)
  return {
    title: `Roll the settings back to version ${version}`,
    action: { ...action, presentVersion, deletes: risks.deletes },
    effects: [
      ...names.map(name => changeSentence(name, valueWith(name, before), valueWith(name, after))),
      names.length === 0
        ? 'The settings already have these values.'
        : 'All nodes use these values, without a restart. The history keeps the later versions.',
      ...(hasSinks ? ['Webhooks and paused sinks stay as they are.'] : []),
      ...risks.warnings
    ],
    run: () =>
      change(scene, (operator, comment) =>
        operator.rollback(version, `rollback to ${version} by ${comment}`, deletes)
      )
  }
}

/** Plans a rollback to the latest version that keeps data longer than the present settings do. */
async function cancelDeletion(scene: Scene): Preparation {
  const history = await withOperator(scene, operator => operator.history())
  const present = history[0]?.values ?? {}
  const config = configWith(scene, present)
  const kept = [...history, { version: 0, values: {} }].find(({ values }) =>
    deletionOf(configWith(scene, rolledBack(present, values)), config)
  )
  if (kept !== undefined) return await rollBack(scene, { do: 'roll-back', version: kept.version })
  const text = 'no earlier version of the settings keeps more data'
  const remedy = 'Correct the limit in the configuration file, and restart the nodes.'
  throw new RingsetError('SETTINGS_VERSION_UNKNOWN', text, { remedy })
}

/** The configuration with these overrides. Throws SETTING_INVALID. */
function configWith({ place }: Scene, overrides: Overrides): ClusterConfig {
  const known = Object.entries(overrides).filter(([name]) => settableFields().includes(name))
  return withOverrides(
    place.parts.settings.file,
    known.map(([name, value]) => ({ name, json: JSON.stringify(value) }))
  )
}

/** What `after` deletes sooner than `before`, if anything. */
function deletionOf(before: ClusterConfig, after: ClusterConfig): string | undefined {
  try {
    refuseDeletion(before, after)
    return undefined
  } catch (error) {
    return reasonOf(error)
  }
}

/**
 * What a change of the settings `names` would delete, forbid or endanger. Rejects with
 * SETTING_INVALID.
 */
function risksOf(scene: Scene, names: readonly string[], after: Overrides) {
  return withOperator(scene, async operator => {
    const deletion = deletionOf(scene.place.parts.config, configWith(scene, after))
    const warnings = [
      ...(deletion === undefined ? [] : [`${deletion}: ${await operator.extentOf(after)}.`]),
      ...forbiddenBy((await operator.get()).settings, after),
      ...(names.some(name => accessSettings.test(name))
        ? ['a wrong value can lock you out of the console.']
        : [])
    ]
    return { deletes: deletion !== undefined, warnings: warnings.map(text => `Warning: ${text}`) }
  })
}
