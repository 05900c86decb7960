import { isLoopback } from '../../base/host-port.ts'
import { archiveOf, eventTypes, matchesType } from '../schema/events-schema.ts'
import type { Rule } from './rule.ts'

const schemes = {
  webhook: ['https', 'http'],
  clickhouse: ['https', 'http'],
  nats: ['nats', 'tls'],
  postgres: ['postgresql', 'postgres']
} as const

/** Rules for the section `events`, by name. */
export const eventRules: Readonly<Record<string, Rule>> = {
  'sink-id-unique': ({ events: { sinks } }, report) => {
    const ids = sinks.map(({ id }) => id)
    for (const [i, id] of ids.entries()) {
      if (ids.indexOf(id) < i) report(['events', 'sinks', i, 'id'], `${id} is already used`)
    }
  },
  'sink-has-address': ({ events: { sinks } }, report) => {
    for (const [i, { type, url, urlFile }] of sinks.entries()) {
      const path = ['events', 'sinks', i]
      if ((url === undefined) === (urlFile === undefined)) {
        report(path, 'must have either url or urlFile')
      } else if (url !== undefined && !schemes[type].some(one => url.startsWith(`${one}://`))) {
        report([...path, 'url'], `must begin with ${schemes[type].join(':// or ')}://`)
      }
    }
  },
  'webhook-signed-and-encrypted': ({ events: { sinks }, tls }, report) => {
    for (const [i, { type, url, secretFile }] of sinks.entries()) {
      if (type !== 'webhook') continue
      if (secretFile === undefined) report(['events', 'sinks', i], 'must have secretFile')
      if (!url?.startsWith('http://') || tls.allowPlaintext) continue
      if (URL.canParse(url) && isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ''))) continue
      const text = 'must be an https URL, unless its host is loopback or `tls.allowPlaintext` is on'
      report(['events', 'sinks', i, 'url'], text)
    }
  },
  'one-complete-archive': (config, report) => {
    for (const [i, sink] of config.events.sinks.entries()) {
      if (sink.type !== 'postgres') continue
      const path = ['events', 'sinks', i]
      if (sink !== archiveOf(config)) report(path, 'is a second archive')
      if (config.retention.archiveRemoved)
        report(path, 'is an archive, but `retention.archiveRemoved` is on')
      if (sink.types.length + sink.prefixes.length > 0) {
        report(path, 'is the archive, which gets all messages: it must have no filter')
      }
    }
  },
  'event-types-exist': ({ events: { sinks } }, report) => {
    for (const [i, { types }] of sinks.entries()) {
      for (const [j, pattern] of types.entries()) {
        if (eventTypes.some(type => matchesType(pattern, type))) continue
        const text = `is ${pattern}, but the types are ${eventTypes.join(', ')}`
        report(['events', 'sinks', i, 'types', j], text)
      }
    }
  }
}
