import { wholeShare } from '@ringset/protocol'
import { decodeGroupEvent, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { encodeValue, guestKey } from '@ringset/protocol/records'
import { openPolicy, type Policy } from '@ringset/routing-table/access'
import { compileTable } from '@ringset/routing-table/codec'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { textIn } from '@ringset/test/support/text-in.ts'
import { describe, expect, it } from 'vitest'

const [owner, local] = near
const [remote] = far
const title = 'The secret title'

/** A group with the creation (1), a pinned message from `uid` (2, 4) and one from the owner (3). */
function worldWith(uid: string, settings = {}, policy: Policy = openPolicy): GroupWorld {
  const made = new GroupWorld({ limits: { policy } })
  made.change(owner, 'create', { uids: [uid], settings: { title, ...settings } })
  made.send(uid, 'secret of the member')
  made.send(owner, 'secret of the owner', { ...plainHeader, mentions: [uid] })
  made.send(owner, '', { ...plainHeader, kind: messageKinds.pin, target: 2 })
  return made
}

function makeGuest(made: GroupWorld, uid: string): void {
  const content = { value: encodeValue({ untilMs: 0 }), dueAtMs: 0, isTask: false }
  const changes = [{ key: guestKey(uid), version: 0, content }]
  made.get(uid, 'RECORDS_WRITE', { owner: uid, id: 1, changes })
}

/** The names of the reads that show the user a message or the title. */
function revealingReads(made: GroupWorld, uid: string): string[] {
  const { session } = made
  const sync = { uid, share: wholeShare, cursors: [], fromNewest: false, skip: 0 }
  const thread = { uid, session, root: 3, msgid: 1, backward: false, limit: 9 }
  const search = { uid, session: '', words: 'secret', limit: 9, after: '' }
  const { endpoint } = made.leader(made.view.owner(made.view.slotOf(uid))!.setId)
  made.pass(500)
  // The first search waits for the index.
  const searching = made.post(endpoint, 'SEARCH', search, made.routedBy(uid))
  made.pass(200)
  const reads = {
    home: made.history(uid),
    copy: made.history(uid, true),
    list: made.listed(uid),
    sync: made.get(uid, 'SYNC', sync),
    thread: made.get(uid, 'THREAD', thread),
    search: made.answer(searching)
  }
  return Object.entries(reads).flatMap(([name, read]) => (/secret/.test(textIn(read)) ? name : []))
}
const allReads = ['home', 'copy', 'list', 'sync', 'thread', 'search']

const namespace = (formerMembers?: 'keep' | 'nothing'): Policy => [
  { ...openPolicy[0]!, prefix: near[7]!, formerMembers },
  ...openPolicy
]

describe.each([local, remote])('the former member %s', uid => {
  it.each([
    { who: 'member', group: 'auto', policy: openPolicy, keeps: true },
    { who: 'guest', group: 'auto', policy: openPolicy, keeps: false },
    { who: 'guest', group: 'keep', policy: openPolicy, keeps: true },
    { who: 'member', group: 'nothing', policy: namespace('keep'), keeps: false },
    { who: 'member', group: 'auto', policy: namespace(), keeps: false },
    { who: 'guest', group: 'auto', policy: namespace('keep'), keeps: true }
  ])('as a $who, with $group and $policy.0.formerMembers, keeps: $keeps', given => {
    const made = worldWith(uid, { formerMembers: given.group }, given.policy)
    if (given.who === 'guest') makeGuest(made, uid)
    expect(revealingReads(made, uid)).toEqual(allReads)
    made.change(owner, 'remove', { uids: [uid] })
    expect(revealingReads(made, uid)).toEqual(given.keeps ? allReads : [])
    expect(made.listed(uid) !== undefined).toBe(given.keeps)
    // The devices learn of the removal in any case.
    expect(made.catchUp(uid).at(-1)).toBe(5)
  })

  it('follows a setting that changes later', () => {
    const made = worldWith(uid)
    made.change(uid, 'leave')
    made.change(owner, 'update', { settings: { formerMembers: 'nothing' } })
    expect(revealingReads(made, uid)).toEqual([])
    made.change(owner, 'update', { settings: { formerMembers: 'keep' } })
    expect(revealingReads(made, uid)).toEqual(allReads)
  })

  it.each([
    ['joined', [6, 7]],
    ['all', [1, 2, 3, 4, 5, 6, 7]]
  ])('reads after rejoining what the history %s gives to a new member', (history, readable) => {
    const made = worldWith(uid, { history })
    makeGuest(made, uid)
    made.change(owner, 'remove', { uids: [uid] })
    made.change('', 'add', { uids: [uid] })
    made.connect(uid)
    made.send(owner, 'edited secret', { ...plainHeader, kind: messageKinds.edit, target: 3 })
    for (const shown of [made.history(uid), made.history(uid, true)]) {
      expect(msgidsOf(shown)).toEqual(readable)
      expect(textIn(shown).includes('edited')).toBe(history === 'all')
    }
    expect(made.pushed(uid).flatMap(msgidsOf)).toEqual([7])
    expect(textIn(made.pushed(uid)).includes('edited')).toBe(history === 'all')
  })

  it('exports only the own messages of a lost history', () => {
    const made = worldWith(uid, { formerMembers: 'nothing' })
    made.change(owner, 'remove', { uids: [uid] })
    const range = { uid, session: made.session, from: 1, limit: 9, copy: false, withOwn: true }
    const page = made.get(made.name, 'HISTORY_READ', range)
    expect(textIn(page).match(/secret[ \w]*/g)).toEqual(['secret of the member'])
    expect(decodeGroupEvent(page.messages.at(-1)!.body)).toMatchObject({ action: 'remove' })
  })
})

it('keeps the history in a namespace from before the upgrade, except for guests', () => {
  const made = worldWith(local, {}, namespace())
  made.change(owner, 'add', { uids: [remote] })
  made.send(owner, 'secret for both')
  makeGuest(made, remote)
  made.change(owner, 'remove', { uids: [local, remote] })
  const table = made.view.table!
  made.adopt(compileTable({ ...table, epoch: table.epoch + 1, olderNamespaces: [made.name] }))
  expect(revealingReads(made, local)).toEqual(allReads)
  expect(revealingReads(made, remote)).toEqual([])
})

it('refuses the new setting and a deletion until the upgrade is finalized', () => {
  const made = worldWith(local)
  const table = made.view.table!
  made.adopt(compileTable({ ...table, epoch: table.epoch + 1, level: 11 }))
  const settings = { formerMembers: 'auto' } as const
  expect(made.change(owner, 'update', { settings })).toBe('FEATURE_DISABLED')
  expect(made.change(owner, 'delete')).toBe('FEATURE_DISABLED')
})
