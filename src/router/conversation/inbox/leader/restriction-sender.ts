import { parseSession, peerOf } from '@ringset/protocol'
import { defaultConversationSettings, type PayloadOf } from '@ringset/protocol/packets'
import { decodeStored } from '@ringset/raft'
import { readStateFor } from '#conversation/messages/leader/user-views.ts'
import type { Term } from '#conversation/term.ts'
import { callSlotOnce, eachPage, eachSlot, propose } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { type RestrictionTask, taskRows } from '../state/restriction-tasks.ts'
import { settingsCommands } from '../state/settings-commands.ts'

/** The size of a page of tasks. A page holds about 50 tasks, which are sent together. */
const pageBytes = 4 * 1024

/** Completes the block and clear operations of this set's users, even if the requests timed out. */
export function sendRestrictions(term: Term): Steps {
  const { env, machine, rows } = term
  const { tasks } = machine.settings
  /** The sets that failed in this pass. Their remaining tasks wait for the next pass. */
  const failedSets = new Set<string>()

  function* visit(slot: number): Steps<boolean> {
    if (tasks.count(rows, slot) === 0) return true
    // After a split, a slot's task count still includes the tasks of the other half.
    let isEmpty = true
    yield* eachPage(term, slotRowKey(slot, taskRows.name, ''), pageBytes, function* (page) {
      isEmpty &&= page.length === 0
      yield page.map(([key, row]) => complete({ slot, ...decodeStored(taskRows, key, row) }))
      yield 0
    })
    return isEmpty
  }

  /** Takes the same steps as the logic's `changeSettings`. Each is safe to retry. */
  function* complete(task: RestrictionTask): Steps {
    const { slot, uid, session } = task
    const id = parseSession(session)
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const { version, blocked, clearedTo } =
      machine.settings.of(rows, task, session) ?? defaultConversationSettings
    const restriction = { uid, session, version, blocked, clearedTo }
    if (!(yield* send(peerOf(id, uid) ?? id.routingKey, 'RESTRICT', restriction))) return
    const isRead = clearedTo <= (readStateFor(term, uid, session)?.readTo ?? clearedTo)
    if (!isRead && !(yield* send(uid, 'READ', { uid, session, msgid: clearedTo }))) return
    yield* propose(term, settingsCommands.endRestrictionTask, { ...task, slotEpoch, version })
  }

  function* send<K extends 'RESTRICT' | 'READ'>(name: string, kind: K, payload: PayloadOf<K>) {
    const slot = env.table().slotOf(name)
    const { setId } = env.table().owner(slot)!
    if (failedSets.has(setId)) return false
    if (yield* callSlotOnce(term, slot, kind, payload)) return true
    failedSets.add(setId)
    return false
  }

  return eachSlot(term, tasks.grown, visit, () => failedSets.clear())
}
