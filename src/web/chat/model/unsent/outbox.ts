/** The page's view of the SDK's outbox, which has everything that the user has not yet sent. */

import { computed, signal } from '@preact/signals'
import {
  type BasicClient,
  type MessageRef,
  type OutboxChange,
  type OutboxEntry,
  type OutboxForward,
  type OutboxMessage,
  type OutboxOptions,
  SharedOutbox
} from '@ringset/sdk/client'
import { changeTexts } from '../../language/change-texts.ts'
import { t } from '../../language/language.ts'
import { type DraftStore, placeKey } from '../draft.ts'
import { explanation, PageError } from '../explanation.ts'
import { requestPreview } from '../link-previews.ts'
import type { Notices } from '../notices.ts'

export type UnsentChange = OutboxEntry<OutboxChange>
/** A forward, a message that lacks a file, or a message that follows one of these. */
export type HeldMessage = OutboxEntry<OutboxMessage | OutboxForward>

/** A change that takes longer than this is shown as waiting. */
const promptMs = 1_000

const isChange = (entry: OutboxEntry): entry is UnsentChange => 'msgid' in entry

export function placeOf(entry: OutboxEntry): string {
  return placeKey(entry.session, entry.kind === 'message' ? entry.content.thread : undefined)
}

/** Names a change for the user. */
export function describeChange(change: OutboxChange): string {
  const detail = change.kind === 'edit' ? change.text : 'emoji' in change ? change.emoji : ''
  return `${changeTexts()[change.kind]} ${detail}`.trim()
}

/** Says why an entry was refused. */
export function refusalOf({ kind, error }: Pick<OutboxEntry, 'kind' | 'error'>): string {
  const { editedTo, shown } = error!.facts
  if (typeof shown === 'string') return shown
  const isMissing = error!.code === 'MESSAGE_NOT_FOUND'
  const usual = isMissing ? t.message.originalMissing : explanation(error)
  const reason = editedTo === undefined ? usual : changeTexts().editedElsewhere
  return kind === 'forward' ? changeTexts().notForwarded(reason) : reason
}

export class Outbox {
  readonly shared: SharedOutbox
  readonly entries = signal<readonly OutboxEntry[]>([])
  /** The changes that the page shows as waiting or refused. */
  readonly shownChanges = computed(() =>
    this.entries.value.filter(isChange).filter(({ id }) => !this.#prompt.value.includes(id))
  )
  /** The number of messages that only wait for the cluster. */
  readonly waiting = computed(
    () =>
      this.entries.value.filter(one => one.kind === 'message' && !one.isHeld && !one.error).length
  )
  /** The ids of the changes that were just made while connected. */
  readonly #prompt = signal<readonly string[]>([])
  /** For the entries that this tab has added, what to do once they are sent or refused. */
  readonly #sequels = new Map<string, { done?(): void; refused?(): void }>()
  readonly #client: BasicClient
  readonly #notices: Notices

  constructor(
    client: BasicClient,
    store: DraftStore,
    notices: Notices,
    upload: OutboxOptions['upload']
  ) {
    this.#client = client
    this.#notices = notices
    this.shared = new SharedOutbox(client, { ...store.outbox, upload })
    this.entries.value = this.shared.entries
    this.shared.on('change', entries => {
      this.entries.value = entries
    })
    this.shared.on('done', entry => {
      if (entry.kind === 'edit') requestPreview(client, entry, entry)
      this.#sequels.get(entry.id)?.done?.()
      this.#sequels.delete(entry.id)
    })
    this.shared.on('failed', entry => this.#onRefusal(entry))
  }

  /** The held messages of a place; see `placeKey`. */
  heldIn(place: string): HeldMessage[] {
    return this.entries.value.filter(
      (entry): entry is HeldMessage => !isChange(entry) && entry.isHeld && placeOf(entry) === place
    )
  }

  /** The changes to a message that have been neither sent nor refused, newest first. */
  changesTo(session: string, msgid: number | undefined): UnsentChange[] {
    return this.entries
      .peek()
      .filter(isChange)
      .filter(change => change.session === session && change.msgid === msgid && !change.error)
      .reverse()
  }

  /** @param takeBack receives an edit that is refused while the user is still there */
  change(change: OutboxChange, takeBack?: () => void): void {
    const id = this.shared.add(change)
    if (this.#client.status.state !== 'connected') return
    if (takeBack) this.#sequels.set(id, { refused: takeBack })
    this.#prompt.value = [...this.#prompt.peek(), id]
    setTimeout(() => {
      this.#prompt.value = this.#prompt.peek().filter(other => other !== id)
    }, promptMs)
  }

  /** @param confirmation the notice to show once the forward is sent */
  forward(original: MessageRef, session: string, confirmation: string): void {
    const id = this.shared.add({ kind: 'forward', session, original })
    this.#sequels.set(id, { done: () => this.#notices.inform(confirmation) })
  }

  /**
   * A change that has waited stays on its message, because the user may no longer be looking. So
   * does an edit in conflict. Any other edit returns to the composer.
   */
  #onRefusal(entry: OutboxEntry): void {
    const { id, kind, error } = entry
    // A refused message shows its reason itself.
    if (kind === 'message') return
    void this.#notices.attempt(() => Promise.reject(new PageError(refusalOf(entry))))
    if (kind === 'forward') return
    const takeBack = this.#sequels.get(id)?.refused
    this.#sequels.delete(id)
    const isGone = /^MESSAGE_(NOT_FOUND|RECALLED)$/.test(error!.code)
    const isLate = !this.#prompt.peek().includes(id)
    const stays =
      kind === 'edit'
        ? !takeBack || 'editedTo' in error!.facts || (isGone && isLate)
        : isLate && !isGone
    if (stays) return
    takeBack?.()
    this.shared.remove(id)
  }
}
