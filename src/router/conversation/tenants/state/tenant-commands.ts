import { struct, text, uint } from '@ringset/base/encoding'
import { uid } from '@ringset/protocol/packets'
import { featureLevels } from '@ringset/routing-table'
import { command } from '#conversation/router-state.ts'

const level = featureLevels.sharedTenants

export const tenantCommands = {
  /** From this entry on, commands find a name's tenant by the separator. */
  useTenantSeparator: command({
    number: 201,
    level,
    isHousekeeping: true,
    layout: struct({ separator: text(1) }),
    example: { separator: '/' },
    apply({ tenants }, { separator }, { rows }) {
      tenants.useSeparator(rows, separator)
      return {}
    }
  }),

  /** Records that a tenant's sessions are scheduled for this version of its rules. */
  tenantScheduled: command({
    number: 202,
    level,
    isHousekeeping: true,
    layout: struct({ prefix: uid, version: uint() }),
    apply({ tenants }, { prefix, version }, { rows }) {
      tenants.scheduled(rows, prefix, version)
      return {}
    }
  })
}
