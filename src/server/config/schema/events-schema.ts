import { z } from 'zod'
import { count, file, id, line, listOf, milliseconds, settable, text, word } from './fields.ts'

const dayMs = 86_400_000

const sink = z.strictObject({
  id: id({
    about: 'Name of the sink, unique in the cluster.',
    tradeOff: 'A renamed sink is a new sink. It begins with the oldest event of the journal.'
  }),
  type: word(['webhook', 'nats', 'postgres', 'clickhouse'], 'webhook', {
    about:
      '`webhook`: signed HTTP requests. `nats`: a stream of NATS JetStream. `postgres`: the archive of all messages; a cluster has at most one. `clickhouse`: a table for [analysis](../build/analysis.md).',
    tradeOff: 'None.'
  }),
  url: line(1_000, {
    about:
      'Address of the receiver: `https://…`, `nats://…` or `tls://…` (several with commas), or `postgresql://…`.',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: 'Only the user of the node should be able to read it.'
  }),
  secretFile: file({
    about:
      'File on each node. For a webhook: one `whsec_` secret per line, each of which signs the requests. For NATS: a credentials file, if the server needs one.',
    tradeOff: 'A webhook reads it for each request, so secrets can be replaced without a restart.'
  }),
  stream: text('RINGSET', 64, {
    about: 'For NATS: name of the stream. It is created if it does not exist.',
    tradeOff: 'Create it yourself to choose its replicas and limits.'
  }),
  subject: text('ringset', 128, {
    about: 'For NATS: an event is published to this subject, followed by a dot and its type.',
    tradeOff: 'The stream must include these subjects.'
  }),
  schema: text('ringset', 63, {
    about: 'For PostgreSQL: the schema of the tables. It is created if it does not exist.',
    tradeOff: 'Each cluster needs its own.'
  }),
  table: text('ringset_events', 128, {
    about:
      'For ClickHouse: `TABLE` or `DATABASE.TABLE`. The table is created if it does not exist.',
    tradeOff: 'Each cluster needs its own.'
  }),
  types: listOf(z.string().max(64), 32, {
    about: 'Filter: a [type of events](../build/events.md#types), or a family such as `message.*`.',
    tradeOff:
      'Without any, the sink gets all types except those of the [request log](../build/events.md#request-log). An archive has no filter.'
  }),
  prefixes: listOf(z.string().min(1).max(64), 100, {
    about:
      'Filter: the sink gets an event only if its user, a member of its conversation of two, or its group begins with one of these texts, such as the prefix of a tenant.',
    tradeOff: 'Without any, the sink gets the events of all users.'
  }),
  batchEvents: count({
    range: { initial: 1_000, min: 1, max: 5_000 },
    about: 'Maximum number of events in one request to the receiver.',
    tradeOff: 'Larger batches are faster, and more events are repeated after a failure.'
  }),
  concurrency: count({
    range: { initial: 2, min: 1, max: 16 },
    about: 'Requests to the receiver that each set has in progress at most.',
    tradeOff: 'More help if the receiver is slow to answer. The order is the same.'
  }),
  timeoutMs: milliseconds({
    range: { initial: 15_000, min: 100, max: 120_000 },
    about: 'Timeout of one request to the receiver.',
    tradeOff: 'Shorter notices a failure earlier, but a slow receiver gets events repeatedly.'
  })
})
/** `record`: set for one of `events.webhooks`. */
export type SinkConfig = z.output<typeof sink> & { readonly record?: string }

export const sinksMax = 16

const webhook = sink.pick({ id: true, types: true, prefixes: true }).extend({
  record: id({
    about: 'Key of the record with the address and the secret of this webhook.',
    tradeOff:
      'Only the [console](../operate/console.md#keys-sinks-and-settings) creates such records.'
  })
})

/** The journal of events, and the systems that receive them. */
export const events = z.strictObject({
  keepMs: milliseconds({
    range: { initial: 0, min: 0, max: 365 * dayMs },
    about:
      'How long the [journal](../build/events.md) keeps an event for `ringset events list` and for replays. With 0 and no sinks, there is no journal.',
    tradeOff: 'An event takes about 40 bytes on each replica of its set.',
    isSettable: true
  }),
  backlogMs: milliseconds({
    range: { initial: 7 * dayMs, min: 1_000, max: 365 * dayMs },
    about:
      'How long the journal keeps an event that a sink lacks, if that is longer than `keepMs`. The sink then gets `journal.gap` instead.',
    tradeOff:
      'Longer survives longer outages of a receiver, and takes more disk space: retention keeps the messages of these events.',
    isSettable: true
  }),
  lagWarningMs: milliseconds({
    range: { initial: 60_000, min: 1_000, max: 365 * dayMs },
    about: '`status` and `doctor` report a sink whose oldest waiting event has this age.',
    tradeOff: 'Shorter warns earlier, also during short outages of a receiver.',
    isSettable: true
  }),
  paused: listOf(z.string().max(63), 16, {
    about: 'A sink that gets no events for now. `ringset events pause` and `resume` set it.',
    tradeOff: 'Its events wait in the journal for `backlogMs`.',
    isSettable: true
  }),
  sinks: z.array(sink).max(sinksMax).default([]),
  webhooks: settable(z.array(webhook).max(sinksMax).default([]))
})

/** The sinks of the file, and the webhooks of the console. */
export function sinksOf(config: { readonly events: z.output<typeof events> }): SinkConfig[] {
  const { sinks, webhooks } = config.events
  return [...sinks, ...webhooks.map(({ record, ...fields }) => ({ ...sink.parse(fields), record }))]
}

/** The sink that is the archive, if there is one. */
export function archiveOf(config: { readonly events: z.output<typeof events> }) {
  return config.events.sinks.find(({ type }) => type === 'postgres')
}

/** The types of events, for filters. */
export const eventTypes = [
  'message.created',
  'message.edited',
  'message.recalled',
  'message.pinned',
  'message.unpinned',
  'message.withheld',
  'message.expired',
  'message.imported',
  'call.started',
  'call.answered',
  'call.ended',
  'call.leg.answered',
  'call.leg.ended',
  'reaction.added',
  'reaction.removed',
  'group.changed',
  'conversation.read',
  'conversation.interrupted',
  'conversation.expired',
  'conversation.disappeared',
  'conversation.retention',
  'user.connected',
  'user.disconnected',
  'user.erased',
  'push.requested',
  'journal.gap',
  'sink.test'
] as const
/** The types of the request log. They are not in the journal, and a sink must name them. */
export const requestTypes = ['request.api', 'request.handler'] as const
export type EventType = (typeof eventTypes | typeof requestTypes)[number]

/** The types of the request log that a sink gets. */
export const requestTypesOf = ({ types }: Pick<SinkConfig, 'types'>): EventType[] =>
  requestTypes.filter(type => types.some(pattern => matchesType(pattern, type)))

/** @param pattern a type, or a family such as `message.*`. */
export function matchesType(pattern: string, type: string): boolean {
  return pattern.endsWith('.*') ? type.startsWith(pattern.slice(0, -1)) : pattern === type
}
