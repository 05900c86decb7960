import { isDeepStrictEqual } from 'node:util'
import {
  ByteReader,
  ByteWriter,
  type Field,
  list,
  optional,
  struct,
  u16,
  uint
} from '@ringset/base/encoding'
import {
  decodeFrame,
  encodeFrame,
  type KindName,
  kinds,
  name,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import {
  type ArbiterCommand,
  arbiterCommand,
  decodeCommands,
  encodeCommands,
  fitsEntry
} from '../../src/arbiter/arbiter-commands.ts'
import { writeAppend } from '../../src/router/kernel/state/commands/append.ts'
import { decoded, readAppend } from '../../src/router/kernel/state/commands/append-layout.ts'
import {
  importLayout,
  writeImport
} from '../../src/router/kernel/state/commands/channel-commands.ts'
import { unfitNumber } from '../../src/router/kernel/state/commands/command.ts'
import { commands } from '../../src/router/modules.ts'
import { type CommandName, writeCommand } from '../../src/router/router-machine.ts'
import { limitValuesOf } from '../support/limit-values.ts'

/**
 * Fields of the type `uint` that cannot use its range: an unknown error code is replaced, an era
 * has a flag in bit 20, and a percentage is sent in hundredths.
 */
const narrower = /^\.code$|\.item\.era$|\.percent$/

const refused = Symbol('refused')

/** Drops what a decoder may omit, and shortens long lists of equal items. */
function plain(value: unknown): unknown {
  if (Array.isArray(value)) return [value.length, plain(value[0]), plain(value.at(-1))]
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value
  const present = Object.entries(value).filter(([, it]) => it !== undefined && it !== false)
  return Object.fromEntries(present.map(([key, it]) => [key, plain(it)]))
}

/** @param carry returns what the receiver gets, or `refused`. */
function expectLimits<T>(layout: Field<T>, carry: (value: T) => unknown): void {
  const { usual, limits } = limitValuesOf(layout)
  const wrong = [{ path: '', value: usual, isPast: false }, ...limits].filter(it => {
    if (narrower.test(it.path)) return false
    const carried = carry(it.value as T)
    return it.isPast ? carried !== refused : !isDeepStrictEqual(plain(carried), plain(it.value))
  })
  expect(wrong.map(({ path, isPast }) => `${path} ${isPast ? 'past' : 'at'} its limit`)).toEqual([])
}

/** Reads a command as a replica would, unless the leader refuses it. */
function logged(
  write: (writer: ByteWriter) => void,
  read: (reader: ByteReader, data: Buffer) => unknown
) {
  const writer = new ByteWriter()
  write(writer)
  const data = writer.finish()
  if (data[0] === unfitNumber) return refused
  const reader = new ByteReader(data, 1)
  const value = read(reader, data)
  reader.end()
  return value
}

describe('a field at its limit round-trips, and one past it is refused', () => {
  it.each(Object.keys(kinds) as KindName[])('in the packet %s', kind => {
    expectLimits(kinds[kind].payload as Field<never>, payload => {
      try {
        const writer = new ByteWriter()
        encodeFrame(writer, packet(kind, payload), 0, 0, 0, 0)
        return decodeFrame(writer.finish(), 0, writer.length).packet.payload
      } catch (error) {
        expect(error).toMatchObject({ code: 'BAD_PACKET' })
        return refused
      }
    })
  })

  const declared = Object.entries(commands).filter(([, command]) => 'layout' in command)

  it.each(declared.map(([key]) => key as CommandName))("in the routers' command %s", key => {
    const layout = commands[key].layout as Field<never>
    expectLimits(layout, fields => logged(writer => writeCommand(writer, key, fields), layout.read))
  })

  it("in the routers' other commands, which are those below", () => {
    const others = Object.keys(commands).filter(key => !declared.some(([it]) => it === key))
    expect(others.sort()).toEqual([
      'amendArchived',
      'append',
      'appendKeyed',
      'appendWide',
      'import'
    ])
  })

  it('in an import', () => {
    expectLimits(importLayout, ({ sourceSet, firstPosition, items }) =>
      logged(writer => writeImport(writer, sourceSet, firstPosition, items), importLayout.read)
    )
  })

  it.each([undefined, 5])('in an append with keysMax %s', keysMax => {
    const { hasKey: _, counted: __, ...message } = kinds.APPEND.payload.of!.shape!
    const layout = struct({
      slot: u16(),
      slotEpoch: uint(),
      targetSets: list(name),
      payload: struct(message) as Field<unknown> as Field<PayloadOf<'APPEND'>>
    })
    const archived = optional(uint())
    const extraFields: Record<number, Field<{ targetSets?: string[]; archived?: unknown }>> = {
      [commands.appendKeyed.number]: struct({ keysMax: uint(), archived }),
      [commands.appendWide.number]: struct({
        targetSets: list(name),
        keysMax: optional(uint()),
        archived
      })
    }
    const permissions = { isBackEnd: false, blocksPeer: false, editWindowMs: 0, keysMax }
    expectLimits(layout, fields => {
      const { slot, slotEpoch, targetSets, payload } = fields
      const routing = { localMembers: 0, targetSets }
      return logged(
        writer => writeAppend(writer, slot, slotEpoch, routing, payload, permissions),
        (reader, data) => {
          const extra = extraFields[data[0]!]?.read(reader)
          const sent = readAppend(reader, data)
          const { from: uid, deviceId, clientMsgId, type, header, body } = decoded(sent)
          // The home set assigns the ordinal.
          const ordinalOffset = payload.header?.ordinalOffset
          const content = {
            clientMsgId,
            type,
            header: header && { ...header, ordinalOffset },
            body
          }
          return {
            slot: sent.slot,
            slotEpoch: sent.slotEpoch,
            targetSets: extra?.targetSets ?? sent.targetSets,
            payload: { session: sent.session, uid, deviceId, order: sent.order, ...content }
          }
        }
      )
    })
  })

  it("in the arbiters' commands", () => {
    expectLimits(arbiterCommand, (command: ArbiterCommand) =>
      fitsEntry([command]) ? decodeCommands(encodeCommands([command]))[0] : refused
    )
  })
})
