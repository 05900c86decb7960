import { z } from 'zod'
import { bytes, count, id, milliseconds, settableList, yesOrNo } from './fields.ts'

const dayMs = 86_400_000

const policy = {
  maxAgeMs: milliseconds({
    range: { initial: 0, min: 0, max: 36_500 * dayMs },
    plausible: ['12h', '100y'],
    about:
      'Messages are removed from the routers at this age. Without an archive they are then lost. 0 keeps them forever.',
    tradeOff:
      'A shorter period uses less disk space, but devices that stay offline for longer miss ' +
      'messages.'
  }),
  maxCount: count({
    range: { initial: 0, min: 0, max: 1_000_000_000 },
    about:
      'The routers keep this many of the newest messages of each conversation, and up to a quarter more. 0 keeps all messages.',
    tradeOff: 'A lower value uses less disk space, but keeps little history in busy conversations.'
  })
}

const tenant = z.strictObject({
  tenant: id({
    about: "A tenant whose conversations use this policy instead of the cluster's.",
    tradeOff: 'A conversation belongs to the tenant of its home slot.'
  }),
  ...policy
})

const quota = z.strictObject({
  tenant: id({
    about: 'A tenant with a [storage quota](../operate/retention.md#tenant-quotas).',
    tradeOff: 'Other tenants have no quota.'
  }),
  storedBytes: bytes({
    range: { initial: 2 ** 30, min: 1, max: 2 ** 50 },
    plausible: ['16MiB', '1000GiB'],
    about:
      "Approximate total size of the tenant's messages, files and records, before replication.",
    tradeOff:
      "At the quota, the tenant's users and keys can read and delete, but cannot send or upload."
  })
})

export const retention = z.strictObject({
  ...policy,
  tenants: settableList(tenant, 256, {
    about: 'The tenants whose conversations have a retention policy of their own.',
    example: '[{tenant: acme, maxAgeMs: 90d}]'
  }),
  quotas: settableList(quota, 256, {
    about: 'How much each tenant may store.',
    example: '[{tenant: acme, storedBytes: 10GiB}]'
  }),
  archiveRemoved: yesOrNo(false, {
    about:
      'Confirms that the archive sink was removed on purpose. Until then nothing expires under the retention policies, and reads of archived messages fail.',
    tradeOff:
      'Users lose the archived messages, and the policies delete messages instead of moving them.'
  }),
  usersMaySet: yesOrNo(true, {
    about:
      'Whether members of direct conversations and group admins can enable disappearing messages. Back ends always can.',
    tradeOff:
      'Disappearing messages are deleted from the archive too. Turn this setting off if you must keep ' +
      'records.'
  }),
  graceMs: milliseconds({
    range: { initial: 3_600_000, min: 0, max: 30 * dayMs },
    plausible: ['1m', '30d'],
    about:
      'Delay before a configuration change that deletes messages or events takes effect. Deletion is also postponed by this long after a clock jump.',
    tradeOff: 'A higher value leaves more time to undo a mistake, but frees disk space later.'
  }),
  deduplicationMs: milliseconds({
    range: { initial: 7 * dayMs, min: 60_000, max: 365 * dayMs },
    plausible: ['1h', '1y'],
    about:
      "How long a sender's message ids are remembered, at a minimum, after all of the sender's messages in a conversation have expired.",
    tradeOff: 'A retry that comes later is stored as a new message.'
  })
})
