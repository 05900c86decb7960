import { describe, expect, it } from 'vitest'
import { uidIn } from '../../../../test/support/fake-im-table.ts'
import { page, TransferBench } from '../../../../test/support/transfer-bench.ts'
import { packet } from '../../../protocol/packets/packet.ts'

const cursors = [{ session: 'p2p/a/b', msgid: 7 }]

function acknowledged() {
  const bench = new TransferBench()
  const connId = bench.online()
  bench.pass(2_000)
  const acknowledge = (): void => {
    bench.client(connId, packet('PUSH_ACK', { cursors }))
    bench.pass(400)
  }
  acknowledge()
  const items = [{ uid: bench.uid, ...cursors[0] }]
  return { bench, connId, acknowledge, items }
}

/** The next RENEW is answered by another replica. */
function elect(bench: TransferBench, replicaId: number): void {
  const hint = { setId: 's1', replicaId, term: 100 }
  bench.transfer.onPacket(
    'router/s1/1',
    packet('WELCOME', { nodeId: '', bootId: 0, endpoints: [], secretIds: [], hints: [hint] })
  )
}

describe('an acknowledged push', () => {
  it('is reported to the leader of the set', () => {
    const { bench, items } = acknowledged()
    const [sent, ...others] = bench.take('RECEIPTS')
    expect(others).toEqual([])
    expect(sent).toMatchObject({ to: /^router/, packet: { payload: { items } } })
    bench.pass(5_000)
    expect(bench.take('RECEIPTS')).toEqual([])
  })

  it('is reported together with those of other users', () => {
    const { bench, connId, items } = acknowledged()
    bench.take('RECEIPTS')
    const other = bench.online(uidIn(bench.view, 's1', 'other'))
    for (const id of [connId, other]) bench.client(id, packet('PUSH_ACK', { cursors }))
    bench.pass(400)
    const [sent, ...others] = bench.take('RECEIPTS')
    expect(others).toEqual([])
    expect(sent!.packet.payload.items).toHaveLength(2 * items.length)
  })

  it('is not reported if the user has sent the messages', () => {
    const { bench, connId, acknowledge } = acknowledged()
    bench.take('RECEIPTS')
    const { session } = cursors[0]!
    const [own] = page(session, 7, 7).messages
    bench.deliver([connId], [{ ...page(session, 7, 7), messages: [{ ...own!, from: bench.uid }] }])
    acknowledge()
    expect(bench.take('RECEIPTS')).toEqual([])
    bench.deliver([connId], [page(session, 7, 7)])
    acknowledge()
    expect(bench.take('RECEIPTS')).toHaveLength(1)
  })

  it('is reported to a new leader again, if it is recent', () => {
    const { bench, items } = acknowledged()
    bench.take('RECEIPTS')
    elect(bench, 3)
    bench.pass(400)
    expect(bench.take('RECEIPTS')).toMatchObject([
      { to: 'router/s1/3', packet: { payload: { items } } }
    ])
    bench.pass(81_000)
    elect(bench, 2)
    bench.pass(400)
    expect(bench.take('RECEIPTS')).toEqual([])
  })
})

it('reports a device that acknowledges neither a push nor its repetitions', () => {
  const { bench, connId, acknowledge } = acknowledged()
  const { session } = cursors[0]!
  bench.deliver([connId], [page(session, 7, 7)])
  acknowledge()
  bench.deliver([connId], [page(session, 8, 9)])
  for (let second = 0; second < 12; second++) bench.pass(1_000)
  expect(bench.take('UNACKNOWLEDGED').flatMap(({ packet }) => packet.payload.items)).toMatchObject([
    { uid: bench.uid, session, msgid: 8 }
  ])
})
