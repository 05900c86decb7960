import { struct } from '../../../../base/fields.ts'
import { recordWrite } from '../../../../protocol/packets/record-kinds.ts'
import { owned, ownerCommand } from '../commands/command.ts'

export const recordCommands = {
  /** See RECORDS_WRITE. */
  writeRecords: ownerCommand({
    number: 116,
    layout: struct({ ...owned, ...recordWrite }),
    apply: ({ records }, write, entry) => ({ isApplied: records.write(entry, write) })
  })
}
