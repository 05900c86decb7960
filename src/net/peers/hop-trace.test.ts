import { answer, errorPayload, packet } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { HopTrace } from './hop-trace.ts'

it('a trace has the packets of its session and their answers, up to a limit', () => {
  const trace = new HopTrace('p2p/a/b')
  const request = (session: string, sequence: number) =>
    packet('HISTORY', { session, from: 1, limit: 1 }, { bootId: 7, sequence })
  const table = { epoch: 9, from: 'n1', carriedBy: 'ERROR', sizeBytes: 40, isDelta: true }
  for (const sent of [request('p2p/a/c', 1), request('p2p/a/b', 2)]) {
    trace.sent(sent)
    const refusal = answer(sent, 'ERROR', errorPayload('MOVED'))
    trace.adopted(refusal, table)
    trace.received('logic/l1', 'router/s1/1', refusal)
  }
  expect(trace.hops).toMatchObject([{ kind: 'ERROR', error: 'MOVED', table }])
  for (let i = 0; i < 600; i++) trace.received('logic/l1', 'transfer/t1', request('p2p/a/b', i))
  expect(trace.hops).toHaveLength(500)
  expect(trace.hops[1]).toMatchObject({ kind: 'HISTORY', table: undefined })
})
