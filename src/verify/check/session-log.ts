import { firstWhere } from '@ringset/base/collections'
import type { Model, Operation } from './linearizability.ts'

const never = Number.POSITIVE_INFINITY

/** A send that may have succeeded. */
export interface SendRecord {
  readonly call: number
  /** Infinity if the outcome is unknown. */
  readonly return: number
  /** Number of the message within the session. */
  readonly message: number
  /** The assigned msgid, or 0 if it is unknown. */
  readonly msgid: number
  readonly duplicate: boolean
}

export interface LatestRecord {
  readonly call: number
  readonly return: number
  readonly msgid: number
}

/** How a message was received. */
export interface Receipt {
  readonly msgid: number
  /** Line of the first receive. */
  readonly line: number
}

/** `expiries` are the expiry notices that routers appended. Unobserved ones may precede `first`. */
interface Expired {
  readonly first: number
  readonly expiries: ReadonlySet<number>
}

type LogInput =
  | { readonly kind: 'append'; readonly msgid: number; readonly fresh: boolean }
  | { readonly kind: 'append-unseen' }
  | { readonly kind: 'latest' | 'seen'; readonly msgid: number }

/** Input for `linearize`, or an error that was found without a search. */
export type Prepared<State, Input> =
  | { readonly operations: readonly Operation<Input>[]; readonly model: Model<State, Input> }
  | { readonly refused: string }

/** The sends of one message. */
interface Sends {
  readonly firstCall: number
  /** First call of a send with unknown outcome; Infinity if there is none. */
  readonly unknownSince: number
  /** The send that first returned the msgid. */
  readonly answered: SendRecord | undefined
  /** A send that certainly appended the message. */
  readonly fresh: SendRecord | undefined
}

/**
 * Models a session as a log. A message is appended once, as latest + 1, even if it is sent several
 * times, and every send of it returns the same msgid. `latest` returns the last msgid. `duplicate:
 * false` means that this send appended the message. `true` may mean either, because a send may have
 * been retried internally.
 *
 * A received message is in the log at that time. If only one send can have appended it, that send
 * took effect before; otherwise an additional operation at that line finds it in the log.
 *
 * Sends of unknown outcome make the search slow, so they are reduced first, without changing the
 * result. A send had no effect if another send certainly appended the message. If a send or a
 * receiver got the msgid, the message can only be appended with it, and has no effect once that
 * must have happened. The msgids of all other sends stay unknown, so these sends are
 * interchangeable and are used in the order of their first call. The state is then only the latest
 * msgid.
 *
 * @param received message → how it was received.
 */
export function prepareSessionLog(
  sends: readonly SendRecord[],
  reads: readonly LatestRecord[],
  received: ReadonlyMap<number, Receipt>,
  expired: Expired = { first: 1, expiries: new Set() }
): Prepared<number, LogInput> {
  const byMessage = new Map<number, Sends>()
  const byMsgid = new Map<number, SendRecord>()
  for (const send of sends) {
    const before = byMessage.get(send.message)
    const twin = before?.answered
    if (send.msgid > 0) {
      if (twin !== undefined && twin.msgid !== send.msgid) {
        return { refused: `${where(twin)} and ${where(send)}: one message with two msgids` }
      }
      const rival = byMsgid.get(send.msgid)
      if (rival !== undefined && rival.message !== send.message) {
        return { refused: `${where(rival)} and ${where(send)}: two messages with one msgid` }
      }
      byMsgid.set(send.msgid, send)
    }
    byMessage.set(send.message, withSend(before, send))
  }
  const operations: Operation<LogInput>[] = []
  for (const { call, return: end, msgid } of reads) {
    operations.push({ call, return: end, input: { kind: 'latest', msgid } })
  }
  for (const { call, return: end, message, msgid, duplicate } of sends) {
    if (msgid === 0) continue
    const line = duplicate ? never : lineAfter(call, received.get(message))
    const input = { kind: 'append', msgid, fresh: !duplicate } as const
    operations.push({ call, return: Math.min(end, line), input })
  }
  const unseen: number[] = []
  for (const [message, one] of byMessage) {
    const receipt = received.get(message)
    if (one.answered !== undefined || receipt !== undefined) {
      operations.push(...furtherOperations(one, receipt))
    } else unseen.push(one.unknownSince)
  }
  for (const call of unseen.sort((a, b) => a - b)) {
    operations.push({ call, return: never, input: { kind: 'append-unseen' }, chain: 0 })
  }
  const taken = new Set(byMsgid.keys())
  for (const { msgid } of received.values()) taken.add(msgid)
  return { operations, model: sessionLog(taken, expired) }
}

function withSend(before: Sends | undefined, send: SendRecord): Sends {
  const { firstCall = never, unknownSince = never, answered, fresh } = before ?? {}
  const one = { firstCall: Math.min(firstCall, send.call), unknownSince, answered, fresh }
  if (send.msgid === 0) return { ...one, unknownSince: Math.min(unknownSince, send.call) }
  const first = answered === undefined || send.return < answered.return ? send : answered
  return { ...one, answered: first, fresh: send.duplicate ? fresh : send }
}

/** Yields the additional operations for a message whose msgid is known. */
function* furtherOperations(
  { firstCall, unknownSince, answered, fresh }: Sends,
  receipt: Receipt | undefined
): Generator<Operation<LogInput>> {
  const msgid = (answered ?? receipt)!.msgid
  const answeredAt = answered?.return ?? never
  const line = lineAfter(firstCall, receipt)
  // Use a fractional position, which no other operation has.
  const doneAt = Math.min(answeredAt + 0.25, line)
  const unknown = fresh === undefined && unknownSince < doneAt
  if (unknown) {
    const input = { kind: 'append', msgid, fresh: false } as const
    yield { call: unknownSince, return: doneAt, input }
  }
  const held = unknown || (fresh !== undefined && fresh.call < line)
  if (line < answeredAt && !held) {
    yield { call: line - 0.5, return: line - 0.25, input: { kind: 'seen', msgid } }
  }
}

/** Messages that were received before they were sent are left to another check. */
function lineAfter(call: number, receipt: Receipt | undefined): number {
  return receipt !== undefined && receipt.line > call ? receipt.line : never
}

function sessionLog(
  taken: ReadonlySet<number>,
  { first, expiries }: Expired
): Model<number, LogInput> {
  const takenEarly = [...taken].filter(msgid => msgid < first).sort((a, b) => a - b)
  /** Whether the log can get from one msgid to the other without a send. */
  const reaches = (latest: number, msgid: number): boolean => {
    // After a restore, billions of msgids precede the first message.
    const nextKnown = takenEarly[firstWhere(takenEarly, other => other > latest)] ?? first
    let at = Math.max(latest, Math.min(msgid, nextKnown - 1))
    while (at < msgid && !taken.has(at + 1) && expiries.has(at + 1)) at++
    return at === msgid
  }
  return {
    initial: 0,
    step(latest, input) {
      switch (input.kind) {
        case 'latest':
          return reaches(latest, input.msgid) ? input.msgid : undefined
        case 'seen':
          return latest >= input.msgid ? latest : undefined
        case 'append':
          if (latest >= input.msgid) return input.fresh ? undefined : latest
          return reaches(latest, input.msgid - 1) ? input.msgid : undefined
        case 'append-unseen': {
          let next = reaches(latest, first - 1) ? first : latest + 1
          while (expiries.has(next)) next++
          return taken.has(next) ? undefined : next
        }
      }
    },
    key: latest => `latest ${latest}`,
    staysIdle: () => true,
    show(input) {
      if (input.kind === 'latest') return `latest → ${input.msgid}`
      if (input.kind === 'seen') return `received ${input.msgid}`
      if (input.kind === 'append')
        return `send → ${input.msgid}${input.fresh ? '' : ' (duplicate)'}`
      return 'send → unknown'
    }
  }
}

function where(send: SendRecord): string {
  return `lines ${send.call}–${send.return}`
}
