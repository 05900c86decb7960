import { restMs } from '@ringset/base/collections/tick-list.ts'
import { defaultConversationSettings } from '@ringset/protocol/packets/conversation-layouts.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { parseSession, peerOf } from '@ringset/protocol/session.ts'
import { decodeRow } from '@ringset/raft'
import type { RouterParts } from '#leader/admission.ts'
import type { Proposals } from '#leader/proposals.ts'
import { writeCommand } from '#state/commands.ts'
import { slotRowKey } from '#state/rows/row-keys.ts'
import { type RestrictionTask, taskRows } from '../state/restriction-tasks.ts'
import { readStateFor } from './user-views.ts'

/** The size of a page of tasks. A page holds about 50 tasks, which are sent together. */
const pageBytes = 4 * 1024
const passEveryMs = 100

/** Creates the state for one leader term. A pass visits each slot that has tasks once. */
const newTerm = () => ({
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
type Term = ReturnType<typeof newTerm>

/** Completes the block and clear operations of this set's users, even if the requests timed out. */
export class RestrictionSender {
  readonly #parts: RouterParts
  readonly #proposals: Proposals
  #term = newTerm()

  constructor(parts: RouterParts, proposals: Proposals) {
    this.#parts = parts
    this.#proposals = proposals
  }

  onLeadership(): void {
    this.#term = newTerm()
  }

  tick(): number {
    this.#readPage()
    return this.#term.open + this.#term.pages.length > 0 ? 0 : restMs
  }

  #readPage(): void {
    const { env, readRows } = this.#parts
    const term = this.#term
    if (term.open > 0 || env.table().table === undefined) return
    if (term.pages.length === 0 && env.nowMs() >= term.passAtMs) this.#beginPass(term)
    const page = term.pages.pop()
    if (page === undefined) return
    const { slot, after } = page
    const before = `${slotRowKey(slot, taskRows.name, '').slice(0, -1)}0`
    term.open++
    readRows({ after, before, maxBytes: pageBytes }, ({ rows, more }) => {
      term.open--
      if (term !== this.#term) return
      // After a split, a slot's task count still includes the tasks of the other half.
      if (rows.length === 0 && after === slotRowKey(slot, taskRows.name, ''))
        term.slots.delete(slot)
      if (more) term.pages.push({ slot, after: rows.at(-1)![0] })
      for (const [, row] of rows) this.#complete(term, { slot, ...decodeRow(taskRows, row) })
    })
  }

  #beginPass(term: Term): void {
    const { env, machine, rows } = this.#parts
    const { ownership } = machine
    const { tasks } = machine.settings
    const hasMoved = ownership.changes !== term.ownershipChanges
    for (const slot of tasks.grown) term.doneEpochs.delete(slot)
    for (const slot of hasMoved ? ownership.slotsIn(rows, 'owned') : tasks.grown) {
      if (term.doneEpochs.get(slot) !== ownership.slotEpoch(rows, slot)) term.slots.add(slot)
    }
    tasks.grown.clear()
    term.failed.clear()
    term.ownershipChanges = ownership.changes
    term.passAtMs = env.nowMs() + passEveryMs
    for (const slot of term.slots) {
      if (ownership.state(rows, slot) !== 'owned') term.slots.delete(slot)
      else if (tasks.count(rows, slot) === 0) {
        term.slots.delete(slot)
        term.doneEpochs.set(slot, ownership.slotEpoch(rows, slot))
      } else term.pages.push({ slot, after: slotRowKey(slot, taskRows.name, '') })
    }
  }

  /**
   * Completes a task with the same steps as the logic's `changeSettings`. Each is safe to retry.
   */
  #complete(term: Term, task: RestrictionTask): void {
    const { env, machine, rows } = this.#parts
    const { slot, uid, session } = task
    const id = parseSession(session)
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const { version, blocked, clearedTo } =
      machine.settings.of(rows, task, session) ?? defaultConversationSettings
    const end = (): void => {
      const writer = this.#proposals.open()
      if (writer === undefined) return
      writeCommand(writer, 'endRestrictionTask', { ...task, slotEpoch, version })
      term.open++
      this.#proposals.own(() => term.open--)
      env.flushIn(0)
    }
    const restriction = { uid, session, version, blocked, clearedTo }
    this.#call(term, peerOf(id, uid) ?? id.routingKey, 'RESTRICT', restriction, () => {
      if (clearedTo <= (readStateFor(this.#parts, uid, session)?.readTo ?? clearedTo)) end()
      else this.#call(term, uid, 'READ', { uid, session, msgid: clearedTo }, end)
    })
  }

  #call<K extends 'RESTRICT' | 'READ'>(
    term: Term,
    key: string,
    kind: K,
    payload: PayloadOf<K>,
    next: () => void
  ): void {
    const { env, calls } = this.#parts
    const slot = env.table().slotOf(key)
    const { setId, slotEpoch } = env.table().owner(slot)!
    if (term.failed.has(setId)) return
    const call = calls.send(setId, kind, payload, { slot, slotEpoch }, result => {
      term.open--
      if (typeof result === 'string') term.failed.add(setId)
      else if (term === this.#term) next()
    })
    if (call !== undefined) term.open++
  }
}
