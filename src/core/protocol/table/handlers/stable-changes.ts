import { list, optional, record, text, type ValueOf } from '#base/fields.ts'

/** The changes of one packet or command. */
export const stableChangesMax = 256

// As in `tableLimits`, whose module needs Node: browsers load this one with the packet kinds.
const id = text(64)
const version = text(32)

/**
 * `from`: the change applies only while the table has this version, or none for an empty text. An
 * operator omits it. An empty `to` removes the entry.
 */
const stableChange = record({ tenant: id, name: id, from: optional(version), to: version })
export type StableChange = ValueOf<typeof stableChange>
export const stableChanges = list(stableChange, stableChangesMax)
