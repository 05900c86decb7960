import type { LinkPreview } from '@ringset/protocol/content'
import type { QuietHours } from '@ringset/protocol/features'
import type { BasicClient } from '../api.ts'
import type { CallOptions } from '../message-api.ts'

/** Identifies a saved message. `history` returns its content, if the user may still read it. */
export interface SavedMessage {
  readonly session: string
  readonly msgid: number
  readonly savedAtMs: number
}

/**
 * Saved messages, quiet hours and link previews. The client needs an entry point. Calls reject as
 * `client.request` does.
 */
export class Personal {
  readonly #client: Pick<BasicClient, 'request'>

  constructor(client: Pick<BasicClient, 'request'>) {
    this.#client = client
  }

  /** Lists saved messages, most recently saved first. */
  async saved(options?: CallOptions): Promise<SavedMessage[]> {
    return (await this.#post<{ messages: SavedMessage[] }>('list-saved', {}, options)).messages
  }

  /**
   * Saves a message, or removes it from the list. Rejects with BAD_REQUEST if the list would exceed
   * 500 messages.
   */
  async save(
    { session, msgid }: Omit<SavedMessage, 'savedAtMs'>,
    isSaved = true,
    options?: CallOptions
  ): Promise<void> {
    await this.#post('save-message', { session, msgid, isSaved }, options)
  }

  /**
   * The user's quiet hours, during which the cluster sends no push notifications. For the `notify`
   * event, use `isQuiet`.
   */
  async quietHours(options?: CallOptions): Promise<QuietHours | undefined> {
    const { hours } = await this.#post<{ hours?: QuietHours }>('get-quiet-hours', {}, options)
    if (hours === undefined) return undefined
    const { days, ...daily } = hours
    return days?.length ? hours : daily
  }

  /** @param hours the new quiet hours, or undefined to remove them. */
  async setQuietHours(hours: QuietHours | undefined, options?: CallOptions): Promise<void> {
    await this.#post('set-quiet-hours', { hours }, options)
  }

  /**
   * Adds the preview of a link to the user's own message that was sent or edited in the last 10
   * minutes. Members get it as an update. Resolves with undefined if the page has none, the cluster
   * does not fetch it, or the text lacks the link or has it in `<…>`.
   * @param link the link exactly as it appears in the text.
   */
  async addPreview(
    { session, msgid }: Omit<SavedMessage, 'savedAtMs'>,
    link: string,
    options?: CallOptions
  ): Promise<LinkPreview | undefined> {
    const request = { ...options, body: { session, msgid, link } }
    return (await this.#client.request<{ preview?: LinkPreview }>('POST', 'add-preview', request))
      .preview
  }

  #post<T>(path: string, body: object, options: CallOptions | undefined): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent: true })
  }
}
