import type { BasicClient, CallOptions, Signal } from '../api.ts'

/** A message that a bot is writing. */
export interface StreamedMessage {
  readonly id: string
  readonly from: string
  /** The text so far. */
  readonly text: string
  /** The root, if it is a reply in a thread. */
  readonly thread?: number | undefined
}

/** A bot's command. To invoke it, send a message that starts with `/` and the command name. */
export interface SlashCommand {
  /** The uid of the bot that declares it. */
  readonly bot: string
  readonly name: string
  readonly description: string
}

/**
 * Returns the slash command that a text starts with. A path such as `/etc/hosts` is not a command.
 */
export function slashCommandIn(text: string): string | undefined {
  return /^\s*\/(\p{L}[^\s/]*)(?:\s|$)/u.exec(text)?.[1]
}

export interface IncomingWebhook {
  readonly id: string
  readonly name: string
  readonly createdBy: string
  readonly createdAtMs: number
  /** The creator, or the admin who has taken it over. */
  readonly managedBy?: string
  /**
   * False if the webhook or its creator is banned, if the webhook is not a group member, or if no
   * admin is active.
   */
  readonly isActive: boolean
}

/** Signals can be lost, so open streams are reread after this long without a piece. */
const silenceMs = 5_000

/**
 * Streamed messages, slash commands and incoming webhooks: see docs/build/bots.md. The client needs
 * an entry point. Calls reject like `EntryClient.request`.
 */
export class Bots {
  readonly #client: Pick<BasicClient, 'request' | 'on'>

  constructor(client: Pick<BasicClient, 'request' | 'on'>) {
    this.#client = client
  }

  /** Lists the commands offered by the bots in a conversation. */
  commands(session: string, options?: CallOptions): Promise<SlashCommand[]> {
    return this.#list('commands', { session }, options)
  }

  /** Lists a group's webhooks. All webhook methods reject with FORBIDDEN for non-admins. */
  webhooks(group: string, options?: CallOptions): Promise<IncomingWebhook[]> {
    return this.#list('webhooks', { group }, options)
  }

  /**
   * Creates a webhook. The returned `url` is a secret that cannot be retrieved later.
   * @param name the sender name shown on the webhook's messages.
   */
  createWebhook(
    group: string,
    name: string,
    options?: CallOptions
  ): Promise<{ id: string; url: string }> {
    return this.#post('create-webhook', { group, name }, options, false)
  }

  /** Removes a webhook. Its messages are kept. */
  removeWebhook(group: string, id: string, options?: CallOptions): Promise<unknown> {
    return this.#post('remove-webhook', { group, id }, options)
  }

  /**
   * Reports the open streams of a conversation after each change, until the returned function is
   * called. A stream that ends leaves the list, and arrives as an ordinary message.
   */
  watchStreams(session: string, listener: (streams: StreamedMessage[]) => void): () => void {
    let streams = new Map<string, StreamedMessage>()
    /** The signals that have arrived during a read. */
    let waiting: Signal[] | undefined
    let timer: ReturnType<typeof setTimeout> | undefined
    let isStopped = false
    const apply = (signals: readonly Signal[], mayRead: boolean): void => {
      if (isStopped) return
      const hasGap = signals.filter(signal => !addPiece(streams, signal)).length > 0
      clearTimeout(timer)
      if (hasGap && mayRead) void read()
      else if (hasGap || streams.size > 0) timer = setTimeout(read, silenceMs)
      listener([...streams.values()])
    }
    const read = async (): Promise<void> => {
      if (waiting) return
      const signals: Signal[] = []
      waiting = signals
      const found = await this.#list<StreamedMessage>('streams', { session }).catch(() => {})
      if (found) streams = new Map(found.map(message => [message.id, message]))
      waiting = undefined
      apply(signals, !!found)
    }
    const stops = [
      this.#client.on('signal', signal => {
        if (signal.session !== session || !signal.piece) return
        if (waiting) waiting.push(signal)
        else apply([signal], true)
      }),
      this.#client.on('state', ({ state }) => void (state === 'connected' && read()))
    ]
    void read()
    return () => {
      isStopped = true
      clearTimeout(timer)
      for (const stop of stops) stop()
    }
  }

  async #list<T>(
    items: 'commands' | 'streams' | 'webhooks',
    body: object,
    options?: CallOptions
  ): Promise<T[]> {
    return (await this.#post<Record<typeof items, T[]>>(`list-${items}`, body, options))[items]
  }

  #post<T>(path: string, body: object, options?: CallOptions, idempotent = true): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent })
  }
}

/** Appends a piece to its stream. Returns false if an earlier piece is missing. */
function addPiece(streams: Map<string, StreamedMessage>, { from, piece }: Signal): boolean {
  const { id, offset, text, thread } = piece!
  const known = streams.get(id)?.text ?? ''
  if (text === undefined) streams.delete(id)
  else if (offset === known.length) streams.set(id, { id, from, text: known + text, thread })
  return offset <= known.length
}
