import { expect, it } from 'vitest'
import { ReceiptPacer } from './receipt-pacer.ts'

/** Returns the mean rate at which a busy set stores receipts from an unlimited backlog. */
function storesPerSecond(arrivalsPerTick: number, pending: number, isUrgent = false): number {
  const pacer = new ReceiptPacer()
  let stores = 0
  for (let tick = 1; tick <= 10_000; tick++) {
    for (let i = 0; i < arrivalsPerTick; i++) pacer.arrived()
    const room = pacer.tick(10 * tick, { pending, requestCount: tick }, isUrgent)
    for (let i = 0; i < room; i++) pacer.stored()
    stores += room
  }
  return stores / 100
}

it.each([0, 200, 1_000])('stores a little more than the %i receipts a second that arrive', rate => {
  const surplus = storesPerSecond(rate / 100, 1) - rate
  expect(surplus).toBeGreaterThan(100)
  expect(surplus).toBeLessThan(200)
})

it('stores only urgent receipts while requests queue', () => {
  expect(storesPerSecond(10, 200)).toBe(0)
  expect(storesPerSecond(10, 200, true)).toBeGreaterThan(5_000)
})
