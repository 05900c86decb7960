import type { ServiceContext } from '@ringset/services/foundation'
import { taskRetryMs } from '@ringset/services/records'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ErasedUsers, handleImportTasks } from './erased-users.ts'

/** `ann` was erased before the import. */
function importing() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const store = new MemoryRecords(() => Date.now())
  const states = new Map([['ann', 'finished']])
  const repeated: string[] = []
  const backend = {
    erasure: async (uid: string) => ({ state: states.get(uid) ?? 'none' }),
    eraseUser: async (uid: string) => repeated.push(uid)
  }
  const context = { asBackend: () => backend, records: store.records } as unknown as ServiceContext
  handleImportTasks(context)
  const others = Array.from({ length: 100 }, (_, i) => `${i}`.padEnd(64, '"'))
  const erased = new ErasedUsers(context, ['ann', ...others, 'bob'])
  const pass = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms)
    await store.runDue()
  }
  return { store, states, repeated, erased, pass }
}

it('repeats only an erasure that began during the write', async () => {
  const { store, states, repeated, erased } = importing()
  await erased.around(async () => {
    expect(['ann', 'bob'].map(uid => erased.has(uid))).toEqual([true, false])
    states.set('bob', 'finished')
  })
  expect([repeated, store.stored.size]).toEqual([['bob'], 0])
})

it.for(['fails', 'ends with its process'])('repeats it after a long write that %s', async end => {
  const { store, states, repeated, erased, pass } = importing()
  let fail = (_: Error): void => {}
  const write = erased.around(() => new Promise((_, reject) => (fail = reject))).catch(() => {})
  await pass(3 * taskRetryMs)
  if (end === 'fails') {
    fail(new Error('timeout'))
    await write
  } else {
    const nowMs = Date.now()
    vi.clearAllTimers()
    vi.setSystemTime(nowMs)
  }
  states.set('bob', 'running')
  await pass(taskRetryMs)
  expect([repeated, store.stored.size]).toEqual([['bob'], 0])
})

it('leaves no timer after a write that throws before its first step', async () => {
  const { erased } = importing()
  const write = (): never => {
    throw new Error('a malformed request')
  }
  await expect(erased.around(write)).rejects.toThrow('a malformed request')
  expect(vi.getTimerCount()).toBe(0)
})
