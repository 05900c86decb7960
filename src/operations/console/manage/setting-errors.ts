import { RingsetError } from '@ringset/base'
import { violationsOf, writtenValue } from '@ringset/control/config'
import { titleOfSetting } from '../setting-titles.ts'

/** The labels in the form for a webhook, by field. */
const webhookLabels: Readonly<Record<string, string>> = {
  id: 'Name',
  types: 'Event types',
  prefixes: 'Prefixes'
}

type Path = readonly (string | number)[]

/** Renders the broken rules of a setting with the labels and units of the console's forms. */
export function forForm(error: RingsetError): RingsetError {
  if (error.code !== 'SETTING_INVALID') return error
  const sentences = violationsOf(error).map(({ path, text, bound }) => {
    const limit = bound && `must be ${bound.side} ${writtenValue(path.join('.'), bound.value)}`
    return `${placeOf(path) ?? path.join('.')} ${limit ?? text}`
  })
  const facts = { remedy: 'Nothing was changed.', ...error.facts }
  return new RingsetError(error.code, sentences.join('; ') || error.message, facts)
}

/** Describes a place such as the zone of a rule; undefined unless the path leads into a setting. */
function placeOf(path: Path): string | undefined {
  const last = path.at(-1)
  if (last === undefined) return undefined
  const isOfWebhook = path.length === 4 && path[0] === 'events' && path[1] === 'webhooks'
  const label = (isOfWebhook ? webhookLabels[last] : undefined) ?? titleOfSetting(path.join('.'))
  if (label !== undefined) return `"${label}"`
  const outer = placeOf(path.slice(0, -1))
  return outer && `${typeof last === 'number' ? `entry ${last + 1}` : `\`${last}\``} of ${outer}`
}
