import { FakeClient } from '@ringset/test/page/fake-client.ts'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Connection } from './connection.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

it('an interruption is shown after a second in which the page was not frozen', () => {
  const fake = new FakeClient({ user: 'ann' })
  const connection = new Connection(fake.asClient())
  // After a pause of any length, the browser runs each timer once.
  vi.advanceTimersToNextTimer()
  expect(connection.interruption.value).toBeUndefined()
  vi.advanceTimersByTime(1_000)
  expect(connection.interruption.value).toBe('disconnected')
  fake.setState('connected')
  expect(connection.interruption.value).toBeUndefined()
  connection.stop()
})

it('a browser that is offline counts as disconnected until the cluster answers', async () => {
  const fake = new FakeClient({ user: 'ann' })
  const connection = new Connection(fake.asClient())
  fake.setState('connected')
  const probed = connection.probe()
  vi.advanceTimersByTime(1_000)
  expect(connection.interruption.value).toBe('disconnected')
  await probed
  expect(connection.interruption.value).toBeUndefined()
  connection.stop()
})
