import { MemoryStorage } from '@ringset/test/support/react-native.ts'
import { expect, it } from 'vitest'
import { KeyValueStore } from './key-value-store.ts'

it('has the old or the new state after a crash at any write, and leaves nothing when cleared', async () => {
  const before = 'a'.repeat(600_000)
  const after = '🙂'.repeat(90_000)
  const seen: boolean[] = []
  for (let writes = 0; writes <= 6; writes++) {
    const storage = new MemoryStorage()
    const first = new KeyValueStore(storage, 'ann')
    await first.save(new Map([['k', before]]))
    storage.writesLeft = writes
    await first
      .save(new Map([['k', after]]))
      .catch(error => expect(error.code).toBe('STORE_FAILED'))
    storage.writesLeft = 99
    const second = new KeyValueStore(storage, 'ann')
    await expect(second.load()).rejects.toMatchObject({ code: 'DATA_LOCKED' })
    await first.close()
    const value = (await second.load()).get('k')
    expect(value === before || value === after).toBe(true)
    seen.push(value === after)
    await second.clear()
    expect(storage.values.size).toBe(0)
  }
  expect(seen).toEqual([false, false, false, false, true, true, true])
})
