import { afterEach, describe, expect, it, vi } from 'vitest'
import { DiskFaults } from './disk-faults.ts'
import { storageError } from './storage-errors.ts'
import type { WriteBatch } from './write-batch.ts'

/** A batch's result. */
class FakeBatch {
  readonly reported: string[] = []
  error: Error | undefined

  write(sync: boolean): Promise<void> {
    this.reported.push(sync ? 'synced' : 'written')
    return Promise.resolve()
  }
}

const setUp = () => {
  const faults = new DiskFaults({ float: () => 0.5 })
  const start = (): FakeBatch => {
    const batch = new FakeBatch()
    faults.write(batch as unknown as WriteBatch).then(
      () => batch.reported.push('done'),
      error => {
        batch.error = error
      }
    )
    return batch
  }
  return { faults, start }
}
const settled = () => new Promise(resolve => setImmediate(resolve))

describe('a disk with injected faults', () => {
  afterEach(() => {
    vi.useRealTimers()
  })

  it('writes normally without a fault', async () => {
    const { start } = setUp()
    const synced = start()
    await settled()
    expect(synced.reported).toEqual(['synced', 'done'])
  })

  it('is slow, and releases waiting writes immediately when the fault ends', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const { faults, start } = setUp()
    faults.set({ delayMs: 400, jitterMs: 400, failure: 'none' })
    const late = start()
    vi.advanceTimersByTime(599)
    await settled()
    expect(late.reported).toEqual([])
    vi.advanceTimersByTime(1)
    await settled()
    expect(late.reported).toEqual(['synced', 'done'])
    faults.set({ delayMs: 60_000, jitterMs: 0, failure: 'none' })
    const stuck = start()
    faults.set({ delayMs: 60_000, jitterMs: 0, failure: 'none' })
    await settled()
    expect(stuck.reported).toEqual([])
    faults.set(undefined)
    await settled()
    expect(stuck.reported).toEqual(['synced', 'done'])
  })

  it('that is full writes nothing, and is reported as full', async () => {
    const { faults, start } = setUp()
    faults.set({ delayMs: 0, jitterMs: 0, failure: 'full' })
    const batch = start()
    await settled()
    expect(batch.reported).toEqual([])
    expect(storageError(batch.error!)).toMatchObject({ code: 'DISK_FAILED', facts: { full: true } })
  })

  it('that cannot sync has written, and is not reported as full', async () => {
    const { faults, start } = setUp()
    faults.set({ delayMs: 0, jitterMs: 0, failure: 'sync' })
    const batch = start()
    await settled()
    expect(batch.reported).toEqual(['written'])
    expect(storageError(batch.error!)).toMatchObject({
      code: 'DISK_FAILED',
      facts: { full: false }
    })
  })

  it('that fills up while a write waits fails it', async () => {
    const { faults, start } = setUp()
    faults.set({ delayMs: 60_000, jitterMs: 0, failure: 'none' })
    const batch = start()
    faults.set({ delayMs: 0, jitterMs: 0, failure: 'full' })
    await settled()
    expect(batch.reported).toEqual([])
  })
})
