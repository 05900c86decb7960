import type { ModuleTerm } from '#conversation/conversation.ts'
import type { Hooks } from '#conversation/hooks.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { roomHandlers } from './leader/request-handlers.ts'
import type { RoomTerm } from './leader/room-home.ts'
import { RoomHome } from './leader/room-home.ts'
import { roomCommands } from './state/room-commands.ts'
import type { RoomState } from './state/rooms.ts'
import { Rooms } from './state/rooms.ts'

type Ports = ModuleTerm & RoomTerm

/** Rooms, which have listeners instead of members, and keep only their newest messages. */
export const roomsModule = {
  tables: ({ catalog, divisions, tenantBytes }: RouterState) => ({
    rooms: new Rooms(catalog, divisions, tenantBytes)
  }),
  commands: roomCommands,
  hooks: ({ rooms }: RoomState): Hooks => ({
    slotDivided: (rows, source, slot) => rooms.copyRequests(rows, source, slot)
  }),

  leader(term: Ports) {
    const rooms = new RoomHome(term, term.tenantQuota)
    return { parts: [rooms], handlers: roomHandlers({ ...term, rooms }) } satisfies Leader
  }
} satisfies RouterModule<RoomState, Ports>
