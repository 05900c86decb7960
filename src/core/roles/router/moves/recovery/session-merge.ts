/*
 * Repairs the sessions of a set that an operator has resumed after a rollback (set-resumption.ts).
 * Each session has a *home* set, which assigns its msgids, and *copies* in the sets of its other
 * members. After a rollback, a copy may have messages that the home has lost, or other messages
 * under the same msgids. Before the set serves again, its leader:
 *
 * 1. extends the sessions whose home is here from all copies. In a conflict the copy wins, because
 *    its set may have served all along, and the home's messages are set aside;
 * 2. adds a *break* to each session, a jump to much higher msgids, and appends the messages that
 *    were set aside;
 * 3. drops those of its own copies that their homes contradict.
 *
 * Invariants:
 * - Afterwards a msgid names the same message in a session's home and its copies (I-2 in
 *   docs/architecture.md).
 * - No copy is dropped before its home has read it: a home that is being resumed too answers step 3
 *   only after its own merge.
 */

import { encodeMessage } from '#protocol/content/stored-message.ts'
import { eraMessages, isBreak, lastBefore, nextEra } from '#protocol/eras.ts'
import type { PayloadOf } from '#protocol/packets/kinds.ts'
import { resumptionOf } from '#protocol/table/lineage.ts'
import { ownersOf } from '#protocol/table/runs.ts'
import { decodeRow } from '#raft/replica/row-format.ts'
import { cursorOf } from '../../leader/channels/base-pieces.ts'
import type { SharedPorts } from '../../leader/shared-ports.ts'
import { differ } from '../../state/commands/forked-messages.ts'
import type { CommandName, CommandOf } from '../../state/commands.ts'
import { setAsidePrefix, setAsideRows } from '../../state/fence/resumption-state.ts'
import { slotRowKey, slotRowName } from '../../state/rows/row-keys.ts'
import { readMessage, type SessionRef } from '../../state/sessions/timelines.ts'
import { targetSetsOf } from '../slot-arrival.ts'
import { type PrefixPage, propose, readPage, type Steps, slotsWithRows } from '../steps.ts'

type Question = Partial<Pick<PayloadOf<'SLOT_READ'>, 'after' | 'ranges'>>
type Answer = PayloadOf<'SLOT_READ_OK'>

/** The sessions of a slot in another set; without `setId`, in the present owner of the slot. */
interface Source {
  readonly slot: number
  readonly setId?: string
}

/** A message of a session. */
interface Place {
  readonly session: string
  readonly msgid: number
}

const rangesMax = 200

/** One attempt at the merge, written as a generator: see `Steps`. A new leader starts over. */
export class SessionMerge {
  readonly #ports: SharedPorts
  readonly #pause: (resume: () => void) => void
  /** The epoch of the resumption. The slots arrive as if in a move of this epoch. */
  readonly #move: number

  /** Prepares a merge. @param pause a step that waits before a retry. */
  constructor(ports: SharedPorts, pause: (resume: () => void) => void) {
    this.#ports = ports
    this.#pause = pause
    this.#move = ports.parts.machine.resumption.ofGroup(ports.parts.rows).epoch
  }

  *run(): Steps {
    const { env, machine, rows, setId } = this.#ports.parts
    // Any entry brings the splits of the table into the log.
    yield* this.#commit('routeEpoch', { epoch: 0 })
    yield* this.#completeDrop()
    const slots = machine.ownership.slotsIn(rows, 'importing')
    const move = this.#move
    // Connections and derived indexes are deleted, as in a move.
    for (const kind of machine.catalog.namesOf('discarded')) {
      yield* this.#eachPage(slots, kind, (slot, ids) => {
        const deleted = ids.map(id => ({ key: slotRowKey(slot, kind, id), value: Buffer.alloc(0) }))
        return this.#commit('importRows', { slot, move, rows: deleted })
      })
    }
    for (const slot of slots) yield* this.#mergeSlot(slot)
    yield* this.#eachPage(slots, 'session', (slot, ids) => {
      const sessions = ids.map(id => ({ session: id, targetSets: targetSetsOf(this.#ports, id) }))
      return this.#commit('breakSessions', {
        slot,
        move,
        era: machine.eras.get(rows, slot),
        sessions
      })
    })
    yield* this.#appendSetAside()
    yield* this.#commit('slotSteps', { step: 'imported', slots, move, epoch: 0 })
    const owners = ownersOf(env.table().table!.runs)
    const foreign = owners.flatMap((owner, slot) => (owner === setId ? [] : slot))
    yield* this.#eachPage(foreign, 'session', (slot, ids) => this.#checkCopies(slot, ids))
    yield* this.#commit('resumed', {})
    env.log.warn('set_resumed', { setId })
  }

  *#mergeSlot(slot: number): Steps {
    const { machine, rows } = this.#ports.parts
    const era = machine.eras.get(rows, slot)
    for (const setId of this.#otherSets()) {
      let after = ''
      do {
        const page = yield* this.#ask({ setId, slot }, { after })
        // A copy from an earlier era has nothing that could follow the messages here.
        const copies = (page?.sessions ?? []).filter(({ session, msgid }) => {
          const latest = this.#latest({ slot, session })
          return msgid > 0 && latest < era * eraMessages && latest < nextEra(msgid)
        })
        yield* this.#mergeCopies({ setId, slot }, copies)
        after = page?.next ?? ''
      } while (after !== '')
    }
  }

  /** The other sets in merge order. The last copy wins, so resumed sets come first. */
  #otherSets(): string[] {
    const { env, setId } = this.#ports.parts
    const table = env.table().table!
    const resumedAt = (id: string): number => resumptionOf(table, id)?.epoch ?? 0
    const ids = table.sets.map(({ id }) => id).filter(id => id !== setId)
    return ids.sort((a, b) => resumedAt(b) - resumedAt(a))
  }

  *#mergeCopies(source: Source, copies: Answer['sessions']): Steps {
    const { slot } = source
    const newestCommon = copies.map(({ session, msgid }) => {
      return { session, msgid: Math.min(msgid, this.#latest({ slot, session })) }
    })
    const diverged = yield* this.#diverged(source, newestCommon)
    for (const place of diverged) {
      const { session } = place
      yield* this.#drop({ slot, session }, yield* this.#forkMsgid(source, place))
    }
    yield* this.#importMessages(source, copies)
    // Take the read cursors of a diverged session from the copy: ours counted other messages.
    const sessions = copies
      .filter(copy => diverged.some(({ session }) => session === copy.session))
      .map(({ session, state }) => ({ slot, session, state, latest: 0, senders: Buffer.alloc(0) }))
    if (sessions.length > 0)
      yield* this.#commit('importSessions', { slot, move: this.#move, sessions })
  }

  /**
   * Those of these messages in whose place the source has another one, or none. Two timelines that
   * agree on a message agree on all earlier ones. A message that has expired counts as equal.
   */
  *#diverged(source: Source, places: readonly Place[]): Steps<Place[]> {
    const { rows } = this.#ports.parts
    const ownAt = ({ session, msgid }: Place) => readMessage(rows, { ...source, session }, msgid)
    const diverged: Place[] = []
    for (let open = places.filter(ownAt); open.length > 0; ) {
      const ranges = open.slice(0, rangesMax).map(({ session, msgid }) => {
        return { session, from: msgid, to: msgid, staged: undefined }
      })
      const answer = yield* this.#ask(source, { ranges })
      if (answer === undefined) break
      const found = new Map(answer.messages.map(({ session, message }) => [session, message]))
      const expired = new Set(answer.bases?.map(({ session }) => session))
      // An answer may end early, but covers the first range.
      open = open.filter((place, at) => {
        const theirs = found.get(place.session)
        if (expired.has(place.session)) return false
        if (theirs === undefined && at > 0) return true
        if (theirs === undefined || differ(ownAt(place)!, theirs)) diverged.push(place)
        return false
      })
    }
    return diverged
  }

  /** Goes back from a diverged message to the first one. */
  *#forkMsgid(source: Source, { session, msgid }: Place): Steps<number> {
    for (let first = msgid; ; ) {
      const own = readMessage(this.#ports.parts.rows, { ...source, session }, first)!
      const previous = isBreak(own) ? lastBefore(own) : first - 1
      if ((yield* this.#diverged(source, [{ session, msgid: previous }])).length === 0) return first
      first = previous
    }
  }

  /** Extends the sessions up to these messages of the source. */
  *#importMessages(source: Source, newest: readonly Place[]): Steps {
    const { slot } = source
    const head = { slot, move: this.#move }
    const rangeOf = ({ session, msgid }: Place) => {
      const staged = cursorOf(this.#ports.parts, { slot, session })
      return { session, from: this.#latest({ slot, session }) + 1, to: msgid, staged }
    }
    const isIncomplete = (place: Place): boolean => rangeOf(place).from <= place.msgid
    for (
      let open = newest.filter(isIncomplete);
      open.length > 0;
      open = open.filter(isIncomplete)
    ) {
      const ranges = open.slice(0, rangesMax).map(rangeOf)
      const answer = yield* this.#ask(source, { ranges })
      if (answer === undefined) return
      const bases = (answer.bases ?? []).map(base => ({ ...base, slot }))
      if (bases.length > 0) yield* this.#commit('importBases', { ...head, bases })
      const messages = answer.messages.map(({ session, message }) => {
        return { session, message: encodeMessage(message) }
      })
      yield* this.#commit('importCopies', { ...head, messages })
      // Without progress, the source has deleted its copy in the meantime.
      const { from, staged } = rangeOf(open[0]!)
      if (from === ranges[0]!.from && staged?.next === ranges[0]!.staged?.next) open.shift()
    }
  }

  *#appendSetAside(): Steps {
    for (;;) {
      const { rows } = yield* readPage(this.#ports, `${setAsidePrefix}/`)
      if (rows.length === 0) return
      const items = rows.map(([key, row]) => {
        return { key, targetSets: targetSetsOf(this.#ports, decodeRow(setAsideRows, row).session) }
      })
      yield* this.#commit('appendSetAside', { items })
    }
  }

  /** Drops the copies that their home contradicts. They are pulled again when the set serves. */
  *#checkCopies(slot: number, sessions: readonly string[]): Steps {
    const newest = sessions.map(session => ({ session, msgid: this.#latest({ slot, session }) }))
    for (const { session, msgid } of yield* this.#diverged({ slot }, newest)) {
      yield* this.#drop({ slot, session }, msgid)
    }
  }

  *#drop(at: SessionRef, forkMsgid: number): Steps {
    this.#ports.parts.env.log.warn('session_diverged', { ...at, msgid: forkMsgid })
    yield* this.#commit('dropDiverged', {
      ...at,
      forkMsgid,
      limit: this.#ports.limits.pageMessages
    })
    yield* this.#completeDrop()
  }

  *#completeDrop(): Steps {
    const { machine, rows } = this.#ports.parts
    const limit = this.#ports.limits.pageMessages
    while (machine.resumption.ofGroup(rows).dropping) yield* this.#commit('dropMessages', { limit })
  }

  #latest({ slot, session }: SessionRef): number {
    const { machine, rows } = this.#ports.parts
    return machine.sessions.get(rows, slot, session).latest
  }

  /** Visits the ids of the rows of one kind in these slots. */
  *#eachPage(
    slots: readonly number[],
    kind: string,
    visit: (slot: number, ids: string[]) => Steps
  ): Steps {
    for (const slot of yield* slotsWithRows(this.#ports, slots, [kind])) {
      const prefix = slotRowKey(slot, kind, '')
      for (let after: string | undefined = prefix; after !== undefined; ) {
        const page: PrefixPage = yield* readPage(this.#ports, prefix, after)
        if (page.rows.length > 0)
          yield* visit(
            slot,
            page.rows.map(([key]) => slotRowName(key).id)
          )
        after = page.next
      }
    }
  }

  *#commit<K extends CommandName>(name: K, command: CommandOf<K>): Steps {
    while (!(yield* propose(this.#ports, name, command))) yield this.#pause
  }

  /**
   * Requests messages, or else a page of sessions, until the source answers.
   * @returns undefined if the set has been removed, or the owner is lost.
   */
  *#ask({ slot, setId }: Source, { after = '', ranges = [] }: Question): Steps<Answer | undefined> {
    const { env, calls } = this.#ports.parts
    const part = ranges.length > 0 ? 'messages' : 'sessions'
    const request = { slot, epoch: this.#move, part, after, ranges, ofCopies: true } as const
    for (;;) {
      const set = env.table().set(setId ?? env.table().owner(slot)!.setId)
      if (set === undefined || (setId === undefined && set.state === 'lost')) return undefined
      let answer: Answer | undefined
      yield resume => {
        const call = calls.send(set.id, 'SLOT_READ', request, { slot }, result => {
          if (typeof result !== 'string') answer = result
          resume()
        })
        if (call === undefined) resume()
      }
      if (answer !== undefined) return answer
      yield this.#pause
    }
  }
}
