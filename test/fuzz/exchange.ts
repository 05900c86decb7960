import { createToken } from '@ringset/net'
import { secretBytes } from '@ringset/net/portable'
import type { TlsStart } from './fuzz-case.ts'
import type { Mutator } from './mutator.ts'
import type { Operation } from './openapi-requests.ts'

/** The facts that the corpus needs from the running processes. */
export interface Facts {
  readonly entryOperations: readonly Operation[]
  readonly apiOperations: readonly Operation[]
  /** Has the same length as the real secret, like each of `placeholders`. */
  readonly keyPlaceholder: string
  readonly consolePlaceholder: string
  /** The address of the gateway for a client of a relay. */
  readonly gatewayAddress: string
}

export interface Scene extends Facts {
  readonly mutator: Mutator
  /** Always three characters long. */
  readonly uid: string
}

/** Bytes to send, or a pattern for the response that a correct client awaits at this point. */
export type Message = Buffer | RegExp

/** One valid way to use a port. */
export interface Exchange {
  /** For a port with mutual TLS, or one that needs ALPN. */
  readonly tls?: TlsStart
  messages(scene: Scene): readonly Message[]
  /**
   * Matches the response if nothing is mutated. It proves that the exchange passes the sign-in, and
   * the bystander uses it. Each port needs one exchange that has it.
   */
  readonly answer?: RegExp
}

export type Exchanges = Readonly<Record<string, Exchange>>

/** A text that stands for a secret of this length, so that the lengths of frames stay valid. */
export function placeholder(name: string, length: number): string {
  return `~${name}`.padEnd(length, '~')
}

/** The expiry of all tokens, which makes their length constant. */
export const tokenExpiryMs = 2 ** 42

export const placeholders = {
  token: placeholder('token', createToken('secret', 'uid', tokenExpiryMs).length),
  /** The secret of a newly opened long-polling connection. */
  polling: placeholder('polling', secretBytes)
} as const
