import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { readSlots, slotsText } from './slot-list.ts'

describe('a list of slots', () => {
  it('has single slots and ranges', () => {
    expect(readSlots('17')).toEqual([17])
    expect(readSlots('3..6')).toEqual([3, 4, 5, 6])
    expect(readSlots('9..11,1,5,10')).toEqual([1, 5, 9, 10, 11])
    expect(readSlots('1, 2 3;7-8,')).toEqual([1, 2, 3, 7, 8])
    expect(readSlots('0..1023')).toHaveLength(1_024)
  })

  it('rejects anything else', () => {
    for (const text of [
      '',
      ',',
      '-1',
      '5..3',
      '1..',
      '..2',
      's1',
      '1..2..3',
      '99999',
      '123456',
      '0..1024',
      '1.5'
    ]) {
      expect(() => readSlots(text), text).toThrow('(at character 1)')
    }
  })

  it('reads what it writes', async () => {
    const lists = fc.uniqueArray(fc.nat(200), { maxLength: 50, minLength: 1 })
    await fc.assert(
      fc.property(lists, list => {
        const slots = list.sort((a, b) => a - b)
        expect(readSlots(slotsText(slots))).toEqual(slots)
      })
    )
    expect(slotsText([1, 2, 3, 7, 9, 10])).toBe('1..3,7,9..10')
  })
})
