import type { Fault } from './error-codes/error-code-entry.ts'
import { type ErrorCode, errorCodes } from './error-codes/error-codes.ts'

/** Machine-readable error details. Never parse them out of the message. */
export type ErrorFacts = Readonly<Record<string, string | number | boolean | undefined>>

/** The only error class in ringset. Match on `code`, never on the message. */
export class RingsetError extends Error {
  readonly code: ErrorCode
  readonly facts: ErrorFacts

  /** @param text the message. If it is missing or empty, the code's summary is used. */
  constructor(code: ErrorCode, text?: string, facts: ErrorFacts = {}, cause?: unknown) {
    super(text || errorCodes[code].summary, cause === undefined ? undefined : { cause })
    this.name = 'RingsetError'
    this.code = code
    this.facts = facts
  }

  /** `not-done` when the request certainly had no effect, else `unknown`. */
  get outcome(): 'not-done' | 'unknown' {
    if (this.facts.hasEffect === false) return 'not-done'
    return this.facts.hasEffect === true ? 'unknown' : errorCodes[this.code].outcome
  }

  /** Advice on how to resolve the error: the fact `remedy`, or else the usual one for its code. */
  get remedy(): string {
    const { remedy } = this.facts
    return typeof remedy === 'string' ? remedy : errorCodes[this.code].remedy
  }
}

/** Errors that depend on the state of the caller's own client, not on the request. */
const endedClient: readonly ErrorCode[] = ['CANCELLED', 'CLIENT_CLOSED', 'NOT_CONNECTED']

/** Whether a request certainly had no effect, and a retry would be refused too. */
export function isFinalRefusal(error: unknown): error is RingsetError {
  if (!(error instanceof RingsetError) || endedClient.includes(error.code)) return false
  return error.outcome === 'not-done' && !errorCodes[error.code].retry
}

/** An error that has another fault than its code usually has, in the fact `blame`. */
export function errorBlaming(
  blame: Fault,
  code: ErrorCode,
  text: string,
  cause?: unknown
): RingsetError {
  return new RingsetError(code, text, { blame }, cause)
}

/** Whose fault an error is. A cluster error that wraps a dependency's error blames the latter. */
export function faultOf(error: unknown): Fault {
  if (!(error instanceof RingsetError)) return 'cluster'
  const fault = (error.facts.blame as Fault | undefined) ?? errorCodes[error.code].fault
  const inner = fault === 'cluster' ? faultOf(error.cause) : 'caller'
  return inner === 'caller' ? fault : inner
}

/** The messages of an error and its causes, for log lines. */
export function reasonOf(error: unknown): string {
  const texts = new Set<string>()
  for (let at = error; at instanceof Error; at = at.cause) texts.add(at.message || at.name)
  return [...texts].join(': ')
}

/** Whether the system refused to open a file or socket because no file descriptor is left. */
export function lacksDescriptors(error: unknown): boolean {
  const { code } = (error ?? {}) as { readonly code?: unknown }
  return code === 'EMFILE' || code === 'ENFILE'
}

/**
 * Throws INTERNAL if an invariant is broken. Enabled in production too, because a crash is better
 * than wrong data.
 */
export function assert(condition: unknown, text: string, facts?: ErrorFacts): asserts condition {
  if (!condition) throw new RingsetError('INTERNAL', `invariant broken: ${text}`, facts)
}

/** Returns a `catch` handler that ignores these codes and rethrows all other errors. */
export const ignoring =
  (...codes: ErrorCode[]) =>
  (error: RingsetError): undefined => {
    if (!codes.includes(error.code)) throw error
  }
