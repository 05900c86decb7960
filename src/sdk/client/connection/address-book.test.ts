import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { AddressBook } from './address-book.ts'

describe('an address book', () => {
  it('spreads clients with one configured address over all reported gateways', () => {
    const gateways = Array.from({ length: 8 }, (_, i) => `tcp://gateway${i}:1`)
    const taken = new Map<string, number>()
    for (let seed = 0; seed < 800; seed++) {
      const book = new AddressBook(['tcp://balancer:1'], new Prng(seed))
      expect(book.next()).toBe('tcp://balancer:1')
      book.redirected(gateways)
      const address = book.next()
      taken.set(address, (taken.get(address) ?? 0) + 1)
    }
    expect([...taken.keys()].sort()).toEqual(gateways)
    expect(Math.max(...taken.values())).toBeLessThan(200)
  })

  it('tries a gateway that was down at the last report, after the reported ones', () => {
    const book = new AddressBook([], new Prng(1))
    book.assigned(['tcp://a:1', 'tcp://b:1'], [])
    book.assigned(['tcp://a:1'], [])
    book.learn(['tcp://a:1'])
    expect([book.next(), book.next()]).toEqual(['tcp://a:1', 'tcp://b:1'])
  })
})
