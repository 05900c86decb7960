import type { Codec } from '@ringset/base/encoding'
import { type AppendOrder, appendOrder, type MessageOrder, messageOrder } from '../message-order.ts'
import type { MessageHeader } from './message-header.ts'

/*
 * Encoders and decoders of layouts that are used for every message, written out field by field.
 * The codecs that `struct` derives look up each property by its name, which takes up to twice as
 * long. A new field of these layouts must be added here too; message-codecs.test.ts compares both.
 */

interface Limits {
  readonly bodyBytes: number
  readonly uidBytes: number
  readonly deviceIdBytes: number
  readonly sessionBytes: number
}

type Header = MessageHeader | undefined

interface MessageFields {
  msgid: number
  from: string
  deviceId: string
  clientMsgId: number
  type: number
  atMs: number
  header?: Header
  body: Buffer
}

export const messageCodec = (limits: Limits, headers: Codec<Header>): Codec<MessageFields> => ({
  write(w, message) {
    w.varint(message.msgid)
    w.string(message.from)
    w.string(message.deviceId)
    w.varint(message.clientMsgId)
    w.u8(message.type)
    w.varint(message.atMs)
    headers.write(w, message.header)
    w.bytes(message.body)
  },
  read(r) {
    const msgid = r.varint()
    const from = r.string(limits.uidBytes)
    const deviceId = r.string(limits.deviceIdBytes)
    const clientMsgId = r.varint()
    const type = r.u8()
    const atMs = r.varint()
    const header = headers.read(r)
    const body = r.bytes(limits.bodyBytes)
    return { msgid, from, deviceId, clientMsgId, type, atMs, header, body }
  }
})

/** A message in its stored form, for roles that only forward it. */
export const storedMessageCodec: Codec<Buffer> = {
  write: (w, message) => w.raw(message),
  read(r) {
    const start = r.position
    r.varint()
    r.skipSized()
    r.skipSized()
    r.varint()
    r.skip(1)
    r.varint()
    r.skipSized()
    r.skipSized()
    return r.since(start)
  }
}

export const cursorCodec = (limits: Limits): Codec<{ session: string; msgid: number }> => ({
  write(w, cursor) {
    w.string(cursor.session)
    w.varint(cursor.msgid)
  },
  read: r => ({ session: r.string(limits.sessionBytes), msgid: r.varint() })
})

interface PageFields<T> {
  session: string
  first: number
  latest: number
  messages: T[]
  wantedFrom?: number | undefined
}

export const pageCodec = <T>(
  limits: Limits,
  messages: Codec<T[]>,
  wantedFrom: Codec<number | undefined>
): Codec<PageFields<T>> => ({
  write(w, page) {
    w.string(page.session)
    w.varint(page.first)
    w.varint(page.latest)
    messages.write(w, page.messages)
    wantedFrom.write(w, page.wantedFrom)
  },
  read(r) {
    const session = r.string(limits.sessionBytes)
    const first = r.varint()
    const latest = r.varint()
    return { session, first, latest, messages: messages.read(r), wantedFrom: wantedFrom.read(r) }
  }
})

interface ContentFields {
  clientMsgId: number
  hasKey?: boolean | undefined
  session: string
  type: number
  header?: Header
  body: Buffer
}

interface SendFields extends ContentFields {
  order?: MessageOrder | undefined
}

export const sendCodec = (
  limits: Limits,
  headers: Codec<Header>,
  flag: Codec<boolean | undefined>
): Codec<SendFields> => ({
  write(w, send) {
    w.varint(send.clientMsgId)
    w.string(send.session)
    w.u8(send.type)
    headers.write(w, send.header)
    w.bytes(send.body)
    messageOrder.write(w, send.order)
    flag.write(w, send.hasKey)
  },
  read(r) {
    const clientMsgId = r.varint()
    const session = r.string(limits.sessionBytes)
    const type = r.u8()
    const header = headers.read(r)
    const body = r.bytes(limits.bodyBytes)
    const order = messageOrder.read(r)
    return { clientMsgId, session, type, header, body, order, hasKey: flag.read(r) }
  }
})

interface AckFields {
  clientMsgId: number
  session: string
  msgid: number
  duplicate: boolean
  atMs: number
  rewritten?: { type: number; body: Buffer } | undefined
  repeat?: { retried: boolean; sameDevice?: boolean | undefined } | undefined
}

export const ackCodec = (
  limits: Limits,
  bool: Codec<boolean>,
  rewritten: Codec<AckFields['rewritten']>,
  repeat: Codec<AckFields['repeat']>
): Codec<AckFields> => ({
  write(w, ack) {
    w.varint(ack.clientMsgId)
    w.string(ack.session)
    w.varint(ack.msgid)
    bool.write(w, ack.duplicate)
    w.varint(ack.atMs)
    rewritten.write(w, ack.rewritten)
    repeat.write(w, ack.repeat)
  },
  read(r) {
    const clientMsgId = r.varint()
    const session = r.string(limits.sessionBytes)
    const msgid = r.varint()
    const duplicate = bool.read(r)
    return {
      clientMsgId,
      session,
      msgid,
      duplicate,
      atMs: r.varint(),
      rewritten: rewritten.read(r),
      repeat: repeat.read(r)
    }
  }
})

interface AppendFields extends ContentFields {
  uid: string
  deviceId: string
  order?: AppendOrder | undefined
  counted?: boolean | undefined
}

export const appendCodec = (
  limits: Limits,
  headers: Codec<Header>,
  flag: Codec<boolean | undefined>
): Codec<AppendFields> => ({
  write(w, append) {
    w.string(append.session)
    w.string(append.uid)
    w.string(append.deviceId)
    w.varint(append.clientMsgId)
    w.u8(append.type)
    headers.write(w, append.header)
    w.bytes(append.body)
    appendOrder.write(w, append.order)
    flag.write(w, append.counted)
    flag.write(w, append.hasKey)
  },
  read(r) {
    const session = r.string(limits.sessionBytes)
    const uid = r.string(limits.uidBytes)
    const deviceId = r.string(limits.deviceIdBytes)
    const clientMsgId = r.varint()
    const type = r.u8()
    const header = headers.read(r)
    const body = r.bytes(limits.bodyBytes)
    const order = appendOrder.read(r)
    const counted = flag.read(r)
    const hasKey = flag.read(r)
    return { session, uid, deviceId, clientMsgId, type, header, body, order, counted, hasKey }
  }
})
