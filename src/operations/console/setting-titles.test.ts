import {
  descriptionOf,
  fieldDocs,
  inputOf,
  settableFields,
  settingOfYaml,
  writtenValue
} from '@ringset/control/config'
import { expect, it } from 'vitest'
import { titleOfSetting } from './setting-titles.ts'

it('each setting has a title of its own', () => {
  expect(settableFields().filter(name => titleOfSetting(name) === undefined)).toEqual([])
  expect(new Set(settableFields().map(titleOfSetting)).size).toBe(settableFields().length)
})

it('each setting has a description', () => {
  expect(settableFields().filter(name => descriptionOf(name) === '')).toEqual([])
})

it('the example of a list of mappings is a valid value', () => {
  const nested = fieldDocs().filter(({ field, settable }) => settable && field.includes('[]'))
  const names = new Set(nested.map(({ field }) => field.split('[')[0]!))
  expect(names).toContain('permissions.namespaces')
  for (const name of [...names, 'permissions.default', 'cluster.origins']) {
    const { example } = inputOf(name) as { example: string }
    expect(() => settingOfYaml(name, example), name).not.toThrow()
  }
})

it.each([
  ['entry.tokenMs', 3_600_000, '1 h'],
  ['entry.renewalMs', 604_800_000, '7 d'],
  ['files.addressMs', 600_000, '10 min'],
  ['push.delayMs', 1_500, '1500 ms'],
  ['retention.maxAgeMs', 0, '0'],
  ['files.maxBytes', 268_435_456, '256 MiB'],
  ['limits.bodyBytes', 65_537, '65537 B'],
  ['files.maxBytes', 50_000_000, '50 MB'],
  ['retention.maxCount', 1_024, '1024']
])('%s shows %d as %s, which can be entered again', (name, value, shown) => {
  expect(writtenValue(name, value)).toBe(shown)
  expect(settingOfYaml(name, shown).json).toBe(`${value}`)
})

it.each([
  ['Team #1', 'Team #1'],
  ['2024', '2024'],
  ['true', 'true'],
  ['Sales: EMEA', 'Sales: EMEA'],
  ['[core]', '[core]'],
  ['"2024"', '2024']
])('a text setting takes %s as text', (typed, stored) => {
  expect(JSON.parse(settingOfYaml('directory.teamName', typed).json)).toBe(stored)
})

it.each([
  ['entry.publicUrl', { kind: 'text' }],
  ['retention.maxCount', { kind: 'number' }],
  ['retention.maxAgeMs', { kind: 'duration' }],
  ['files.maxBytes', { kind: 'size' }],
  ['entry.viewers', { kind: 'yaml', example: '[first, second]' }],
  ['directory.search', { kind: 'choice', choices: ['true', 'false', '"auto"'] }],
  ['hook.onFailure', { kind: 'choice', choices: ['"refuse"', '"allow"'] }]
])('%s is entered as %j', (name, input) => {
  expect(inputOf(name)).toEqual(input)
})
