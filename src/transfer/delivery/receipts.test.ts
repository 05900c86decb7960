import { packet } from '@ringset/protocol/packets'
import { uidIn } from '@ringset/test/support/fake-im-table.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const cursors = [{ session: 'p2p/a/b', msgid: 7 }]

function acknowledged() {
  const harness = new TransferHarness()
  const connId = harness.online()
  harness.pass(2_000)
  const acknowledge = (): void => {
    harness.client(connId, packet('PUSH_ACK', { cursors }))
    harness.pass(400)
  }
  acknowledge()
  const items = [{ uid: harness.uid, ...cursors[0] }]
  return { harness, connId, acknowledge, items }
}

/** The next RENEW is answered by another replica. */
function elect(harness: TransferHarness, replicaId: number): void {
  const hint = { setId: 's1', replicaId, term: 100 }
  harness.transfer.onPacket(
    'router/s1/1',
    packet('WELCOME', { nodeId: '', bootId: 0, endpoints: [], secretIds: [], hints: [hint] })
  )
}

describe('an acknowledged push', () => {
  it('is reported to the leader of the set', () => {
    const { harness, items } = acknowledged()
    const [sent, ...others] = harness.take('RECEIPTS')
    expect(others).toEqual([])
    expect(sent).toMatchObject({ to: /^router/, packet: { payload: { items } } })
    harness.pass(5_000)
    expect(harness.take('RECEIPTS')).toEqual([])
  })

  it('is reported together with those of other users', () => {
    const { harness, connId, items } = acknowledged()
    harness.take('RECEIPTS')
    const other = harness.online(uidIn(harness.view, 's1', 'other'))
    for (const id of [connId, other]) harness.client(id, packet('PUSH_ACK', { cursors }))
    harness.pass(400)
    const [sent, ...others] = harness.take('RECEIPTS')
    expect(others).toEqual([])
    expect(sent!.packet.payload.items).toHaveLength(2 * items.length)
  })

  it('is not reported if the user has sent the messages', () => {
    const { harness, connId, acknowledge } = acknowledged()
    harness.take('RECEIPTS')
    const { session } = cursors[0]!
    const [own] = page(session, 7, 7).messages
    harness.deliver(
      [connId],
      [{ ...page(session, 7, 7), messages: [{ ...own!, from: harness.uid }] }]
    )
    acknowledge()
    expect(harness.take('RECEIPTS')).toEqual([])
    harness.deliver([connId], [page(session, 7, 7)])
    acknowledge()
    expect(harness.take('RECEIPTS')).toHaveLength(1)
  })

  it('is reported to a new leader again, if it is recent', () => {
    const { harness, items } = acknowledged()
    harness.take('RECEIPTS')
    elect(harness, 3)
    harness.pass(400)
    expect(harness.take('RECEIPTS')).toMatchObject([
      { to: 'router/s1/3', packet: { payload: { items } } }
    ])
    harness.pass(81_000)
    elect(harness, 2)
    harness.pass(400)
    expect(harness.take('RECEIPTS')).toEqual([])
  })
})

it('reports a device that acknowledges neither a push nor its retransmissions', () => {
  const { harness, connId, acknowledge } = acknowledged()
  const { session } = cursors[0]!
  harness.deliver([connId], [page(session, 7, 7)])
  acknowledge()
  harness.deliver([connId], [page(session, 8, 9)])
  for (let second = 0; second < 12; second++) harness.pass(1_000)
  expect(
    harness.take('UNACKNOWLEDGED').flatMap(({ packet }) => packet.payload.items)
  ).toMatchObject([{ uid: harness.uid, session, msgid: 8 }])
})
