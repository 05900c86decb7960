import { expect, it } from 'vitest'
import { CpuWait } from './cpu-wait.ts'

/** A thread that runs and waits for the given shares of each millisecond. */
function thread() {
  let nowMs = 0
  let ranMs = 0
  let waitedMs = 0
  const wait = new CpuWait({
    nowMs: () => nowMs,
    read: () => ({ ranNs: ranMs * 1e6, waitedNs: waitedMs * 1e6 })
  })
  return {
    share: () => wait.share(),
    ofAllTime: () => wait.ofAllTime(),
    pass: (ms: number, runs: number, waits: number) => {
      for (let passed = 0; passed < ms; passed += 20) {
        nowMs += 20
        ranMs += 20 * runs
        waitedMs += 20 * waits
        wait.share()
      }
      return wait.share()
    }
  }
}

it('is 0 for a busy process that never waits for a CPU', () => {
  expect(thread().pass(5_000, 1, 0)).toBe(0)
})

it('detects a saturated machine although this process is idle', () => {
  expect(thread().pass(5_000, 0.1, 0.3)).toBeCloseTo(0.75)
})

it('follows a change within seconds, not immediately', () => {
  const { pass } = thread()
  pass(5_000, 0.2, 0)
  expect(pass(100, 0.1, 0.1)).toBeLessThan(0.1)
  expect(pass(5_000, 0.1, 0.1)).toBeGreaterThan(0.45)
})

it('does not change while the process is idle', () => {
  const { pass } = thread()
  pass(5_000, 0.1, 0.1)
  expect(pass(60_000, 0, 0)).toBeCloseTo(0.5)
})

it('is 0 on systems without this value', () => {
  expect(new CpuWait({ nowMs: () => 5, read: () => undefined }).share()).toBe(0)
})

it('is low as a part of all time if the process has little work, and outlasts a stall', () => {
  const quiet = thread()
  expect(quiet.pass(20_000, 0.01, 0.04)).toBeCloseTo(0.8)
  expect(quiet.ofAllTime()).toBeCloseTo(0.04)
  const busy = thread()
  busy.pass(20_000, 0.15, 0.6)
  expect(busy.ofAllTime()).toBeCloseTo(0.6)
  busy.pass(1_000, 0, 0)
  expect(busy.ofAllTime()).toBeGreaterThan(0.35)
  busy.pass(3_000, 0, 0)
  expect(busy.ofAllTime()).toBeLessThan(0.25)
})
