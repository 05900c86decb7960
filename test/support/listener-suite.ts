import { randomBytes } from 'node:crypto'
import type { ClientScheme } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { beforeAll, describe, onTestFinished } from 'vitest'
import { frameSchemes } from '../../src/base/host-port.ts'
import {
  type ListenerTestOptions,
  type ListenerUnderTest,
  startListener
} from './client-listener-harness.ts'
import { frameOf, RawPeer } from './raw-peer.ts'
import { until } from './until.ts'

let scheme: ClientScheme = 'tcp'
let compress = false

/** A suite that runs over each transport, and over WebSocket also with compression. */
export function overEach(name: string, tests: (scheme: ClientScheme) => void): void {
  for (const scheme of frameSchemes) describeOver(name, scheme, false, tests)
  describeOver(name, 'ws', true, tests)
}

function describeOver(
  name: string,
  usedScheme: ClientScheme,
  isCompressed: boolean,
  tests: (scheme: ClientScheme) => void
): void {
  describe(`${name} over ${usedScheme}${isCompressed ? ' with compression' : ''}`, () => {
    beforeAll(() => {
      scheme = usedScheme
      compress = isCompressed
    })
    tests(usedScheme)
  })
}

export async function start(options: ListenerTestOptions = {}): Promise<ListenerUnderTest> {
  const under = await startListener(options)
  onTestFinished(() => under.listener.stop())
  return under
}

export function dial(under: ListenerUnderTest): RawPeer {
  const raw = new RawPeer(under.ports[scheme], scheme, { compress })
  onTestFinished(() => void raw.socket.destroy())
  return raw
}

export const connectPacket = packet('CONNECT', {
  token: 't',
  deviceId: 'd',
  class: 'mobile',
  sdkVersion: '1',
  connSeq: 1
})
export const bye = packet('BYE', {})
export const send = (bytes: number, sequence = 1) =>
  packet(
    'SEND',
    { clientMsgId: 1, session: 's', type: 0, body: Buffer.alloc(bytes) },
    { bootId: 3, sequence }
  )
/** The text cannot be compressed, so that a client that does not read has a backlog. */
export const push = (bytes: number) => {
  const message = {
    msgid: 1,
    from: 'a',
    deviceId: 'd',
    clientMsgId: 1,
    type: 0,
    atMs: 1,
    body: randomBytes(bytes)
  }
  return packet('PUSH', { pages: [{ session: 's', first: 1, latest: 1, messages: [message] }] })
}

/** An accepted connection and its connId. */
export async function enter(under: ListenerUnderTest, uid = 't'): Promise<[RawPeer, number]> {
  const raw = dial(under)
  const before = under.received.length
  const { payload } = connectPacket
  raw.write(frameOf({ ...connectPacket, payload: { ...payload, token: uid } }))
  await until('connected', () => under.received.length > before)
  return [raw, under.received.at(-1)!.connId]
}
