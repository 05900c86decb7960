import type { RingsetError } from '@ringset/base'
import { settingOfYaml } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { forForm } from './setting-errors.ts'

function refusalOf(name: string, typed: string): string {
  try {
    return settingOfYaml(name, typed).json
  } catch (error) {
    return forForm(error as RingsetError).message
  }
}

it.each([
  ['limits.bodyBytes', '99GB', '"Maximum message size" must be at most 1 MiB'],
  ['limits.bodyBytes', '-5', '"Maximum message size" must be at least 64 B'],
  ['cluster.origins', 'chat.example.com', '"Allowed origins" must be a list'],
  ['cluster.origins', '[{', '"Allowed origins" is not valid YAML'],
  ['directory.defaultGroups', '[a, {}]', 'entry 2 of "Default groups" must be text'],
  ['entry.networks', '[{zone: a}]', '`cidr` of entry 1 of "Client networks" is missing'],
  ['events.webhooks', '[{id: a, record: r1, prefixes: [1]}]', 'entry 1 of "Prefixes" must be text']
])('refuses %s = %s in the words of the form', (name, typed, text) => {
  expect(refusalOf(name, typed)).toBe(text)
})
