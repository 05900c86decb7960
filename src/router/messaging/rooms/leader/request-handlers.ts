import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import type { RequestRouted } from '@ringset/protocol/packets/kinds.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { checkRoom } from '@ringset/protocol/room.ts'
import { slotOf } from '#leader/requests/admit.ts'
import type { HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import type { RoomHome } from './room-home.ts'

interface Ports extends SharedPorts {
  readonly rooms: RoomHome
}

export function roomHandlers(ports: Ports) {
  const { admission, proposer, rooms } = ports

  /** Refuses the request unless this leader serves its room. */
  function admit(from: EndpointId, request: Packet<RequestRouted<'room'>>): boolean {
    const { room } = request.payload
    checkRoom(room)
    const refusal = admission.refusal(request, slotOf(ports, room))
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
