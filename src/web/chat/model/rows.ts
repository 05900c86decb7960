import type { ConversationItem, MessageItem } from '@ringset/sdk/client'

/** A line of the conversation view. */
export type Row =
  | { readonly kind: 'day'; readonly key: string; readonly atMs: number }
  | { readonly kind: 'unread'; readonly key: string }
  | Exclude<ConversationItem, MessageItem>
  | { readonly kind: 'notice'; readonly key: string; readonly item: MessageItem }
  | MessageRow

export interface MessageRow {
  readonly kind: 'message'
  readonly key: string
  readonly item: MessageItem
  /** Messages that one user sends within a few minutes form a series with one timestamp. */
  readonly startsSeries: boolean
  readonly endsSeries: boolean
  /**
   * The delivery state of the user's own message is shown only if it differs from the next one's.
   */
  readonly marksState: boolean
  /** In a small group, a message is `read` once any other member has read it. */
  readonly state: MessageItem['state']
}

const seriesMs = 5 * 60_000

/**
 * @param unreadAfter the msgid after which the "New messages" divider appears
 * @param othersReadTo the highest receipt of the group's other members
 */
export function rowsOf(
  items: readonly ConversationItem[],
  unreadAfter = Number.POSITIVE_INFINITY,
  othersReadTo = 0
): Row[] {
  // A thread's read cursor is private.
  const stateOf = ({ own, msgid, thread, state }: MessageItem) =>
    own && msgid && msgid <= othersReadTo && thread?.broadcast !== false ? 'read' : state
  const rows: Row[] = []
  const firstUnread = items.find(
    item => item.kind === 'message' && !item.own && item.msgid! > unreadAfter
  )
  const continues = (a?: ConversationItem, b?: ConversationItem): b is MessageItem =>
    b !== firstUnread && a?.kind === 'message' && b?.kind === 'message' && isSameSeries(a, b)
  // Imported messages are older than the creation of their group, which then gets no date
  // separator.
  const firstMs = items.find(item => item.kind === 'message')?.atMs ?? Number.POSITIVE_INFINITY
  for (const [index, item] of items.entries()) {
    const before = items[index - 1]
    const after = items[index + 1]
    if (
      before
        ? !isSameDay(before.atMs, item.atMs)
        : item.atMs <= firstMs || isSameDay(item.atMs, firstMs)
    ) {
      rows.push({ kind: 'day', key: `day ${item.key}`, atMs: item.atMs })
    }
    if (item === firstUnread) rows.push({ kind: 'unread', key: 'unread' })
    const folded = foldedArrivals(rows.at(-1), item)
    if (folded) {
      rows[rows.length - 1] = folded
      continue
    }
    if (item.kind !== 'message' || item.isNotice) {
      rows.push(item.kind === 'message' ? { kind: 'notice', key: item.key, item } : item)
      continue
    }
    const next = continues(item, after) ? after : undefined
    const state = stateOf(item)
    const marksState = item.own && (next && stateOf(next)) !== state
    const startsSeries = !continues(before, item)
    const series = { startsSeries, endsSeries: !next }
    rows.push({ kind: 'message', key: item.key, item, ...series, marksState, state })
  }
  return rows
}

/**
 * Consecutive joins and additions are collapsed into one line. It names an actor only if there is
 * just one.
 */
function foldedArrivals(row: Row | undefined, item: ConversationItem): Row | undefined {
  if (row?.kind !== 'event' || item.kind !== 'event') return undefined
  const events = [row.event, item.event]
  if (!events.every(({ action }) => action === 'join' || action === 'add')) return undefined
  const uids = [...new Set(events.flatMap(event => event.uids))]
  const isOneActor = events.every(({ action, from }) => action === 'add' && from === row.event.from)
  const action = isOneActor && row.event.from !== '' ? 'add' : 'join'
  return { ...item, key: row.key, event: { ...item.event, action, uids } }
}

function isSameSeries(a: MessageItem, b: MessageItem): boolean {
  if (a.isNotice || b.isNotice) return false
  return a.from === b.from && b.atMs - a.atMs < seriesMs && isSameDay(a.atMs, b.atMs)
}

function isSameDay(aMs: number, bMs: number): boolean {
  return new Date(aMs).toDateString() === new Date(bMs).toDateString()
}
