/**
 * The outbox for changes to stored messages: edits, deletions, reactions and pins. The SDK keeps
 * only new messages across page loads, so changes are stored with the drafts until the cluster has
 * answered. Each one sets a state, so sending it again after a lost response is harmless. The tabs
 * of a browser share the outbox, and take turns, so that an older change never follows a newer one.
 */
import { computed, effect, signal, untracked } from '@preact/signals'
import { type BasicClient, type Content, RingsetError } from '@ringset/sdk/client'
import { changeTexts } from '../../language/change-texts.ts'
import type { Connection } from '../connection.ts'
import { changesOfOtherTabs, storedJson } from '../draft.ts'
import { explanation, isOutage, PageError } from '../explanation.ts'
import { requestPreview } from '../link-previews.ts'
import type { Notices } from '../notices.ts'
import { intactMessage } from './stored-message.ts'
import { editKey, type UnsentWork } from './unsent-work.ts'

interface Edit extends Pick<Content, 'text' | 'mentions'> {
  readonly kind: 'edit'
  /** The composer to which a refused edit returns; see `placeKey`. */
  readonly place: string
  /** The texts of the message that the user knew of. The edit replaces no other, unless empty. */
  readonly known: readonly string[]
}

/** The message has a text that its editor has not seen. */
class EditConflict extends PageError {
  readonly text: string

  constructor(text: string) {
    super(changeTexts().editedElsewhere)
    this.text = text
  }
}

export type Change = { readonly session: string; readonly msgid: number } & (
  | Edit
  | { readonly kind: 'react' | 'unreact'; readonly emoji: string }
  | { readonly kind: 'recall' | 'pin' | 'unpin' }
)

export type UnsentChange = Change & {
  /** When the user made the change. It orders the changes. */
  readonly atMs: number
  readonly isMadeOffline?: boolean
  /** Why it was refused. */
  readonly failure?: string | undefined
}

interface Surroundings {
  readonly client: BasicClient
  readonly connection: Connection
  readonly drafts: UnsentWork
  readonly notices: Notices
}

const prefix = 'change '
/** A change that takes longer than this is shown as waiting. */
const promptMs = 1_000
const retryMs = 3_000
const none: readonly UnsentChange[] = []

/** A change replaces an unsent one with the same key, as `unpin` replaces `pin`. */
function keyOf(change: Change): string {
  const what = 'emoji' in change ? `react ${change.emoji}` : change.kind.replace('unpin', 'pin')
  return `${prefix}${what} ${change.msgid} ${change.session}`
}

/** Names a change for the user. */
export function describeChange(change: Change): string {
  const detail = change.kind === 'edit' ? change.text : 'emoji' in change ? change.emoji : ''
  return `${changeTexts()[change.kind]} ${detail}`.trim()
}

export class Changes {
  /** The unsent changes of all tabs, oldest first. */
  readonly unsent = computed(() => {
    void (this.#writes.value + changesOfOtherTabs.value)
    return this.#read()
  })
  /** The changes that the page shows as waiting or refused. */
  readonly shown = computed(() => {
    const late = this.unsent.value.filter(({ atMs }) => !this.#prompt.value.includes(atMs))
    return late.length > 0 ? late : none
  })
  readonly #writes = signal(0)
  /** The `atMs` of the changes that were just made while connected. */
  readonly #prompt = signal<readonly number[]>([])
  /** The sessions with a change in flight. */
  readonly #sending = new Set<string>()
  readonly #with: Surroundings
  readonly #stopRetries: () => void
  readonly #stopMarks: () => void
  #lastAtMs = 0
  #isStopped = false

  constructor(surroundings: Surroundings) {
    this.#with = surroundings
    const hasWaiting = computed(() => this.unsent.value.some(({ failure }) => !failure))
    this.#stopRetries = effect(() => {
      if (surroundings.connection.status.value.state !== 'connected' || !hasWaiting.value) return
      untracked(() => this.#sendAll())
      const timer = setInterval(() => this.#sendAll(), retryMs)
      return () => clearInterval(timer)
    })
    this.#stopMarks = effect(() => {
      const refused = this.unsent.value.filter(({ failure }) => failure)
      const marks = surroundings.drafts.refusedChanges
      if (refused.length + marks.peek().size === 0) return
      marks.value = new Map(refused.map(change => [change.session, describeChange(change)]))
    })
  }

  /** The changes to a message that have been neither sent nor refused. */
  waitingFor(session: string, msgid: number | undefined): UnsentChange[] {
    return this.unsent
      .peek()
      .filter(change => change.session === session && change.msgid === msgid && !change.failure)
  }

  submit(change: Change): void {
    const atMs = Math.max(Date.now(), this.#lastAtMs + 1)
    this.#lastAtMs = atMs
    if (this.#isConnected) {
      this.#prompt.value = [...this.#prompt.peek(), atMs]
      setTimeout(() => {
        this.#prompt.value = this.#prompt.peek().filter(other => other !== atMs)
      }, promptMs)
    }
    const isMadeOffline = !this.#isConnected
    this.#write(change, { ...this.#succeeding(change), atMs, isMadeOffline, failure: undefined })
    this.#sendAll()
  }

  discard(change: Change): void {
    this.#write(change, undefined)
  }

  stop(): void {
    this.#isStopped = true
    this.#stopRetries()
    this.#stopMarks()
  }

  get #isConnected(): boolean {
    return !this.#isStopped && this.#with.client.status.state === 'connected'
  }

  /** An edit may also replace the text of the unsent one before it, which may have arrived. */
  #succeeding(change: Change): Change {
    const earlier = storedJson<UnsentChange>(this.#with.drafts, keyOf(change))
    if (change.kind !== 'edit' || earlier?.kind !== 'edit' || change.known.length === 0)
      return change
    return { ...change, known: [...new Set([...change.known, ...earlier.known, earlier.text])] }
  }

  #read(): UnsentChange[] {
    const { drafts } = this.#with
    return drafts
      .sessions()
      .flatMap(key => (key.startsWith(prefix) && storedJson<UnsentChange>(drafts, key)) || [])
      .sort((a, b) => a.atMs - b.atMs)
  }

  #write(change: Change, value: UnsentChange | undefined): void {
    this.#with.drafts.saveDraft(keyOf(change), value ? JSON.stringify(value) : '')
    this.#writes.value = this.#writes.peek() + 1
  }

  /** Sends the oldest change of each session that has none in flight. */
  #sendAll(): void {
    if (!this.#isConnected) return
    for (const change of this.#read())
      if (!change.failure && !this.#sending.has(change.session)) void this.#sendInTurn(change)
  }

  async #sendInTurn(change: UnsentChange): Promise<void> {
    const { session } = change
    this.#sending.add(session)
    const attempt = () => this.#attempt(change)
    // Browsers have no locks on plain HTTP pages, and refuse them while cookies are blocked.
    const isSettled = await (globalThis.navigator?.locks
      ?.request(`ringset changes ${this.#with.client.uid} ${session}`, attempt)
      .catch(attempt) ?? attempt())
    this.#sending.delete(session)
    if (isSettled) this.#sendAll()
  }

  /** @returns false if the change has to be sent again later */
  async #attempt(change: UnsentChange): Promise<boolean> {
    if (!this.#isWaiting(change)) return true
    const error = await this.#send(change).catch((error: unknown) => error)
    const isInDoubt = error instanceof RingsetError && error.outcome === 'unknown'
    if (this.#isStopped) return false
    if (error && (isInDoubt || isOutage(error) || !this.#isConnected)) return false
    if (!this.#isWaiting(change)) return true
    if (error) this.#refused(change, error)
    else this.discard(change)
    return true
  }

  /** False once the user has replaced the change, or another tab has settled it. */
  #isWaiting(change: UnsentChange): boolean {
    const stored = storedJson<UnsentChange>(this.#with.drafts, keyOf(change))
    return stored?.atMs === change.atMs && !stored.failure
  }

  async #send(change: Change): Promise<void> {
    const { client } = this.#with
    const { session, msgid } = change
    const live = client.conversation({ session })
    if ('emoji' in change) return await live[change.kind](msgid, change.emoji)
    if (change.kind !== 'edit') return await live[change.kind](msgid)
    const { text, mentions, known } = change
    const before = (await intactMessage(client, change)).content
    if (known.length > 0 && ![...known, text].includes(before.text))
      throw new EditConflict(before.text)
    const content = { ...before, text, mentions, forwarded: undefined }
    await live.edit(msgid, content)
    requestPreview(client, { session, msgid }, content)
  }

  /**
   * A change that has waited stays on its message, because the user may no longer be looking. So
   * does an edit in conflict. Any other edit returns to the composer.
   */
  #refused(change: UnsentChange, error: unknown): void {
    const { drafts, notices } = this.#with
    void notices.attempt(() => Promise.reject(error))
    const isGone = /^MESSAGE_(NOT_FOUND|RECALLED)$/.test((error as RingsetError).code)
    const isLate = !this.#prompt.peek().includes(change.atMs)
    const refused = { ...change, failure: explanation(error) }
    if (refused.kind !== 'edit') this.#write(change, isLate && !isGone ? refused : undefined)
    // The user sees both texts, so sending the edit again replaces the newer one.
    else if (error instanceof EditConflict) this.#write(change, { ...refused, known: [error.text] })
    else if (refused.isMadeOffline || (isGone && isLate)) this.#write(change, refused)
    else {
      const key = editKey(refused.place, refused.msgid)
      if (drafts.draftOf(key) === '') drafts.saveDraft(key, refused.text)
      this.discard(change)
    }
  }
}
