import { groupSession } from '@ringset/protocol'
import { blankChange, messageKinds, plainHeader } from '@ringset/protocol/packets'
import {
  accountRecords,
  groupNameOwner,
  guestKey,
  keyIn,
  teamRecords
} from '@ringset/protocol/records'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'
import { permanentContent } from '../state/group-records.ts'

const [owner, local] = near
const [bob, cid] = far

describe('an owner who leaves', () => {
  it.each([
    [[], bob],
    [[bob], local],
    [[bob, local], cid],
    [[bob, local, cid], '']
  ])('passes over the banned users %j', (banned, successor) => {
    const made = new GroupWorld()
    made.change(owner, 'create')
    for (const uid of [bob, local, cid]) made.change(owner, 'add', { uids: [uid] })
    for (const uid of banned) made.get(uid, 'USER_CHANGE', { uid, change: 'ban', after: 0 })
    // The request cannot name the successor.
    expect(made.change(owner, 'leave', { uids: [bob] })).toBe('changed')
    expect(made.info('')).toMatchObject({ owner: successor, dissolved: successor === '' })
  })

  it.each([
    [['pending', 'revoked'], cid],
    [['revoked', 'pending'], cid],
    [['revoked', 'pending', 'pending'], local],
    [['revoked', 'revoked', 'revoked'], '']
  ])('skips invitees %j if it can, and a trial names the successor', (hashes, successor) => {
    const made = new GroupWorld()
    made.change(owner, 'create')
    for (const [at, uid] of [bob, local, cid].entries()) {
      made.change(owner, 'add', { uids: [uid] })
      if (hashes[at] === undefined) continue
      const content = permanentContent({ link: { hash: hashes[at], isReset: false } })
      const changes = [{ key: keyIn(accountRecords.account), version: 0, content }]
      made.get(uid, 'RECORDS_WRITE', { owner: uid, id: 1, changes })
    }
    const told = (uid: string) =>
      made.get(made.name, 'GROUP_CHANGE', {
        uid,
        session: groupSession(made.name),
        id: 1_000,
        change: { ...blankChange, action: 'decline' },
        trial: { uids: [], added: 0, isNew: false, isLeave: true }
      }).owner
    expect([told(owner), told(bob), told('outsider')]).toEqual([successor, owner, undefined])
    expect(made.info('')).toMatchObject({ owner })
    made.change(owner, 'leave')
    expect(made.info('')).toMatchObject({ owner: successor, dissolved: successor === '' })
  })

  it('cannot hand the group to a banned member', () => {
    const made = new GroupWorld()
    made.change(owner, 'create', { uids: [bob] })
    made.get(bob, 'USER_CHANGE', { uid: bob, change: 'ban', after: 0 })
    expect(made.change(owner, 'role', { uids: [bob], role: 'owner' })).toBe('USER_DEACTIVATED')
  })
})

describe.each([local, bob])('the join request of %s', uid => {
  it.each(['demotion', 'ban'])('cannot be approved after a %s', cause => {
    const made = new GroupWorld()
    const uids = [uid]
    made.change(owner, 'create', { settings: { joining: 'approval' } })
    made.change(uid, 'join')
    const changes = [{ key: guestKey(uid), version: 0, content: permanentContent({ untilMs: 0 }) }]
    if (cause === 'ban') made.get(uid, 'USER_CHANGE', { uid, change: 'ban', after: 0 })
    else made.get(uid, 'RECORDS_WRITE', { owner: uid, id: 1, changes })
    expect(made.change(cid, 'add', { uids })).toBe('NOT_MEMBER')
    expect(made.change(owner, 'add', { uids })).toBe('JOIN_REQUEST_INVALID')
    made.change(owner, 'decline', { uids })
    expect(made.change(owner, 'add', { uids })).toBe('changed')
  })
})

it('a bot can become an admin, but not the owner', () => {
  const made = new GroupWorld()
  const uids = ['deploy:bot']
  made.change(owner, 'create', { uids })
  expect(made.change(owner, 'role', { uids, role: 'owner' })).toBe('FORBIDDEN')
  expect(made.change(owner, 'role', { uids, role: 'admin' })).toBe('changed')
  expect(made.info('')).toMatchObject({ owner })
})

describe('the name of a new group', () => {
  it('must differ from the others in more than case', () => {
    const made = new GroupWorld()
    const create = (name: string, id: number) => {
      const change = { ...blankChange, action: 'create' } as const
      const answer = made.request(name, 'GROUP_CHANGE', {
        uid: owner,
        session: groupSession(name),
        id: id + 1,
        change
      })
      return typeof answer === 'string' ? answer : 'created'
    }
    for (const names of [
      ['Design', 'design', 'DESIGN'],
      ['sales', 'Sales', 'saleS'],
      ['Ärger', 'ärger', 'a\u0308rger']
    ]) {
      expect(names.map(create)).toEqual(['created', 'GROUP_EXISTS', 'GROUP_EXISTS'])
    }
  })

  it('reserves nothing in another tenant', () => {
    const tenants = [{ id: 'acme', prefix: 'acme-', first: 0, count: 1 }]
    expect(groupNameOwner('acme-Team', { tenants })).toBe('acme-team')
    expect(groupNameOwner('ACME-team', { tenants })).not.toBe('acme-team')
  })
})

it('an archived group takes only recalls, and leaves the directory', () => {
  const made = new GroupWorld()
  const range = { owner: made.name, key: keyIn(teamRecords.openGroup), after: '', limit: 1 }
  const entries = () => made.get(made.name, 'RECORDS_READ', range).records.length
  made.change(owner, 'create', { uids: [bob], settings: { joining: 'open' } })
  const target = made.send(bob) as number
  expect(entries()).toBe(1)
  expect(made.change(bob, 'update', { settings: { status: 'archived' } })).toBe('NOT_ADMIN')
  made.change(owner, 'update', { settings: { status: 'archived' } })
  expect([made.send(owner), made.change(cid, 'join'), entries()]).toEqual([
    'GROUP_ARCHIVED',
    'GROUP_ARCHIVED',
    0
  ])
  expect(made.send(bob, '', { ...plainHeader, kind: messageKinds.recall, target })).toBe(4)
  made.change(owner, 'update', { settings: { status: 'active' } })
  expect([made.send(bob), entries()]).toEqual([6, 1])
  made.change(owner, 'dissolve')
  expect(entries()).toBe(0)
})
