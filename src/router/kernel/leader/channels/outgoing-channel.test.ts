import { expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'
import type { SetCall } from '../set-calls.ts'
import { OutgoingChannel } from './outgoing-channel.ts'

it.each([
  { roundTripMs: 0, sizeBytes: 100, batches: 4 },
  { roundTripMs: 30, sizeBytes: 100, batches: 8 },
  { roundTripMs: 400, sizeBytes: 100, batches: 32 },
  { roundTripMs: 400, sizeBytes: 48_000, batches: 11 },
  { roundTripMs: 0, sizeBytes: 6_000, windowBytes: 8_192, batches: 2 }
])(
  'at $roundTripMs ms, $batches messages of $sizeBytes bytes are sent without an answer',
  ({ roundTripMs, sizeBytes, windowBytes, batches }) => {
    const outbox = { acked: 0, last: 0 }
    const parts = {
      machine: { channels: { outbox: () => outbox } },
      calls: { windowBytes: () => windowBytes ?? Number.POSITIVE_INFINITY },
      replica: { roundTripMs: () => roundTripMs }
    } as never
    const channel = new OutgoingChannel(parts, defaultRouterLimits, 's2')
    while (outbox.last < 50) {
      channel.queued(++outbox.last, 'p2p/ann/bob', Buffer.alloc(sizeBytes))
      const batch = channel.nextBatch(0)
      if (batch !== undefined) channel.launched({} as SetCall, batch.items.length)
    }
    expect(channel.flights).toHaveLength(batches)
  }
)
