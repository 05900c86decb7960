import type { Packet } from '@ringset/protocol/packets'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { linkAnswerMs, StallWatch } from './stall-watch.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const never = 1e9
const of = (kind: string, payload = {}) => ({ kind, payload }) as Packet

/** Sends one message per second, and returns the first gateway switch. */
function moveOf({
  answerMs = never,
  pongMs = never,
  otherMs = 20,
  bytes = 100,
  more = false,
  lost = 0
}) {
  const startMs = performance.now()
  let move: { to: string; afterMs: number } | undefined
  const watch: StallWatch = new StallWatch('own', {
    send: () => setTimeout(() => watch.received(of('LINK_PONG')), pongMs),
    compare: ([first], onAnswer) => {
      const timer = setTimeout(() => onAnswer(first!), lost-- > 0 ? never : otherMs)
      return () => clearTimeout(timer)
    },
    move: to => {
      move ??= { to, afterMs: performance.now() - startMs }
    },
    giveUp: () => {}
  })
  watch.received(of('GATEWAYS', { addresses: ['own', 'other'] }))
  watch.received(of('PONG', { more }))
  for (let i = 0; i < 15; i++) {
    watch.sent(of('SEND', { body: new Uint8Array(bytes) }))
    setTimeout(() => watch.received(of('ACK')), answerMs)
    vi.advanceTimersByTime(1_000)
  }
  return move
}

it.each([20, 400])('leaves a frozen gateway if a connection takes %i ms', otherMs => {
  const { to, afterMs } = moveOf({ otherMs })!
  expect(to).toBe('other')
  expect(afterMs + otherMs).toBeLessThan(3_000)
})

it('soon compares again if the other gateway was unreachable too', () => {
  expect(moveOf({ lost: 1 })!.afterMs).toBeLessThan(3_000)
})

it.each([
  ['only the set is slow', { pongMs: 50 }],
  ['a round trip takes 4 s', { answerMs: 4_000, pongMs: 4_000, otherMs: 8_000 }],
  ['the network is gone', { otherMs: never }],
  ['a slow network repeats a lost segment', { answerMs: 3_000, pongMs: 2_300, otherMs: 800 }],
  ['a large message leaves slowly', { bytes: 60_000, answerMs: 12_000, pongMs: 12_000 }],
  ['missed messages are arriving', { more: true }]
])('stays if %s', (_, link) => {
  expect(moveOf(link)).toBeUndefined()
})

it.each([
  [undefined, 1],
  ['LINK_PONG', 0],
  ['NOTICE', 0]
])('after a LINK_PING of the client and the packet %s, it gives up %i times', (kind, count) => {
  const giveUp = vi.fn()
  const watch = new StallWatch('own', { send() {}, compare: () => () => {}, move() {}, giveUp })
  watch.sent(of('LINK_PING'))
  vi.advanceTimersByTime(linkAnswerMs - 1)
  if (kind !== undefined) watch.received(of(kind))
  vi.advanceTimersByTime(2 * linkAnswerMs)
  expect(giveUp).toHaveBeenCalledTimes(count)
})
