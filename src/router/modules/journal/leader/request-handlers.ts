import type { ErrorCode } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import {
  type eventKinds,
  eventLimits,
  type Packet,
  type RequestKind
} from '@ringset/protocol/packets'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { EventSource } from './event-source.ts'
import type { JournalTerm } from './journal-term.ts'

interface Ports extends JournalTerm {
  readonly events: EventSource
}

type EventRequest = Packet<keyof typeof eventKinds & RequestKind>

/** The requests of exporters and readers. They address the whole set, not a slot. */
export function journalHandlers(term: Ports) {
  const { proposer, events } = term

  function admit(from: EndpointId, request: EventRequest): boolean {
    const refusal = refusalOf(term, request)
    if (refusal !== undefined) proposer.refuse(from, request, refusal)
    return refusal === undefined
  }

  return {
    EVENTS_LEASE: { take: (request, from) => admit(from, request) && events.lease(from, request) },
    EVENTS_PULL: { take: (request, from) => admit(from, request) && events.pull(from, request) },
    EVENTS_READ: { take: (request, from) => admit(from, request) && events.read(from, request) },
    EVENTS_REPLAY: {
      take: (request, from) => admit(from, request) && events.replay(from, request)
    },
    EVENTS_ASIDE: {
      take: (request, from) => admit(from, request) && events.actOnDeadLetters(from, request)
    }
  } satisfies Partial<HandlerTable>
}

function refusalOf(term: Ports, { payload }: EventRequest): ErrorCode | undefined {
  const { admission } = term
  const leadership = admission.leadership()
  if (leadership !== undefined) return leadership
  const { enabled, sinks } = term.machine.journal.settings.ofGroup(term.rows)
  if (!enabled) return 'JOURNAL_OFF'
  if ('sink' in payload && !sinks.some(({ id }) => id === payload.sink)) return 'SINK_UNKNOWN'
  const isBadLane = 'lane' in payload && payload.lane >= Math.min(payload.lanes, eventLimits.lanes)
  return isBadLane ? 'BAD_PACKET' : undefined
}
