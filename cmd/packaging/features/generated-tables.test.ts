import { refusal } from '@ringset/base'
import { nodeFeatures } from '@ringset/features/node'
import { accountRecords } from '@ringset/protocol/records'
import { expect, it } from 'vitest'
import { requireGeneratedTables } from './generated-tables.ts'

const error = (number: number) => refusal(number, 'A summary.', 'A remedy.')

it.each([
  ['the core and new both declare the error TIMEOUT', { errors: { TIMEOUT: error(60_000) } }],
  [
    'new and new both declare the error number 60000',
    { errors: { A: error(60_000), B: error(60_000) } }
  ],
  [
    'the core and new both declare the collection account',
    { records: { one: accountRecords.account } }
  ],
  ['run `npm run gen`', { errors: { NEW: error(60_000) } }]
])('the build fails with: %s', (text, parts) => {
  expect(() => requireGeneratedTables([...nodeFeatures, { name: 'new', ...parts }])).toThrow(text)
})

it('the deletion of features needs no new tables', () => {
  expect(() => requireGeneratedTables(nodeFeatures.slice(0, 2))).not.toThrow()
})
