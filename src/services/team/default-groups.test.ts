import { RingsetError } from '@ringset/base'
import { teamRecords } from '@ringset/protocol/records'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it } from 'vitest'
import type { ServiceContext } from '../foundation/context/context.ts'
import { defaultGroups, fullRetryMs } from './default-groups.ts'

/** Simulates a full group that has room on the third attempt. */
function fullGroup() {
  let wallMs = 1_000
  let attempts = 0
  const store = new MemoryRecords(() => wallMs)
  const add = async (): Promise<void> => {
    if (++attempts < 3) throw new RingsetError('GROUP_FULL')
  }
  const join = defaultGroups({
    asBackend: () => ({ group: () => ({ add }) }),
    config: { directory: { defaultGroups: ['all'] } },
    directory: { prefixOf: () => '' },
    records: store.records
  } as unknown as ServiceContext)
  const attemptsAfter = async (ms: number): Promise<number> => {
    wallMs += ms
    await store.runDue()
    return attempts
  }
  return { store, join, attemptsAfter }
}

it('does not add a user who has become a guest while the group was full', async () => {
  const { store, join, attemptsAfter } = fullGroup()
  await join('ann')
  await store.records
    .collection(teamRecords.guest)
    .put('ann', 'ann', { sinceMs: 1, untilMs: 0, invitedBy: '' })
  expect(await attemptsAfter(fullRetryMs)).toBe(1)
})

it('adds a new user to a full default group when it has room', async () => {
  const { store, join, attemptsAfter } = fullGroup()
  await join('ann')
  expect(await attemptsAfter(fullRetryMs - 1)).toBe(1)
  expect(await attemptsAfter(1)).toBe(2)
  expect(await attemptsAfter(fullRetryMs)).toBe(3)
  expect(store.stored.size).toBe(0)
})
