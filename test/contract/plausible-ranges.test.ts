import { readdirSync, readFileSync } from 'node:fs'
import { parseQuantity, sizeUnits, timeUnits, type Units } from '@ringset/base'
import {
  checkConfigText,
  fieldDocs,
  refuseImplausible,
  registerSettings
} from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { describe, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { implausibleIn } from '../../src/control/config/plausible.ts'

registerSettings(nodeFeatures)

const unitsOf: Record<string, Units> = { milliseconds: timeUnits, bytes: sizeUnits }
const quantities = fieldDocs().filter(({ field }) => /Ms$|[bB]ytes/.test(field.split('.').at(-1)!))

describe.for(quantities)('$field', ({ field, unit, initial, allowed, plausible }) => {
  const units = unitsOf[unit]!
  const [min = 0, max = 0] = plausible?.map(text => parseQuantity(text, units)!) ?? []
  const [least = 0, most = 0] = allowed.split(' to ').map(Number)
  const path = field.split(/\.|(?=\[)/).map(part => (part === '[]' ? 0 : part))
  const isAccepted = (value: number): boolean =>
    value >= least && value <= most && implausibleIn(value, value, path).length === 0
  /** A value that an operator might mean. */
  const typical = Number(initial) || 10 * min

  it('accepts its default, and both ends of its plausible range', () => {
    expect(min).toBeGreaterThan(0)
    expect([Number(initial), min, max].filter(value => !isAccepted(value))).toEqual([])
  })

  it('refuses a typical value whose unit is left out, and names the unit', () => {
    const typed = Object.values(units).flatMap(factor =>
      factor > 1 ? Math.max(1, Math.round(typical / factor)) : []
    )
    expect(typed.filter(isAccepted)).toEqual([])
    expect(implausibleIn(typed[0], typed[0], path)[0]!.text).toContain(`is ${typed[0]} ${unit}`)
  })

  it('refuses its default with a larger unit appended', () => {
    const factor = unit === 'bytes' ? sizeUnits.KiB : timeUnits.s
    expect(isAccepted((Number(initial) || max) * factor)).toBe(false)
  })
})

it('a setting is refused with the units that may be meant, also inside a list', () => {
  const refuse = (name: string, value: unknown) => () => refuseImplausible(name, value, '')
  expect(refuse('retention.maxAgeMs', 90)).toThrow('if you mean 90h or 90d, write the unit')
  expect(refuse('retention.maxAgeMs', '6m')).toThrow('is usually 12h to 100y')
  expect(refuse('retention.quotas', [{ tenant: 'acme', storedBytes: 20 }])).toThrow(
    'retention.quotas[0].storedBytes is 20 bytes'
  )
  for (const value of [0, '90d']) expect(refuse('retention.maxAgeMs', value)).not.toThrow()
})

it('a value with a unit is shown as it was read, without the advice to write a unit', () => {
  expect(() => refuseImplausible('events.keepMs', '6m', '')).toThrow(
    /^events.keepMs is 6 min, but is usually 1h to 1y$/
  )
  expect(() =>
    refuseImplausible('retention.quotas', [{ tenant: 'acme', storedBytes: '20B' }], '')
  ).toThrow(/is 20B, but is usually \w+ to \w+$/)
  const file = parse(readFileSync('cluster-configs/single.yaml', 'utf8'))
  const { warnings } = checkConfigText(stringify({ ...file, events: { keepMs: '6m' } }))
  expect(warnings.filter(({ rule }) => rule === 'plausible-range')).toMatchObject([
    { text: expect.stringMatching(/is 6 min, but is usually 1h to 1y$/) }
  ])
})

const examples = readdirSync('cluster-configs').filter(name => /(?<!relay)\.yaml$/.test(name))

it.for(examples)('%s is plausible, and stays valid with an implausible value', name => {
  const file = parse(readFileSync(`cluster-configs/${name}`, 'utf8'))
  const text = stringify({ ...file, storage: { ...file.storage, compareMs: 24 } })
  const { config, warnings } = checkConfigText(text)
  expect(config?.storage.compareMs).toBe(24)
  expect(warnings.filter(({ rule }) => rule === 'plausible-range')).toMatchObject([
    { field: 'storage.compareMs', text: expect.stringContaining('24h') }
  ])
})
