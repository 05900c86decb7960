import type { Caller } from '../callers/callers.ts'

/** What a sign-in method knows about a user. The values are neither validated nor unique. */
export interface UserClaims {
  /** The full name, for display. */
  readonly name?: string | undefined
  /** The name that the user prefers as a handle. */
  readonly userName?: string | undefined
  /** Web address of a picture. */
  readonly pictureUrl?: string | undefined
}

/** A user who has just been verified. */
export interface SigningIn extends UserClaims {
  readonly uid: string
}

/** Lets services hook into the start and end of sign-ins. */
export class SignInHooks {
  readonly #checks: ((user: SigningIn) => Promise<void>)[] = []
  readonly #begins: ((user: SigningIn) => Promise<void>)[] = []
  readonly #ends: ((signIn: Caller) => Promise<void>)[] = []
  readonly #cancels: ((uid: string) => Promise<void>)[] = []

  /** Like `onBegin`, but those handlers run only after this one has resolved. */
  beforeBegin(handler: (user: SigningIn) => Promise<void>): void {
    this.#checks.push(handler)
  }

  /** Called before a user gets the first token. If the handler rejects, the sign-in fails. */
  onBegin(handler: (user: SigningIn) => Promise<void>): void {
    this.#begins.push(handler)
  }

  /**
   * Registers a handler that is called at one entry point after a sign-in has expired or its device
   * was signed out, and again until all handlers have resolved. After a ban or a sign-out of all
   * devices, it is called only when the sign-in expires: see `Callers.hasEnded`.
   */
  onEnd(handler: (signIn: Caller) => Promise<void>): void {
    this.#ends.push(handler)
  }

  /** Called when a user signs the other devices out. The handler cancels unfinished sign-ins. */
  onCancelPending(handler: (uid: string) => Promise<void>): void {
    this.#cancels.push(handler)
  }

  async cancelPending(uid: string): Promise<void> {
    await Promise.all(this.#cancels.map(handler => handler(uid)))
  }

  async begin(user: SigningIn): Promise<void> {
    await Promise.all(this.#checks.map(handler => handler(user)))
    await Promise.all(this.#begins.map(handler => handler(user)))
  }

  async end(signIn: Caller): Promise<void> {
    await Promise.all(this.#ends.map(handler => handler(signIn)))
  }
}
