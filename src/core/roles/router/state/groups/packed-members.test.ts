import { expect, it } from 'vitest'
import { groupLimits } from '#protocol/packets/group-layouts.ts'
import { hardLimits } from '#protocol/packets/layouts.ts'
import { endless, type Member } from './member.ts'
import { pack, unpack } from './packed-members.ts'

const largestWith = (intervals: number): Member => ({
  uid: 'u'.repeat(hardLimits.uidBytes),
  role: 'admin',
  mutedUntilMs: endless,
  removed: true,
  changedAtMs: endless,
  historyTo: endless,
  intervals: Array.from({ length: intervals }, () => ({ from: endless, to: endless }))
})

it('packs the largest member, and refuses one whose size would not fit in its byte', () => {
  const members = [largestWith(groupLimits.intervals), largestWith(1)]
  expect(unpack(pack(members))).toEqual(members)
  expect(() => pack([largestWith(20)])).toThrow('fits in one byte')
})
