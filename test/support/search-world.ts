import type { Prng } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import { compare, SearchQuery } from '@ringset/protocol/features'
import {
  blankChange,
  type GroupChange,
  isContent,
  type Message,
  messageKinds,
  type PayloadOf,
  plainHeader
} from '@ringset/protocol/packets'
import { defaultRouterLimits, type SearchFile, type SearchFiles } from '@ringset/router'
import type { RouterLimits } from '../../src/router/kernel/limits.ts'
import { far, GroupWorld, near } from './group-world.ts'

/** The files of a search index, in memory. A write completes at the next `settle`. */
export class FakeSearchFiles implements SearchFiles {
  readonly stored = new Set<Buffer>()
  isFull = false
  reads = 0
  #writes: (() => void)[] = []

  write(bytes: Buffer, done: (file: SearchFile | undefined) => void): void {
    const read: SearchFile['read'] = (offset, length) => {
      this.reads++
      return this.stored.has(bytes) ? bytes.subarray(offset, offset + length) : undefined
    }
    this.#writes.push(() => {
      if (!this.isFull) this.stored.add(bytes)
      done(this.isFull ? undefined : { read, delete: () => this.stored.delete(bytes) })
    })
  }

  settle(): void {
    while (this.#writes.length > 0) this.#writes.shift()!()
  }
}

export interface Query {
  readonly words: string
  readonly session?: string
  readonly from?: string | undefined
  readonly limit?: number
}

const line = (session: string, { msgid, body }: Message): string => `${session} ${msgid} ${body}`

/** A world in which a search can be compared with a plain scan of the user's history. */
export class SearchWorld extends GroupWorld {
  readonly files: FakeSearchFiles
  readonly users = [...near.slice(0, 2), ...far.slice(0, 2)]
  readonly groupNames = [this.name, near[6]!, far[7]!]
  /** The responses to the searches so far. */
  readonly answers: PayloadOf<'SEARCH_OK'>[] = []
  #ids = 1_000

  constructor(limits: Partial<RouterLimits> = {}, maxCount = 0, setIds?: string[]) {
    const searchFiles = new FakeSearchFiles()
    const retention = { ...defaultRouterLimits.retention, graceMs: 0, maxCount }
    super({ limits: { retention, ...limits }, searchFiles }, setIds)
    this.files = searchFiles
  }

  sessionsOf(uid: string): string[] {
    const direct = this.users.map(other => p2pSession(uid, other))
    return [...direct, ...this.groupNames.map(name => groupSession(name))]
  }

  /** The msgid, or the error code. */
  write(session: string, uid: string, text: string, kind = 0, target = 0): number | string {
    const header = kind === 0 ? undefined : { ...plainHeader, kind, target }
    const message = { session, uid, deviceId: 'd', clientMsgId: ++this.#ids, type: 0, header }
    const body = Buffer.from(text)
    const answer = this.request(this.homeKey(session), 'APPEND', { ...message, body })
    return typeof answer === 'string' ? answer : answer.msgid
  }

  changeGroup(name: string, uid: string, change: Partial<GroupChange>): void {
    const request = { uid, session: groupSession(name), id: ++this.#ids }
    this.request(name, 'GROUP_CHANGE', { ...request, change: { ...blankChange, ...change } })
  }

  /** Lets time pass in one jump, followed by a few ticks. */
  skip(ms: number): void {
    for (const { env } of this.nodes.values()) env.now += ms
    this.pass(200)
  }

  /** Lets time pass while a copy of the user's has a gap, because a search would wait for it. */
  fillGaps(uid: string): void {
    const { replica } = this.leader(this.view.owner(this.view.slotOf(uid))!.setId)
    const hasGap = (session: string) => replica.getRow('group/gaps')?.includes(session)
    for (let i = 0; i < 100 && this.sessionsOf(uid).some(hasGap); i++) this.pass(10)
  }

  /** Sends a request, and returns a function that lets time pass until it has the response. */
  startSearch(request: PayloadOf<'SEARCH'>): () => PayloadOf<'SEARCH_OK'> {
    const { endpoint } = this.leader(this.view.owner(this.view.slotOf(request.uid))!.setId)
    const sequence = this.post(endpoint, 'SEARCH', request, this.routedBy(request.uid), this.caller)
    const isAnswered = () =>
      this.outside.some(({ packet }) => packet.sequence === sequence && packet.kind === 'SEARCH_OK')
    this.settle()
    return () => {
      for (let i = 0; i < 500 && !isAnswered(); i++) this.pass(10)
      return this.answer(sequence).payload as PayloadOf<'SEARCH_OK'>
    }
  }

  /** The results of all pages. */
  found(uid: string, { words, session = '', from, limit = 100 }: Query): string[] {
    const lines: string[] = []
    let after = ''
    let stalls = 0
    do {
      const page = this.startSearch({ uid, words, session, from, limit, after })()
      this.pass(20)
      this.files.settle()
      this.answers.push(page)
      lines.push(...page.results.map(result => line(result.session, result.message)))
      if (page.next === after && ++stalls > 20) throw new Error('the search makes no progress')
      after = page.next
    } while (after !== '')
    return lines
  }

  /** What `found` must return, according to the history in the user's set. */
  scanned(uid: string, { words, session, from }: Query): string[] {
    const query = new SearchQuery(words, { from })
    return (session ? [session] : this.sessionsOf(uid))
      .flatMap(session => this.#history(uid, session).map(message => ({ ...message, session })))
      .filter(message => isContent(message) && query.finds(message))
      .sort(compare)
      .map(message => line(message.session, message))
  }

  /** Reads without letting time pass, so that no message expires before the search. */
  #history(uid: string, session: string): Message[] {
    const { endpoint } = this.leader(this.view.owner(this.view.slotOf(uid))!.setId)
    const range = { uid, session, from: 1, limit: 1_000, copy: true }
    const answer = this.ask(endpoint, 'HISTORY_READ', range, this.routedBy(uid), this.caller)
    return answer.kind === 'HISTORY_READ_OK' ? [...answer.payload.messages] : []
  }
}

const vocabulary = 'plan plane planet Café cafe to do 上海 海上 北京上海 order48213 привет'.split(
  ' '
)

/** Random events in a `SearchWorld`. */
export class SearchHistory {
  /** The kinds of events that have had an effect. */
  readonly happened = new Set<string>()
  readonly #world: SearchWorld
  readonly #random: Prng
  readonly #sent: { session: string; uid: string; msgid: number }[] = []
  readonly #versions = new Map<string, number>()

  constructor(world: SearchWorld, random: Prng) {
    this.#world = world
    this.#random = random
    const [owner, ...others] = world.users as [string, ...string[]]
    for (const [i, name] of world.groupNames.entries()) {
      const settings = { joining: 'open', history: i === 0 ? 'joined' : 'all' } as const
      world.changeGroup(name, owner, { action: 'create', uids: others.slice(i), settings })
    }
  }

  pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!
  }

  query(uid: string): Query {
    const word = (): string => this.pick([...vocabulary, 'pla', '海', '京上', 'order482', 'absent'])
    return {
      words: this.pick([word(), word(), `${word()} ${word()}`, `"${word()}"`]),
      session: this.pick(['', '', '', this.pick(this.#world.sessionsOf(uid))]),
      from: this.pick([undefined, undefined, undefined, this.pick(this.#world.users)]),
      limit: this.pick([2, 7, 100])
    }
  }

  step(): void {
    const world = this.#world
    const uid = this.pick(world.users)
    const choice = this.#random.below(100)
    if (choice < 55 || this.#sent.length === 0) this.#send(uid)
    else if (choice < 72) this.#amend('edit', this.#text())
    else if (choice < 78) this.#amend('recall', '')
    else if (choice < 89) {
      const action = this.pick(['join', 'leave'] as const)
      world.changeGroup(this.pick(world.groupNames), uid, { action })
    } else if (choice < 90) {
      world.beginEra()
      this.happened.add('era')
    } else if (choice < 95) this.#restrict(uid)
    else if (choice < 96) world.skip(300_000)
    else if (choice < 97) this.#skewClock()
    else if (choice < 98) world.files.stored.clear()
    else if (choice < 99) {
      world.lead(this.pick(['s1', 's2']), this.pick([1, 2, 3]))
      this.happened.add('failover')
    } else {
      const key = this.pick([uid, this.pick(world.groupNames)])
      world.move(key, world.view.owner(world.view.slotOf(key))!.setId === 's1' ? 's2' : 's1')
      this.happened.add('move')
    }
  }

  #skewClock(): void {
    this.#world.leader(this.pick(['s1', 's2'])).env.aheadMs = this.pick([0, 10_000, 3_600_000])
    this.happened.add('clock')
  }

  #text(): string {
    return Array.from({ length: 3 }, () => this.pick(vocabulary)).join(' ')
  }

  #send(uid: string): void {
    const session = this.pick(this.#world.sessionsOf(uid))
    const msgid = this.#world.write(session, uid, this.#text())
    if (typeof msgid === 'number') this.#sent.push({ session, uid, msgid })
  }

  #amend(kind: 'edit' | 'recall', text: string): void {
    const { session, uid, msgid } = this.pick(this.#sent.slice(-30))
    const result = this.#world.write(session, uid, text, messageKinds[kind], msgid)
    if (typeof result === 'number') this.happened.add(kind)
  }

  /** Blocks or unblocks a peer, and sometimes clears the beginning of the conversation. */
  #restrict(uid: string): void {
    const session = p2pSession(uid, this.pick(this.#world.users.filter(other => other !== uid)))
    const version = this.#versions.get(`${uid} ${session}`) ?? 0
    const patch = { blocked: this.pick([true, false]), clearedTo: this.pick([undefined, 1]) }
    const answer = this.#world.request(uid, 'SETTINGS', { uid, session, version, patch })
    if (typeof answer === 'string') return
    this.#versions.set(`${uid} ${session}`, version + 1)
    this.#world.pass(200)
    this.happened.add('block')
  }
}
