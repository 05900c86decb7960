import { list, struct, uint } from '#base/fields.ts'
import { recordLimits, recordWrite } from '#protocol/packets/record-kinds.ts'
import { featureLevels } from '#protocol/table/feature-level.ts'
import { commandError, owned, ownerCommand } from '../commands/command.ts'

export const recordCommands = {
  /** Executes RECORDS_WRITE. */
  writeRecords: ownerCommand({
    number: 116,
    names: ({ owner }) => [owner],
    layout: struct({ ...owned, ...recordWrite }),
    apply: ({ records }, write, entry) => ({ isApplied: records.write(entry, write) })
  }),

  /** Like `writeRecords`, for a write that stores a record of a collection with a quota. */
  writeCountedRecords: ownerCommand({
    number: 250,
    level: featureLevels.recordQuotas,
    names: ({ owner }) => [owner],
    layout: struct({ ...owned, ...recordWrite, quotas: list(uint(), recordLimits.changes) }),
    apply({ records }, write, entry) {
      if (records.exceedsQuota(entry.rows, write)) return commandError('STORAGE_QUOTA_EXCEEDED')
      return { isApplied: records.write(entry, write) }
    }
  })
}
