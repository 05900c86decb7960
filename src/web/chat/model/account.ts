import { signal } from '@preact/signals'
import {
  type BasicClient,
  type ClientOptions,
  type ConnectionStatus,
  MemoryStore
} from '@ringset/sdk/client'
import { Chat } from './chat.ts'
import { type DraftStore, draftsInMemory } from './draft.ts'
import type { Remembered, User } from './remembered.ts'

/** How the entry point verifies users: the response of `GET /v1/sign-in`. */
export interface SignInOffer {
  readonly cluster: string
  readonly method: 'demo' | 'password' | 'token' | 'oidc' | 'none'
  /** The token claim that contains the user's id. */
  readonly uidClaim?: string | undefined
  /** The name of the identity provider. */
  readonly provider?: string | undefined
  /** Set only for built-in accounts. */
  readonly passwordMinLength?: number | undefined
}

/** The credentials that the user entered. */
export interface Proof {
  readonly user: string
  readonly password?: string | undefined
  readonly credential?: string | undefined
  readonly deviceKey?: string | undefined
  readonly renewal?: string | undefined
}

export type Screen =
  | { readonly kind: 'sign-in'; readonly isSignedOut?: boolean; readonly name?: string }
  | { readonly kind: 'chat'; readonly chat: Chat }
  /** The connection has ended permanently, for example because of another device. */
  | { readonly kind: 'ended'; readonly uid: string; readonly status: ConnectionStatus }

/** A signed-in user. */
interface Session {
  readonly user: User
  /** Replaces browser storage on a shared computer. */
  readonly store: MemoryStore | undefined
  readonly drafts: DraftStore
}

interface AccountOptions {
  /** URL of the entry point. It ends with a slash. */
  readonly entry: string
  readonly remembered: Remembered
  readonly createClient: (options: ClientOptions) => BasicClient
}

/** The errors after which the user has to sign in again. */
const sessionErrors = new Set([
  'TOKEN_EXPIRED',
  'TOKEN_REVOKED',
  'BAD_TOKEN',
  'SIGN_IN_REFUSED',
  'SIGNED_OUT'
])
/** The maximum timeout, because the page waits indefinitely for its first connection. */
const foreverMs = 2 ** 31 - 1
/** The sign-in timeout. It is short because the user is waiting for the result. */
const signInTimeoutMs = 10_000
/** The size limit for messages stored in the browser for offline reading. */
const messageStoreBytes = 8_388_608

/** Manages the user who is signed in to this tab. */
export class Account {
  readonly screen = signal<Screen>({ kind: 'sign-in' })
  /**
   * The number of messages that signing out would delete. Nonzero while the confirmation is shown.
   */
  readonly unsentAtSignOut = signal(0)
  readonly #options: AccountOptions
  #current: { readonly session: Session; readonly chat: Chat } | undefined
  #isDemo = false
  /**
   * The sign-out in progress, which would also stop a new client of the same user and delete its
   * data. Never rejects.
   */
  #signingOut: Promise<unknown> | undefined

  constructor(options: AccountOptions) {
    this.#options = options
  }

  get entry(): string {
    return this.#options.entry
  }

  /** True if the signed-in user chose not to store anything. */
  get storesNothing(): boolean {
    return this.#current?.session.store !== undefined
  }

  /** True if there are unsent messages that would be lost if the page closed. */
  get wouldLoseMessages(): boolean {
    const chat = this.#current?.chat
    if (!chat) return false
    const { connection, later, outbox } = chat
    const entries = outbox.entries.value
    if (entries.some(({ uploads, error }) => !error && uploads.some(one => !one.attachment)))
      return true
    if (connection.waiting.value + later.outbox.value.length + entries.length === 0) return false
    return this.storesNothing || !outbox.shared.isDurable || chat.client.storeError !== undefined
  }

  /** Like `wouldLoseMessages`, but including drafts and refused messages. */
  get wouldLoseWork(): boolean {
    const hasWork = this.storesNothing && this.#current!.chat.drafts.marks.value.size > 0
    return hasWork || this.wouldLoseMessages
  }

  async offer(): Promise<SignInOffer> {
    const offer = await this.#request<SignInOffer>('GET', 'v1/sign-in')
    this.#isDemo = offer.method === 'demo'
    return offer
  }

  /**
   * Signs in, or rejects with the sign-in's RingsetError.
   * @param staysSignedIn if false, the browser stores nothing, and closing the page ends the
   *   session
   */
  async signIn(proof: Proof, staysSignedIn: boolean): Promise<void> {
    const { entry, remembered, createClient } = this.#options
    await this.#signingOut
    const store = staysSignedIn ? undefined : new MemoryStore()
    const client = createClient({ ...settingsOf(entry, store), ...proof })
    await connectFirst(client, proof)
    const user = { name: proof.user, uid: client.uid }
    if (staysSignedIn) remembered.add(user)
    remembered.setTabUser(staysSignedIn ? user : undefined)
    const drafts = staysSignedIn ? remembered.draftsOf(user) : draftsInMemory()
    this.#show(client, { user, store, drafts })
    // Failure is harmless: the next sign-in tries again.
    if (this.#isDemo) this.#joinDemoGroup(client).catch(() => {})
  }

  /** Signs in for another page of this site, which finds the session in the store. */
  async storeSignIn(proof: Proof): Promise<void> {
    const { entry, remembered, createClient } = this.#options
    const client = createClient({ ...settingsOf(entry, undefined), ...proof })
    await connectFirst(client, proof)
    const user = { name: proof.user, uid: client.uid }
    remembered.add(user)
    remembered.setTabUser(user)
    await client.close()
  }

  /**
   * Resumes this tab's session or, in a new tab, that of the most recent user. The chat is shown at
   * once, even without a connection.
   */
  resume(): void {
    const { remembered } = this.#options
    const { users, tabUser } = remembered
    const user = tabUser ? users.find(({ name }) => name === tabUser.name) : users[0]
    remembered.setTabUser(user)
    if (user) this.#connect({ user, store: undefined, drafts: remembered.draftsOf(user) })
  }

  /** Connects again after the connection has ended permanently. */
  reconnect(): void {
    if (this.#current) this.#connect(this.#current.session)
  }

  /**
   * Signs out, unless that would delete messages. In that case it sets `unsentAtSignOut` instead.
   */
  async requestSignOut(): Promise<void> {
    const current = this.#current
    if (!current) return
    const { client, later, outbox } = current.chat
    const stored = await client.countUnsent()
    const unsent =
      stored + client.unsentCounts.failed + outbox.shared.size + later.outbox.peek().length
    if (this.#current !== current) return
    if (unsent === 0) await this.signOut()
    else this.unsentAtSignOut.value = unsent
  }

  cancelSignOut(): void {
    this.unsentAtSignOut.value = 0
  }

  /** Signs out in all tabs, and deletes drafts and unsent messages. */
  async signOut(): Promise<void> {
    const client = this.#current?.chat.client
    this.#forgetUser()
    this.#endSession({ kind: 'sign-in' })
    const forgotten = client?.forget()
    this.#signingOut = Promise.allSettled([this.#signingOut, forgotten])
    await forgotten
  }

  /** Called when the page closes. Ends a session that is not stored; other tabs stay signed in. */
  leave(): void {
    if (!this.storesNothing) return
    const { client } = this.#current!.chat
    this.#endSession({ kind: 'sign-in' })
    void client.close()
  }

  async #request<T>(method: string, path: string): Promise<T> {
    const url = new URL(path, this.#options.entry)
    const response = await fetch(url, { method, signal: AbortSignal.timeout(signInTimeoutMs) })
    if (!response.ok) throw new Error(`the entry point returned status ${response.status}`)
    return await response.json()
  }

  /** Joins the demo group, unless the user has previously left it. */
  async #joinDemoGroup(client: BasicClient): Promise<void> {
    const { name } = await this.#request<{ name: string }>('POST', 'v1/demo-group')
    const group = client.group(name)
    const { state, joining } = await group.info()
    if (state === 'none' && joining === 'open') await group.join()
  }

  #connect(session: Session): void {
    const { entry, createClient } = this.#options
    const client = createClient({ ...settingsOf(entry, session.store), user: session.user.name })
    this.#show(client, session)
    // Failures are reported to the `state` listener.
    client.connect({ timeoutMs: foreverMs }).catch(() => {})
  }

  #show(client: BasicClient, session: Session): void {
    const { uid, name } = session.user
    const chat = new Chat(client, uid, session.drafts)
    this.#current = { session, chat }
    this.screen.value = { kind: 'chat', chat }
    client.on('state', status => {
      if (status.state !== 'closed') return
      chat.stop()
      if (this.#current?.chat !== chat) return
      const code = status.error?.code ?? ''
      if (code === 'BANNED' && !session.store) {
        // The page deletes the files and counts of users who are no longer signed in.
        this.#forgetUser()
        this.#options.remembered.remove(session.user)
      }
      if (!sessionErrors.has(code)) this.screen.value = { kind: 'ended', uid, status }
      else if (code === 'SIGNED_OUT' || session.store) {
        this.#forgetUser()
        this.#endSession({ kind: 'sign-in', isSignedOut: true })
      } else {
        // The drafts remain for the next sign-in of this user.
        this.#endSession({ kind: 'sign-in', isSignedOut: true, name })
      }
    })
  }

  #forgetUser(): void {
    const { remembered } = this.#options
    const session = this.#current?.session
    this.#current?.chat.outbox.shared.clear()
    if (session && !session.store) remembered.deleteDrafts(session.user)
    remembered.setTabUser(undefined)
  }

  #endSession(screen: Screen): void {
    const session = this.#current?.session
    if (session && !session.store) this.#options.remembered.remove(session.user)
    this.#current = undefined
    this.unsentAtSignOut.value = 0
    this.screen.value = screen
  }
}

/** @param store an in-memory store, given on a shared computer. No messages are cached then. */
function settingsOf(entry: string, store: MemoryStore | undefined) {
  return { entry, store, passive: true, messageStoreBytes: store ? 0 : messageStoreBytes }
}

/** Connects, allowing extra time for a queued password check. Other failures time out as usual. */
async function connectFirst(client: BasicClient, { password }: Proof): Promise<void> {
  if (!password) return await client.connect({ timeoutMs: signInTimeoutMs })
  const stop = new AbortController()
  const timer = setInterval(() => {
    const { error } = client.status
    if (error && error.code !== 'RATE_LIMITED' && error.code !== 'OVERLOADED') stop.abort(error)
  }, signInTimeoutMs)
  try {
    await client.connect({ signal: stop.signal })
  } catch (error) {
    throw stop.signal.reason ?? error
  } finally {
    clearInterval(timer)
  }
}
