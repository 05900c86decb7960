import { checkRoom, type EndpointId } from '@ringset/protocol'
import type { Packet, RequestRouted } from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import { slotOf } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { RoomHome } from './room-home.ts'

interface Ports extends Term {
  readonly rooms: RoomHome
}

export function roomHandlers(term: Ports) {
  const { admission, proposer, rooms } = term

  /** Refuses the request unless this leader serves its room. */
  function admit(from: EndpointId, request: Packet<RequestRouted<'room'>>): boolean {
    const { room } = request.payload
    checkRoom(room)
    const refusal = admission.refusal(request, slotOf(term, room))
    if (refusal !== undefined) proposer.refuse(from, request, refusal)
    return refusal === undefined
  }

  return {
    ROOM_PUBLISH: { take: (request, from) => admit(from, request) && rooms.publish(from, request) },
    ROOM_CHECK: { take: (request, from) => admit(from, request) && rooms.check(from, request) },
    ROOM_CHANGE: { take: (request, from) => admit(from, request) && rooms.change(from, request) },
    ROOM_LEASE: { take: (request, from) => admit(from, request) && rooms.lease(from, request) },
    ROOM_READ: { take: (request, from) => admit(from, request) && rooms.read(from, request) }
  } satisfies Partial<HandlerTable>
}
