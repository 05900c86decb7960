import { compare, type SearchPosition } from '@ringset/protocol/features'
import { type Message, messageKinds } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { unlessWithheld } from '#conversation/messages/state/message-view.ts'
import type { Candidates } from '#conversation/retention/leader/archive.ts'
import { archiveAnswer, lacksErasure } from '#conversation/retention/leader/archived-messages.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import { messagesOf } from '#kernel/state/sessions/timelines.ts'
import { skewMaxMs } from './candidates.ts'
import type { ArchivedPart } from './index/scope.ts'
import type { Page } from './page.ts'
import type { Reach } from './reach.ts'
import type { SearchedSession } from './searched-session.ts'

/** The most messages that are read to find the edits that the archive does not have yet. */
const unarchivedMax = 2_000
/** The maximum number of single messages that a page fetches from the archive. */
const fetchesMax = 20
/** Extra candidates fetched per page, because some match only in an old version. */
const spareCandidates = 5

type Found = Candidates['candidates'][number] | (SearchPosition & { readonly shown: Message })

/** Adds the messages that have left the routers to a page. */
export class ArchiveSearch {
  readonly #host: Host
  readonly #reach: Reach
  readonly #page: Page
  readonly #opened = new Map<string, SearchedSession>()
  #fetches = 0

  constructor(host: Host, reach: Reach, page: Page) {
    this.#host = host
    this.#reach = reach
    this.#page = page
  }

  *run(uid: string): ReadSteps {
    const page = this.#page
    const sinceMs = (page.end?.atMs ?? 0) - skewMaxMs
    const archived = this.#reach.archived().filter(({ newestMs }) => newestMs >= sinceMs)
    if (archived.length === 0) return
    const found = this.#host.archive && (yield* this.#ask(uid, archived))
    if (found === undefined || this.#isRewound(found)) {
      page.isPartial = true
      return
    }
    page.isPartial ||= found.hasGaps
    const last = found.candidates.at(-1)
    if (!found.isComplete && last !== undefined) page.endAt(last)
    if (found.examinedTo !== undefined) page.endAt(found.examinedTo)
    const firsts = new Map(archived.map(({ session, first }) => [session, first]))
    const edited = yield* this.#recentlyEdited(archived, found)
    const places = [...found.candidates, ...edited].filter(at => page.covers(at)).sort(compare)
    page.beginPart()
    for (const place of places) {
      yield
      const shown = yield* this.#show(place, firsts.get(place.session)!)
      if (shown !== undefined) page.examine(place, () => shown)
      if (page.isPartFull && place !== places.at(-1)) return page.endAt(place)
    }
  }

  #open(session: string): SearchedSession {
    const source = this.#opened.get(session) ?? this.#reach.reopen(session)
    this.#opened.set(session, source)
    return source
  }

  /** The result is undefined if the archive has failed. */
  *#ask(uid: string, archived: readonly ArchivedPart[]): ReadSteps<Candidates | undefined> {
    const { query, after, limit } = this.#page.options
    const ranges = archived.flatMap(({ session, first, horizon, ranges }) =>
      ranges.map(range => ({ ...range, session, first, horizon }))
    )
    const keys = { keys: query.keys(), formerKeys: query.formerKeys() }
    const request = { uid, ...keys, ranges, after, limit: limit + spareCandidates }
    const host = this.#host
    return yield* resultOf(done => host.archive!.search(request, archiveAnswer(host, done)))
  }

  #isRewound({ archivedTo, candidates }: Candidates): boolean {
    return [...new Set(candidates.map(({ session }) => session))].some(session =>
      lacksErasure(this.#host, this.#open(session).row, archivedTo.get(session)!)
    )
  }

  /** Finds the archived messages that match by an edit which the archive has not received. */
  *#recentlyEdited(
    archived: readonly ArchivedPart[],
    { archivedTo }: Candidates
  ): ReadSteps<Found[]> {
    const found: Found[] = []
    let count = 0
    for (const { session, first, horizon } of archived) {
      const from = Math.max((archivedTo.get(session) ?? 0) + 1, first)
      if (from > horizon) continue
      const source = this.#open(session)
      for (const stored of messagesOf(this.#host.rows, source.row, from, horizon)) {
        this.#page.isPartial ||= ++count > unarchivedMax
        if (count > unarchivedMax) return found
        yield
        const edit = unlessWithheld(stored, source.view.reader.uid)
        const target = edit.header?.kind === messageKinds.edit ? edit.header.target : first
        if (target >= first || !source.mayRead(target)) continue
        const matches = this.#page.options.query.finds(edit)
        const shown = matches ? yield* this.#fetch(source, target) : undefined
        if (shown !== undefined) found.push({ ...source.placeOf(shown), shown })
      }
    }
    return found
  }

  /** @param first the oldest msgid on the routers, from before the archive was asked. */
  *#show(place: Found, first: number): ReadSteps<Message | undefined> {
    if ('shown' in place) return place.shown
    const source = this.#open(place.session)
    if (!source.mayRead(place.msgid)) return undefined
    const shown = source.showArchived(place, first)
    return shown ? shown[0] : yield* this.#fetch(source, place.msgid)
  }

  *#fetch(source: SearchedSession, msgid: number): ReadSteps<Message | undefined> {
    const shown = ++this.#fetches > fetchesMax ? undefined : yield* source.fetch(msgid)
    this.#page.isPartial ||= shown === undefined
    return shown?.[0]
  }
}
