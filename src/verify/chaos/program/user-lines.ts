import { counted } from '../../../base/counted.ts'
import { p2pSession } from '../../../protocol/session.ts'
import { examplesMax, type ReportCheck } from '../report/report-checks.ts'

/** A message as the cluster has stored it. */
export interface StoredMessage {
  readonly msgid: number
  readonly text: string
}

interface Order {
  readonly from: string
  readonly to: string
  /** Number of `send` lines. */
  requests: number
  /** From `sent` lines. */
  readonly msgids: number[]
  /** From `received` lines of the recipient. */
  readonly receipts: number[]
  failure?: string
}

/** The drill repeats every tenth acknowledged `send`, as an application does after its crash. */
const ordersPerRepeat = 10
const mistakesKept = 1_000

/**
 * The drill's end of the line protocol of docs/operate/your-program.md. Each user has one `send` in
 * progress, so a program that does not read its input fills no buffer.
 */
export class UserLines {
  /** Undefined before `ready`. */
  mode: 'send' | 'send receive' | undefined
  readonly #uids: readonly string[]
  readonly #write: (line: string) => void
  /** By id. */
  readonly #orders = new Map<string, Order>()
  /** User → the id that is not finished. */
  readonly #current = new Map<string, string>()
  readonly #awaited = new Set<string>()
  /** Recipient and sender → the highest msgid received. */
  readonly #cursors = new Map<string, number>()
  readonly #mistakes: string[] = []
  #mistakeCount = 0
  #hasWrongReady = false

  constructor(uids: readonly string[], write: (line: string) => void) {
    this.#uids = uids
    this.#write = write
  }

  /** Whether the program has used the protocol, or has tried to. */
  get isUsed(): boolean {
    return this.mode !== undefined || this.#hasWrongReady
  }

  /** Session → one of its members. */
  get sessions(): Map<string, string> {
    return new Map([...this.#orders.values()].map(({ from, to }) => [p2pSession(from, to), from]))
  }

  /** Whether every `send` was acknowledged, and received if the program receives. */
  get isSettled(): boolean {
    if (this.#current.size > 0) return false
    const orders = [...this.#orders.values()]
    return this.mode !== 'send receive' || orders.every(({ receipts }) => receipts.length > 0)
  }

  /** Writes a `send` for each user who waits for no answer. */
  step(mayBegin: boolean): void {
    if (this.mode === undefined) return
    for (const from of this.#uids) {
      const id = this.#current.get(from) ?? (mayBegin ? this.#begin(from) : undefined)
      if (id === undefined || this.#awaited.has(id)) continue
      const order = this.#orders.get(id)!
      order.requests++
      this.#awaited.add(id)
      this.#write(`send ${id} ${from} ${order.to}`)
    }
  }

  /** Ignores lines that begin with another word than those of the protocol. */
  take(line: string): void {
    const [word, ...rest] = line.trim().split(/\s+/)
    if (word === 'ready' && this.mode === undefined) {
      const mode = rest.join(' ')
      if (mode === 'send' || mode === 'send receive') this.mode = mode
      // Other programs may print the word too.
      else if (/^(send|rec)/.test(mode)) {
        this.#hasWrongReady = true
        this.#mistake(line, 'is neither `ready send` nor `ready send receive`')
      }
    }
    if (this.mode === undefined) return
    if (word === 'sent' || word === 'failed') this.#answer(word, rest, line)
    else if (word === 'received') this.#receive(rest, line)
  }

  /** @param stored session → all its messages. */
  check(stored: ReadonlyMap<string, readonly StoredMessage[]>, note: string): ReportCheck {
    const msgidsOf = new Map<string, number[]>()
    for (const [session, messages] of stored) {
      for (const { msgid, text } of messages) {
        const key = `${session} ${text}`
        msgidsOf.set(key, [...(msgidsOf.get(key) ?? []), msgid])
      }
    }
    const problems = [...this.#orders].flatMap(([id, order]) => {
      const msgids = msgidsOf.get(`${p2pSession(order.from, order.to)} ${id}`) ?? []
      const problem = this.#problemOf(id, order, msgids)
      return problem === undefined ? [] : [`${id} from ${order.from} to ${order.to} ${problem}`]
    })
    if (this.#orders.size === 0 && this.mode !== undefined) {
      problems.push(
        '`ready` arrived after the load, or the program ended at once. Is the output flushed?'
      )
    }
    const count = problems.length + this.#mistakeCount
    const messages = counted(this.#orders.size, 'message')
    const done = this.mode === 'send' ? 'stored once' : 'stored once, and received once in order'
    const result =
      count === 0 ? `${messages} ${done}` : `${counted(count, 'problem')} in ${messages}`
    return {
      name: 'program-users',
      ok: count === 0,
      detail: result + note,
      examples: differentFirst([...problems, ...this.#mistakes]).slice(0, examplesMax)
    }
  }

  #problemOf(id: string, order: Order, stored: readonly number[]): string | undefined {
    const { msgids, receipts, failure, requests } = order
    if (stored.length > 1) {
      const cause = requests > 1 ? 'a repeated `send` line' : 'a retry'
      return `is stored ${stored.length} times, as msgids ${stored.slice(0, examplesMax).join(', ')}: ${cause} used a new idempotency key. Use ${id} as the key of every attempt`
    }
    if (this.#awaited.has(id)) return 'got neither `sent` nor `failed`. Is the output flushed?'
    if (msgids.length === 0) return `still failed after the faults were repaired: ${failure}`
    if (stored.length === 0) {
      return `was reported as sent, but no message of the conversation has the text ${id}`
    }
    const wrong = [...msgids, ...receipts].find(msgid => msgid !== stored[0])
    if (wrong !== undefined) return `was reported with msgid ${wrong}, but has msgid ${stored[0]}`
    if (this.mode === 'send' || receipts.length === 1) return undefined
    return receipts.length === 0
      ? 'is stored, but was not received. Confirm a position only after processing its events'
      : `was received ${receipts.length} times. Continue from the position of the last answer`
  }

  #begin(from: string): string {
    const others = this.#uids.filter(uid => uid !== from)
    const id = `m${this.#orders.size + 1}`
    const to = others[this.#orders.size % others.length]!
    this.#orders.set(id, { from, to, requests: 0, msgids: [], receipts: [] })
    this.#current.set(from, id)
    return id
  }

  #answer(word: 'sent' | 'failed', [id = '', ...rest]: string[], line: string): void {
    const msgid = msgidOf(rest[0])
    if (word === 'sent' && msgid === undefined) this.#mistake(line, 'is not `sent ID MSGID`')
    else if (!this.#awaited.delete(id)) this.#mistake(line, 'answers no `send` line')
    else if (word === 'failed') this.#orders.get(id)!.failure = rest.join(' ') || 'no reason'
    else {
      const { from, msgids } = this.#orders.get(id)!
      const isRepeated = msgids.push(msgid!) === 1 && Number(id.slice(1)) % ordersPerRepeat === 0
      if (!isRepeated) this.#current.delete(from)
    }
  }

  #receive([id = '', number, uid]: string[], line: string): void {
    const order = this.#orders.get(id)
    const msgid = msgidOf(number)
    if (msgid === undefined || uid === undefined) {
      this.#mistake(line, 'is not `received ID MSGID UID`')
    } else if (order === undefined) this.#mistake(line, 'names a message that was not sent')
    else if (uid === order.to) {
      const pair = `${uid} ${order.from}`
      const cursor = this.#cursors.get(pair) ?? 0
      if (order.receipts.push(msgid) === 1 && msgid < cursor) {
        this.#mistake(line, `follows msgid ${cursor} of the same sender`)
      }
      this.#cursors.set(pair, Math.max(cursor, msgid))
    } else if (uid !== order.from) this.#mistake(line, `names a message to ${order.to}`)
  }

  #mistake(line: string, problem: string): void {
    if (this.#mistakeCount++ < mistakesKept)
      this.#mistakes.push(`"${line.slice(0, 200)}" ${problem}`)
  }
}

/** One frequent problem must not hide the others. Ids, users and numbers do not make a kind. */
function differentFirst(problems: readonly string[]): string[] {
  const kindOf = (problem: string) => problem.replace(/^(".*"|\S+ from \S+ to \S+)|\d+/g, '')
  const firsts = new Map(problems.toReversed().map(problem => [kindOf(problem), problem]))
  const isFirst = (problem: string): boolean => firsts.get(kindOf(problem)) === problem
  return [...problems.filter(isFirst), ...problems.filter(problem => !isFirst(problem))]
}

function msgidOf(text = ''): number | undefined {
  return /^[1-9]\d{0,15}$/.test(text) ? Number(text) : undefined
}
