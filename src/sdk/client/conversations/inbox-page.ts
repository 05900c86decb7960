import { RingsetError } from '@ringset/base'
import type { InboxFilter, PayloadOf } from '@ringset/protocol/packets'
import type { Conversation, ConversationPage } from '../api.ts'

type Page = PayloadOf<'CONVERSATIONS_OK'>

/** The requests of one call while the set is counting. Each examines 5,000 conversations. */
const requestsMax = 100

/** Returns the filter for these options of a list, or undefined if the plain list answers them. */
export function inboxFilterOf(
  options: { readonly prefix?: string | undefined; unreadOnly: boolean; withTotals: boolean },
  tenantPrefix = ''
): InboxFilter | undefined {
  const { prefix = '', unreadOnly, withTotals } = options
  return prefix !== '' || unreadOnly || withTotals
    ? { prefix, tenantPrefix, unreadOnly }
    : undefined
}

/**
 * Reads a page of the conversation list, and waits while the set counts an inbox.
 * @param ask sends CONVERSATIONS.
 */
export async function readListPage(ask: () => Promise<Page>): Promise<Page> {
  for (let requests = 0; requests < requestsMax; requests++) {
    const page = await ask()
    if (!page.isCounting) return page
  }
  throw new RingsetError('OVERLOADED', 'the conversations are still being counted')
}

/** What decides a conversation's place in the list. */
export interface ListPlace extends Pick<Conversation, 'session' | 'atMs'> {
  readonly settings: { readonly pinned: boolean }
}

export interface PlacedPage {
  readonly page: ConversationPage
  /** Where the page has ended. Its last conversation may have moved since. */
  readonly end: ListPlace | undefined
}

export function endOf({ conversations }: Page): ListPlace | undefined {
  const last = conversations.at(-1)
  if (last === undefined) return undefined
  const { session, settings = { pinned: false } } = last.state
  return { session, settings, atMs: last.message.atMs }
}

/** Compares as the cluster orders a list: pinned first, then by the newest message, then by id. */
export function inListOrder(a: ListPlace, b: ListPlace): number {
  const byId = +(a.session > b.session) - +(a.session < b.session)
  return +b.settings.pinned - +a.settings.pinned || b.atMs - a.atMs || byId
}
