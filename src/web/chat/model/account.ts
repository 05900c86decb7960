import { signal } from '@preact/signals'
import { type BasicClient, type ConnectionStatus, createClient, RingsetError } from 'ringset/client'
import { Chat } from './chat.ts'
import { expireUser, forgetUser, rememberedUser, rememberUser } from './remembered.ts'

/** How the entry point verifies users: the answer of `GET /v1/sign-in`. */
export interface SignInOffer {
  readonly cluster: string
  readonly method: 'demo' | 'password' | 'token' | 'none'
  /** The claim of a token that contains the user's id. */
  readonly uidClaim?: string | undefined
}

/** What the user has entered. */
export interface Proof {
  readonly user: string
  readonly password?: string | undefined
  readonly credential?: string | undefined
}

export type Screen =
  | { readonly kind: 'sign-in'; readonly hasExpired?: boolean }
  | { readonly kind: 'chat'; readonly chat: Chat }
  /** The connection has ended permanently, for example because of another device. */
  | { readonly kind: 'ended'; readonly uid: string; readonly status: ConnectionStatus }

/** After these errors the user has to sign in again. */
const expired = new Set(['TOKEN_EXPIRED', 'BAD_TOKEN', 'SIGN_IN_REFUSED', 'SIGNED_OUT'])
/** The page waits for the first connection until it is closed: the longest timeout. */
const foreverMs = 2 ** 31 - 1
/** Someone who signs in waits for an answer. */
const signInTimeoutMs = 10_000

/** The user of this tab. */
export class Account {
  readonly screen = signal<Screen>({ kind: 'sign-in' })
  readonly #entry: string
  #client: BasicClient | undefined

  /** @param entry URL of the entry point */
  constructor(entry: string) {
    this.#entry = entry
  }

  async offer(): Promise<SignInOffer> {
    const response = await fetch(new URL('v1/sign-in', this.#entry))
    if (!response.ok) throw new Error(`the entry point answered with status ${response.status}`)
    return await response.json()
  }

  /** Rejects with the RingsetError of the sign-in. */
  async signIn(proof: Proof): Promise<void> {
    const client = createClient({ entry: this.#entry, ...proof })
    await client.connect({ timeoutMs: signInTimeoutMs })
    rememberUser({ user: proof.user, uid: client.uid })
    this.#show(client, client.uid)
  }

  /** Continues after a reload. The chat is shown at once, also without a connection. */
  resume(): void {
    const remembered = rememberedUser()
    if (remembered === undefined || remembered.hasExpired) return
    const client = createClient({ entry: this.#entry, user: remembered.user })
    this.#show(client, remembered.uid)
    // The listener of `state` learns why it failed.
    client.connect({ timeoutMs: foreverMs }).catch(() => {})
  }

  async signOut(): Promise<void> {
    forgetUser()
    this.screen.value = { kind: 'sign-in' }
    await this.#client?.forget()
  }

  #show(client: BasicClient, uid: string): void {
    const chat = new Chat(client, uid)
    this.#client = client
    this.screen.value = { kind: 'chat', chat }
    client.on('state', status => {
      const { state, error } = status
      if (state !== 'closed') return
      chat.stop()
      if (this.#client !== client || this.screen.peek().kind !== 'chat') return
      const signsIn = error instanceof RingsetError && expired.has(error.code)
      if (signsIn) expireUser()
      this.screen.value = signsIn
        ? { kind: 'sign-in', hasExpired: true }
        : { kind: 'ended', uid, status }
    })
  }
}
