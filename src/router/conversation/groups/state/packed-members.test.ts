import { groupLimits, hardLimits } from '@ringset/protocol/packets'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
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

const decodedFor = (prefix: string, uids: readonly string[]): string[] =>
  unpack(pack(uids.map(uid => ({ ...largestWith(1), uid }))), { prefix }).map(({ uid }) => uid)

it('decodes each member whose uid has a prefix, in any case', async () => {
  const unit = fc.constantFrom(...'aAkK\u212aéÉiİ\u0307σςΣǅ界𐐀𐐨')
  const text = fc.string({ unit, maxLength: 3 })
  await fc.assert(
    fc.property(text, text, (prefix, rest) => {
      const uids = [prefix, prefix.toUpperCase(), prefix.toLowerCase()].map(start => start + rest)
      const matching = uids.filter(uid => uid.toLowerCase().startsWith(prefix.toLowerCase()))
      expect(decodedFor(prefix, matching)).toEqual(matching)
    }),
    { numRuns: 2_000 }
  )
})

it.each(['zz', 'é', 'aé', '界я', '👍'])('decodes no other member for the prefix %s', prefix => {
  expect(decodedFor(prefix, ['a', 'ann', 'èa', '界界', 'z'])).toEqual([])
})
