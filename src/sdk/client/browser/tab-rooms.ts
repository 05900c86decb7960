import { type Packet, packet } from '@ringset/protocol/packets'

/**
 * Tracks which tabs are in each room. The tabs share a connection, which stays in a room until the
 * last tab leaves.
 */
export class TabRooms {
  readonly #tabsByRoom = new Map<string, Set<string>>()

  /** Returns whether a tab's packet should be forwarded to the gateway. */
  passes(tab: string, { kind, payload }: Packet): boolean {
    if (kind === 'ROOM_LEAVE') return this.#remove(tab, payload.room)
    if (kind === 'ROOM_JOIN') {
      const tabs = this.#tabsByRoom.get(payload.room) ?? new Set()
      this.#tabsByRoom.set(payload.room, tabs.add(tab))
    }
    return true
  }

  /** Removes a closed tab, and returns the packets to send to the gateway. */
  closed(tab: string): Packet[] {
    const rooms = [...this.#tabsByRoom.keys()].filter(room => this.#remove(tab, room))
    return rooms.map(room => packet('ROOM_LEAVE', { room }))
  }

  clear(): void {
    this.#tabsByRoom.clear()
  }

  /** Returns whether no tab is left in the room. */
  #remove(tab: string, room: string): boolean {
    const tabs = this.#tabsByRoom.get(room)
    tabs?.delete(tab)
    if (tabs?.size === 0) this.#tabsByRoom.delete(room)
    return !this.#tabsByRoom.has(room)
  }
}
