import { PeerNetwork } from '@ringset/net'
import type { PacketRoute, Site, Tampering } from '../../src/verify/sim/tampering.ts'
import { buildNamed } from './builds.ts'

/** Only the nodes of a drill are broken, not the drill itself. */
const isNode = process.argv[2] === 'node'

/**
 * Name of the defect in this process. It is also logged, so that the test can verify that the
 * defect was active.
 */
const name = isNode ? (process.env.RINGSET_BROKEN_BUILD ?? '') : ''

/** The part of a simulated process that mutants use. */
const self = {
  bootId: process.pid,
  soon: (work: () => void): void => void setImmediate(work)
} as unknown as Site['process']

export const siteOf = (group: string, replicaId: number): Site => {
  return { process: self, group, replicaId }
}

export const tampering: Tampering = name === '' ? {} : buildNamed(name).tamper()

const { packet } = tampering
if (packet !== undefined) {
  const { send } = PeerNetwork.prototype
  PeerNetwork.prototype.send = function (from, to, asked) {
    const route: PacketRoute = { process: self, from, to }
    const sent = packet(asked, route)
    return sent === undefined || send.call(this, from, to, sent)
  }
}

/** Logs that the node uses a replaced module. A changed import would disable it silently. */
export function logHook(hook: 'keeper' | 'replica' | 'transfer'): void {
  process.stderr.write(`${JSON.stringify({ level: 'warn', event: 'broken_build', name, hook })}\n`)
}
