import { ByteReader, ByteWriter, type Field } from '@ringset/base/encoding'
import { expect, it } from 'vitest'
import { defaultGroupSettings } from './group-settings.ts'
import { blankChange, groupChange, groupSettings } from './packets/group-layouts.ts'

function sent<T>(field: Field<T>, value: T): ByteReader {
  const writer = new ByteWriter(64)
  field.write(writer, value)
  return new ByteReader(writer.finish())
}

const settings = { title: 'Team', later: 'yes' }

it.each([
  ['create', 12],
  ['update', 13]
] as const)('%s keeps a later setting, also with the number of version 1.1.0', (action, number) => {
  const change = { ...blankChange, action, settings }
  const reader = sent(groupChange, change)
  const bytes = Buffer.from(reader.raw(reader.remaining))
  expect(groupChange.read(new ByteReader(bytes))).toEqual(change)
  bytes[1] = number
  expect(groupChange.read(new ByteReader(bytes))).toEqual(change)
})

it('later settings take bytes only if they differ from their defaults', () => {
  expect(sent(groupSettings, defaultGroupSettings).remaining).toBe(7)
  const changed = { ...defaultGroupSettings, ...settings }
  expect(groupSettings.read(sent(groupSettings, changed))).toEqual(changed)
})
