import { Prng } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { AddressBook } from './address-book.ts'
import { RelayChoice } from './relay-choice.ts'

const own = 'tcp://own:1'
const foreign = 'tcp://foreign:1'
const relay = 'tcp://relay:1'

function setUp() {
  const clock = { atMs: 0, nowMs: () => clock.atMs, wallMs: () => 0 }
  const book = new AddressBook([], new Prng(1, 'test'))
  book.assigned([own], [foreign], [relay])
  const choice = new RelayChoice(book, [], clock)
  const open = () => {
    const events = choice.observe({ onOpen() {}, onPacket() {}, onClose() {} })
    events.onOpen({ relay, send: () => true, close() {} })
    return events
  }
  return { clock, choice, open }
}

it('offers a relay no gateway that would redirect, unless it is their turn', () => {
  const { choice } = setUp()
  expect(choice.routes([own, foreign])).toEqual([{ relay, gateways: [own] }, own, foreign])
  expect(choice.routes([foreign])).toEqual([{ relay, gateways: [foreign] }, foreign])
})

it('avoids a relay for a minute when it has accepted a connection and delivered nothing', () => {
  const { clock, choice, open } = setUp()
  open().onPacket(packet('REDIRECT', { addresses: [] }))
  expect(choice.routes([own])).toHaveLength(2)
  open()
  expect(choice.routes([own])).toEqual([own])
  clock.atMs = 60_000
  expect(choice.routes([own])).toHaveLength(2)
})
