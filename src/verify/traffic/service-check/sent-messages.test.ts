import type { Message, Sent } from '@ringset/sdk/internal/client'
import { describe, expect, it } from 'vitest'
import { SentMessages } from './sent-messages.ts'

const ack = { session: 'p2p/a/b', msgid: 1, atMs: 5, duplicate: false } as Sent
const shown = { ...ack, deviceId: 'phone' } as unknown as Message

describe('sent messages', () => {
  it('must be shown as their sender knows them', () => {
    const sent = new SentMessages()
    sent.add(ack, { deviceId: 'laptop' })
    expect(sent.difference([shown])).toBe('`deviceId` of message 1 is phone instead of laptop')
  })

  it('belong to the first device, even if another one repeats the key and gets its answer first', () => {
    const sent = new SentMessages()
    sent.add({ ...ack, duplicate: true }, { deviceId: 'laptop' })
    sent.add(ack, { deviceId: 'phone' })
    expect(sent.difference([shown])).toBeUndefined()
  })
})
