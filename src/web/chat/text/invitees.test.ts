import { expect, it } from 'vitest'
import { inviteesOf } from './invitees.ts'

it('reads lists from mail programs and spreadsheets', () => {
  const text =
    '"Lee, Ann" <ann@x.org>; Bob\n\nc@x.org d@x.org,Eve Ek\te@x.org\nFay <fay>, bob, No Address'
  expect(inviteesOf(text).map(({ user, name }) => `${user}|${name}`)).toEqual([
    'ann@x.org|Lee, Ann',
    'bob|',
    'c@x.org|',
    'd@x.org|',
    'e@x.org|Eve Ek',
    'fay|Fay',
    'No Address|'
  ])
})
