import { ByteWriter } from '@ringset/base/encoding'
import { type AppendOrder, p2pSession, parseSession } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import type { Message, MessageHeader, Route } from '@ringset/protocol/packets'
import { defaultRouterLimits } from '@ringset/router'
import type { SlotRange, TableView } from '@ringset/routing-table'
import { writeAppend } from '../../src/router/kernel/state/commands/append.ts'
import { writeImport } from '../../src/router/kernel/state/commands/channel-commands.ts'
import { beginEntry, finishEntry } from '../../src/router/kernel/state/entries.ts'
import { writeCommand } from '../../src/router/router-machine.ts'

export type CommandWriter = (writer: ByteWriter) => void

export const entryWallMs = 1_700_000_000_000
export const entrySlotCount = 64

/** One log entry with `commands`. */
export function entryOf(...commands: CommandWriter[]): Buffer {
  return entryTelling([], ...commands)
}

/** One log entry that also contains the slots of tenants. */
export function entryTelling(tenants: readonly SlotRange[], ...commands: CommandWriter[]): Buffer {
  const writer = new ByteWriter()
  beginEntry(writer, entrySlotCount, tenants)
  for (const command of commands) command(writer)
  return finishEntry(writer, commands.length, entryWallMs)
}

export const ownAll: CommandWriter = w =>
  writeCommand(w, 'own', { runs: [{ first: 0, count: entrySlotCount, slotEpoch: 1 }] })

export const ownRange =
  (first: number, count: number, slotEpoch = 1): CommandWriter =>
  w =>
    writeCommand(w, 'own', { runs: [{ first, count, slotEpoch }] })

export interface AppendSpec {
  readonly from: string
  readonly to: string
  readonly clientMsgId: number
  readonly deviceId?: string
  readonly type?: number
  readonly header?: MessageHeader
  readonly body?: string
  readonly localMembers?: number
  readonly targetSets?: readonly string[]
  readonly slotEpoch?: number
  readonly order?: AppendOrder
}

/** Home slot of the session of two users. */
export function homeSlot(table: TableView, a: string, b: string): number {
  const session = p2pSession(a, b)
  return table.slotOf(parseSession(session).routingKey)
}

export const append =
  (table: TableView, spec: AppendSpec): CommandWriter =>
  w =>
    writeAppend(
      w,
      homeSlot(table, spec.from, spec.to),
      spec.slotEpoch ?? 1,
      { localMembers: spec.localMembers ?? 3, targetSets: spec.targetSets ?? [] },
      {
        session: p2pSession(spec.from, spec.to),
        uid: spec.from,
        deviceId: spec.deviceId ?? 'phone',
        clientMsgId: spec.clientMsgId,
        type: spec.type ?? 0,
        header: spec.header,
        body: Buffer.from(spec.body ?? `${spec.from} ${spec.clientMsgId}`),
        order: spec.order
      }
    )

export const route = (fields: Partial<Route> = {}): Route => ({
  deviceId: 'phone',
  class: 'mobile',
  transferId: 't1',
  transferBootId: 11,
  connId: 1,
  connSeq: 1,
  sinceMs: 5,
  ...fields
})

export const register =
  (
    table: TableView,
    uid: string,
    one: Route,
    { slotEpoch = 1, devicesMax = defaultRouterLimits.devices[one.class] } = {}
  ): CommandWriter =>
  w =>
    writeCommand(w, 'register', {
      slot: table.slotOf(uid),
      slotEpoch,
      uid,
      route: one,
      issuedAtMs: 2 ** 48,
      devicesMax
    })

export const unregister =
  (table: TableView, uid: string, one: Route, slotEpoch = 1): CommandWriter =>
  w =>
    writeCommand(w, 'unregister', { slot: table.slotOf(uid), slotEpoch, uid, route: one })

export const expire =
  (transferId: string, transferBootId: number): CommandWriter =>
  w =>
    writeCommand(w, 'expireTransfer', { transferId, transferBootId })

export const message = (msgid: number, from: string, body = `m${msgid}`): Message => ({
  msgid,
  from,
  deviceId: 'phone',
  clientMsgId: msgid,
  type: 0,
  atMs: entryWallMs,
  body: Buffer.from(body)
})

export interface ItemSpec {
  readonly a: string
  readonly b: string
  readonly msgid: number
  readonly localMembers?: number
}

export const importItems =
  (
    table: TableView,
    sourceSet: string,
    firstPosition: number,
    items: readonly ItemSpec[]
  ): CommandWriter =>
  w =>
    writeImport(
      w,
      sourceSet,
      firstPosition,
      items.map(({ a, b, msgid, localMembers }) => ({
        slot: homeSlot(table, a, b),
        localMembers: localMembers ?? 2,
        session: p2pSession(a, b),
        message: encodeMessage(message(msgid, a))
      }))
    )

export const fill =
  (table: TableView, a: string, b: string, msgids: readonly number[]): CommandWriter =>
  w =>
    writeCommand(w, 'fill', {
      slot: homeSlot(table, a, b),
      localMembers: 2,
      session: p2pSession(a, b),
      messages: msgids.map(msgid => encodeMessage(message(msgid, a)))
    })

export const channelAcked =
  (targetSet: string, position: number): CommandWriter =>
  w =>
    writeCommand(w, 'channelAcked', { targetSet, position })

export const raiseSequence =
  (table: TableView, name: string, step: number): CommandWriter =>
  w =>
    writeCommand(w, 'raiseSequence', { slot: table.slotOf(name), slotEpoch: 1, name, step })
