import { Prng } from '@ringset/base'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { expect, it } from 'vitest'
import { LogicCallers } from './logic-callers.ts'

it.each([
  [true, 1],
  [false, 0]
])(
  "silent logics of a user's own set end the calls of a crowded caller (%s)",
  (isCrowded, ended) => {
    const { uid, env: gateway } = new TransferHarness()
    const view = gateway.table()
    let nowMs = 0
    const env = { nowMs: () => nowMs, random: new Prng(1), bootId: 1, table: () => view }
    const callers = new LogicCallers({ ...env, send: () => true }, 'n1')
    const results: unknown[] = []
    const pass = (untilMs: number): void => {
      for (; nowMs < untilMs; nowMs += 10) callers.tick()
    }
    callers.request(
      view.owner(view.slotOf(uid))!.setId,
      'RETENTION',
      { uid, session: `group/${uid}`, version: 0 },
      { deadlineMs: 10_000, isCrowded: () => isCrowded, onDone: result => results.push(result) }
    )
    pass(1_400)
    expect(results).toHaveLength(0)
    pass(1_600)
    expect(results).toHaveLength(ended)
  }
)
