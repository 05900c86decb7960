import { list, oneOf, record, struct, uint, type ValueOf } from '@ringset/base/encoding'
import { kind } from './kind.ts'
import { uid } from './layouts.ts'

export const lockOutStates = ['admitted', 'banned', 'erased'] as const

const noticeFields = { uid, state: oneOf(lockOutStates), changes: uint() }

/** A user's access, as the user's set tells it to all sets. `changes` orders a user's notices. */
export const lockOutNotice = struct(noticeFields)
export type LockOutNotice = ValueOf<typeof lockOutNotice>

export const noticesPerPacket = 128

export const lockOutKinds = {
  /** Asks a set to store notices. It refuses unless its table has the same `history`. */
  LOCK_OUTS: kind(
    216,
    struct({ history: uint(), notices: list(record(noticeFields), noticesPerPacket) })
  ),
  LOCK_OUTS_OK: kind(217, struct({}))
}
