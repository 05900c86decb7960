import { RingsetError } from '@ringset/base'
import type { ControlCalls } from '@ringset/control/interface'
import { HopTrace, type PeerNetwork } from '@ringset/net'
import { checkUid, parseSession } from '@ringset/protocol'
import type { NodeRoles } from '../roles.ts'

/** Sessions that `send --trace` traces at a node. At the limit: `OVERLOADED`. */
const hopTracesMax = 8
const hopTraceMaxMs = 60_000

/** Implements the call that traces sessions on this node. Throws BAD_SESSION, OVERLOADED. */
export function hopTraces(network: Pick<PeerNetwork, 'traces'>): ControlCalls['traceHops'] {
  const open = new Map<string, { readonly trace: HopTrace; readonly timer: NodeJS.Timeout }>()
  const set = (session: string, forMs: number): HopTrace => {
    const { trace = new HopTrace(session), timer } = open.get(session) ?? {}
    clearTimeout(timer)
    if (forMs === 0) open.delete(session)
    else open.set(session, { trace, timer: setTimeout(set, forMs, session, 0).unref() })
    network.traces = open.size === 0 ? undefined : [...open.values()].map(each => each.trace)
    return trace
  }
  return async ({ session, forMs }) => {
    parseSession(session)
    if (forMs > 0 && !open.has(session) && open.size >= hopTracesMax) {
      throw new RingsetError('OVERLOADED', `${hopTracesMax} sessions are already being traced`)
    }
    return { hops: [...set(session, Math.min(forMs, hopTraceMaxMs)).hops] }
  }
}

/** The traces of this node's gateways. */
export function traceCalls({ transfers }: NodeRoles): Pick<ControlCalls, 'setTrace' | 'readTrace'> {
  return {
    setTrace: async ({ uid, forMs }) => {
      checkUid(uid)
      for (const { role } of transfers) role.traces.set(uid, forMs)
      return {}
    },
    readTrace: async ({ uid }) => ({
      gateways: transfers.map(({ config, role }) => {
        const { untilMs = 0, events = [] } = role.traces.of(uid) ?? {}
        return { gateway: config.id, untilMs, events }
      })
    })
  }
}
