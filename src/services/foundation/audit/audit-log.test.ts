import { RingsetError, silentLog } from '@ringset/base'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { AuditLog, refusalWindowMs, unstoredOfKeysMax } from './audit-log.ts'

it('a key cannot displace entries while the log is not available, and operators continue', async () => {
  const memory = new MemoryRecords()
  const audit = new AuditLog(memory.records, silentLog)
  onTestFinished(() => audit.close())
  let resume = (): void => {}
  const stalled = new Promise<boolean>(resolve => {
    resume = () => resolve(true)
  })
  vi.spyOn(memory.records, 'write').mockReturnValueOnce(stalled)
  const facts = { actor: 'a', node: 'n1', title: '\0'.repeat(1_000), via: 'api' } as const
  const stored = audit.write(audit.begin(facts))
  const action = vi.fn(async () => {})
  for (let i = 1; i < unstoredOfKeysMax; i++) await audit.record(facts, action)
  await expect(audit.record(facts, action)).rejects.toMatchObject({ code: 'OVERLOADED' })
  await audit.record({ ...facts, via: 'control' }, action)
  expect(action).toHaveBeenCalledTimes(unstoredOfKeysMax)
  resume()
  await stored
  expect((await audit.list(2 * unstoredOfKeysMax)).entries).toHaveLength(unstoredOfKeysMax)
  expect(await audit.ofOperators(50)).toMatchObject([{ via: 'control' }])
})

it('another set stores the entries while that of the log is down', async () => {
  const memory = new MemoryRecords()
  const audit = new AuditLog(memory.records, silentLog)
  const begin = (title: string) => audit.begin({ actor: 'a', node: 'n1', title, via: 'console' })
  const early = begin('early')
  const late = begin('late')
  await audit.write(early)
  memory.isDown = owner => owner !== 'up'
  await audit.write({ ...early, state: 'done' })
  await audit.write(late)
  await memory.erase('up')
  expect(await audit.list(9)).toMatchObject({ entries: [{}, {}], isPartial: true })
  memory.isDown = undefined
  await audit.write({ ...late, state: 'done' })
  const { entries, isPartial } = await audit.list(9)
  expect([entries.map(({ state }) => state), isPartial]).toEqual([['done', 'done'], false])
  expect((await audit.list(9, entries[0]!.id)).entries).toEqual([entries[1]])
})

it('the refusals of a key share an entry, and hide nothing that may have had an effect', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const info = vi.fn()
  const audit = new AuditLog(new MemoryRecords().records, { ...silentLog, info })
  const call = (actor: string, title: string, error?: RingsetError) =>
    audit
      .record({ actor, title, node: 'n1', via: 'api' }, async () => error && Promise.reject(error))
      .catch(thrown => expect(thrown).toBe(error))
  for (let i = 0; i < 500; i++) await call('a', `Ban ${i}`, new RingsetError('FORBIDDEN'))
  await call('a', 'Done')
  await call('a', 'Timed out', new RingsetError('TIMEOUT'))
  await call('b', 'Other key', new RingsetError('FORBIDDEN'))
  await vi.advanceTimersByTimeAsync(refusalWindowMs)
  const titles = (await audit.list(50)).entries.map(({ title }) => title)
  expect(titles.sort()).toEqual([
    'Ban 0',
    'Done',
    'Further refused calls: 499 FORBIDDEN',
    'Other key',
    'Timed out'
  ])
  expect(info).toHaveBeenCalledTimes(titles.length)
})
