import { Prng } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it, vi } from 'vitest'
import { Groups } from '#conversation/groups/state/groups.ts'

function listsOf(world: UserWorld, uid: string) {
  const { threads } = world.call('THREADS', { uid, session: '' })
  const { results } = world.call('MENTIONS', { uid, skip: 0 })
  return {
    threads: threads.map(({ session, root, unread }) => `${session} ${root} ${unread}`).sort(),
    mentions: results.map(({ session, message }) => `${session} ${message.msgid}`).sort()
  }
}

function history(seed: number, scannedSessions: number) {
  const world = new UserWorld({ scannedSessions })
  const random = new Prng(seed)
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!
  const [ann = '', near = ''] = uidsOf(world.view, 's1', 2)
  const peers = [near, ...uidsOf(world.view, 's2', 2)]
  const groups = Array.from({ length: 12 }, (_, i) => groupSession(`order-${i}`))
  const roots: { session: string; root: number; peer: string }[] = []
  const write = (uid: string, session: string, fields: object) => {
    const message = world.message(uid, session, 'hi')
    world.request('APPEND', { ...message, header: { ...message.header, ...fields } })
  }
  const begin = () => {
    const peer = pick(peers)
    const session = pick([...groups, p2pSession(ann, peer), p2pSession(ann, peer)])
    const root = world.send(pick([ann, peer]), session, 'root')
    if (typeof root === 'number') roots.push({ session, root, peer })
  }
  const steps = [
    begin,
    () => world.changeGroup(near, pick(groups), { action: pick(['add', 'remove']), uids: [ann] }),
    () => write(near, pick(groups), pick([{ mentions: [ann] }, { mentionsAll: true }])),
    () => {
      const { session, root, peer } = pick(roots)
      write(pick([ann, peer]), session, { thread: { root, broadcast: false, author: '' } })
    },
    () => {
      const { session, root } = pick(roots)
      const mark = { uid: ann, session, root, readTo: 0, version: 0, following: true }
      world.request('THREAD_MARK', mark)
    }
  ]
  for (const group of groups)
    world.changeGroup(near, group, { action: 'create', uids: [ann, ...peers] })
  return Array.from({ length: 80 }, (_, step) => {
    if (step === 40) world.lead('s1', 2)
    if (step === 60) world.move(ann, 's2')
    ;(step < 6 ? begin : pick(steps))()
    world.pass(50)
    return listsOf(world, ann)
  })
}

it.each([1, 2])('the lists are those of a scan of all conversations (seed %i)', seed => {
  const scanned = history(seed, 1_000)
  expect(history(seed, 0)).toEqual(scanned)
  expect(scanned.at(-1)!.threads.length).toBeGreaterThan(3)
  expect(scanned.at(-1)!.mentions.length).toBeGreaterThan(3)
})

it('later lists read only the groups that have changed', () => {
  const world = new UserWorld()
  const [seller = '', buyer = ''] = uidsOf(world.view, 's1', 2)
  const orders = Array.from({ length: 60 }, (_, i) => groupSession(`order-${i}`))
  for (const order of orders) world.changeGroup(buyer, order, { action: 'create', uids: [seller] })
  world.pass(300)
  expect(listsOf(world, seller)).toEqual({ threads: [], mentions: [] })
  const message = world.message(buyer, orders[7]!, 'you')
  world.request('APPEND', { ...message, header: { ...message.header, mentions: [seller] } })
  world.pass(300)
  const rosters = vi.spyOn(Groups.prototype, 'member')
  const { mentions } = listsOf(world, seller)
  const { length } = rosters.mock.calls
  rosters.mockRestore()
  expect(mentions).toEqual([`${orders[7]} 2`])
  expect(length).toBeLessThan(15)
})
