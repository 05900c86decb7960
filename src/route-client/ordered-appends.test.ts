import { Prng, RingsetError } from '@ringset/base'
import { firstKeyId } from '@ringset/protocol'
import { type PayloadOf, packet } from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import { OrderedAppends } from './ordered-appends.ts'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv } from './route-types.ts'

/** Runs `OrderedAppends`, and lets the test answer its requests. */
class Harness {
  nowMs = 0
  readonly requests: (PayloadOf<'APPEND'> & RequestOptions<'APPEND'>)[] = []
  readonly ends: string[] = []
  readonly appends: OrderedAppends

  constructor(count: number, firstId = 1) {
    const env = {
      nowMs: () => this.nowMs,
      random: new Prng(1),
      table: () => ({ slotOf: () => 0, owner: () => ({}) })
    }
    const request = (_to: unknown, _kind: string, payload: never, options: never): void => {
      this.requests.push(Object.assign({}, payload, options))
    }
    this.appends = new OrderedAppends(
      env as unknown as RouteEnv,
      { request, reasonForQueue: () => 'NO_LEADER' } as unknown as RouteClient
    )
    const message = { session: 'p2p/a/b', uid: 'a', deviceId: 'd', type: 0, body: Buffer.alloc(0) }
    for (let i = 0; i < count; i++) {
      this.appends.append(
        { ...message, clientMsgId: firstId + i },
        {
          deadlineMs: 1_000,
          onDone: end => this.ends.push(end instanceof RingsetError ? end.code : 'stored')
        }
      )
    }
  }
}

const stored = packet('APPEND_OK', { msgid: 1, duplicate: false, atMs: 0 })

describe('the appends of a back end to one session', () => {
  it('are in flight together, up to the window', () => {
    expect(new Harness(600).requests).toHaveLength(512)
    expect(new Harness(600, firstKeyId).requests).toHaveLength(128)
  })

  it('are stored in order, with few retries, although each tenth is refused for good', () => {
    const harness = new Harness(2_000)
    const positions: number[] = []
    for (const { order, clientMsgId, onDone } of harness.requests) {
      if (clientMsgId % 10 === 0) onDone(new RingsetError('FORBIDDEN'))
      else if (order!.after > (positions.at(-1) ?? 0)) onDone(new RingsetError('OUT_OF_ORDER'))
      else {
        positions.push(order!.position)
        onDone(stored)
      }
    }
    const all = Array.from({ length: 2_000 }, (_, i) => i + 1)
    expect(positions).toEqual(all.filter(id => id % 10 !== 0))
    expect(harness.ends).toHaveLength(2_000)
    expect(harness.requests.length).toBeLessThan(3 * 2_000)
  })

  it('end at their deadline, with an unknown outcome if they were sent', () => {
    const harness = new Harness(513)
    for (const { onDone } of harness.requests.slice(1)) onDone(new RingsetError('OUT_OF_ORDER'))
    expect(harness.requests).toHaveLength(512)
    harness.nowMs = 1_000
    harness.requests[0]!.onDone(new RingsetError('NO_LEADER'))
    expect(harness.ends).toEqual(['NO_LEADER', ...Array(511).fill('TIMEOUT'), 'NO_LEADER'])
  })

  it('report a final refusal after OUT_OF_ORDER, unless an attempt had no answer', () => {
    const { requests, ends } = new Harness(3)
    requests[1]!.onDone(new RingsetError('OUT_OF_ORDER', '', { doubtful: false }))
    requests[2]!.onDone(new RingsetError('OUT_OF_ORDER', '', { doubtful: true }))
    for (const i of [0, 3, 4]) requests[i]!.onDone(new RingsetError('TOO_MANY_KEYS'))
    expect(ends).toEqual(['TOO_MANY_KEYS', 'TOO_MANY_KEYS', 'CANCELLED'])
  })

  it('all end when the client is closed', () => {
    const harness = new Harness(600)
    harness.appends.close()
    for (const { onDone } of harness.requests) onDone(new RingsetError('CANCELLED'))
    expect(harness.ends).toEqual(Array(600).fill('CANCELLED'))
  })
})
