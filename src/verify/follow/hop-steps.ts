import type { MessageHop } from '@ringset/protocol/server'
import type { TimedStep } from './journey.ts'
import type { MessageName } from './message-name.ts'

/**
 * Whether `seen` belongs to the named message. An equal label or an equal msgid is enough, so that
 * a msgid which was assigned twice shows both of its messages.
 */
export function isOfMessage(seen: Partial<MessageName>, name: MessageName): boolean {
  if (seen.session !== name.session) return false
  if (name.label !== undefined && seen.label === name.label) return true
  return name.msgid !== undefined && seen.msgid === name.msgid
}

/**
 * Returns the packets that carried a message, and their responses.
 * @param hops the recorded hops, sorted by time.
 */
export function hopSteps(hops: readonly MessageHop[], name: MessageName): TimedStep[] {
  const answered = answeredWith(hops, name.msgid)
  const requests = new Set<string>()
  /** Each channel's unacknowledged position, keyed by its source and target. */
  const unconfirmed = new Map<string, number>()
  const nodes = new Map(hops.map(({ to, node }) => [to, node]))
  const named = (endpoint: string): string =>
    nodes.has(endpoint) ? `${endpoint} (${nodes.get(endpoint)})` : endpoint
  const own = hops.filter(hop => {
    const { kind, from, to, position = 0 } = hop
    if (kind === 'CHANNEL_OK') {
      const channel = `${to} ${from}`
      return (
        position >= (unconfirmed.get(channel) ?? Number.POSITIVE_INFINITY) &&
        unconfirmed.delete(channel)
      )
    }
    if (hop.session === undefined) return requests.has(exchangeOf(hop))
    // A message without a label is found by the msgid in its response.
    const isAnswered =
      kind === 'APPEND' && hop.session === name.session && answered.has(exchangeOf(hop))
    if (!isAnswered && !isOfMessage(hop, name)) return false
    if (kind === 'APPEND') requests.add(exchangeOf(hop))
    if (kind === 'CHANNEL') unconfirmed.set(`${from} ${to}`, position)
    return true
  })
  return own.map(hop => ({
    atMs: hop.atMs,
    kind: isCommit(hop) ? 'commit' : 'hop',
    from: named(hop.from),
    to: named(hop.to),
    text: hopText(hop, name)
  }))
}

/** The msgids that the packets show for the label of a message. */
export function storedAs(hops: readonly MessageHop[], { session, label }: MessageName): number[] {
  const own = hops.filter(
    hop => label !== undefined && hop.session === session && hop.label === label
  )
  const appends = new Set(own.filter(({ kind }) => kind === 'APPEND').map(exchangeOf))
  const answers = hops.filter(hop => hop.kind === 'APPEND_OK' && appends.has(exchangeOf(hop)))
  return [...own, ...answers].flatMap(({ msgid }) => msgid ?? [])
}

/**
 * Whether a hop reports a commit. A logic's response does not, as it only forwards the router's.
 */
const isCommit = ({ kind, from }: MessageHop): boolean =>
  kind.endsWith('_OK') && !from.startsWith('logic/')

/**
 * A key that is equal for a request and its response. The id alone is not unique: each role has its
 * own counter.
 */
function exchangeOf({ id, from, to, session }: MessageHop): string {
  return session === undefined ? `${id} ${to} ${from}` : `${id} ${from} ${to}`
}

function answeredWith(hops: readonly MessageHop[], msgid: number | undefined): Set<string> {
  return new Set(
    hops.filter(hop => hop.kind === 'APPEND_OK' && hop.msgid === msgid).map(exchangeOf)
  )
}

function hopText(hop: MessageHop, name: MessageName): string {
  const { kind, label, msgid, duplicate, position, error, epoch, term } = hop
  const stamp = [
    ...(epoch > 0 ? [`table epoch ${epoch}`] : []),
    ...(term > 0 ? [`term ${term}`] : [])
  ]
  const facts = [
    ...(label !== undefined && label !== name.label ? [`message ${label}`] : []),
    ...(kind === 'APPEND_OK' && isCommit(hop)
      ? [duplicate ? 'committed by an earlier attempt' : 'committed']
      : []),
    ...(kind === 'CHANNEL_OK' ? ['the copy is committed'] : []),
    ...(msgid === undefined ? [] : [`msgid ${msgid}`]),
    ...(position === undefined ? [] : [`position ${position}`]),
    ...(error === undefined ? [] : [error]),
    ...stamp
  ]
  return facts.length === 0 ? kind : `${kind}: ${facts.join(', ')}`
}
