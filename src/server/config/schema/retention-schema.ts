import { z } from 'zod'
import { bytes, count, id, milliseconds, yesOrNo } from './fields.ts'

const dayMs = 86_400_000

const policy = {
  maxAgeMs: milliseconds({
    range: { initial: 0, min: 0, max: 36_500 * dayMs },
    about:
      'Messages leave the routers at this age. Without an archive they are then lost. 0 keeps them.',
    tradeOff: 'Shorter needs less disk space, but a device that is offline for longer misses them.'
  }),
  maxCount: count({
    range: { initial: 0, min: 0, max: 1_000_000_000 },
    about:
      'The routers keep this many of the newest messages of each conversation, and up to a quarter more. 0 keeps all.',
    tradeOff: 'Fewer need less disk space, but in a busy conversation they cover little time.'
  })
}

const tenant = z.strictObject({
  tenant: id({
    about: 'A tenant whose conversations have this policy instead of that of the cluster.',
    tradeOff: 'A conversation belongs to the tenant of its home slot.'
  }),
  ...policy
})

const quota = z.strictObject({
  tenant: id({
    about: 'A tenant with a [storage quota](../operate/retention.md#the-quota-of-a-tenant).',
    tradeOff: 'Other tenants have none.'
  }),
  storedBytes: bytes({
    range: { initial: 2 ** 30, min: 1, max: 2 ** 50 },
    about: 'Approximate size of the messages, files and records of the tenant, without replicas.',
    tradeOff: 'At the quota, its users and keys can read and delete, but cannot send or upload.'
  })
})

export const retention = z.strictObject({
  ...policy,
  tenants: z.array(tenant).max(256).default([]),
  quotas: z.array(quota).max(256).default([]),
  archiveRemoved: yesOrNo(false, {
    about:
      'Confirms that the sink of the archive was removed on purpose. Until then nothing expires by these policies, and reads of archived messages fail.',
    tradeOff:
      'Users lose the archived messages, and the policies delete messages instead of moving them.'
  }),
  usersMaySet: yesOrNo(true, {
    about:
      'Whether both members of a conversation of two, and the admins of a group, may make its messages disappear. Back ends always may.',
    tradeOff:
      'Such messages are deleted from the archive too. Turn it off if you must keep records.'
  }),
  graceMs: milliseconds({
    range: { initial: 3_600_000, min: 0, max: 30 * dayMs },
    about:
      'A change of the settings or the file that deletes messages or events takes effect after this time. Deletion also waits this long after a jump of the clock.',
    tradeOff: 'Longer leaves more time to undo a mistake, but frees disk space later.'
  }),
  deduplicationMs: milliseconds({
    range: { initial: 7 * dayMs, min: 60_000, max: 365 * dayMs },
    about:
      'The message ids of a sender are remembered for at least this time after all its messages in a conversation have expired.',
    tradeOff: 'A retry that comes later is stored as a new message.'
  })
})
