import { RingsetError } from '@ringset/base'
import { writtenValue } from '@ringset/control/config'
import { titleOfSetting } from '../setting-titles.ts'

/** The labels in the form for a webhook, by field. */
const webhookLabels: Readonly<Record<string, string>> = {
  id: 'Name',
  types: 'Event types',
  prefixes: 'Prefixes'
}

/** Rewords SETTING_INVALID with the labels and units of the console's forms. */
export function inFormWords(error: RingsetError): RingsetError {
  if (error.code !== 'SETTING_INVALID') return error
  const text = error.message
    .replace(
      /([\w.]+)( must be at (?:least|most) )(\d+)(?=;|$)/g,
      (_, name, words, bound) => `${name}${words}${writtenValue(name, Number(bound))}`
    )
    .replace(/\b[a-z]\w*(?:\.[\w-]+|\[\d+\])+/g, path => placeOf(path) ?? path)
  return new RingsetError(error.code, text, { remedy: 'Nothing was changed.', ...error.facts })
}

/** Describes a path such as `entry.rules[0].zone`; undefined unless it leads into a setting. */
function placeOf(path: string): string | undefined {
  const [, field = ''] = /^events\.webhooks\[\d+\]\.(\w+)$/.exec(path) ?? []
  const label = webhookLabels[field] ?? titleOfSetting(path)
  if (label !== undefined) return `"${label}"`
  const [, holder, key, index] = /^(.+)(?:\.([\w-]+)|\[(\d+)\])$/.exec(path) ?? []
  const outer = holder && placeOf(holder)
  return outer && `${key ? `\`${key}\`` : `entry ${Number(index) + 1}`} of ${outer}`
}
