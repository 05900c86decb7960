import { errorCodes } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const stored = { msgid: 1, duplicate: false, atMs: 0 }

class Harness extends TransferHarness {
  readonly connId = this.online()

  write(position: number, after: number): void {
    const order = { stream: 7, position, after, window: 1 }
    const send = {
      clientMsgId: position,
      session: 'p2p/a/b',
      type: 0,
      body: Buffer.alloc(1),
      order
    }
    this.client(this.connId, packet('SEND', send, { bootId: 9, sequence: position }))
  }
}

describe('ordered messages in a gateway', () => {
  it('are forwarded at once, with the connSeq of their connection', () => {
    const harness = new Harness()
    harness.write(1, 0)
    harness.write(2, 1)
    expect(harness.take('APPEND').map(({ packet }) => packet.payload.order)).toMatchObject([
      { stream: 7, position: 1, after: 0, connSeq: 1 },
      { stream: 7, position: 2, after: 1, connSeq: 1 }
    ])
  })

  it('return to the client when they are early', () => {
    const harness = new Harness()
    harness.write(2, 1)
    harness.refuse(harness.take('APPEND')[0]!, 'OUT_OF_ORDER')
    const [error] = harness.links.take(harness.connId, 'ERROR')
    expect(error!.payload.code).toBe(errorCodes.OUT_OF_ORDER.number)
    harness.pass(3_000)
    expect(harness.take('APPEND')).toEqual([])
  })

  it('are forwarded again only with another predecessor, or after their answer', () => {
    const harness = new Harness()
    harness.write(2, 1)
    harness.write(2, 1)
    expect(harness.take('APPEND')).toHaveLength(1)
    harness.write(2, 0)
    harness.reply(harness.take('APPEND')[0]!, 'APPEND_OK', stored)
    harness.write(2, 0)
    expect(harness.take('APPEND')).toHaveLength(1)
  })
})
