import { isDeepStrictEqual } from 'node:util'
import { writtenValue } from '@ringset/control/config'
import type { Overrides } from '../../operators/settings-operator.ts'
import { titleOfSetting } from '../setting-titles.ts'
import { withoutSecrets } from '../without-secrets.ts'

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

/** Says how a setting would change, for a confirmation. */
export function changeSentence(name: string, from: unknown, to: unknown): string {
  const shown = (value: unknown) => (value == null ? 'not set' : `\`${shownValue(name, value)}\``)
  return `"${titleOfSetting(name) ?? name}" changes from ${shown(from)} to ${shown(to)}.`
}
