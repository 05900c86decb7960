import { isBreak, lastBefore } from '@ringset/protocol'
import type { Message } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { withoutOutdated } from './missed-messages.ts'

const hourMs = 3_600_000
const sentAt = (hour: number): Message => ({
  msgid: hour,
  from: 'ann',
  deviceId: 'phone',
  clientMsgId: hour,
  type: 0,
  atMs: hour * hourMs,
  body: Buffer.from('/ship')
})

it('one break names the messages that are older than a day', () => {
  const messages = [3, 4, 5, 6].map(sentAt)
  expect(withoutOutdated(messages, 26 * hourMs)).toEqual(messages)
  const [gap, ...rest] = withoutOutdated(messages, 28.5 * hourMs)
  expect([isBreak(gap!), lastBefore(gap!), gap!.msgid]).toEqual([true, 2, 4])
  expect(rest).toEqual(messages.slice(2))
})
