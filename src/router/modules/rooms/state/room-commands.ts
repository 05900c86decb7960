import type { ErrorCode } from '@ringset/base'
import { bool, struct } from '@ringset/base/encoding'
import {
  type RoomSettings,
  roomChange,
  roomLimits,
  roomPublication
} from '@ringset/protocol/packets'
import { listChanges } from '@ringset/protocol/records'
import { commandError, commandsFor, owned } from '#kernel/state/commands/command.ts'
import type { RoomState } from './rooms.ts'

const { ownerCommand } = commandsFor<RoomState>()

/** The result of `roomPublish`. */
export interface Published {
  readonly id: number
  readonly atMs: number
  /** Whether this attempt stored the message. False if an earlier attempt already had. */
  readonly isNew: boolean
}

/** Returns an error code if a user may not send to a room. Back ends may always send. */
export function senderRefusal(settings: RoomSettings, uid: string): ErrorCode | undefined {
  if (settings.banned.includes(uid)) return 'ROOM_BANNED'
  return settings.readOnly ? 'ROOM_READ_ONLY' : undefined
}

export const roomCommands = {
  roomPublish: ownerCommand({
    number: 72,
    isHousekeeping: false,
    names: ({ room }) => [room],
    layout: struct({ ...owned, ...roomPublication, isFromUser: bool() }),
    apply({ rooms, eras }, publication, { rows, wallMs }) {
      const { slot, room, uid, type, body, isFromUser } = publication
      const earlier = rooms.earlier(rows, publication)
      if (earlier !== undefined) return { ...earlier, isNew: false } satisfies Published
      const refusal = isFromUser ? senderRefusal(rooms.settings(rows, slot, room), uid) : undefined
      if (refusal !== undefined) return commandError(refusal)
      const accepted = rooms.accept(rows, publication, wallMs, eras.get(rows, slot))
      rooms.keep(rows, slot, room, { ...accepted, from: uid, type, body })
      return { ...accepted, isNew: true } satisfies Published
    }
  }),

  /** Changes the settings of a room, and returns them. */
  roomChange: ownerCommand({
    number: 73,
    isHousekeeping: false,
    names: ({ room }) => [room],
    layout: struct({ ...owned, ...roomChange }),
    apply({ rooms, eras, revocations }, change, entry) {
      const { rows, wallMs } = entry
      const { slot, room } = change
      const request = { ...change, uid: '' }
      const before = rooms.settings(rows, slot, room)
      if (rooms.earlier(rows, request) !== undefined) return before
      const banned = new Set([...before.banned, ...change.ban])
      for (const uid of change.unban) banned.delete(uid)
      if (banned.size > roomLimits.bannedUsers) return commandError('TOO_MANY_ROOM_BANS')
      const { id } = rooms.accept(rows, request, wallMs, eras.get(rows, slot))
      // A ban list denies access instead of granting it, so swap its old and new states.
      for (const one of listChanges({ kind: 'roomBan', name: room }, [...banned], before.banned)) {
        revocations.add(entry, slot, one)
      }
      const { keep = before.keep, readOnly = before.readOnly } = change
      return rooms.configure(rows, slot, room, { id, keep, readOnly, banned: [...banned] })
    }
  })
}
