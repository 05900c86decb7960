import { randomUUID } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { within } from '@ringset/base/async'
import { isUid } from '@ringset/protocol'
import { teamRecords } from '@ringset/protocol/records'
import type { ServiceContext } from '../foundation/context/context.ts'
import { taskRetryMs } from '../foundation/records/records.ts'

/** A sign-in waits this long for the groups, whose sets may be down. */
const waitMs = 300
/** The retry delay for a full group. It is long, because many users may be waiting to join. */
export const fullRetryMs = 3_600_000

/** Returns the function that adds a new user who is not a guest to `directory.defaultGroups`. */
export function defaultGroups({
  asBackend,
  config,
  directory,
  records
}: ServiceContext): (uid: string) => Promise<void> {
  const tasks = records.collection(teamRecords.defaultGroup)
  // The idempotency key keeps a retry from re-adding a user who has left.
  const add = async (uid: string, name: string, id: string): Promise<'done' | 'postponed'> => {
    try {
      await asBackend()
        .group(name, { key: id })
        .add([uid])
        .catch(
          ignoring('GROUP_NOT_FOUND', 'GROUP_DISSOLVED', 'GROUP_ARCHIVED', 'JOIN_REQUEST_INVALID')
        )
      return 'done'
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code !== 'GROUP_FULL') throw error
      await tasks.put(uid, name, { id }, { dueAtMs: records.wallMs() + fullRetryMs })
      return 'postponed'
    }
  }
  const isGuest = (uid: string) => records.collection(teamRecords.guest).get(uid, uid)
  records.onDue(tasks, async ({ owner, key, value }) => {
    // Check again, because the user may have been demoted while the group was full or its set was
    // down.
    if (!config.directory.defaultGroups.includes(key) || (await isGuest(owner))) return
    await add(owner, key, value.id)
  })
  return async uid => {
    const names = [...new Set(config.directory.defaultGroups)].filter(
      name => isUid(name) && directory.prefixOf(name) === directory.prefixOf(uid)
    )
    if (names.length === 0 || (await isGuest(uid))) return
    const id = randomUUID()
    const dueAtMs = records.wallMs() + taskRetryMs
    await records.write(
      uid,
      names.map(name => tasks.putting(name, { id }, { dueAtMs }))
    )
    const adds = names.map(async name => {
      if ((await add(uid, name, id)) === 'done') await tasks.delete(uid, name)
    })
    await within(waitMs, Promise.allSettled(adds))
  }
}
