import { breakMessage } from '@ringset/protocol'
import { ReceivedMessage } from '@ringset/sdk/internal/client'
import { describe, expect, it } from 'vitest'
import { bodyText, messageJson, messageLine } from './message-text.ts'

describe('messages', () => {
  it('are printed as text and as JSON', () => {
    const message = {
      msgid: 7,
      from: 'ann',
      deviceId: 'd',
      clientMsgId: 3,
      type: 0,
      atMs: 0,
      body: Buffer.from('hi\u001b[2J')
    }
    expect(messageLine(new ReceivedMessage('p2p/ann/bob', message))).toMatch(/#7 ann: hi \[2J$/)
    expect(messageJson(new ReceivedMessage('p2p/ann/bob', message))).toMatchObject({
      session: 'p2p/ann/bob',
      msgid: 7,
      body: 'hi\u001b[2J',
      at: '1970-01-01T00:00:00.000Z'
    })
    const bytes = messageJson(
      new ReceivedMessage('s', { ...message, type: 1, body: Buffer.from([255]) })
    )
    expect(bytes).toMatchObject({ type: 'bytes', bodyBase64: '/w==' })
    expect(bytes).not.toHaveProperty('body')
  })

  it('differ from breaks', () => {
    const gap = new ReceivedMessage('p2p/ann/bob', breakMessage(1, 7, 0))
    expect(messageLine(gap)).toMatch(/#4294967296 messages after #7 may have been lost/)
    expect(messageJson(gap)).toMatchObject({ type: 'break', from: '', body: '7' })
    const first = new ReceivedMessage('p2p/ann/bob', breakMessage(1, 0, 0))
    expect(messageLine(first)).toContain('if it had messages before')
  })
})

it('names the author of a forward as the claim of its sender', () => {
  const content = { text: 'Approved', forwarded: { from: 'bob', atMs: 1 } }
  expect(bodyText({ type: 'structured', body: new Uint8Array(), text: 'Approved', content })).toBe(
    '(forwarded from bob according to the sender) Approved'
  )
})
