import { expect, it } from 'vitest'
import { findBackup, laterBackups } from './fetch-backup.ts'
import type { StoredBackup } from './repository.ts'

const stored = (clusterId: string, atMs: number, ...ancestors: string[]): StoredBackup => ({
  name: `${clusterId}${atMs}`,
  clusterId,
  atMs,
  isComplete: true,
  position: { epoch: 1, entries: 1, ancestors },
  signature: 'valid',
  objects: []
})
const original = [stored('a', 2), stored('a', 1)]
const restored = stored('b', 3, 'a')
const unrelated = stored('x', 4)

const latest = async (all: StoredBackup[], untilMs?: number) =>
  (await findBackup({ backups: async () => all }, 'latest', untilMs)).name

it('`latest` follows restores and the cut-off, but never chooses between histories', async () => {
  expect(await latest([restored, ...original])).toBe('b3')
  expect(await latest([restored, ...original], 1)).toBe('a1')
  for (const rival of [unrelated, stored('c', 4, 'a'), stored('a', 4)])
    await expect(latest([rival, restored])).rejects.toThrow('several clusters')
})

it('the refusal of `latest` names a cluster that was replaced before its backup', async () => {
  await expect(latest([stored('a', 4), restored])).rejects.toThrow(
    /one of b3, a4.*use a backup of b/
  )
})

it('later backups are those of related clusters, in log order within one cluster', () => {
  const withWrongClock = stored('a', 0)
  const all = [unrelated, restored, withWrongClock, ...original]
  expect(laterBackups(all, original[0]!)).toEqual([restored, withWrongClock])
})
