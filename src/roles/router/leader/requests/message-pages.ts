import { assert } from '../../../../base/errors.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import {
  hardLimits,
  type Message,
  type Page,
  type ReadState
} from '../../../../protocol/packets/layouts.ts'
import { isInShare } from '../../../../protocol/share.ts'
import type { RouterLimits } from '../../limits.ts'
import { isContact, readStateOf } from '../../state/sessions/read-cursors.ts'
import { positionOf } from '../../state/sessions/session-state.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import { decodeMessage, firstMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'
import type { Receipts } from '../delivery/receipts.ts'
import type { SessionRoute, SessionRoutes } from '../session-routes.ts'

/** A SYNC in progress. */
interface Sync {
  readonly uid: string
  readonly fromNewest: boolean
  readonly since: number
  /** Sessions whose read state has changed since. */
  readonly changed: SessionRow[]
}

interface Missing {
  readonly pages: readonly Page[]
  readonly bytes: number
  readonly whole: boolean
}

/** Size of a message in an answer, without its body. */
const messageOverheadBytes = 160
/**
 * Work of one part of a SYNC, in the unit of the users' budgets. A session whose row is not read
 * costs less.
 */
const partCostBytes = 128 * 1024
const sessionCostBytes = 64
const skippedCostBytes = 8
/** Read states in an answer to SYNC. */
const readsMax = 1_000

/** Reads messages from the rows, in pages of bounded size. */
export class MessagePages {
  readonly #parts: RouterParts
  readonly #routes: SessionRoutes
  readonly #limits: RouterLimits
  readonly #receipts: Receipts

  constructor(parts: RouterParts, routes: SessionRoutes, limits: RouterLimits, receipts: Receipts) {
    this.#parts = parts
    this.#routes = routes
    this.#limits = limits
    this.#receipts = receipts
  }

  /**
   * The messages that a device lacks, from a limited number of sessions. A cursor above the latest
   * message is ignored, because cursors never move back. Sessions of other users are ignored too,
   * so that one bad cursor does not prevent the device from syncing. The generator takes one step
   * per session. Messages that arrive between two steps are pushed as usual.
   */
  *sync(request: PayloadOf<'SYNC'>): Generator<void, PayloadOf<'SYNC_OK'>> {
    const { uid, share, fromNewest, since, skip } = request
    // Later changes are reported next time.
    const { index } = this.#parts.machine
    const sync: Sync = { uid, fromNewest, since, changed: [] }
    const pages: Page[] = []
    let roomBytes = this.#limits.pageBytes
    let whole = true
    let costBytes = 0
    let next = skip
    const answer = (upTo: number): PayloadOf<'SYNC_OK'> => {
      const known = whole && share > 0 ? index : 0
      return { pages, more: !whole, ...readsOf(sync, known), next: whole ? upTo : 0, costBytes }
    }
    for (const [session, after] of this.#sessions(request)) {
      if (costBytes >= partCostBytes) return answer(next)
      yield
      next++
      costBytes += after === undefined ? skippedCostBytes : sessionCostBytes
      if (after === undefined) continue
      this.#receipts.add({ uid, session, msgid: after })
      const missing = this.#missing(sync, session, after, roomBytes)
      pages.push(...missing.pages)
      roomBytes -= missing.bytes
      whole &&= missing.whole
      if (!whole && roomBytes <= 0) break
    }
    return answer(0)
  }

  /**
   * The reported sessions, then all of the user, always in the same order: with the cursor of the
   * device, or undefined if the session was reported already or belongs to another share.
   */
  *#sessions({
    uid,
    share,
    cursors,
    skip
  }: PayloadOf<'SYNC'>): Generator<readonly [string, number | undefined], void> {
    const reported = new Map<string, number>()
    for (const { session, msgid } of cursors) {
      reported.set(session, Math.max(msgid, reported.get(session) ?? 0))
    }
    let left = skip
    for (const one of reported) {
      if (left > 0) left--
      else yield one
    }
    if (share === 0) return
    const { env, machine, rows } = this.#parts
    for (const session of machine.users.sessions(rows, env.table().slotOf(uid), uid, left)) {
      const isListed = reported.has(session) || !isInShare(share, session)
      yield [session, isListed ? undefined : 0]
    }
  }

  /**
   * The messages of a session after `after`: one page at most.
   * With `fromNewest`, a device without messages of the session gets an empty page, whose `first`
   * moves its cursor to the latest message.
   */
  #missing(
    { uid, fromNewest, since, changed }: Sync,
    session: string,
    after: number,
    roomBytes: number
  ): Missing {
    const { machine, rows } = this.#parts
    const nothing = { pages: [], bytes: 0, whole: true }
    const route = this.#routes.ofMember(session, uid)
    if (route === undefined) return nothing
    const row = machine.sessions.get(rows, route.slot, session)
    const { latest } = row
    if (since > 0 && row.changedAt > since && isContact(row, positionOf(session, uid))) {
      changed.push(row)
    }
    if (latest <= after) return nothing
    if (roomBytes <= 0) return { ...nothing, whole: false }
    if (fromNewest && after === 0) {
      const start = { session, first: latest + 1, latest, messages: [] }
      return { pages: [start], bytes: messageOverheadBytes, whole: true }
    }
    const { pageMessages } = this.#limits
    const { page, bytes, whole } = this.page(route, session, after + 1, pageMessages, roomBytes)
    return { pages: [page], bytes, whole }
  }

  /**
   * Messages from `from` on, within the limits; at least one if there is any. `whole`: the page
   * ends with the latest message.
   */
  page(
    route: SessionRoute,
    session: string,
    from: number,
    limit: number,
    limitBytes: number
  ): { page: Page; bytes: number; whole: boolean } {
    const { machine, rows } = this.#parts
    const { latest, first } = machine.sessions.get(rows, route.slot, session)
    const messages: Message[] = []
    const count = Math.min(limit, this.#limits.pageMessages)
    let bytes = 0
    let msgid = Math.max(from, first)
    while (msgid <= latest && messages.length < count) {
      const found = firstMessage(rows, route.slot, session, msgid, latest)
      assert(found !== undefined, 'a timeline has no gap', { session, msgid })
      bytes += found.row.length + messageOverheadBytes
      if (messages.length > 0 && bytes > limitBytes) break
      messages.push(decodeMessage(found.row))
      msgid = found.msgid + 1
    }
    return { page: { session, first, latest, messages }, bytes, whole: msgid > latest }
  }
}

/**
 * The changed read states, oldest changes first if they are too many for one answer.
 * @param upTo index up to which all changes were found; 0 = not all sessions were examined.
 */
function readsOf({ uid, changed }: Sync, upTo: number): { reads: ReadState[]; index: number } {
  let index = upTo
  let listed = changed
  if (changed.length > readsMax) {
    changed.sort((a, b) => a.changedAt - b.changedAt)
    const last = changed[readsMax]!.changedAt
    // The changes of one entry stay together.
    listed = changed.filter(({ changedAt }) => changedAt <= last).slice(0, hardLimits.listItems)
    index = Math.min(index, last)
  }
  return { reads: listed.map(row => readStateOf(row, positionOf(row.session, uid))), index }
}
