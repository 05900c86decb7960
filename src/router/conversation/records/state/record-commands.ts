import { list, struct, uint, type ValueOf } from '@ringset/base/encoding'
import { partitionOf } from '@ringset/protocol/features'
import { recordLimits, recordWrite } from '@ringset/protocol/packets'
import { encodeValue, fileRecords, keyIn } from '@ringset/protocol/records'
import { featureLevels } from '@ringset/routing-table'
import { loggedSecrets } from '#conversation/revocations/state/revocation-log.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { command, ownerCommand } from '#conversation/router-state.ts'
import { followGuestRecord } from '#conversation/users/state/guests.ts'
import { type AppliedEntry, commandError, owned } from '#kernel/state/commands/command.ts'
import { countedFilesKey } from './file-bytes.ts'
import type { Write } from './records.ts'

const countedWrite = struct({
  ...owned,
  ...recordWrite,
  quotas: list(uint(), recordLimits.changes)
})

export const recordCommands = {
  /** Executes RECORDS_WRITE. */
  writeRecords: ownerCommand({
    number: 116,
    isHousekeeping: false,
    names: ({ owner }) => [owner],
    layout: struct({ ...owned, ...recordWrite }),
    apply: (state, write, entry) => applyWrite(state, write, entry)
  }),

  /** Like `writeRecords`, but for writes to a collection that has a quota. */
  writeCountedRecords: ownerCommand({
    number: 250,
    isHousekeeping: false,
    names: ({ owner }) => [owner],
    layout: countedWrite,
    apply: applyCountedWrite
  }),

  /** Like `writeCountedRecords`, for background work; see `isHousekeeping`. */
  maintainRecords: ownerCommand({
    number: 145,
    isHousekeeping: true,
    level: featureLevels.housekeeping,
    names: ({ owner }) => [owner],
    layout: countedWrite,
    apply: applyCountedWrite
  }),

  /** Enables revocation logging from this entry on, including for the listed kinds of secrets. */
  startRevocationLog: command({
    number: 125,
    isHousekeeping: true,
    level: featureLevels.revocationLog,
    layout: loggedSecrets,
    apply({ revocations }, { secrets }, { rows }) {
      revocations.start(rows, secrets)
      return {}
    }
  }),

  /** From this entry on, the set merges the revocation records of a name that has very many. */
  boundRevocationLog: command({
    number: 126,
    isHousekeeping: true,
    level: featureLevels.boundedRevocationLog,
    layout: struct({}),
    apply({ revocations }, _, { rows }) {
      revocations.bound(rows)
      return {}
    }
  }),

  /** Adds edits to the revocation log. */
  logEdits: command({
    number: 127,
    isHousekeeping: true,
    level: featureLevels.loggedEdits,
    layout: struct({}),
    apply({ revocations }, _, { rows }) {
      revocations.startLoggingEdits(rows)
      return {}
    }
  })
}

function applyCountedWrite(
  state: RouterState,
  write: ValueOf<typeof countedWrite>,
  entry: AppliedEntry
): object {
  const isOver = state.records.exceedsQuota(entry.rows, write)
  return isOver ? commandError('STORAGE_QUOTA_EXCEEDED') : applyWrite(state, write, entry)
}

function applyWrite(state: RouterState, write: Write, entry: AppliedEntry): { isApplied: boolean } {
  const isApplied = state.revocations.watch(entry, write, write.changes, () =>
    state.records.write(entry, write)
  )
  if (isApplied) {
    followGuestRecord(state, entry, write)
    followFileUsage(state, entry, write)
  }
  return { isApplied }
}

const fileUsageKey = keyIn(fileRecords.usage)

/**
 * Copies a user's file usage to the record that `FileBytes` sums. The usage record itself cannot be
 * summed, because it does not show whether it was written before counting began.
 */
function followFileUsage(state: RouterState, entry: AppliedEntry, write: Write): void {
  if (!write.changes.some(({ key }) => key === fileUsageKey)) return
  // The counts begin with version 2.2.0, which the first witnessed branch marks.
  if (state.history.branch(entry.rows) === undefined) return
  const usage = state.records.get(entry.rows, write, fileUsageKey)
  const partition = partitionOf(write.owner, entry.space)
  const value = usage && encodeValue({ partition, sizeBytes: Number(usage.value.toString()) })
  const home = { slot: write.slot, name: write.owner }
  state.tenantBytes.setFileBytes(entry.rows, home, Number(usage?.value.toString() ?? 0))
  state.records.put(entry, write, countedFilesKey, value && { value, dueAtMs: 0, isTask: false })
}
