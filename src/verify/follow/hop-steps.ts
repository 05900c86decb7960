import type { MessageHop } from '../../protocol/content/message-hop.ts'
import type { TimedStep } from './journey.ts'
import type { MessageName } from './message-name.ts'

/** Either is enough, so that a msgid which was given twice shows both of its messages. */
export function isOfMessage(seen: Partial<MessageName>, name: MessageName): boolean {
  if (seen.session !== name.session) return false
  if (name.label !== undefined && seen.label === name.label) return true
  return name.msgid !== undefined && seen.msgid === name.msgid
}

/**
 * The packets that have carried a message, and their answers.
 * @param hops by time.
 */
export function hopSteps(hops: readonly MessageHop[], name: MessageName): TimedStep[] {
  const ids = requestIds(hops, name)
  /** Source and target of a channel → the position that the target has not confirmed yet. */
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
    if (!isOfMessage(hop, name)) return ids.has(hop.id) && (isRequest(hop) || !hop.session)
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

const isRequest = ({ kind }: MessageHop): boolean => kind === 'APPEND'

/** A logic only passes the answer of the router on. */
const isCommit = ({ kind, from }: MessageHop): boolean =>
  kind.endsWith('_OK') && !from.startsWith('logic/')

/** A message without a label is found by the msgid in its answer. */
function requestIds(hops: readonly MessageHop[], name: MessageName): Set<string> {
  const answers = hops.filter(({ session, msgid }) => !session && msgid && msgid === name.msgid)
  const answered = new Set(answers.map(({ id }) => id))
  const requests = hops.filter(hop => isRequest(hop) && hop.session === name.session)
  const own = requests.filter(hop => isOfMessage(hop, name) || answered.has(hop.id))
  return new Set(own.map(({ id }) => id))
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
