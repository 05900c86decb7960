import { expect, it } from 'vitest'
import { ByteReader, ByteWriter } from '../base/bytes.ts'
import { type Field, oneOf, record } from '../base/fields.ts'
import { defaultGroupSettings } from './group-settings.ts'
import { blankChange, groupActions, groupChange, groupSettings } from './packets/group-layouts.ts'

function sent<T>(field: Field<T>, value: T): ByteReader {
  const writer = new ByteWriter(64)
  field.write(writer, value)
  return new ByteReader(writer.finish())
}

const settings = { title: 'Team', later: 'yes' }

it.each(['create', 'update'] as const)(
  '%s with a later setting is forwarded whole, and refused by version 1.0.0',
  action => {
    const change = { ...blankChange, action, settings }
    expect(groupChange.read(sent(groupChange, change))).toEqual(change)
    const released = record({ action: oneOf(groupActions.slice(0, 12)) })
    expect(() => released.read(sent(groupChange, change))).toThrow('unknown word')
    expect(released.read(sent(groupChange, { ...change, settings: { title: 'Team' } }))).toEqual({
      action
    })
  }
)

it('the numbers of the actions with named settings stay', () => {
  expect(sent(groupChange, { ...blankChange, action: 'create', settings }).raw(2)[1]).toBe(12)
})

it('later settings take bytes only if they differ from their defaults', () => {
  expect(sent(groupSettings, defaultGroupSettings).remaining).toBe(7)
  const changed = { ...defaultGroupSettings, ...settings }
  expect(groupSettings.read(sent(groupSettings, changed))).toEqual(changed)
})
