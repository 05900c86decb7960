import { groupSession, p2pSession } from '@ringset/protocol'
import { accountRecords, directoryRecords, fileRecords, keyIn } from '@ringset/protocol/records'
import { compileTable } from '@ringset/routing-table/codec'
import { codeOf } from '@ringset/test/support/codes.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'

const full = 'STORAGE_QUOTA_EXCEEDED'
const half = 'x'.repeat(5_000)

/** The tenant has slots in both sets. `ann` lives in the first, and `bob` in the second. */
function setUp(closure?: { epoch: number }) {
  const tenants = [{ id: 'acme', prefix: 'acme-', first: 16, count: 48 }]
  const view = compileTable({
    ...twoSetTable().table!,
    tenants,

    ...(closure && { closure })
  })
  const quotas = [{ tenant: 'acme', storedBytes: 10_000 }]
  const retention = { ...defaultRouterLimits.retention, graceMs: 0, quotas }
  const world = new UserWorld({ retention }, {}, view)
  const uids = Array.from({ length: 50 }, (_, n) => `acme-${n}`)
  const userOf = (setId: string) => uids.find(uid => view.owner(view.slotOf(uid))?.setId === setId)!
  /** Retries once while the sets exchange their usage, as a route client would. */
  const note = (uid: string, text = 'a') => {
    const send = () => world.sendAsBackEnd(uid, p2pSession(uid, uid), text)
    const code = send()
    return code === 'ROUTER_BEHIND' ? send() : code
  }
  const usedBytes = (setId: string) => {
    const asked = world.ask(
      world.leader(setId).endpoint,
      'TENANT_STORAGE',
      { prefix: 'acme-' },
      {},
      'router/s9/1'
    )
    return asked.kind === 'TENANT_STORAGE_OK' ? asked.payload.usedBytes : Number.NaN
  }
  /** The first write after a pause makes a leader ask the other set. */
  const settledNote = (uid: string) => {
    world.pass(1_100)
    note(uid)
    return note(uid)
  }
  world.pass(1_100)
  return { world, retention, note, settledNote, usedBytes, ann: userOf('s1'), bob: userOf('s2') }
}

it('adds up all sets, and refuses users and back ends, but no retry, recall or other tenant', () => {
  const { world, ann, bob, note, settledNote, usedBytes } = setUp()
  const group = groupSession('acme-team')
  expect(world.changeGroup(ann, group, { action: 'create', uids: [bob] })).toBe('OK')
  const first = world.message(ann, p2pSession(ann, ann), half)
  world.call('APPEND', first)
  expect(note(bob, half)).toBe(full)
  expect(note(bob, 'x'.repeat(10_000 - usedBytes('s1') - usedBytes('s2') - 64))).toBe('OK')
  expect([settledNote(ann), settledNote(bob), note('other')]).toEqual([full, full, 'OK'])
  expect(world.send(ann, group, 'a')).toBe(full)
  expect(world.changeGroup(ann, group, { action: 'add', uids: ['acme-x'] })).toBe(full)
  expect(world.changeGroup(ann, group, { action: 'role', role: 'admin', uids: [bob] })).toBe('OK')
  expect(world.changeGroup(ann, group, { action: 'remove', uids: [bob] })).toBe('OK')
  expect(world.call('APPEND', first).duplicate).toBe(true)
  expect(world.send(ann, first.session, '', 'recall', 1)).toBeTypeOf('number')
  expect([settledNote(ann), settledNote(bob)]).toEqual(['OK', 'OK'])
})

it.each(['at once', 'in turn'])('holds when both sets are flooded %s', order => {
  const { world, retention, note, usedBytes, ann, bob } = setUp()
  retention.quotas[0]!.storedBytes = 100_000
  const text = 'x'.repeat(936)
  const flood = (uids: readonly string[]): void => {
    for (let round = 0; round < 60; round++) {
      // These messages arrive before any of them is applied, or reported to the other set.
      for (const uid of uids.flatMap(uid => Array<string>(20).fill(uid))) {
        const message = { ...world.message(uid, p2pSession(uid, uid), text), order: undefined }
        world.post(world.leaderOf(uid), 'APPEND', message, world.routedBy(uid), 'client/b')
      }
      world.pass(10)
    }
  }
  for (const uids of order === 'at once' ? [[ann, bob]] : [[ann], [bob]]) flood(uids)
  const total = usedBytes('s1') + usedBytes('s2')
  expect(total).toBeGreaterThanOrEqual(99_000)
  expect(total).toBeLessThanOrEqual(101_000)
  expect([note(ann, text), note(bob, text)]).toEqual([full, full])
})

it('lets a set use the whole quota while the other set is down', () => {
  const { world, note, ann } = setUp()
  for (const { setId, endpoint } of world.nodes.values())
    if (setId === 's2') world.cut.add(endpoint)
  const text = 'x'.repeat(936)
  const codes = Array.from({ length: 20 }, () => {
    world.pass(300)
    return note(ann, text)
  })
  expect([codes.filter(code => code === 'OK').length, codes.at(-1)]).toEqual([10, full])
})

it('counts a message once, also in a copy and after a slot move, until it expires', () => {
  const { world, retention, ann, bob, usedBytes } = setUp()
  world.send(ann, p2pSession(ann, bob), half)
  world.pass(500)
  expect(usedBytes('s1') + usedBytes('s2')).toBe(5_064)
  world.move(ann, 's2')
  expect([usedBytes('s1'), usedBytes('s2')]).toEqual([0, 5_064])
  for (const uid of [ann, bob]) world.move(uid, 's1')
  expect([usedBytes('s1'), usedBytes('s2')]).toEqual([5_064, 0])
  retention.maxAgeMs = 1_000
  world.pass(10_000)
  expect(usedBytes('s1')).toBeLessThan(500)
})

it('refuses a file that does not fit, rations new profiles, and never refuses a sign-in', () => {
  const { world, ann } = setUp()
  let id = 0
  const write = (records: Record<string, string>) => {
    const changes = Object.entries(records).map(([key, json]) => {
      return {
        key,
        version: undefined,
        content: { value: Buffer.from(json), dueAtMs: 0, isTask: false }
      }
    })
    const request = { owner: ann, id: ++id, changes }
    return codeOf(
      world.ask(world.leaderOf(ann), 'RECORDS_WRITE', request, world.routedBy(ann), 'control/n1')
    )
  }
  const upload = (sumBytes: number) =>
    write({ [keyIn(fileRecords.own) + id]: '{}', [keyIn(fileRecords.usage)]: `${sumBytes}` })
  expect([upload(20_000), upload(6_000), upload(12_000)]).toEqual([full, 'OK', full])
  world.pass(1_100)
  expect(upload(12_000)).toBe(full)
  const part = `"${half.slice(2_000)}"`
  const pictures = Array.from({ length: 400 }, () =>
    write({ [keyIn(directoryRecords.picture) + id]: part })
  )
  expect([pictures[200], pictures.at(-1)]).toEqual(['OK', full])
  expect(write({ [keyIn(accountRecords.signIn) + id]: '{}' })).toBe('OK')
})

it('lets an admin be demoted when the ration is spent', () => {
  const { world, ann } = setUp()
  const group = groupSession('acme-team')
  const uids = Array.from({ length: 100 }, (_, n) => `acme-${n}`.padEnd(60, 'x'))
  const setRole = (role: 'admin' | 'member') =>
    world.changeGroup('', group, { action: 'role', role, uids })
  expect(world.changeGroup(ann, group, { action: 'create', uids })).toBe('OK')
  expect(Array.from({ length: 200 }, () => setRole('admin')).at(-1)).toBe(full)
  expect(setRole('member')).toBe('OK')
})

it('refuses nothing while the operator opens a restored cluster', () => {
  const { ann, note } = setUp({ epoch: 1 })
  expect([1, 2, 3].map(() => note(ann, half))).toEqual(['OK', 'OK', 'OK'])
})

it('counts the ban lists of rooms', () => {
  const { world, ann, settledNote } = setUp()
  const room = 'acme-lobby'
  const uids = Array.from({ length: 200 }, (_, n) => `acme-${n}`.padEnd(60, 'x'))
  const change = (nonce: number, ban: string[], unban: string[]) => {
    const request = { room, nonce, ban, unban, keep: undefined, readOnly: undefined }
    return codeOf(
      world.ask(world.leaderOf(room), 'ROOM_CHANGE', request, world.routedBy(room), 'client/b')
    )
  }
  expect([change(1, uids, []), settledNote(ann)]).toEqual(['OK', full])
  expect([change(2, [], uids), settledNote(ann)]).toEqual(['OK', 'OK'])
})
