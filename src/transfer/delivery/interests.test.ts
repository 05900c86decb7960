import { summaryMessage } from '@ringset/protocol/content'
import { type Interest, type Page, packet, plainHeader } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { expect, it } from 'vitest'

const session = 'group/town'
const plain = page(session, 3, 3)
const messages = [summaryMessage(2, 3, { covers: 'listed', counted: [3], replies: [] })]
const summary = { ...plain, messages }

function deviceShowing(shown: string[] | undefined) {
  const harness = new TransferHarness()
  const connId = harness.online()
  const ping = (shown: string[] | undefined): void => {
    const heartbeat = { intervalMs: 30_000, share: 0, cursors: [], position, shown }
    harness.client(connId, packet('PING', { ...heartbeat, fromNewest: false, periodic: false }))
    for (const sync of harness.take('SYNC')) harness.refuse(sync, 'BAD_SESSION')
  }
  const reported = () =>
    harness.take('INTEREST').flatMap(sent => sent.packet.payload.items.map(item => item.interest))
  const deliver = (page: Page, interest: Interest) => {
    const { transferBootId } = harness.transfer
    const items = [{ connIds: [connId], page, interest }]
    harness.transfer.onPacket('router/s1/1', packet('DELIVER', { transferBootId, items }))
    harness.transfer.flush()
    return { pushes: harness.links.take(connId, 'PUSH').length, reported: reported() }
  }
  ping(shown)
  return { harness, connId, ping, reported, deliver }
}

it.each([
  [undefined, 'all', 1, []],
  [undefined, 'shown', 0, ['all']],
  [undefined, 'hidden', 0, ['all']],
  [[session], 'all', 1, ['shown']],
  [[session], 'shown', 1, []],
  [[session], 'hidden', 0, ['shown']],
  [[], 'all', 0, ['hidden']],
  [[], 'shown', 0, ['hidden']],
  [[], 'hidden', 1, []]
] as const)('a device that shows %j, and a page for %s', (shown, assumed, pushes, reported) => {
  const { deliver } = deviceShowing(shown && [...shown])
  expect(deliver(assumed === 'all' ? plain : summary, assumed)).toEqual({ pushes, reported })
})

it('a mention reaches a passive device that the leader takes for an active one', () => {
  const { harness, deliver } = deviceShowing([])
  for (const mention of [{ mentions: [harness.uid] }, { mentionsAll: true }]) {
    const messages = [{ ...plain.messages[0]!, header: { ...plainHeader, ...mention } }]
    expect(deliver({ ...plain, messages }, 'all').pushes).toBe(1)
  }
})

it('a summary is not repeated, and a group that is opened is reported at once', () => {
  const { harness, connId, ping, reported, deliver } = deviceShowing([])
  deliver(summary, 'hidden')
  harness.pass(5_000)
  expect(harness.links.take(connId, 'PUSH')).toEqual([])
  ping([session])
  expect(reported()).toEqual(['shown'])
})
