import { z } from 'zod'
import { count, file, id, line, listOf, milliseconds, settableList, text, word } from './fields.ts'

const dayMs = 86_400_000

/** A type of event sink. */
export interface SinkType {
  /** The value of `events.sinks[].type`. */
  readonly name: string
  /** The description that follows the name in the reference, without a final period. */
  readonly about: string
  /** The schemes that its `url` may have. */
  readonly schemes: readonly string[]
  /** The fields that it adds to a sink. Each needs a default. See `FeatureSinkFields`. */
  readonly fields?: z.ZodRawShape
}

/** A feature adds the types of its `SinkType.fields` here, by module augmentation. */
// biome-ignore lint/suspicious/noEmptyInterface: features add the members
export interface FeatureSinkFields {}

/** The only sink type built into the core. */
export const archiveSinkType: SinkType = {
  name: 'postgres',
  about: 'the archive of all messages, at `postgresql://…`; a cluster has at most one',
  schemes: ['postgresql', 'postgres']
}

/** The default sink type, also used for sinks created in the console. */
const defaultType = 'webhook'

/** The fields that all types share. */
const sink = z.strictObject({
  id: id({
    about: 'Name of the sink, unique in the cluster.',
    tradeOff: 'A renamed sink is a new sink. It starts from the oldest event in the journal.'
  }),
  url: line(1_000, {
    about: 'Address of the receiver. Its form depends on `type`.',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: "Only the node's system user should be able to read it."
  }),
  secretFile: file({
    about:
      'File on each node with the credentials for the receiver. Its content depends on `type`.',
    tradeOff: "Only the node's system user should be able to read it."
  }),
  schema: text('ringset', 63, {
    about: 'For PostgreSQL: the schema that holds the tables. It is created if it does not exist.',
    tradeOff: 'Each cluster needs its own schema.'
  }),
  types: listOf(z.string().max(64), 32, {
    about: 'Filter: an [event type](../build/events.md#types), or a family such as `message.*`.',
    tradeOff:
      'If empty, the sink receives all types except those of the [request log](../build/events.md#request-log). An archive has no filter.'
  }),
  prefixes: listOf(z.string().min(1).max(64), 100, {
    about:
      'Filter: the sink receives an event only if its user, its group or a member of its direct conversation matches one of these prefixes, such as a tenant prefix.',
    tradeOff: 'If empty, the sink receives events for all users.'
  }),
  unreadAfterMs: milliseconds({
    range: { initial: 0, min: 0, max: dayMs },
    plausible: ['5s', '1d'],
    about:
      'If not 0, the sink receives only [`message.unread`](../build/events.md#unread-reminders), for messages that remain unread for this long.',
    tradeOff: 'Retention keeps each message for at least this long.'
  }),
  batchEvents: count({
    range: { initial: 1_000, min: 1, max: 5_000 },
    about: 'Maximum number of events in one request to the receiver.',
    tradeOff: 'Larger batches are faster, but more events are redelivered after a failure.'
  }),
  concurrency: count({
    range: { initial: 2, min: 1, max: 16 },
    about: 'Maximum number of concurrent requests from each set to the receiver.',
    tradeOff: 'Higher values help with a slow receiver. Ordering is not affected.'
  }),
  timeoutMs: milliseconds({
    range: { initial: 15_000, min: 100, max: 120_000 },
    plausible: ['500ms', '2m'],
    about: 'Timeout for each request to the receiver.',
    tradeOff:
      'A shorter timeout detects failures sooner, but a slow receiver gets duplicate events.'
  })
})
/** A sink's configuration. `record` is set only for sinks from `events.webhooks`. */
export type SinkConfig = z.output<typeof sink> &
  FeatureSinkFields & { type: string; readonly record?: string }
type SinkInput = z.input<typeof sink> & Partial<FeatureSinkFields> & { type?: string }

export const sinksMax = 16

const webhook = sink.pick({ id: true, types: true, prefixes: true }).extend({
  record: id({
    about: "Key of the record that holds this webhook's URL and secret.",
    tradeOff:
      'Only the [console](../operate/console.md#keys-sinks-and-settings) creates such records.'
  })
})

const journal = z.strictObject({
  keepMs: milliseconds({
    range: { initial: 0, min: 0, max: 365 * dayMs },
    plausible: ['1h', '1y'],
    about:
      'How long the [journal](../build/events.md) keeps an event for `ringset app events list` and for replays. With 0 and no sinks, there is no journal.',
    tradeOff: 'An event takes about 40 bytes on each replica of its set.',
    isSettable: true
  }),
  backlogMs: milliseconds({
    range: { initial: 7 * dayMs, min: 1_000, max: 365 * dayMs },
    plausible: ['1h', '1y'],
    about:
      'How long the journal keeps an event that has not been delivered to a sink, if that is longer than `keepMs`. After that, the sink receives `journal.gap` instead.',
    tradeOff:
      'A higher value tolerates longer receiver outages, but uses more disk space: retention keeps the messages of these events.',
    isSettable: true
  }),
  paused: listOf(z.string().max(63), 16, {
    about: 'A paused sink. `ringset app events pause` and `resume` set it.',
    tradeOff: 'Events for a paused sink wait in the journal for `backlogMs`.',
    isSettable: true
  })
})

/** The `events` section: the journal, and the systems that receive its events. */
export function eventsSection(types: readonly SinkType[]) {
  const type = word(types.map(({ name }) => name) as [string, ...string[]], defaultType, {
    about: types.map(({ name, about }) => `\`${name}\`: ${about}.`).join(' '),
    tradeOff: 'None.'
  })
  const fields = Object.assign(
    { id: sink.shape.id, type },
    sink.shape,
    ...types.map(one => one.fields)
  )
  const anySink = z.strictObject(fields) as z.ZodType as z.ZodType<SinkConfig, SinkInput>
  return journal.extend({
    sinks: z.array(anySink).max(sinksMax).default([]),
    webhooks: settableList(webhook, sinksMax, {
      about: 'The webhooks that were created in the console.',
      example: '[{id: shop, record: r1}]'
    })
  })
}

type EventsConfig = z.output<ReturnType<typeof eventsSection>>

/** The sinks from the configuration file, plus the webhooks created in the console. */
export function sinksOf({ events }: { readonly events: EventsConfig }): SinkConfig[] {
  const ofConsole = events.webhooks.map(
    ({ record, ...fields }) => ({ ...sink.parse(fields), type: defaultType, record }) as SinkConfig
  )
  return [...events.sinks, ...ofConsole]
}

/** The sink that is the archive, if there is one. */
export function archiveOf(config: { readonly events: EventsConfig }) {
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
  'message.unread',
  'call.started',
  'call.answered',
  'call.ended',
  'call.leg.answered',
  'call.leg.ended',
  'reaction.added',
  'reaction.removed',
  'group.changed',
  'group.deleted',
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
/** The request log's event types. They are not journaled, and a sink must opt in to them. */
export const requestTypes = ['request.api', 'request.handler'] as const
export type EventType = (typeof eventTypes | typeof requestTypes)[number]

/** A sink with `unreadAfterMs` receives reminders instead of the journal's events. */
export const canReceive = (sink: Pick<SinkConfig, 'unreadAfterMs'>, type: EventType): boolean =>
  type === 'journal.gap' ||
  type === 'sink.test' ||
  sink.unreadAfterMs > 0 === (type === 'message.unread')

/** The request log event types that a sink receives. */
export const requestTypesOf = ({ types }: Pick<SinkConfig, 'types'>): EventType[] =>
  requestTypes.filter(type => types.some(pattern => matchesType(pattern, type)))

/** @param pattern an event type, or a wildcard such as `message.*`. */
export function matchesType(pattern: string, type: string): boolean {
  return pattern.endsWith('.*') ? type.startsWith(pattern.slice(0, -1)) : pattern === type
}
