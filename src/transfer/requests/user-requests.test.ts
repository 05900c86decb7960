import { errorCodes } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const ids = { bootId: 9, sequence: 3 }
const session = 'p2p/a/b'

describe('a request that clients and routers share', () => {
  it('goes to a logic as it is, and so does the answer to the client', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const payload = { uid: harness.uid, session, msgid: 7 }
    harness.client(connId, packet('READ', payload, ids))
    const [request] = harness.take('READ')
    expect(request).toMatchObject({ to: 'logic/l1', packet: { payload } })
    const state = { session, latest: 9, unread: 1, readTo: 7, peerReadTo: 0, peerDeliveredTo: 0 }
    harness.reply(request!, 'READ_OK', state)
    expect(harness.links.take(connId, 'READ_OK')).toMatchObject([{ ...ids, payload: state }])
  })

  it('is refused on behalf of other users', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const payload = { uid: 'someone', session, msgid: 7 }
    harness.client(connId, packet('READ', payload, ids))
    expect(harness.take('READ')).toEqual([])
    const { number: code } = errorCodes.FORBIDDEN
    expect(harness.links.take(connId, 'ERROR')).toMatchObject([{ ...ids, payload: { code } }])
  })
})
