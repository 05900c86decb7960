import { idleLab } from '@ringset/operations/testing'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { MessageSample } from '../traffic/message-sample.ts'
import { type LabProbe, LabTraffic } from './lab-traffic.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const outageMs = 120_000

/**
 * Injects a fault, and runs for four minutes. The first round's message waits for the whole outage,
 * and so does its check, whose result for losses is `loss`. With `timeoutMs`, the message fails
 * after that time.
 */
async function afterOutage(loss: true | 'unknown' | 'fails', timeoutMs?: number) {
  const faultMs = performance.now() + 1_000
  const endMs = faultMs + outageMs
  const samples = (): Partial<MessageSample>[] => {
    const ackedMs = performance.now() < endMs ? 0 : endMs
    const failedMs = faultMs + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const hasFailed = performance.now() >= failedMs
    return [hasFailed ? { dueMs: faultMs, ackedMs: 0, failedMs } : { dueMs: faultMs, ackedMs }]
  }
  const probeOf = (isFirst: boolean): LabProbe => ({
    acked: 10,
    errors: isFirst && timeoutMs ? 1 : 0,
    checks: (isFirst && loss === 'fails'
      ? []
      : [{ name: 'loss', ok: isFirst ? loss : true }]) as unknown as LabProbe['checks'],
    samples: () => (isFirst ? (samples() as MessageSample[]) : []),
    async end() {
      if (isFirst) await new Promise(resolve => setTimeout(resolve, outageMs))
      if (isFirst && loss === 'fails') throw new Error('the check has failed')
      const findings = isFirst && loss !== true ? ['loss: unknown, 48 undecided'] : []
      return { acked: 10, lost: 0, duplicated: 0, errors: 0, longestGapMs: 0, ok: true, findings }
    }
  })
  let rounds = 0
  const startProbe = async () => probeOf(rounds++ === 0)
  // The second round starts before the outage is noticed.
  const wasDown = (sinceMs: number) => performance.now() > faultMs + 5_000 && sinceMs < endMs
  const traffic = new LabTraffic(idleLab, { startProbe, wasDown, log() {} })
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      traffic.tick()
      await vi.advanceTimersByTimeAsync(1_000)
    }
  }
  traffic.set(true)
  await run(1)
  const effect = traffic.measure(faultMs)
  await run(240)
  return { effect: effect(), state: traffic.state() }
}

it('keeps the result of an outage that lasts longer than the chart', async () => {
  const { effect, state } = await afterOutage(true)
  expect(effect).toMatchObject({ longestWaitMs: outageMs, checked: { lost: 0, unknown: 0 } })
  expect(state.findings).toEqual([])
})

it('measures the whole of an outage that outlasts the timeout of the clients', async () => {
  const { effect, state } = await afterOutage(true, outageMs / 2)
  expect(effect.longestWaitMs).toBe(outageMs)
  expect(state).toMatchObject({ failed: 1, findings: [] })
})

it.each(['unknown', 'fails'] as const)(
  'does not count a check that is undecided: %s',
  async loss => {
    const { effect, state } = await afterOutage(loss)
    expect(effect.checked).toMatchObject({ unknown: 10 })
    expect(state.checked.unknown).toBe(10)
    expect(state.findings).toEqual([expect.stringMatching(/^it is unknown whether any of 10 /)])
  }
)

it('traffic that was left running says when it stopped, until it is started again', () => {
  const ground = {
    startProbe: () => new Promise<LabProbe>(() => {}),
    wasDown: () => false,
    log() {}
  }
  const traffic = new LabTraffic(idleLab, ground)
  traffic.expire()
  expect(traffic.state().expiredAtMs).toBe(null)
  traffic.set(true)
  traffic.expire()
  expect(traffic.state()).toMatchObject({ traffic: 'off', expiredAtMs: expect.any(Number) })
  const next = new LabTraffic(traffic.state(), ground)
  expect(next.state().expiredAtMs).toBe(traffic.state().expiredAtMs)
  next.set(true)
  expect(next.state().expiredAtMs).toBe(null)
})
