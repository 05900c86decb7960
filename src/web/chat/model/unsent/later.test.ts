import { RingsetError, Schedule } from '@ringset/sdk/client'
import { expect, it, onTestFinished, vi } from 'vitest'
import { draftsInMemory } from '../draft.ts'
import { Later } from './later.ts'

it('an item that is deleted offline is withdrawn after a reload, and not submitted', async () => {
  onTestFinished(() => void vi.restoreAllMocks())
  const outage = new RingsetError('TIMEOUT')
  const send = vi.spyOn(Schedule.prototype, 'send').mockRejectedValue(outage)
  const cancel = vi.spyOn(Schedule.prototype, 'cancel').mockRejectedValue(outage)
  vi.spyOn(Schedule.prototype, 'list').mockResolvedValue([])
  const [client, store] = [{ uid: 'ann', request: vi.fn() }, draftsInMemory()]
  const offline = new Later(client, store)
  offline.add({ kind: 'message', session: 'group/lake', content: { text: 'oops' }, atMs: 1 })
  await expect(offline.sync()).rejects.toBe(outage)
  await offline.cancel(offline.items.value[0]!)
  offline.stop()

  send.mockClear()
  cancel.mockClear().mockResolvedValue()
  const reloaded = new Later(client, store)
  await reloaded.sync()
  expect(send).not.toHaveBeenCalled()
  expect(cancel).toHaveBeenCalledOnce()
  expect(reloaded.items.value).toEqual([])
})
