/* A request that makes the same reads for each name outside the scope takes the same time (I-9). */

import type { PayloadOf } from '@ringset/protocol/packets'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it } from 'vitest'
import type { ServiceContext } from '../context/context.ts'
import { Directory } from '../directory/directory.ts'
import { Records } from '../records/records.ts'
import { Guests } from '../users/guests.ts'
import { GuestScopes } from './guest-scopes.ts'

/** The guest Kim shares the group `project` with `u-ann`, and once shared a group with `u-bob`. */
async function setUp() {
  const store = new MemoryRecords(() => 1_000)
  const { records, wallMs } = store
  const request = async (_: string, kind: string, asked: PayloadOf<'GUEST_SCOPE'>) => {
    if (kind === 'LOOKUP') return { users: [{ guest: 'active' }] }
    const writable = asked.sessions.filter(session => session === 'group/project')
    return { writable, visible: asked.uids.filter(uid => uid === 'u-ann') }
  }
  const guestScopes = new GuestScopes(request as never, wallMs)
  const openDirectory = () =>
    new Directory({
      records: new Records(store),
      wallMs,
      cluster: { isolateTenants: false },
      tenants: () => ({ tenants: [] }),
      isVisible: (viewer, uid) => guestScopes.isVisible(viewer, uid),
      guestContacts: async () => ({ uids: ['u-ann', 'u-bob'], isPartial: false })
    })
  for (const uid of ['u-ann', 'u-bob', 'u-cy', 'dee']) {
    await openDirectory().ensure({ uid, userName: uid.replace('u-', '') })
  }
  const readOwners: string[] = []
  store.onCall = (_, owner) => void readOwners.push(owner)
  const context = { records, guestScopes, asUser: () => ({ group() {} }) }
  const guests = new Guests(context as unknown as ServiceContext)
  return { store, directory: openDirectory(), guests, readOwners }
}

it.each(['bob', 'cy', 'dee', 'unused'])('@%s is looked up only within the scope', async handle => {
  const { directory, readOwners } = await setUp()
  await expect(directory.resolve(handle, 'kim')).rejects.toMatchObject({ code: 'USER_UNKNOWN' })
  expect(readOwners).toEqual(['u-ann'])
})

it('a guest finds a contact while the rest of the directory is down', async () => {
  const { store, directory } = await setUp()
  store.isDown = owner => owner === 'u-ann'
  await expect(directory.resolve('ann', 'kim')).rejects.toMatchObject({ code: 'SET_UNAVAILABLE' })
  store.isDown = owner => owner !== 'u-ann'
  expect((await directory.resolve('@Ann', 'kim')).uid).toBe('u-ann')
})

it('only the groups within the scope are examined for guests', async () => {
  const { guests, readOwners } = await setUp()
  await guests.groupsWithGuests(['board', 'project', 'unused'], 'kim')
  expect(readOwners).toEqual(['project'])
})

it('a set that is down does not count as one without invitations', async () => {
  const { store, guests } = await setUp()
  expect(await guests.hasInvitations('')).toBe(false)
  store.isDown = () => true
  await expect(guests.hasInvitations('')).rejects.toMatchObject({ code: 'SET_UNAVAILABLE' })
})
