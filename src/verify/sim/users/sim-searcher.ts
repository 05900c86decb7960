import { RingsetError } from '@ringset/base'
import { parseSession, type RoleEnv } from '@ringset/protocol'
import { SearchQuery } from '@ringset/protocol/features'
import { type AnswerKind, isContent, type Message, type PayloadOf } from '@ringset/protocol/packets'
import { RouteRole } from '@ringset/route-client'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'
import { amendedConversations } from './sim-amender.ts'

type Kind = 'SEARCH' | 'HISTORY_READ'
type Request = { [K in Kind]: { kind: K; payload: PayloadOf<K> } }[Kind]
type Script<T> = Generator<Request, T, unknown>

const deadlineMs = 8_000
const pauseMs = 50

function* ask<K extends Kind>(kind: K, payload: PayloadOf<K>): Script<PayloadOf<AnswerKind<K>>> {
  return (yield { kind, payload } as Request) as PayloadOf<AnswerKind<K>>
}

const lineOf = (session: string, { msgid, body }: Message): string => `${session} ${msgid} ${body}`

/**
 * Searches as the amending users, and compares the results with a plain scan of their history in
 * the home sets. A message that matches both before and after a search must be among its results,
 * unless they are partial. A message that a search returns must match, and only once.
 */
export class SimSearcher extends RouteRole {
  readonly #world: SimContext
  readonly #env: RoleEnv
  /** Infinite while a comparison is in progress. */
  #nextAtMs = 0
  working = true

  constructor(world: SimContext, env: RoleEnv) {
    super(env)
    this.#world = world
    this.#env = env
  }

  override tick(): void {
    super.tick()
    if (!this.working || this.#env.table().epoch === 0) return
    if (this.#env.nowMs() < this.#nextAtMs) return
    this.#nextAtMs = Number.POSITIVE_INFINITY
    const { members } = pick(this.#env.random, amendedConversations)
    const uid = pick(this.#env.random, members)
    this.#resume(uid, this.#compare(uid, pick(this.#env.random, members)))
  }

  /** A failed request abandons the comparison. */
  #resume(uid: string, script: Script<void>, answer?: unknown): void {
    const step = answer instanceof RingsetError ? undefined : script.next(answer)
    if (step === undefined || step.done) {
      this.#nextAtMs = this.#env.nowMs() + pauseMs
      return
    }
    const { kind, payload } = step.value
    const key = kind === 'SEARCH' ? uid : parseSession(payload.session).routingKey
    this.route.request({ key }, kind, payload, {
      deadlineMs,
      onDone: result =>
        this.#resume(uid, script, result instanceof RingsetError ? result : result.payload)
    })
  }

  *#compare(uid: string, sender: string): Script<void> {
    const { random } = this.#env
    const filter = pick(random, [{ words: 'edit' }, { words: '', from: sender }])
    const query = new SearchQuery(filter.words, filter)
    const fail = (problem: string): never => {
      throw new SimFailure('search', `${uid} searches ${JSON.stringify(filter)}, and ${problem}`)
    }
    const before = yield* this.#scan(uid, query)
    const found = new Set<string>()
    const request = { uid, ...filter, session: '', limit: pick(random, [3, 100]) }
    let after = ''
    do {
      const page = yield* ask('SEARCH', { ...request, after })
      for (const { session, message } of page.results) {
        const line = lineOf(session, message)
        if (found.has(line) || !query.finds(message)) fail(`wrongly gets ${line}`)
        found.add(line)
      }
      if (page.isPartial) before.clear()
      after = page.next
    } while (after !== '')
    for (const line of yield* this.#scan(uid, query)) {
      if (!before.has(line)) continue
      if (!found.has(line)) fail(`does not get ${line}`)
      this.#world.counted('search result')
    }
  }

  *#scan(uid: string, query: SearchQuery): Script<Set<string>> {
    const lines = new Set<string>()
    for (const { session, members } of amendedConversations) {
      for (let from = 1; members.includes(uid);) {
        const page = yield* ask('HISTORY_READ', { uid, session, from, limit: 1_000, copy: false })
        for (const message of page.messages) {
          if (isContent(message) && query.finds(message)) lines.add(lineOf(session, message))
        }
        from = (page.messages.at(-1)?.msgid ?? page.latest) + 1
        if (from > page.latest) break
      }
    }
    return lines
  }
}
