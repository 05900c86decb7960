import { p2pSession } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import { isContent, type Packet } from '@ringset/protocol/packets'
import { entryOf } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { expect, it } from 'vitest'
import { writeCommand } from '#router-machine.ts'
import type { Archive } from './archive.ts'

const leader = 'router/s1/1'
const session = p2pSession('ann', 'bob')
const msgids = Array.from({ length: 100 }, (_, i) => i + 1)

it.each([
  { from: 1, before: 0, during: 11 },
  { from: 1, before: 11, during: 15 },
  { from: 5, before: 11, during: 30 },
  { from: 12, before: 11, during: 15 },
  { from: 1, before: 11, during: 80 }
])('a page repeats no message that moves to the archive while it is read: %j', firsts => {
  let archived: Buffer[] = []
  const read: Archive['read'] = ({ ranges }, done) => {
    const messages = ranges.flatMap(({ from, to }) => archived.slice(from - 1, to))
    done({ messages, amendments: [], isComplete: true })
  }
  const world = new RouterWorld(oneSetTable(), ['s1'], { archive: { read } as Archive })
  const header = world.sessionHeader('ann', 'bob')
  for (const id of msgids) world.post(leader, 'APPEND', appendPayload('ann', 'bob', id), header)
  world.settle()

  const range = { uid: 'bob', session, from: 1, limit: 999, copy: false }
  const messagesIn = (answer: Packet) => (answer as Packet<'HISTORY_READ_OK'>).payload.messages
  archived = messagesIn(world.ask(leader, 'HISTORY_READ', range, header)).map(encodeMessage)
  const group = world.groups.get('s1')!
  const archiveBefore = (first: number): void => {
    const at = { slot: header.slot!, slotEpoch: header.slotEpoch!, session, localMembers: 3 }
    const step = { targetSets: [], dueMs: 0, version: 0, pauseMs: 0, deduplicationMs: 0 }
    const change = { ...at, ...step, first, outcome: 'archived' as const }
    group.log.push({ term: group.term, data: entryOf(w => writeCommand(w, 'expire', change)) })
  }
  archiveBefore(firsts.before)
  world.settle()

  const { env, router } = world.leader('s1')
  // Each step takes a whole slice.
  let runningMs = env.runningMs()
  env.runningMs = () => runningMs++
  const sequence = world.post(leader, 'HISTORY_READ', { ...range, from: firsts.from }, header)
  router.flush()
  archiveBefore(firsts.during)
  world.pass(200)
  const page = messagesIn(world.answer(sequence)).filter(isContent)
  expect(page.length).toBeGreaterThanOrEqual(32)
  expect(page.map(({ msgid }) => msgid)).toEqual(
    msgids.slice(firsts.from - 1).slice(0, page.length)
  )
})
