import { expect, it } from 'vitest'
import { resultOf } from '../steps.ts'
import { Reads } from './reads.ts'

it('a long read whose wait ends at once is answered once', () => {
  const answers: unknown[] = []
  const table = { slotCount: 64, tenants: [] }
  const reads = new Reads({
    limits: { pendingReads: 9 },
    admission: {},
    work: { begin() {}, end: () => 0, ofRequest: 0, bytes: 0 },
    replies: { ok: (...words: unknown[]) => answers.push(words[3]) },
    replica: { term: () => 1, read: (done: (leads: boolean) => void) => void done(true) },
    env: {
      nowMs: () => 0,
      runningMs: () => 0,
      flushIn() {},
      metrics: { count() {} },
      table: () => ({ table })
    }
  } as never)
  const request = { kind: 'SYNC', payload: {}, slot: 0, sequence: 1, deadlineMs: 0 }
  const handler = { admit: () => ({ slot: 0 }), steps: () => resultOf(done => done({ n: 1 })) }
  reads.take('logic/a', request as never, handler as never)
  reads.submit()
  reads.flush()
  expect(answers).toEqual([{ n: 1 }])
})
