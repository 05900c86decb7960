import type { PayloadOf } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { Emitter } from '../emitter.ts'
import { Sender } from './sender.ts'

type Repeat = PayloadOf<'ACK'>['repeat']

const session = 'group/g'
const own: Repeat = { retried: true, sameDevice: true }

/** Returns a function that sends a key and answers it, and resolves with the reported origin. */
function senderOn(hasNewDevice: boolean) {
  const ignore = (): void => {}
  const sender = new Sender({
    clock: { nowMs: () => 0, wallMs: () => 0 },
    hasNewDevice,
    hasRandomIds: false,
    saved: undefined,
    onAdded: ignore,
    onSent: ignore,
    onChange: ignore,
    events: new Emitter(ignore),
    isShown: () => false
  })
  const { outbox } = sender
  let sequence = 0
  const pump = () =>
    outbox.pump(
      0,
      () => ++sequence,
      () => true
    )
  return async (key: string, atMs: number | 'aborted', repeat?: Repeat, reconnects = false) => {
    const abort = new AbortController()
    const message = { session, type: 0, body: Buffer.from('x'), key }
    const sent = sender.send({ ...message, signal: abort.signal, timeoutMs: undefined })
    pump()
    if (reconnects) outbox.reconnected(100)
    pump()
    const [item] = outbox.items()
    const ack = { clientMsgId: item!.clientMsgId, session, msgid: 1, duplicate: true, repeat }
    if (atMs === 'aborted') abort.abort()
    else outbox.acked(0, sequence, { ...ack, atMs })
    const { duplicate, uncertain } = await sent
    return uncertain ? 'uncertain' : duplicate ? 'an earlier call' : 'this call'
  }
}

it('knows that a retry has stored a message, if the device is new', async () => {
  const send = senderOn(true)
  expect(await send('a', 10, own)).toBe('this call')
  expect(await send('b', 11, { retried: false, sameDevice: true }, true)).toBe('this call')
  expect(await senderOn(false)('a', 10, own)).toBe('uncertain')
})

it('never claims a message that an earlier call may have stored', async () => {
  const send = senderOn(true)
  await send('acked', 10, own)
  expect(await send('acked', 10, own)).toBe('uncertain')
  await expect(send('aborted', 'aborted')).rejects.toMatchObject({ outcome: 'unknown' })
  expect(await send('aborted', 11, own)).toBe('uncertain')
  expect(await send('at a gateway of 4.0', 12, undefined, true)).toBe('uncertain')
  expect(await send('not retried', 13, { retried: false })).toBe('an earlier call')
  const other = { retried: false, sameDevice: false }
  expect(await send('of another device', 14, other, true)).toBe('an earlier call')
})
