import { sinkTypes } from '../feature-settings.ts'
import {
  archiveOf,
  eventTypes,
  matchesType,
  requestTypes,
  sinksMax,
  sinksOf
} from '../schema/events-schema.ts'
import type { Rule } from './rule.ts'

const allTypes = [...eventTypes, ...requestTypes]

const allSinks = ({ events }: Parameters<Rule>[0]) =>
  (['sinks', 'webhooks'] as const).flatMap(list =>
    events[list].map(({ id, types }, i) => ({ id, types, path: ['events', list, i] }))
  )

/** Rules for the `events` section, by name. */
export const eventRules: Readonly<Record<string, Rule>> = {
  'sink-id-unique': (config, report) => {
    const ids = new Set<string>()
    for (const { id, path } of allSinks(config)) {
      if (ids.has(id)) report([...path, 'id'], `${id} is already used`)
      if (ids.add(id).size > sinksMax) report(path, `exceeds the limit of ${sinksMax} sinks`)
    }
  },
  'sink-has-address': (config, report) => {
    const places = allSinks(config)
    for (const [i, { type, url, urlFile, record }] of sinksOf(config).entries()) {
      const { path } = places[i]!
      const schemes = sinkTypes().find(({ name }) => name === type)?.schemes
      if (schemes === undefined) report(path, `has type ${type}, which this build does not support`)
      else if (record === undefined && (url === undefined) === (urlFile === undefined)) {
        report(path, 'must have either url or urlFile')
      } else if (url !== undefined && !schemes.some(one => url.startsWith(`${one}://`))) {
        report([...path, 'url'], `must begin with ${schemes.join(':// or ')}://`)
      }
    }
  },
  'one-complete-archive': (config, report) => {
    for (const [i, sink] of config.events.sinks.entries()) {
      if (sink.type !== 'postgres') continue
      const path = ['events', 'sinks', i]
      if (sink !== archiveOf(config)) report(path, 'is a second archive, but only one is allowed')
      if (config.retention.archiveRemoved)
        report(path, 'is an archive, but `retention.archiveRemoved` is on')
      if (sink.types.length + sink.prefixes.length > 0) {
        report(path, 'is the archive, which receives all messages and cannot have a filter')
      }
    }
  },
  'reminders-have-own-sink': (config, report) => {
    const places = allSinks(config)
    for (const [i, { type, types, unreadAfterMs }] of sinksOf(config).entries()) {
      const { path } = places[i]!
      const field = [...path, 'unreadAfterMs']
      if (unreadAfterMs === 0) {
        if (types.includes('message.unread')) report(path, 'needs unreadAfterMs for message.unread')
      } else if (type === 'postgres') report(field, 'cannot be set for the archive')
      else if (types.some(one => one !== 'message.unread'))
        report(
          field,
          'makes the sink receive only message.unread: add a second sink for other types'
        )
      else if (unreadAfterMs >= config.events.backlogMs)
        report(field, 'must be less than `events.backlogMs`')
    }
  },
  'event-types-exist': (config, report) => {
    for (const { types, path } of allSinks(config)) {
      for (const [j, pattern] of types.entries()) {
        if (allTypes.some(type => matchesType(pattern, type))) continue
        const text = `is ${pattern}, but the valid types are ${allTypes.join(', ')}`
        report([...path, 'types', j], text)
      }
    }
  }
}
