import { isDeepStrictEqual } from 'node:util'
import { writtenValue } from '@ringset/control/config'
import type { SettingsVersion } from '../../operators/settings-operator.ts'
import { withoutSecrets } from '../without-secrets.ts'

type Overrides = SettingsVersion['values']

export function shownValue(name: string, value: unknown): string {
  return withoutSecrets(writtenValue(name, value))
}

/** The names of the settings that differ between two versions. */
export function changedSettings(before: Overrides, after: Overrides): string[] {
  return Object.keys({ ...before, ...after }).filter(
    name => !isDeepStrictEqual(after[name], before[name])
  )
}

/** Describes a setting's value in a version. */
export function changeText(name: string, values: Overrides): string {
  return name in values ? `${name} = ${shownValue(name, values[name])}` : `${name} as in the file`
}
