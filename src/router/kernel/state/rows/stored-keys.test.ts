import { groupSession, p2pSession, parseSession } from '@ringset/protocol'
import type { RowPage, RowRange } from '@ringset/raft'
import { slotOfKey } from '@ringset/routing-table'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { RouterMachine } from '#router-machine.ts'
import { slotPrefix, slotRowKey } from './row-keys.ts'

const space = {
  slotCount: 2,
  tenants: [],
  splits: [
    { prefix: 'a', epoch: 2 },
    { prefix: 'a/', epoch: 3 }
  ]
}
const { keys } = new RouterMachine()
keys.useSlotCount(space.slotCount)

/** Names that are prefixes of each other, and that use the characters adjacent to the slash. */
const name = fc.constantFrom('a', 'a0', 'a.', 'a/', 'a/0', 'a%', 'b', 'b0', 'b/', 'b-1')
const keyOf = (owner: string, kind: string, id: string): string =>
  slotRowKey(slotOfKey(owner, space), kind, id)
const rowKeys = fc.tuple(name, name, fc.nat(3)).map(([a, b, n]) => [
  ...[p2pSession(a, b), groupSession(a)].flatMap(session => {
    const home = parseSession(session).routingKey
    return [
      keyOf(home, 'session', session),
      keyOf(home, 'timeline', `${session}/a${n}`),
      keyOf(b, 'settings', `${session}/${b}`)
    ]
  }),
  keyOf(a, 'group-roster', `base/${groupSession(a)}/${n}`),
  keyOf(a, 'record', `${a}\x01k${n}\x01`),
  keyOf(a, 'room-message', `${a}/${n}`),
  keyOf(a, 'user-page', `${n}/${a}`),
  keyOf(a, 'journal-block', `a${n}`),
  keyOf(a, 'slot-group', groupSession(b))
])

it('a scan of a slot returns exactly its rows, in pages that are never empty', async () => {
  const kind = fc.constantFrom('', '/timeline', '/session', '/record', '/slot-group')
  await fc.assert(
    fc.property(fc.array(rowKeys), fc.nat(5), kind, fc.nat(300), (all, slot, kind, maxBytes) => {
      const stored = [...new Set(all.flat().map(key => keys.of(key)))].sort()
      const read = ({ after, before }: RowRange, done: (page: RowPage) => void): void => {
        const rest = stored.filter(key => key > after && key < before)
        const rows = rest.slice(0, 1 + (maxBytes % 4)).map(key => [key, Buffer.alloc(9)] as const)
        done({ rows, more: rows.length < rest.length })
      }
      const prefix = slotPrefix(slot) + kind
      const found: string[] = []
      for (let more = true; more;) {
        const range = { after: found.at(-1) ?? `${prefix}/`, before: `${prefix}0`, maxBytes }
        keys.read(range, space, read, page => {
          expect(page.more && page.rows.length === 0).toBe(false)
          found.push(...page.rows.map(([key]) => key))
          more = page.more
        })
      }
      const own = [...new Set(all.flat())].filter(key => key.startsWith(`${prefix}/`))
      expect(found).toEqual(own.sort())
    })
  )
})
