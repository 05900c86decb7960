import type { Socket } from 'node:net'
import { describe, expect, it } from 'vitest'
import { packetSamples } from '../../../test/support/packet-samples.ts'
import { misdirection } from './handshake.ts'

const socketOf = (local: string, remote: string): Socket => {
  const [localAddress, remoteAddress] = [local, remote].map(end => end.replace(/:\d+$/, ''))
  const [localPort, remotePort] = [local, remote].map(end => Number(/\d+$/.exec(end)![0]))
  return { localAddress, localPort, remoteAddress, remotePort } as Socket
}

/** The node n1 has listened for 1 s when it sends CHALLENGE. */
function verdict(hello: object, local: string, remote: string): string | undefined {
  const listening = { address: 'Chat.example:7101', sinceMs: 5_000 }
  const whole = { ...packetSamples.HELLO, ...hello }
  return misdirection(whole, 'n1', listening, socketOf(local, remote), 6_000)?.code
}

describe('a HELLO for a node', () => {
  const to = { nodeId: 'n1', address: 'chat.example:7101', socketAddress: '127.0.0.1:7101' }
  const [young, old] = [1_000, 1_001]

  it.each([
    ['directly', '127.0.0.1:7101', '127.0.0.1:40000', undefined],
    ['directly to an IPv6 socket', '::ffff:127.0.0.1:7101', '::ffff:127.0.0.1:40000', undefined],
    ['from another port', '127.0.0.1:7101', '127.0.0.1:40001', 'WRONG_NODE'],
    ['from another address', '127.0.0.1:7101', '127.0.0.2:40000', 'WRONG_NODE'],
    ['from another machine', '127.0.0.1:7101', '192.0.2.1:40000', 'WRONG_NODE'],
    ['from the same port at another address', '127.0.0.2:7101', '127.0.0.1:40000', 'WRONG_NODE'],
    ['from the same port over IPv6', '::1:7101', '::1:40000', 'WRONG_NODE']
  ])('on a connection older than the listener may arrive %s: %s, %s', (_, local, remote, code) => {
    const hello = { to, from: '127.0.0.1:40000', ageMs: old }
    expect(verdict(hello, local, remote)).toBe(code)
  })

  it.each([
    ['whose source address was translated', to, '127.0.0.1:7101', undefined],
    ['for another address of the machine', to, '127.0.0.2:7101', 'WRONG_ADDRESS'],
    ['for another port of the machine', to, '127.0.0.1:7102', 'WRONG_ADDRESS'],
    ['through a declared tunnel', { ...to, address: '' }, '127.0.0.1:7102', undefined],
    [
      'behind a port mapping',
      { ...to, socketAddress: '192.0.2.1:80' },
      '127.0.0.1:7101',
      undefined
    ],
    ['for an unnamed tunnel', { ...to, nodeId: '', address: '' }, '127.0.0.1:7102', 'WRONG_ADDRESS']
  ])('on a younger connection, %s', (_, sentTo, local, code) => {
    const hello = { to: sentTo, from: '127.0.0.1:40000', ageMs: young }
    expect(verdict(hello, local, '127.0.0.1:40001')).toBe(code)
  })
})
