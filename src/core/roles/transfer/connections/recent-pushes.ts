import type { Page } from '#protocol/packets/layouts.ts'

/** The messages of further sessions are sent twice. */
const sessionsMax = 64

/** What a connection was sent after its heartbeat, whose cursors therefore lack it. */
export class RecentPushes {
  /** The first consecutive messages of each session. */
  #ranges: Map<string, { readonly from: number; upTo: number }> | undefined

  add({ session, messages }: Page): void {
    this.#ranges ??= new Map()
    for (const { msgid } of messages) {
      const range = this.#ranges.get(session)
      if (range?.upTo === msgid - 1) range.upTo = msgid
      else if (range === undefined && this.#ranges.size < sessionsMax) {
        this.#ranges.set(session, { from: msgid, upTo: msgid })
      }
    }
  }

  /** Shortens a page of the answer only at its start: a client may discard what follows a gap. */
  omitFrom(page: Page): Page {
    const range = this.#ranges?.get(page.session)
    if (range === undefined || range.from !== page.messages[0]?.msgid) return page
    return { ...page, messages: page.messages.filter(({ msgid }) => msgid > range.upTo) }
  }
}
