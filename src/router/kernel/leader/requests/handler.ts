/*
 * How a leader serves each kind of request. The protocol declares a kind, a module provides its
 * handler, and the router does not compile unless every kind has one.
 *
 * A handler contains only what is specific to its kind. Its shape decides which part runs it:
 * - `Reads` runs a `ReadHandler`, once a quorum has confirmed the leadership.
 * - `Writes` runs a `WriteHandler`, which usually proposes a command.
 * - A `DirectHandler` gets the request at once, and does everything itself.
 *
 * `Reads` and `Writes` add the queueing, the checks for tenants and bans, and the response.
 */

import type { ErrorCode } from '@ringset/base'
import type { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId } from '@ringset/protocol'
import {
  type AnswerKind,
  effectOf,
  type Packet,
  type PayloadOf,
  type RequestKind,
  type RulesOf
} from '@ringset/protocol/packets'
import type { Turn, Wait } from '../tasks.ts'

/** All requests except APPEND, which is on the message path and has its own pipeline. */
export type HandledKind = Exclude<RequestKind, 'APPEND'>

/** The payload of a response, or the error with which the request is refused. */
export type Answer<K extends HandledKind = HandledKind> = PayloadOf<AnswerKind<K>> | ErrorCode

/** The slot that serves a request, and the refusal if this leader may not serve it. */
export interface Verdict {
  readonly code: ErrorCode | undefined
  readonly slot: number
}

/** Writes a command into the next log entry. */
export type WriteCommand = (writer: ByteWriter) => void

/** Returned by `answer` if the command did only part of the work, so that another one follows. */
export const proposeAgain = Symbol('proposeAgain')

interface Admitting<K extends HandledKind> {
  /**
   * Validates the request, and checks its slot: see admit.ts. Throws RingsetError if the request is
   * malformed. It may be called several times for one request.
   */
  admit(request: Packet<K>): Verdict
  /** If true, the request is not refused when the user in its `uid` is banned. */
  readonly skipsBanCheck?: true
}

interface Reading<K extends HandledKind> extends Admitting<K> {
  /** May delay a request before it is queued. @returns true if it will call `resume` later. */
  delay?(request: Packet<K>, resume: () => void): boolean
  /** A further check after `admit`, which is made only once, before the request is queued. */
  refusal?(request: Packet<K>, from: EndpointId): ErrorCode | undefined
}

interface ShortRead<K extends HandledKind> extends Reading<K> {
  read(request: Packet<K>): Answer<K>
}

/** A short read that may wait for the archive. It must call `done` exactly once. */
interface CallbackRead<K extends HandledKind> extends Reading<K> {
  readLater(request: Packet<K>, done: (answer: Answer<K>) => void): void
}

export type ReadSteps<T = void> = Generator<Wait | Turn, T>

/**
 * A read that may examine many sessions, members or messages, or wait for the disk. It yields
 * undefined to let other work run, or a `Wait`.
 */
export interface LongRead<K extends HandledKind = HandledKind> extends Reading<K> {
  steps(request: Packet<K>, from: EndpointId): ReadSteps<Answer<K>>
}

export type ReadHandler<K extends HandledKind = HandledKind> =
  ShortRead<K> | CallbackRead<K> | LongRead<K>

interface Writing<K extends HandledKind> extends Admitting<K> {
  /** Builds the response once the command is applied. By default, it is the command's result. */
  answer?(request: Packet<K>, result: unknown): Answer<K> | typeof proposeAgain
}

interface CommandWrite<K extends HandledKind> extends Writing<K> {
  /** Returns the command of an admitted request, or a refusal. May throw RingsetError. */
  command(request: Packet<K>, from: EndpointId): WriteCommand | ErrorCode
}

/** A write that does not always become exactly one command. */
interface CustomWrite<K extends HandledKind> extends Writing<K> {
  /**
   * Executes an admitted request. It may answer the request itself, hand it to `Proposer`, or call
   * `settle` with a result or a `CommandError`.
   */
  execute(request: Packet<K>, from: EndpointId, settle: (result: unknown) => void): void
}

export type WriteHandler<K extends HandledKind = HandledKind> = CommandWrite<K> | CustomWrite<K>

/** Admits, executes and answers a request by itself. Throws RingsetError if it is malformed. */
export interface DirectHandler<K extends HandledKind = HandledKind> {
  take(request: Packet<K>, from: EndpointId): void
}

/** For a kind whose payload decides whether it has an effect. */
interface ReadOrWrite<K extends HandledKind = HandledKind> {
  readonly reading: ReadHandler<K>
  readonly writing: WriteHandler<K>
}

/** The handlers that fit a kind's declared effect. */
type HandlerFor<K extends HandledKind> = RulesOf<K>['effect'] extends 'none'
  ? ReadHandler<K> | WriteHandler<K> | DirectHandler<K>
  : RulesOf<K>['effect'] extends string
    ? WriteHandler<K> | DirectHandler<K>
    : ReadOrWrite<K>

export type HandlerTable = { readonly [K in HandledKind]: HandlerFor<K> }

type Handler = ReadHandler | WriteHandler | DirectHandler

/** Returns the handler of a request. It must be called only with that request. */
export function handlerFor(table: HandlerTable, { kind, payload }: Packet<HandledKind>): Handler {
  const entry = table[kind] as Handler | ReadOrWrite
  if (!('reading' in entry)) return entry
  return effectOf(kind, payload) === 'none' ? entry.reading : entry.writing
}

export function isWrite(handler: Handler): handler is WriteHandler {
  return 'command' in handler || 'execute' in handler
}
