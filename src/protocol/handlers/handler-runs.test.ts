import { expect, it } from 'vitest'
import { HandlerRuns, type RunResult } from './handler-runs.ts'

it('a refusal is blamed on the instance, not on the user, once the handlers of that user hang', () => {
  let nowMs = 0
  let id = 0
  const runs = new HandlerRuns({
    concurrency: 1_000,
    nowMs: () => nowMs,
    digestOf: String,
    run() {}
  })
  const causeOfNext = () => {
    const results: RunResult[] = []
    const caller = { uid: 'ann', deviceId: 'phone', tenant: '', isGuest: false }
    const call = { name: 'a', id: `${++id}`, data: Buffer.from('1'), timeoutMs: 100 }
    runs.take({ ...caller, ...call, mode: 'once', accepts: 'any' }, result => results.push(result))
    return results[0]?.detail?.cause
  }
  for (let i = 0; i < 32; i++) causeOfNext()
  const causes = [1_000, 11_000].map(atMs => {
    nowMs = atMs
    runs.report()
    return causeOfNext()
  })
  expect(causes).toEqual(['user', 'later'])
})
