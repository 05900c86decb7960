import { RingsetError } from '@ringset/base'
import type { ControlCalls } from '@ringset/control/interface'
import { type DeadLetter, eventLimits, type SlotPosition } from '@ringset/protocol/packets'
import { slotTotal } from '@ringset/routing-table'
import { JournalReader } from '@ringset/services/events'
import { eventId as idOf, parseEventId, publicEvent } from '@ringset/services/foundation'
import type { NodeParts } from '../node-parts.ts'
import type { EventExports } from '../services/event-exports.ts'
import type { RouteHandler } from './route-handler.ts'

/** The maximum JSON size of a response, below the control interface's limit. */
const responseCharacters = 4 * 1024 * 1024

/** The control interface calls for events. */
export function eventCalls(
  { keeper }: NodeParts,
  routes: RouteHandler,
  exports: EventExports
): Pick<
  ControlCalls,
  | 'listEvents'
  | 'replayEvents'
  | 'listRefusedEvents'
  | 'resolveRefusedEvents'
  | 'testSink'
  | 'listAttempts'
> {
  const reader = new JournalReader(routes.callSet, () => keeper.view())
  return {
    listEvents: async ({ fromMs, positions }) => {
      if (positions.length > eventLimits.slots)
        throw new RingsetError('USAGE', 'too many positions')
      const page = await reader.read(fromMs, positions)
      const reached = Array.from({ length: slotTotal(keeper.view().table!) }, (_, slot) => {
        return positions[slot] ?? 0
      })
      const events: string[] = []
      let characters = 0
      for (const event of page.events) {
        if (characters > responseCharacters) return { events, positions: reached, more: true }
        reached[event.slot] = event.position
        const shown = publicEvent(event)
        if (shown === undefined) continue
        events.push(JSON.stringify(shown))
        characters += events.at(-1)!.length
      }
      return { events, positions: reached, more: page.more }
    },
    replayEvents: async ({ sink, fromMs, eventId }) => {
      checkSinkName(sink)
      return { slots: await reader.replay(sink, eventId === '' ? { fromMs } : positionOf(eventId)) }
    },
    listRefusedEvents: async ({ sink }) => {
      checkSinkName(sink)
      const { count, events } = await reader.actOnDeadLetters(sink, 'list', [])
      return { count, events: events.map(refusedEvent) }
    },
    resolveRefusedEvents: async ({ sink, ids, discard }) => {
      checkSinkName(sink)
      if (ids.length > eventLimits.pageEvents) throw new RingsetError('USAGE', 'too many ids')
      const positions = [...new Set(ids)].map(positionOf)
      const { count } = await reader.actOnDeadLetters(
        sink,
        discard ? 'discard' : 'resend',
        positions
      )
      return { count }
    },
    testSink: async ({ sink }) => ({ answer: await exports.test(sink) }),
    listAttempts: async () => ({
      attempts: [...exports.records.values()].flatMap(sink => [...sink.succeeded, ...sink.failed])
    })
  }
}

function checkSinkName(sink: string): void {
  if (sink.length > 63) throw new RingsetError('SINK_UNKNOWN')
}

function refusedEvent(event: DeadLetter) {
  const { atMs, fact } = event.item
  const user = 'uid' in fact ? fact.uid : ''
  const subject = 'session' in fact ? `${fact.session} #${fact.msgid}` : user
  return { id: idOf(event), atMs, subject, reason: event.reason, resending: event.isDue }
}

function positionOf(eventId: string): SlotPosition {
  const position = parseEventId(eventId)
  if (position !== undefined && position.position > 0) return position
  throw new RingsetError('USAGE', `${eventId.slice(0, 50)} is not a valid event id`)
}
