import { checkUid } from '../../protocol/session.ts'
import type { ControlCalls } from '../../services/control/control-source.ts'
import type { NodeRoles } from '../roles.ts'

/** The traces of the gateways of this node. */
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
