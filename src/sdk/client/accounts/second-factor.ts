import type { RingsetError } from '@ringset/base'
import type { CallOptions, Fetch } from '../api.ts'
import { EntryApi } from '../connection/entry-api.ts'
import { type BegunSignIn, type Factor, randomSecret } from './accounts.ts'

/** An authenticator app code, a recovery code, or `toJSON()` of a `PublicKeyCredential`. */
export type FactorProof = { readonly code: string } | { readonly passkey: object }

export interface FactorState {
  readonly uid: string
  readonly factors: readonly Factor[]
  /** Whether `prove` must come before all other calls. */
  readonly needsProof: boolean
  /** Whether the account must have a factor. */
  readonly isRequired: boolean
  readonly recoveryCodesLeft: number
  /** The recovery codes created by this call, if any. They cannot be retrieved again. */
  readonly recoveryCodes: readonly string[]
  /** The setup data for a new authenticator app. Show `uri` as a QR code. */
  readonly totp: { readonly secret: string; readonly uri: string }
  /** The origins on which the user's passkeys are valid. */
  readonly passkeyOrigins?: readonly string[]
  /** For `parseCreationOptionsFromJSON`. Absent unless the page has HTTPS and a host name. */
  readonly passkeyCreation?: object
  /** For `parseRequestOptionsFromJSON`. Absent unless the user has a passkey for this page. */
  readonly passkeyRequest?: object
}

/**
 * Verifies and manages the second factors of a built-in account, for 15 minutes after its password
 * was entered. Calls reject with TICKET_EXPIRED and NO_ENTRY_POINT. After TIMEOUT, retry the call
 * on the same object: the retry detects whether the first attempt took effect.
 */
export class SecondFactor {
  readonly #entry: EntryApi
  readonly #ticket: string
  #attempt = randomSecret()
  /** The state of the factors in the last response. */
  #known: FactorState | undefined
  /** The unanswered call that may have consumed its code or passkey. */
  #unanswered: 'prove' | 'add' | undefined

  /**
   * @param ticket the `facts.ticket` of a SECOND_FACTOR_REQUIRED error, or the result of
   *   `Account.factorTicket`.
   * @param ownFetch a replacement for the standard `fetch`.
   */
  constructor(entry: string | readonly string[], ticket: string, ownFetch?: Fetch) {
    this.#entry = new EntryApi(entry, [], undefined, ownFetch)
    this.#ticket = ticket
  }

  state(options?: CallOptions): Promise<FactorState> {
    return this.#step('state', {}, options)
  }

  /**
   * Recovers the result of a `prove` or `add` call whose response was lost. Returns undefined if no
   * such call took effect. Both methods do this automatically, but call it yourself before you ask
   * the user for a passkey again.
   */
  async recover(options?: CallOptions): Promise<FactorState | undefined> {
    if (this.#unanswered === undefined) return undefined
    const before = this.#known?.factors ?? []
    let state = await this.#call<FactorState>('state', {}, options)
    const isNew = ({ id, createdAtMs }: Factor): boolean =>
      !before.some(other => other.id === id && other.createdAtMs === createdAtMs)
    const isDone = this.#unanswered === 'prove' ? !state.needsProof : state.factors.some(isNew)
    // Generate new recovery codes, because the lost response contained the only copy.
    if (isDone && this.#unanswered === 'add' && before.length === 0)
      state = await this.replaceRecoveryCodes(options)
    this.#unanswered = undefined
    this.#known = state
    return isDone ? state : undefined
  }

  /**
   * Verifies a second factor. Rejects with CODES_PAUSED and SECOND_FACTOR_REFUSED. For a code from
   * a skewed clock, the latter has `facts.reason: 'clock'`.
   */
  prove(proof: FactorProof, options?: CallOptions): Promise<FactorState> {
    return this.#spend('prove', proof, options)
  }

  /**
   * Adds a passkey, or the authenticator app set up with `totp` from the last state. The first
   * factor creates recovery codes, and signs the other devices out. Rejects with
   * SECOND_FACTOR_REFUSED.
   */
  add(proof: FactorProof, options?: CallOptions): Promise<FactorState> {
    return this.#spend('add', proof, options)
  }

  /** Removes a factor. Rejects with FORBIDDEN if it is the last factor and a factor is required. */
  remove(id: string, options?: CallOptions): Promise<FactorState> {
    return this.#step('remove', { id }, options)
  }

  replaceRecoveryCodes(options?: CallOptions): Promise<FactorState> {
    return this.#step('recovery-codes', {}, options)
  }

  /** Completes a sign-in after `prove`, or after the first `add`. */
  async finish(options?: CallOptions): Promise<BegunSignIn> {
    type Answer = { uid: string; renewal: string }
    const { uid, renewal } = await this.#call<Answer>('finish', { attempt: this.#attempt }, options)
    this.#attempt = randomSecret()
    return { user: uid, renewal }
  }

  async #spend(
    name: 'prove' | 'add',
    proof: FactorProof,
    options?: CallOptions
  ): Promise<FactorState> {
    const isRepeated = this.#unanswered === name
    const recovered = await this.recover(options)
    if (recovered && isRepeated) return recovered
    try {
      return await this.#step(name, proof, options)
    } catch (error) {
      if ((error as RingsetError).outcome === 'unknown') this.#unanswered = name
      throw error
    }
  }

  async #step(name: string, fields: object, options?: CallOptions): Promise<FactorState> {
    const state = await this.#call<FactorState>(name, fields, options)
    if (this.#unanswered === undefined) this.#known = state
    return state
  }

  #call<T>(name: string, fields: object, options?: CallOptions): Promise<T> {
    const body = { ...fields, ticket: this.#ticket }
    const idempotent = name === 'state'
    return this.#entry.call('POST', `second-factor/${name}`, { ...options, body, idempotent })
  }
}
