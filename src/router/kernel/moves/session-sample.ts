/* Estimates how much a move copies for a slot's conversations, from a sample of them. */

import type { KernelHost } from '../leader/host.ts'
import { slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { storedMessages } from '../state/sessions/sessions.ts'
import { getMessage } from '../state/sessions/timelines.ts'
import { userRows } from '../state/sessions/user-index.ts'
import { sessionStateBytes } from './write-log-reader.ts'

/** The conversations that move with a slot. Sizes are those of the transfer, not of the disk. */
export interface MovingSessions {
  count: number
  /** The size of those whose home is the slot. */
  ownBytes: number
  /** The size of the copies that its users have of the others. */
  copyBytes: number
}

/** The conversations that are examined of each type. Each costs two point reads. */
const sampleSize = 128
/** Enough for about 10,000 users, or as many groups. */
const listBytes = 256 * 1024

export function sampleSessions(
  host: KernelHost,
  slot: number,
  done: (found: MovingSessions) => void
): void {
  const { machine, rows } = host
  const found = { count: 0, ownBytes: 0, copyBytes: 0 }
  const readIds = (kind: string, take: (ids: string[]) => void): void => {
    const prefix = `${slotPrefix(slot)}/${kind}`
    host.readRows({ after: `${prefix}/`, before: `${prefix}0`, maxBytes: listBytes }, page =>
      take(page.rows.map(([key]) => slotRowName(key).id))
    )
  }
  /** Examines evenly spaced items of some lists, each of which stands for those that it skips. */
  const sample = (counts: number[], itemOf: (list: number, at: number) => string | undefined) => {
    const total = counts.reduce((sum, count) => sum + count, 0)
    const stride = Math.max(total / sampleSize, 1)
    let next = stride / 2
    for (const [list, count] of counts.entries()) {
      for (; next < count; next += stride) {
        const session = itemOf(list, Math.floor(next))
        if (session === undefined) continue
        const { home, sizeBytes } = measure(host, session)
        found[home === slot ? 'ownBytes' : 'copyBytes'] += Math.round(stride * sizeBytes)
      }
      next -= count
    }
    found.count += total
  }
  readIds(userRows, uids => {
    sample(
      uids.map(uid => machine.users.counts(rows, slot, uid).sessionCount),
      (user, at) =>
        machine.users.ofType(rows, slot, uids[user]!, false, at).next().value ?? undefined
    )
    readIds(slotGroupRows.name, groups => {
      sample([groups.length], (_, at) => groups[at])
      done(found)
    })
  })
}

/** Assumes that a conversation's messages are as large as its newest one. */
function measure({ machine, rows }: KernelHost, session: string) {
  const row = machine.sessions.at(rows, session)
  const { slot: home, latest } = row
  const count = storedMessages(row)
  const newestBytes = getMessage(rows, home, session, latest)?.length ?? 0
  return {
    home,
    sizeBytes: sessionStateBytes + session.length + count * (session.length + newestBytes)
  }
}
