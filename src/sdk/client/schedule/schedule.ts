import * as rules from '@ringset/protocol/arguments'
import type { Content, MessageRef, Scheduled, ScheduleTime } from '@ringset/protocol/content'
import type { BasicClient } from '../api.ts'
import { sessionOf } from '../client-arguments.ts'
import type { CallOptions, Recipient } from '../message-api.ts'
import { freshKeyId, idOfKey } from '../sending/message-key.ts'

export interface ScheduleOptions extends CallOptions {
  /** Idempotency key: further calls with it have no effect, until a day after the item ends. */
  readonly key?: string | undefined
}

/** A reminder has a text, refers to a message, or both. */
export interface Reminder {
  readonly text?: string | undefined
  /**
   * The message that the reminder refers to. Its text is not copied, so nothing needs cleaning up
   * after a recall or a loss of access.
   */
  readonly about?: MessageRef | undefined
}

/**
 * Reminders and scheduled messages. The cluster sends each one once, even while all devices are
 * off. The client needs an entry point. Calls reject as
 * `client.request` does.
 */
export class Schedule {
  readonly #client: Pick<BasicClient, 'request' | 'uid'>

  constructor(client: Pick<BasicClient, 'request' | 'uid'>) {
    this.#client = client
  }

  /** The id of the item that a call with this idempotency key creates. */
  static idOf(key: string): string {
    return idOfKey(rules.key(key, 'options.key')).toString(36)
  }

  /**
   * Schedules a message. It is sent with the permissions that the user has at send time. After a
   * refusal it stays in `list`, and the user's own notes get a notice.
   * @param body the message content. Its `fields` must not contain binary data.
   * @throws BODY_TOO_LARGE, FILE_NOT_ATTACHABLE, STORAGE_QUOTA_EXCEEDED, BAD_REQUEST for a time
   *   that is not within the next 366 days, and refusals such as NOT_MEMBER
   */
  async send(
    to: Recipient | string,
    body: string | Content,
    time: ScheduleTime,
    options?: ScheduleOptions
  ): Promise<Pick<Scheduled, 'id' | 'atMs'>> {
    const session = sessionOf(this.#client.uid, to, 'send.to')
    return await this.#add('schedule-message', { session, ...fieldsOf(body), ...time }, options)
  }

  /**
   * Sets a reminder. It arrives in the user's own notes, as an unread message with `isReminder`.
   * @throws the same errors as `send`
   */
  remind(
    { text, about }: Reminder,
    time: ScheduleTime,
    options?: ScheduleOptions
  ): Promise<Pick<Scheduled, 'id' | 'atMs'>> {
    const ref = about && { session: about.session, msgid: about.msgid }
    return this.#add('create-reminder', { text, about: ref, ...time }, options)
  }

  /** Lists the pending and failed items, earliest first. */
  async list(options?: CallOptions): Promise<Scheduled[]> {
    return scheduledItems(await this.#post('list-scheduled', {}, options))
  }

  /**
   * Changes the time, the whole content, or both. A failed message is rescheduled.
   * @throws ALREADY_SENT, SCHEDULED_NOT_FOUND, and the same errors as `send`
   */
  async change(
    id: string,
    { body, time }: { readonly body?: string | Content; readonly time?: ScheduleTime },
    options?: CallOptions
  ): Promise<void> {
    await this.#post(
      'update-scheduled',
      { id, ...(body !== undefined && fieldsOf(body)), ...time },
      options
    )
  }

  /**
   * Cancels an item. If the call resolves, the item is never sent.
   * @throws ALREADY_SENT, SCHEDULED_NOT_FOUND
   */
  async cancel(id: string, options?: CallOptions): Promise<void> {
    await this.#post('cancel-scheduled', { id }, options)
  }

  async #add(path: string, fields: object, { key, ...options }: ScheduleOptions = {}) {
    const id = key === undefined ? freshKeyId().toString(36) : Schedule.idOf(key)
    const body = { ...fields, id }
    return await this.#post<Pick<Scheduled, 'id' | 'atMs'>>(path, body, options)
  }

  #post<T>(path: string, body: object, options: CallOptions | undefined): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent: true })
  }
}

/** Converts the response of `ListScheduled`, which has empty lists where `Content` has none. */
function scheduledItems({ items }: { items: Scheduled[] }): Scheduled[] {
  return items.map(({ content: { mentions, files, ...content }, ...item }) => ({
    ...item,
    content: { ...content, ...(mentions?.length && { mentions }), ...(files?.length && { files }) }
  }))
}

function fieldsOf(body: string | Content): object {
  if (typeof body === 'string') return { text: body }
  // Reject binary data, which JSON would turn into an object with one field per byte.
  JSON.stringify(body, function (this: Record<string, unknown>, name, value) {
    if (this[name] instanceof Uint8Array) throw rules.invalid('body', 'without bytes', this[name])
    return value
  })
  return { content: body }
}
