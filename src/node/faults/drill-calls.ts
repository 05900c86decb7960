import type { ControlSource } from '@ringset/control/interface'
import type { Steering } from '../control/node-report.ts'
import type { NodeParts } from '../node-parts.ts'
import { FaultHandler } from './fault-handler.ts'

/** The control interface calls that only drills use. */
export function drillCalls(
  { config, node, faults, log }: NodeParts,
  steering: Steering
): Pick<ControlSource, 'setFaults' | 'failProcess' | 'getDrillSettings'> {
  const handler = new FaultHandler(faults, log)
  return {
    setFaults: async request => {
      handler.set(request)
      return {}
    },
    failProcess: async request => {
      handler.failProcess(request, steering)
      return {}
    },
    getDrillSettings: async () => {
      const { limits, presence, raft, sets } = config
      const { signIn, publicUrl, accounts, requestsPerMinutePerAddress } = config.entry
      const entry = { signIn, publicUrl, accounts, requestsPerMinutePerAddress }
      const cluster = { faultControl: faults !== undefined }
      const json = JSON.stringify({ cluster, entry, limits, presence, raft, sets })
      return { json, zone: node.zone }
    }
  }
}
