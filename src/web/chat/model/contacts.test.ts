import { FakeClient } from '@ringset/test/page/fake-client.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Contacts } from './contacts.ts'

const session = 'p2p/ann/bob'
const typing = { session, from: 'bob', name: 'typing' }

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

function annsContacts() {
  const client = new FakeClient({ user: 'ann' })
  return { client, contacts: new Contacts(client.asClient(), 'ann') }
}

describe('a typing user', () => {
  it('is shown for five seconds after the last signal, or until the message', () => {
    const { client, contacts } = annsContacts()
    client.emit('signal', { ...typing, name: 'waving' })
    client.emit('signal', { ...typing, from: 'ann' })
    expect(contacts.typing.has(session)).toBe(false)
    client.emit('signal', typing)
    vi.advanceTimersByTime(3_000)
    client.emit('signal', typing)
    vi.advanceTimersByTime(4_900)
    expect(contacts.typing.has(session)).toBe(true)
    vi.advanceTimersByTime(200)
    expect(contacts.typing.has(session)).toBe(false)
    client.emit('signal', typing)
    client.receive('bob', 'done')
    expect(contacts.typing.has(session)).toBe(false)
  })

  it('is not shown if blocked', async () => {
    const { client, contacts } = annsContacts()
    await contacts.loadBlocked()
    client.emit('signal', { ...typing, session: 'group/lake', from: 'spammer' })
    expect(contacts.typing.has('group/lake')).toBe(false)
  })

  it('is announced again only after a pause of a minute', () => {
    const { client, contacts } = annsContacts()
    const type = (): boolean => {
      client.emit('signal', typing)
      const isAnnounced = contacts.announcedTyping.has(session)
      vi.advanceTimersByTime(6_000)
      return isAnnounced
    }
    expect([type(), type(), type()]).toEqual([true, false, false])
    vi.advanceTimersByTime(60_000)
    expect(type()).toBe(true)
  })
})
