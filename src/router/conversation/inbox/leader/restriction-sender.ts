import { restMs } from '@ringset/base/collections/tick-list.ts'
import { defaultConversationSettings } from '@ringset/protocol/packets/conversation-layouts.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { parseSession, peerOf } from '@ringset/protocol/session.ts'
import { decodeRow } from '@ringset/raft'
import { readStateFor } from '#conversation/messages/leader/user-views.ts'
import type { Term } from '#conversation/term.ts'
import type { Proposals } from '#kernel/leader/proposals.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { type RestrictionTask, taskRows } from '../state/restriction-tasks.ts'
import { settingsCommands } from '../state/settings-commands.ts'

/** The size of a page of tasks. A page holds about 50 tasks, which are sent together. */
const pageBytes = 4 * 1024
const passEveryMs = 100

/** Creates the state for one leader progress. A pass visits each slot that has tasks once. */
const newProgress = () => ({
  slots: new Set<number>(),
  /** The pages that this pass has yet to read. */
  pages: [] as { readonly slot: number; readonly after: string }[],
  /** The sets that failed in this pass. Their remaining tasks wait for the next pass. */
  failed: new Set<string>(),
  open: 0,
  passAtMs: 0,
  /** For each slot, the ownership epoch in which a pass found it free of tasks. */
  doneEpochs: new Map<number, number>(),
  ownershipChanges: -1
})
type Progress = ReturnType<typeof newProgress>

/** Completes the block and clear operations of this set's users, even if the requests timed out. */
export class RestrictionSender {
  readonly #term: Term
  readonly #proposals: Proposals
  #progress = newProgress()

  constructor(term: Term, proposals: Proposals) {
    this.#term = term
    this.#proposals = proposals
  }

  tick(): number {
    this.#readPage()
    return this.#progress.open + this.#progress.pages.length > 0 ? 0 : restMs
  }

  #readPage(): void {
    const { env, readRows } = this.#term
    const progress = this.#progress
    if (progress.open > 0 || env.table().table === undefined) return
    if (progress.pages.length === 0 && env.nowMs() >= progress.passAtMs) this.#beginPass(progress)
    const page = progress.pages.pop()
    if (page === undefined) return
    const { slot, after } = page
    const before = `${slotRowKey(slot, taskRows.name, '').slice(0, -1)}0`
    progress.open++
    readRows({ after, before, maxBytes: pageBytes }, ({ rows, more }) => {
      progress.open--
      if (progress !== this.#progress) return
      // After a split, a slot's task count still includes the tasks of the other half.
      if (rows.length === 0 && after === slotRowKey(slot, taskRows.name, ''))
        progress.slots.delete(slot)
      if (more) progress.pages.push({ slot, after: rows.at(-1)![0] })
      for (const [, row] of rows) this.#complete(progress, { slot, ...decodeRow(taskRows, row) })
    })
  }

  #beginPass(progress: Progress): void {
    const { env, machine, rows } = this.#term
    const { ownership } = machine
    const { tasks } = machine.settings
    const hasMoved = ownership.changes !== progress.ownershipChanges
    for (const slot of tasks.grown) progress.doneEpochs.delete(slot)
    for (const slot of hasMoved ? ownership.slotsIn(rows, 'owned') : tasks.grown) {
      if (progress.doneEpochs.get(slot) !== ownership.slotEpoch(rows, slot))
        progress.slots.add(slot)
    }
    tasks.grown.clear()
    progress.failed.clear()
    progress.ownershipChanges = ownership.changes
    progress.passAtMs = env.nowMs() + passEveryMs
    for (const slot of progress.slots) {
      if (ownership.state(rows, slot) !== 'owned') progress.slots.delete(slot)
      else if (tasks.count(rows, slot) === 0) {
        progress.slots.delete(slot)
        progress.doneEpochs.set(slot, ownership.slotEpoch(rows, slot))
      } else progress.pages.push({ slot, after: slotRowKey(slot, taskRows.name, '') })
    }
  }

  /**
   * Completes a task with the same steps as the logic's `changeSettings`. Each is safe to retry.
   */
  #complete(progress: Progress, task: RestrictionTask): void {
    const { env, machine, rows } = this.#term
    const { slot, uid, session } = task
    const id = parseSession(session)
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const { version, blocked, clearedTo } =
      machine.settings.of(rows, task, session) ?? defaultConversationSettings
    const end = (): void => {
      const writer = this.#proposals.open()
      if (writer === undefined) return
      settingsCommands.endRestrictionTask.write(writer, { ...task, slotEpoch, version })
      progress.open++
      this.#proposals.own(() => progress.open--)
      env.flushIn(0)
    }
    const restriction = { uid, session, version, blocked, clearedTo }
    this.#call(progress, peerOf(id, uid) ?? id.routingKey, 'RESTRICT', restriction, () => {
      if (clearedTo <= (readStateFor(this.#term, uid, session)?.readTo ?? clearedTo)) end()
      else this.#call(progress, uid, 'READ', { uid, session, msgid: clearedTo }, end)
    })
  }

  #call<K extends 'RESTRICT' | 'READ'>(
    progress: Progress,
    key: string,
    kind: K,
    payload: PayloadOf<K>,
    next: () => void
  ): void {
    const { env, calls } = this.#term
    const slot = env.table().slotOf(key)
    const { setId, slotEpoch } = env.table().owner(slot)!
    if (progress.failed.has(setId)) return
    const call = calls.send(setId, kind, payload, { slot, slotEpoch }, result => {
      progress.open--
      if (typeof result === 'string') progress.failed.add(setId)
      else if (progress === this.#progress) next()
    })
    if (call !== undefined) progress.open++
  }
}
