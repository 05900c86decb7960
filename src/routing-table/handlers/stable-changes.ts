import { list, optional, record, text, type ValueOf } from '@ringset/base/encoding'

/** Maximum changes per packet or command. */
export const stableChangesMax = 256
/** The `from` or `to` value that means that the handler has no stable version. */
export const noStableVersion = ''

// These bounds are copied from `tableLimits`, whose module needs Node. Browsers load this module
// with the packet kinds.
const id = text(64)
const version = text(32)

/**
 * A change of a stable version. It applies only if the table's current stable version is `from`,
 * where an empty string means none. An operator omits `from`. An empty `to` removes the entry.
 */
const stableChange = record({ tenant: id, name: id, from: optional(version), to: version })
export type StableChange = ValueOf<typeof stableChange>
export const stableChanges = list(stableChange, stableChangesMax)
