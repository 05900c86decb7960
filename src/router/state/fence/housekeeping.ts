/*
 * Distinguishes housekeeping from changes by users and operators. A forked log with only
 * housekeeping is discarded automatically (docs/internals/lineage.md).
 *
 * A command is housekeeping if every history regenerates it when needed: it is derived from earlier
 * entries, the routing table, the clock or the open connections. Any other command is a change, so
 * an omission here can halt a group but never loses data.
 */

import { ByteReader } from '@ringset/base/bytes.ts'
import { isHousekeepingImport } from '../commands/channel-commands.ts'
import { type CommandName, commands, readEntryHeader } from '../commands.ts'

const housekeeping: Record<string, readonly CommandName[]> = {
  elections: ['beginCountedBranch', 'setUnchecked', 'witness', 'fence', 'liftFence'],
  presence: [
    'register',
    'registerAccount',
    'unregister',
    'expireTransfer',
    'reportLostConnections'
  ],
  delivery: ['receipt', 'channelAcked', 'gapRenewed', 'requestPushes', 'raiseTimeFloor'],
  settings: [
    'routeEpoch',
    'slotPolicies',
    'journalLimits',
    'configureJournal',
    'startRevocationLog',
    'boundRevocationLog',
    'logEdits'
  ],
  counters: ['countRealUsers', 'countTenantBytes'],
  retention: [
    'noteTime',
    'scheduleSessions',
    'expire',
    'expireSenders',
    'expireKeys',
    'disappear',
    'keepTombstones'
  ],
  sinks: ['advanceSink', 'settleBatch', 'trimJournal', 'trimSetAside', 'refillArchive'],
  indexes: ['buildOrder', 'settleBuckets', 'markLeftGroups', 'relisted'],
  moves: ['trackSlot', 'untrackSlots'],
  tasks: ['maintainRecords', 'endRestrictionTask']
}

const layouts = new Map(
  Object.values(housekeeping)
    .flat()
    .map(name => [commands[name].number, commands[name].layout])
)

/** Whether all commands of a log entry are housekeeping. */
export function isHousekeeping(data: Buffer): boolean {
  const reader = new ByteReader(data)
  for (let { count } = readEntryHeader(reader); count > 0; count--) {
    const number = reader.u8()
    const layout = layouts.get(number)
    if (layout !== undefined) layout.read(reader)
    else if (number !== commands.import.number || !isHousekeepingImport(reader)) return false
  }
  return true
}
