/*
 * Finds durations and sizes that are valid, but probably in the wrong unit: `compareMs: 24` means
 * 24 milliseconds, not hours. Each such field declares its plausible range.
 */

import { parseQuantity, RingsetError, sizeUnits, timeUnits, type Units } from '@ringset/base'
import { type FieldPath, fieldName, type Violation } from './checked-yaml.ts'
import { fieldDocs } from './explain.ts'
import { fromFeatureSettings } from './feature-settings.ts'
import { settingOf } from './settings.ts'

/** For each unit of a field, the suffixes that it accepts, and those that people leave out. */
const unitsOf: Readonly<Record<string, readonly [Units, readonly string[]]>> = {
  milliseconds: [timeUnits, ['s', 'min', 'h', 'd']],
  bytes: [sizeUnits, ['KiB', 'MiB', 'GiB']]
}

const quantities = fromFeatureSettings(
  () => new Map(fieldDocs().flatMap(doc => (doc.plausible ? [[doc.field, doc]] : [])))
)

/**
 * The implausible quantities in a parsed value: a whole configuration, or the field at `path`.
 * @param written the same value before its units were converted.
 */
export function implausibleIn(value: unknown, written: unknown, path: FieldPath = []): Violation[] {
  if (typeof value === 'object' && value !== null) {
    return Object.entries(value).flatMap(([key, inner]) =>
      implausibleIn(inner, (written as Record<string, unknown> | undefined)?.[key], [
        ...path,
        Array.isArray(value) ? Number(key) : key
      ])
    )
  }
  if (typeof value !== 'number' || value === 0) return []
  const doc = quantities().get(fieldName(path).replaceAll(/\[\d+\]/g, '[]'))
  if (doc === undefined) return []
  const [units, omitted] = unitsOf[doc.unit]!
  const [min, max] = doc.plausible!.map(text => parseQuantity(text, units)!)
  const isPlausible = (amount: number): boolean => amount >= min! && amount <= max!
  if (isPlausible(value)) return []
  const usual = `but is usually ${doc.plausible!.join(' to ')}`
  if (typeof written === 'string') {
    // Somebody who writes `6m` may mean months.
    const shown = written.replace(/(?<=\d) ?m$/, ' min')
    return [{ path, rule: 'plausible-range', text: `is ${shown}, ${usual}` }]
  }
  const meant = omitted.filter(unit => isPlausible(value * units[unit]!)).map(unit => value + unit)
  const hint = meant.length > 0 ? `; if you mean ${meant.join(' or ')}, write the unit` : ''
  return [{ path, rule: 'plausible-range', text: `is ${value} ${doc.unit}, ${usual}${hint}` }]
}

/**
 * Throws SETTING_INVALID if a setting has an implausible quantity.
 * @param value the value as it was typed, with its units.
 * @param howToForce a sentence that says how to set the value anyway.
 */
export function refuseImplausible(name: string, value: unknown, howToForce: string): void {
  // Leave other settings to the cluster, whose release may know more of them than this program.
  if (![...quantities().keys()].some(field => field.split('[')[0] === name)) return
  const parsed = JSON.parse(settingOf(name, JSON.stringify(value)).json)
  const found = implausibleIn(parsed, value, name.split('.'))
  if (found.length === 0) return
  const text = found.map(({ path, text }) => `${fieldName(path)} ${text}`).join('; ')
  throw new RingsetError('SETTING_INVALID', text, { remedy: howToForce })
}
