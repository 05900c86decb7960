import { RingsetError, reasonOf } from '@ringset/base'
import {
  type ClusterConfig,
  checkSettable,
  refuseImplausible,
  settableFields,
  settingOfYaml,
  typedValue,
  withOverrides
} from '@ringset/control/config'
import { refuseDeletion } from '@ringset/node/console'
import { operatorRecords, webhookOwner } from '@ringset/protocol/records'
import type { Setting } from '@ringset/routing-table'
import { KeyOperator } from '../../operators/key-operator.ts'
import { type SettingsChange, SettingsOperator } from '../../operators/settings-operator.ts'
import type { SettingsAction } from '../api/actions.ts'
import type { Of, Preparation, Scene } from '../scene.ts'
import { changedSettings, changeText, shownValue } from './setting-changes.ts'

export type Webhook = ClusterConfig['events']['webhooks'][number]

/** The settings in which a mistake can lock operators out of the console. */
const accessSettings = /^(console\.enabled|entry\.(administrators|publicUrl|requestsPer.*))$/

export const pendingText = (pending: readonly string[]): string =>
  pending.length === 0
    ? 'All nodes have applied the change.'
    : `Not yet applied on ${pending.join(', ')}.`

export async function prepareSettingsAction(scene: Scene, action: SettingsAction): Preparation {
  if (action.do === 'roll-back') return rollBack(scene, action)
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

function editList<T>(scene: Scene, name: string, edit: (all: T[]) => T[]): Promise<string> {
  return change(scene, async (operator, comment) => {
    const present = (await operator.get()).settings.find(setting => setting.name === name)
    if (present === undefined) throw new RingsetError('FEATURE_DISABLED')
    return await operator.set({ [name]: edit(present.value as T[]) }, comment)
  })
}

async function change(
  { place, uid = 'demo' }: Scene,
  write: (operator: SettingsOperator, comment: string) => Promise<SettingsChange>
): Promise<string> {
  const { pending, refused } = await place.withControl(control =>
    write(new SettingsOperator(control), `${uid}, in the console`)
  )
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
  const { values = [] } = scene.place.parts.keeper.view().table?.settings ?? {}
  const others = values.filter(value => value.name !== name)
  const deletion = await deletionOf(
    scene,
    json === undefined ? others : [...others, { name, json }],
    { set: json === undefined ? {} : { [name]: json }, unset: [name], comment: '' }
  )
  return {
    title:
      json === undefined
        ? `Reset ${name}`
        : `Set ${name} to ${shownValue(name, JSON.parse(json)).slice(0, 200)}`,
    action: { ...action, deletes: deletion !== undefined },
    effects: [
      json === undefined
        ? 'The value from the configuration file applies again.'
        : 'All nodes use the value, without a restart.',
      ...warningsOf([name], deletion)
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
  const history = await scene.place.withControl(control => new SettingsOperator(control).history())
  const values = version === 0 ? {} : history.find(one => one.version === version)?.values
  if (values === undefined) throw new RingsetError('SETTINGS_VERSION_UNKNOWN')
  const names = changedSettings(history[0]?.values ?? {}, values)
  const deletion = await deletionOf(
    scene,
    Object.entries(values).map(([name, value]) => ({ name, json: JSON.stringify(value) })),
    { set: {}, unset: [], restoreVersion: version, comment: '' }
  )
  return {
    title: `Roll the settings back to version ${version}`,
    action: { ...action, deletes: deletion !== undefined },
    effects: [
      ...names.map(name => `\`${changeText(name, values)}\``),
      names.length === 0
        ? 'The settings already have these values.'
        : 'All nodes use these values, without a restart. The history keeps the later versions.',
      ...warningsOf(names, deletion)
    ],
    run: () =>
      change(scene, (operator, comment) =>
        operator.rollback(version, `rollback to ${version} by ${comment}`, deletes)
      )
  }
}

function warningsOf(names: readonly string[], deletion: string | undefined): string[] {
  return [
    ...(deletion === undefined ? [] : [`Warning: ${deletion}.`]),
    ...(names.some(name => accessSettings.test(name))
      ? ['Warning: a wrong value can lock you out of the console.']
      : [])
  ]
}

/**
 * What a change would delete. Rejects with SETTING_INVALID.
 * @param overrides all settings that override the configuration file after the change.
 */
async function deletionOf(
  { place }: Scene,
  overrides: readonly Setting[],
  asked: Parameters<SettingsOperator['extentOf']>[0]
): Promise<string | undefined> {
  const { config, settings } = place.parts
  const known = overrides.filter(({ name }) => settableFields().includes(name))
  const next = withOverrides(settings.file, known)
  try {
    refuseDeletion(config, next)
    return undefined
  } catch (error) {
    return `${reasonOf(error)}: ${await place.withControl(control => new SettingsOperator(control).extentOf(asked))}`
  }
}
