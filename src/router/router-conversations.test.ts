import { p2pSession } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const leader = 'router/s1/1'
const friends = ['bob', 'cid', 'dan', 'eve', 'fay', 'gus']

/** ann has exchanged messages with each friend, one second apart, and with gus last. */
function world(): RouterWorld {
  const made = new RouterWorld(oneSetTable(), ['s1'])
  for (const friend of friends) {
    made.append(leader, friend, 'ann', 1)
    made.append(leader, 'ann', friend, 1)
    made.append(leader, friend, 'ann', 2)
    made.pass(1_000)
  }
  return made
}

function list(from: RouterWorld, limit: number, after = ''): PayloadOf<'CONVERSATIONS_OK'> {
  const payload = { uid: 'ann', limit, after }
  const answer = from.ask(leader, 'CONVERSATIONS', payload, from.routedBy('ann'))
  return (answer as Packet<'CONVERSATIONS_OK'>).payload
}

function peers({ conversations }: PayloadOf<'CONVERSATIONS_OK'>): string[] {
  return conversations.map(({ message }) => message.from)
}

describe('CONVERSATIONS', () => {
  it('begins with the newest message, and has the read state of each session', () => {
    const made = world()
    const session = p2pSession('ann', 'cid')
    made.ask(leader, 'READ', { uid: 'ann', session, msgid: 2 }, made.routedBy('ann'))
    const page = list(made, 50)
    expect(peers(page)).toEqual(friends.toReversed())
    expect(page).toMatchObject({ next: '', total: 6 })
    expect(page.conversations.map(({ state }) => state.unread)).toEqual([2, 2, 2, 2, 1, 2])
    expect(page.conversations[4]!.state).toMatchObject({ session, latest: 3, readTo: 2 })
  })

  it('has every session once in its pages, even if one of them moves to the beginning', () => {
    const made = world()
    const first = list(made, 4)
    expect(peers(first)).toEqual(['gus', 'fay', 'eve', 'dan'])
    made.append(leader, 'fay', 'ann', 3)
    const second = list(made, 4, first.next)
    expect(peers(second)).toEqual(['cid', 'bob'])
    expect(second.next).toBe('')
    expect(peers(list(made, 1))).toEqual(['fay'])
  })

  it('lists sessions with messages of the same time by their ids', () => {
    const made = new RouterWorld(oneSetTable(), ['s1'])
    for (const friend of friends) made.append(leader, friend, 'ann', 1)
    const found: string[] = []
    let after = ''
    do {
      const page = list(made, 1, after)
      found.push(...peers(page))
      after = page.next
    } while (after !== '')
    expect(found).toEqual(friends)
  })

  it('limits the size of a page, and refuses invalid positions', () => {
    const made = new RouterWorld(oneSetTable(), ['s1'], { limits: { pageBytes: 1_000 } })
    for (const friend of friends) made.append(leader, friend, 'ann', 1, 'x'.repeat(400))
    expect(list(made, 0).conversations).toHaveLength(1)
    expect(list(made, 6).conversations).toHaveLength(1)
    for (const after of ['x', '1', '-1/p2p/a/b']) {
      const payload = { uid: 'ann', limit: 5, after }
      const answer = made.ask(leader, 'CONVERSATIONS', payload, made.routedBy('ann'))
      expect(codeOf(answer), after).toBe('BAD_PACKET')
    }
  })
})
