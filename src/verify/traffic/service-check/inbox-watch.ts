/*
 * Searches and unread totals, before, during and after the faults. Both are served from caches of
 * a set's leader, which a failover or a slot move discards. A user in each set gets a few messages
 * before the faults, and none during them, so each answer has exactly one correct value.
 */

import { setMaxListeners } from 'node:events'
import { isDeepStrictEqual } from 'node:util'
import { pause, waitUntil } from '@ringset/base/async'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { codeOf } from '../ledger.ts'
import { type CheckUsers, stalledMs } from './check-users.ts'

/** The answers to one kind of request. */
export class InboxAnswers {
  /** The number of complete and correct answers. */
  correct = 0
  /** The wrong answers, as text. */
  readonly wrong = new Set<string>()
  /** The codes of the requests that failed. */
  readonly errors = new Set<string>()
  /** The users who had no complete answer after the faults. */
  readonly unanswered: string[] = []
}

export interface InboxResults {
  readonly search: InboxAnswers
  readonly unread: InboxAnswers
}

const word = 'needle'
const everyMs = 1_000
const pollMs = 250
/** Totals may lag behind a change. They are wrong if this many answers in a row do not show it. */
const staleAnswersMax = 40

/** Users who keep searching and reading their unread totals. */
export class InboxWatch implements InboxResults {
  readonly search = new InboxAnswers()
  readonly unread = new InboxAnswers()
  readonly #users: CheckUsers
  readonly #uids: readonly string[]
  readonly #stop = new AbortController()
  #inboxes: Inbox[] = []
  #watching: Promise<unknown> = Promise.resolve()

  /** @param uids users that cover every set. */
  constructor(users: CheckUsers, uids: readonly string[]) {
    this.#users = users
    this.#uids = uids
    setMaxListeners(0, this.#stop.signal)
  }

  /** Writes the messages, and starts to watch. Rejects if a cluster request fails. */
  async start(backend: LogicClient): Promise<void> {
    const { signal } = this.#stop
    this.#inboxes = this.#uids.map(uid => new Inbox(this.#users, uid, this))
    await Promise.all(this.#inboxes.map(inbox => inbox.fill(backend)))
    const watch = async (inbox: Inbox): Promise<void> => {
      for (; !signal.aborted; await pause(everyMs, signal)) await inbox.look(signal)
    }
    this.#watching = Promise.all(this.#inboxes.map(watch))
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#watching
  }

  /**
   * After the faults: checks that both follow a new message, and the totals a read cursor.
   * @param signal interrupts the drill.
   */
  async judge(backend: LogicClient, signal: AbortSignal): Promise<void> {
    await this.stop()
    // Each inbox listens to it, which could exceed the listener limit of the drill's own signal.
    const own = AbortSignal.any([signal])
    setMaxListeners(0, own)
    await Promise.all(this.#inboxes.map(inbox => inbox.judge(backend, own)))
  }
}

/** One user's device, and what it must be told. */
class Inbox {
  readonly #users: CheckUsers
  readonly #results: InboxResults
  readonly #client: BasicClient
  readonly #friends: readonly [string, string]
  /** The texts that contain `word`. */
  readonly #matches: string[] = []
  /** Sender → the number of unread messages. */
  readonly #unread = new Map<string, number>()
  /** How many more answers may show totals from before the last change. */
  #staleAnswersLeft = staleAnswersMax

  constructor(users: CheckUsers, uid: string, results: InboxResults) {
    this.#users = users
    this.#results = results
    this.#client = users.lasting(uid)
    this.#friends = [`${uid}-a`, `${uid}-b`]
  }

  async fill(backend: LogicClient): Promise<void> {
    const { uid } = this.#client
    const write = async (friend: string, i: number): Promise<void> => {
      // The badge does not count messages from strangers.
      await this.#users.append(backend, { uid, to: friend, body: 'hello' })
      await this.#receive(backend, friend, `${word} ${i + 1}`)
      await this.#receive(backend, friend, 'only hay')
    }
    await Promise.all(this.#friends.map(write))
    await this.#users.connect(this.#client)
  }

  async look(signal: AbortSignal): Promise<void> {
    await this.#search(signal)
    await this.#readTotals(signal)
  }

  async judge(backend: LogicClient, signal: AbortSignal): Promise<void> {
    const { search, unread } = this.#results
    const [friend] = this.#friends
    await this.#receive(backend, friend, `the last ${word}`)
    await this.#until(search, signal, () => this.#search(signal))
    await this.#until(unread, signal, () => this.#readTotals(signal))
    await this.#client.markConversationRead({ to: friend })
    this.#unread.delete(friend)
    this.#staleAnswersLeft = staleAnswersMax
    await this.#until(unread, signal, () => this.#readTotals(signal))
    await this.#client.close()
  }

  async #receive(backend: LogicClient, friend: string, body: string): Promise<void> {
    await this.#users.append(backend, { uid: friend, to: this.#client.uid, body })
    if (body.includes(word)) this.#matches.push(body)
    this.#unread.set(friend, (this.#unread.get(friend) ?? 0) + 1)
    this.#staleAnswersLeft = staleAnswersMax
  }

  /** Repeats a request until it has decided something. */
  async #until(
    answers: InboxAnswers,
    signal: AbortSignal,
    isDecided: () => Promise<boolean>
  ): Promise<void> {
    const look = async (): Promise<boolean> => {
      signal.throwIfAborted()
      return answers.wrong.size > 0 || isRefused(answers) || (await isDecided())
    }
    const wait = { timeoutMs: stalledMs / 2, intervalMs: pollMs }
    if (await waitUntil(look, wait)) this.#users.advanced()
    else answers.unanswered.push(this.#client.uid)
  }

  /** Resolves with whether the answer was complete. A partial one may lack matches. */
  async #search(signal: AbortSignal): Promise<boolean> {
    const answers = this.#results.search
    const page = await attempt(answers, signal, () => this.#client.search(word, {}, { signal }))
    if (page === undefined) return false
    const found = page.messages.map(({ text }) => text).toSorted()
    const wanted = this.#matches.filter(text => !page.partial || found.includes(text)).toSorted()
    if (!isDeepStrictEqual(found, wanted)) {
      const texts = `${JSON.stringify(found)} instead of ${JSON.stringify(wanted)}`
      answers.wrong.add(`a search by ${this.#client.uid} finds ${texts}`)
    } else if (!page.partial) answers.correct++
    return !page.partial
  }

  /** Resolves with whether the totals were correct, or can no longer be excused as stale. */
  async #readTotals(signal: AbortSignal): Promise<boolean> {
    const answers = this.#results.unread
    const read = () => this.#client.conversations({ withTotals: true }, { signal })
    const page = await attempt(answers, signal, read)
    if (page === undefined) return false
    const messages = this.#unread.values().reduce((sum, count) => sum + count, 0)
    const wanted = { conversations: this.#unread.size, messages, notified: messages }
    if (isDeepStrictEqual({ ...page.totals }, wanted)) {
      answers.correct++
      this.#staleAnswersLeft = 0
      return true
    }
    if (this.#staleAnswersLeft-- > 0) return false
    const texts = `${JSON.stringify(page.totals)} instead of ${JSON.stringify(wanted)}`
    answers.wrong.add(`the unread totals of ${this.#client.uid} are ${texts}`)
    return true
  }
}

/** The errors of a cluster that does not offer a feature, or not to the test users. */
const refusals = ['FEATURE_DISABLED', 'FORBIDDEN', 'UNKNOWN_KIND', 'UNSUPPORTED']

/** Whether the cluster has answered no request of this kind, and says that it does not offer it. */
export function isRefused({ correct, wrong, errors }: InboxAnswers): boolean {
  return correct + wrong.size === 0 && refusals.some(code => errors.has(code))
}

async function attempt<T>(
  answers: InboxAnswers,
  signal: AbortSignal,
  work: () => Promise<T>
): Promise<T | undefined> {
  try {
    return await work()
  } catch (error) {
    if (!signal.aborted) answers.errors.add(codeOf(error))
    return undefined
  }
}
