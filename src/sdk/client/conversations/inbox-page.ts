import { RingsetError } from '@ringset/base'
import type { InboxFilter, PayloadOf } from '@ringset/protocol/packets'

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
