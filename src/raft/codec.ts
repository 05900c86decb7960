import {
  ByteReader,
  ByteWriter,
  bool,
  type Codec,
  type Field,
  list,
  oneOf,
  optional,
  platformBytes,
  struct,
  uint
} from '@ringset/base/encoding'
import { rowKeyField } from './comparison/comparison-codec.ts'
import { lineageField } from './lineage/lineage.ts'
import { badRaftBytes, membershipField, replicaId } from './membership-codec.ts'
import {
  type EntryKind,
  entryKinds,
  type LogEntry,
  type MessageOf,
  type RaftMessage,
  type ReplicaId,
  standings,
  verdicts
} from './types.ts'

type MessageType = RaftMessage['type']
type Append = MessageOf<'append'>

const ballot = struct({
  lastIndex: uint(),
  lastTerm: uint(),
  force: bool(),
  commit: uint(),
  commitTerm: uint()
})
const ballotAnswer = struct({ granted: bool(), commit: uint(), commitTerm: uint() })
/** A chunk number may be −1, so the field stores it plus one. */
const nextChunk: Field<number> = {
  ...uint(),
  write: (writer, value) => writer.varint(value + 1),
  read: reader => reader.varint() - 1
}
const copiedBytes: Field<Buffer> = {
  minBytes: 1,
  type: 'bytes',
  parts: [],
  write: (writer, data) => writer.bytes(data),
  read: reader => Buffer.from(reader.bytes(reader.remaining))
}

/**
 * The fields of each message after its header. Appends, which are most of the traffic, are encoded
 * by hand below.
 */
const bodies = {
  preVote: ballot,
  preVoteAnswer: ballotAnswer,
  vote: ballot,
  voteAnswer: ballotAnswer,
  appendAnswer: struct({
    rejected: bool(),
    index: uint(),
    hintIndex: uint(),
    hintTerm: uint(),
    quarantined: bool()
  }),
  heartbeat: struct({ commit: uint(), round: uint(), mayRepair: bool() }),
  heartbeatAnswer: struct({
    round: uint(),
    quarantined: bool(),
    reluctant: bool(),
    damaged: bool()
  }),
  snapshot: struct({
    meta: struct({ index: uint(), term: uint(), membership: membershipField }),
    snapshotId: uint(),
    chunk: uint(),
    last: bool(),
    crc: uint(),
    data: copiedBytes
  }),
  snapshotAnswer: struct({ snapshotId: uint(), nextChunk, installed: bool(), index: uint() }),
  timeoutNow: struct({}),
  readIndex: struct({ token: uint(), amnesiac: bool() }),
  readIndexAnswer: struct({ token: uint(), index: uint() }),
  claim: struct({
    token: uint(),
    standing: oneOf(standings),
    incarnation: uint(),
    lastIndex: uint(),
    lastTerm: uint()
  }),
  claimAnswer: struct({
    token: uint(),
    verdict: oneOf(verdicts),
    evidence: struct({ term: uint(), lastTerm: uint(), lastIndex: uint() }),
    standing: oneOf(standings),
    incarnation: uint(),
    founders: list(struct({ id: replicaId, incarnation: uint() }), 255)
  }),
  lineage: struct({ wantsAnswer: bool() }),
  compareAnswer: struct({
    index: uint(),
    incarnation: uint(),
    cut: optional(rowKeyField),
    rows: uint(),
    data: copiedBytes
  }),
  compareAgain: struct({ pass: uint() }),
  stall: struct({ index: uint() }),
  stallAnswer: struct({
    index: uint(),
    hasApplied: bool(),
    isStalled: bool(),
    key: optional(rowKeyField)
  })
} satisfies Record<Exclude<MessageType, 'append'>, unknown>

/** The first byte of a message is the position of its type in this list. */
const types = ['append', ...Object.keys(bodies)] as MessageType[]

const headerBytes = 64
const entryHeaderBytes = 14
const highestKind = Math.max(...Object.values(entryKinds))

/**
 * Whether a message may overtake others on a link, so that bulk data does not delay elections.
 * Messages with entries or rows may not: a follower rejects an append that arrives before its
 * predecessor, and both must be sent again.
 */
export function mayOvertake({ type }: RaftMessage): boolean {
  return type !== 'append' && type !== 'snapshot' && type !== 'compareAnswer'
}

/** An upper estimate of the encoded size of a message, so that the writer does not have to grow. */
function sizeHint(message: RaftMessage): number {
  if (message.type === 'append') {
    let bytes = headerBytes
    for (const entry of message.entries) bytes += entry.data.length + entryHeaderBytes
    return bytes
  }
  return 'data' in message ? headerBytes + 800 + message.data.length : headerBytes
}

/** Encodes a message into a new buffer. Its numbers must be safe integers ≥ 0. */
export function encodeRaftMessage(message: RaftMessage): Buffer {
  const writer = new ByteWriter(sizeHint(message))
  writer.u8(types.indexOf(message.type))
  writer.u8(message.from)
  writer.u8(message.to)
  writer.varint(message.term)
  if (message.type === 'append') writeAppend(writer, message)
  else (bodies[message.type] as Codec<unknown>).write(writer, message)
  writer.u48(message.branch ?? 0)
  writer.u8(message.lineage === undefined ? 0 : 1)
  if (message.lineage !== undefined) lineageField.write(writer, message.lineage)
  return writer.finish()
}

/**
 * Reads one message. Data that is kept after the call (entries, a snapshot chunk) is copied from
 * `input`. Bytes after the last field are fields of a later version, and are ignored.
 * @throws BAD_PACKET for a malformed message.
 */
export function decodeRaftMessage(input: Buffer): RaftMessage {
  const reader = new ByteReader(input)
  const number = reader.u8()
  const type = types[number]
  if (type === undefined) throw badRaftBytes('unknown Raft message type', { number })
  const from = replicaId.read(reader)
  const to = replicaId.read(reader)
  const term = reader.varint()
  if (type === 'append') return readAppend(reader, input, from, to, term)
  const message = Object.assign(bodies[type].read(reader), { type, from, to, term }) as RaftMessage
  return withLineage(message, reader)
}

/** Reads the trailing lineage fields common to all messages. */
function withLineage<T extends RaftMessage>(message: T, reader: ByteReader): T {
  const branch = reader.u48()
  if (branch !== 0) message.branch = branch
  if (reader.u8() !== 0) message.lineage = lineageField.read(reader)
  return message
}

/** Encodes an append. The indexes of its entries follow from `prevIndex`, so they are not sent. */
function writeAppend(writer: ByteWriter, { prevIndex, prevTerm, commit, entries }: Append): void {
  writer.varint(prevIndex)
  writer.varint(prevTerm)
  writer.varint(commit)
  writer.varint(entries.length)
  for (const entry of entries) {
    writer.u8(entry.kind)
    writer.varint(entry.term)
    writer.bytes(entry.data)
  }
}

/**
 * Decodes an append. The rest of the input is copied once, and all entries are views of that copy.
 */
function readAppend(
  head: ByteReader,
  input: Buffer,
  from: ReplicaId,
  to: ReplicaId,
  messageTerm: number
): Append {
  const prevIndex = head.varint()
  const prevTerm = head.varint()
  const commit = head.varint()
  const reader = new ByteReader(platformBytes.copyOf(input, head.position, input.length))
  const count = reader.varint()
  // An entry takes at least three bytes. The check prevents a huge allocation for a bogus count.
  if (count > reader.remaining / 3)
    throw badRaftBytes('the entry count exceeds the message size', { count })
  if (prevIndex + count > Number.MAX_SAFE_INTEGER) throw badRaftBytes('an index exceeds 53 bits')
  const entries: LogEntry[] = []
  let lastTerm = prevTerm
  for (let i = 1; i <= count; i++) {
    const kind = reader.u8()
    if (kind > highestKind) throw badRaftBytes('unknown entry kind', { kind })
    const term = reader.varint()
    if (term < lastTerm || term > messageTerm)
      throw badRaftBytes('an entry has an invalid term', { term })
    lastTerm = term
    const data = reader.bytes(reader.remaining)
    entries.push({ index: prevIndex + i, term, kind: kind as EntryKind, data })
  }
  const term = messageTerm
  const append: Append = { type: 'append', from, to, term, prevIndex, prevTerm, commit, entries }
  return withLineage(append, reader)
}
