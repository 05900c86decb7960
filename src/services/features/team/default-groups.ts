import { randomUUID } from 'node:crypto'
import { ignoring } from '../../../base/errors.ts'
import { within } from '../../../base/wait.ts'
import { teamRecords } from '../../../protocol/records/team-records.ts'
import { isUid } from '../../../protocol/session.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { taskRetryMs } from '../../foundation/records/records.ts'

/** A sign-in waits this long for the groups, whose sets may be down. */
const waitMs = 300

/** Returns the function that adds a new user to `directory.defaultGroups`. */
export function defaultGroups({
  asBackend,
  config,
  directory,
  records
}: ServiceContext): (uid: string) => Promise<void> {
  const tasks = records.collection(teamRecords.defaultGroup)
  // With the key, a repetition does not add a user who has left.
  const add = async (uid: string, name: string, key: string): Promise<void> => {
    await asBackend()
      .group(name, { key })
      .add([uid])
      .catch(ignoring('GROUP_NOT_FOUND', 'GROUP_DISSOLVED', 'GROUP_ARCHIVED', 'GROUP_FULL'))
  }
  records.onDue(tasks, ({ owner, key, value }) => add(owner, key, value.id))
  return async uid => {
    const names = [...new Set(config.directory.defaultGroups)].filter(
      name => isUid(name) && directory.prefixOf(name) === directory.prefixOf(uid)
    )
    if (names.length === 0) return
    const id = randomUUID()
    const dueAtMs = records.wallMs() + taskRetryMs
    await records.write(
      uid,
      names.map(name => tasks.putting(name, { id }, { dueAtMs }))
    )
    const adds = names.map(name => add(uid, name, id).then(() => tasks.delete(uid, name)))
    await within(waitMs, Promise.allSettled(adds))
  }
}
