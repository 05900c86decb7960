import type { CallOptions } from '../api.ts'
import { EntryApi } from '../connection/entry-api.ts'
import type { BegunSignIn, Factor } from './accounts.ts'

/** The code of an app, a recovery code, or `toJSON()` of a `PublicKeyCredential`. */
export type FactorProof = { readonly code: string } | { readonly passkey: object }

export interface FactorState {
  readonly uid: string
  readonly factors: readonly Factor[]
  /** Whether `prove` must come before all other calls. */
  readonly needsProof: boolean
  /** Whether the account must have a factor. */
  readonly isRequired: boolean
  readonly recoveryCodesLeft: number
  /** Only those that this call has created. They cannot be read again. */
  readonly recoveryCodes: readonly string[]
  /** For a new authenticator app. Show `uri` as a QR code. */
  readonly totp: { readonly secret: string; readonly uri: string }
  /** For `parseCreationOptionsFromJSON`. Absent unless the page has HTTPS and a host name. */
  readonly passkeyCreation?: object
  /** For `parseRequestOptionsFromJSON`. Absent unless the user has a passkey for this page. */
  readonly passkeyRequest?: object
}

/**
 * Proves and changes the second factors of a built-in account, for 15 minutes after its password
 * was given. Calls reject with TICKET_EXPIRED and NO_ENTRY_POINT.
 */
export class SecondFactor {
  readonly #entry: EntryApi
  readonly #ticket: string

  /** @param ticket `facts.ticket` of SECOND_FACTOR_REQUIRED, or from `Account.factorTicket`. */
  constructor(entry: string | readonly string[], ticket: string) {
    this.#entry = new EntryApi(entry, [])
    this.#ticket = ticket
  }

  state(options?: CallOptions): Promise<FactorState> {
    return this.#call('state', {}, options)
  }

  /** Rejects with SECOND_FACTOR_REFUSED and CODES_PAUSED. */
  prove(proof: FactorProof, options?: CallOptions): Promise<FactorState> {
    return this.#call('prove', proof, options)
  }

  /**
   * Adds a passkey, or the app that has `totp` of the last state. The first factor creates recovery
   * codes, and signs the other devices out. Rejects with SECOND_FACTOR_REFUSED.
   */
  add(proof: FactorProof, options?: CallOptions): Promise<FactorState> {
    return this.#call('add', proof, options)
  }

  /** Rejects with FORBIDDEN for the last factor, if one is required. */
  remove(id: string, options?: CallOptions): Promise<FactorState> {
    return this.#call('remove', { id }, options)
  }

  replaceRecoveryCodes(options?: CallOptions): Promise<FactorState> {
    return this.#call('recovery-codes', {}, options)
  }

  /** Completes a sign-in after `prove`, or after the first `add`. */
  async finish(options?: CallOptions): Promise<BegunSignIn> {
    type Answer = { uid: string; renewal: string }
    const { uid, renewal } = await this.#call<Answer>('finish', {}, options)
    return { user: uid, renewal }
  }

  #call<T>(name: string, fields: object, options?: CallOptions): Promise<T> {
    const body = { ...fields, ticket: this.#ticket }
    const idempotent = name === 'state'
    return this.#entry.call('POST', `second-factor/${name}`, { ...options, body, idempotent })
  }
}
