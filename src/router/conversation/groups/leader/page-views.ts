import { getOrInsert } from '@ringset/base/collections'
import {
  type Message,
  messageBytes,
  messageKinds,
  type Page,
  type Route
} from '@ringset/protocol/packets'
import { messageOverheadBytes } from '#conversation/sync/leader/message-pages.ts'
import { endless, lastInterval, latestFor, type Member, shownTo } from '../state/member.ts'

/** An online member in this set, with some or all of that member's connections. */
export interface Listener {
  readonly slot: number
  readonly member: Member
  readonly routes: readonly Route[]
}

/**
 * The length of the pause after a page is sent, per receiving connection. Writing twenty messages
 * to a connection costs about as much as writing one, so the pause makes a busy group send fewer
 * and larger pages.
 */
export const pausePerConnectionMs = 0.1

/** A page as some members see it, together with those members' connections. */
interface PageView {
  readonly pages: readonly Page[]
  readonly gateways: { readonly route: Route; readonly connIds: number[] }[]
}

/** Groups members by which messages in a page they may see. Most members see the whole page. */
export class PageViews {
  readonly #page: Page
  readonly #whole: PageView
  readonly #others = new Map<string, PageView>()
  readonly #first: number
  /** Members who can read back to this msgid get the page unchanged. 0 if no member does. */
  readonly #oldest: number

  constructor(page: Page) {
    this.#page = page
    this.#whole = { pages: [page], gateways: [] }
    this.#first = page.messages[0]!.msgid
    this.#oldest = page.messages.reduce((oldest, { header }) => {
      if (header?.kind === messageKinds.roster || header?.thread?.author) return 0
      return Math.min(oldest, header?.target || oldest)
    }, this.#first)
  }

  get sizeBytes(): number {
    const { messages } = this.#page
    return messages.reduce((sum, message) => sum + messageBytes(message) + messageOverheadBytes, 0)
  }

  /**
   * Adds a member to those who get the same view of the page.
   * @returns the number of connections that will receive messages.
   */
  add(member: Member, routes: readonly Route[]): number {
    const { from, to } = lastInterval(member)
    if (to < this.#first) return 0
    const readsFrom = member.historyTo === from ? 1 : from
    const seesAll = to === endless && from <= this.#first && readsFrom <= this.#oldest
    const { gateways } = seesAll ? this.#whole : this.#viewOf(member)
    for (const route of routes) {
      const known = gateways.find(
        ({ route: other }) =>
          other.transferBootId === route.transferBootId && other.transferId === route.transferId
      )
      if (known === undefined) gateways.push({ route, connIds: [route.connId] })
      else known.connIds.push(route.connId)
    }
    return routes.length
  }

  all(): PageView[] {
    return [this.#whole, ...this.#others.values()]
  }

  #viewOf(member: Member): PageView {
    const { messages } = this.#page
    const runs: Message[][] = member.intervals.map(({ from, to }) =>
      messages
        .filter(({ msgid }) => from <= msgid && msgid <= to)
        .map(message => shownTo(member, message))
    )
    const latest = latestFor(member, this.#page.latest)
    const shown = runs.flat().map(({ msgid, header }) => `${msgid}:${header?.kind}`)
    const key = `${latest} ${shown.join()}`
    return getOrInsert(this.#others, key, () => {
      const pages = runs
        .filter(run => run.length > 0)
        .map(run => ({ ...this.#page, latest, messages: run }))
      return { pages, gateways: [] }
    })
  }
}
