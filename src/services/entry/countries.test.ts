import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { entry } from '@ringset/control/config'
import { afterAll, expect, it } from 'vitest'
import { ChoiceRules } from './choice-rules.ts'
import { CountryDatabase } from './countries.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-countries-'))
afterAll(() => rmSync(folder, { recursive: true }))
const file = join(folder, 'countries.mmdb')

/** The data section of the MaxMind DB format, for maps, short texts and small numbers. */
function encoded(value: unknown): Buffer {
  if (typeof value === 'number') return Buffer.of(0xa1, value)
  if (typeof value === 'string') return Buffer.from([0x40 + value.length, ...Buffer.from(value)])
  const entries = Object.entries(value as object)
  return Buffer.concat([Buffer.of(0xe0 + entries.length), ...entries.flat().map(encoded)])
}

/** IPv4 only: 0.0.0.0/1 is in this country, and the other half has no country. */
function writeDatabase(code: string, modifiedSeconds: number): void {
  const tree = Buffer.of(0, 0, 1 + 16, 0, 0, 1)
  const marker = Buffer.from('\xab\xcd\xefMaxMind.com', 'latin1')
  const metadata = { node_count: 1, record_size: 24, ip_version: 4, build_epoch: 1 }
  const data = encoded({ country: { iso_code: code } })
  writeFileSync(file, Buffer.concat([tree, Buffer.alloc(16), data, marker, encoded(metadata)]))
  utimesSync(file, modifiedSeconds, modifiedSeconds)
}

it('a country selects a zone, unless a network does', () => {
  writeDatabase('DE', 1)
  const settings = entry.parse({
    countryDatabaseFile: file,
    countries: [{ codes: ['FR', 'DE'], zone: 'eu' }],
    networks: [{ cidr: '10.0.0.0/8', zone: 'office' }]
  })
  const rules = new ChoiceRules({ nodes: [], entry: settings })
  const zoneOf = (address: string) => rules.placeOf(address)?.zone
  expect(['5.6.7.8', '::ffff:5.6.7.8', '10.1.1.1'].map(zoneOf)).toEqual(['eu', 'eu', 'office'])
  expect(['200.1.1.1', '2001:db8::1', '', 'x'].map(zoneOf).filter(Boolean)).toEqual([])
})

it('a new file is used, and a damaged one is not', async () => {
  writeDatabase('DE', 1)
  const database = new CountryDatabase(file, silentLog)
  writeDatabase('JP', 2)
  await database.reload()
  writeFileSync(file, 'half a download')
  await database.reload()
  expect(database.countryOf('5.6.7.8')).toBe('JP')
  expect(() => new CountryDatabase(file, silentLog)).toThrow(
    "is not a database in MaxMind's format"
  )
})
