import { expect, it } from 'vitest'
import { lateMarginMs, SignInWindow, signInRule } from './sign-in-window.ts'

interface Set {
  /** The latency of a sign-in without queueing. */
  readonly usualMs: number
  readonly perSecond: number
}

/** Simulates a sign-in storm against a set with one queue. Returns metrics for the second half. */
function storm(window: SignInWindow, { usualMs, perSecond }: Set, fromMs: number, forMs: number) {
  let signIns = 0
  let slowestMs = 0
  for (let nowMs = fromMs; nowMs < fromMs + forMs;) {
    const size = window.sizeAt(nowMs)
    const tookMs = Math.max(usualMs, (1_000 * size) / perSecond)
    nowMs += tookMs
    for (let i = 0; i < size; i++) window.signInAnswered(tookMs, nowMs, true)
    if (nowMs < fromMs + forMs / 2) continue
    signIns += size
    slowestMs = Math.max(slowestMs, tookMs)
  }
  return { usedShare: signIns / ((perSecond * forMs) / 2_000), slowestMs }
}

it.for([
  { name: 'a fast set', usualMs: 2, perSecond: 10_000 },
  { name: 'a starved set', usualMs: 10, perSecond: 150 },
  { name: 'a distant set', usualMs: 150, perSecond: 2_000 },
  { name: 'a slow disk', usualMs: 1_200, perSecond: 500 }
])('uses the capacity of $name, and keeps its queue short', set => {
  const window = new SignInWindow()
  window.signInAnswered(set.usualMs, 0, false)
  const { usedShare, slowestMs } = storm(window, set, 0, 50_000)
  expect(usedShare).toBeGreaterThan(0.9)
  expect(slowestMs).toBeLessThan(2 * set.usualMs + 1.5 * lateMarginMs)
})

it('recovers when the leader moves to a distant site', () => {
  const window = new SignInWindow()
  storm(window, { usualMs: 2, perSecond: 300 }, 0, 5_000)
  const { usedShare } = storm(window, { usualMs: 150, perSecond: 300 }, 5_000, 20_000)
  expect(usedShare).toBeGreaterThan(0.9)
})

it('admits one sign-in at a time while messages are late', () => {
  const window = new SignInWindow()
  window.messageAnswered(5, 0)
  window.messageAnswered(500, 1_000)
  expect(window.sizeAt(1_100)).toBe(1)
  window.messageAnswered(6, 1_150)
  expect(window.sizeAt(1_160)).toBe(signInRule.first)
})
