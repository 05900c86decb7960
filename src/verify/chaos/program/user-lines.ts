import { counted } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { LineType } from '../../check/history.ts'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import { examplesMax, type ReportCheck } from '../report/report-checks.ts'

/** A message as the cluster has stored it. */
export interface StoredMessage {
  readonly msgid: number
  readonly text: string
}

interface SendCommand {
  readonly id: string
  readonly from: string
  /** A user or a group. */
  readonly to: string
  readonly session: string
  /** The users who must receive the message. */
  readonly recipients: readonly string[]
  /** The run of the program that got the first `send` line. */
  readonly run: number
  /**
   * The state of the command. `due`: a `send` line is to be written. `awaited`: it has no response
   * yet.
   */
  state: 'due' | 'awaited' | 'done'
  /** The number of `send` lines written for this command. */
  requests: number
  /** The msgids reported in `sent` lines. */
  readonly msgids: number[]
  /** The receipts reported in the recipients' `received` lines. */
  readonly receipts: { readonly uid: string; readonly msgid: number; readonly run: number }[]
  failure?: string
}

/** A problem with a command. If `isLate` is set, it might still resolve itself with more time. */
interface Problem {
  readonly text: string
  readonly isLate?: true
}

/** The drill retries every tenth acknowledged `send`, as an application does after a crash. */
const sendsPerRetry = 10
const mistakesKept = 1_000
const receiptsKept = 100

/**
 * The drill's end of the line protocol of docs/operate/your-program.md. A user gets new `send`
 * lines when all earlier ones are answered, so a program that does not read fills no buffer.
 */
export class UserLines {
  /** The mode that the program has announced. Undefined before the first `ready`. */
  mode: 'send' | 'send receive' | undefined
  /** Whether the program has announced that it can send to groups. */
  wantsGroups = false
  /** The groups to send to. All users are their members. Set once they exist. */
  groups: readonly string[] = []
  /** Whether the current run of the program has printed `ready`. */
  isReady = false
  /** Incremented when a command is first answered or first received. */
  progress = 0
  readonly #uids: readonly string[]
  readonly #write: (line: string) => void
  readonly #burst: number
  readonly #history: HistoryRecorder | undefined
  /** The commands by id, in the sequence of their first `send` lines. */
  readonly #orders = new Map<string, SendCommand>()
  /** Each user's newest commands. */
  readonly #current = new Map<string, SendCommand[]>()
  /** `pairOf` key and recipient → highest msgid received. */
  readonly #cursors = new Map<string, number>()
  readonly #mistakes: string[] = []
  #mistakeCount = 0
  #hasWrongReady = false
  #hasRepeatedReceipt = false
  #bursts = 0
  #run = 1

  /** @param burst the number of `send` lines that a user gets at once. */
  constructor(
    uids: readonly string[],
    write: (line: string) => void,
    burst = 1,
    history?: HistoryRecorder
  ) {
    this.#history = history
    this.#uids = uids
    this.#write = write
    this.#burst = burst
  }

  /** Whether the program has used the protocol, or has tried to. */
  get isUsed(): boolean {
    return this.mode !== undefined || this.#hasWrongReady
  }

  /** Session → one of its members. */
  get sessions(): Map<string, string> {
    return new Map([...this.#orders.values()].map(({ from, session }) => [session, from]))
  }

  /** Whether the verdict is final, so that waiting longer cannot change it. */
  get isSettled(): boolean {
    const isOver = (command: SendCommand): boolean =>
      command.state === 'done' && !this.#isUnderWay(command)
    return this.#hasRepeatedReceipt || [...this.#orders.values()].every(isOver)
  }

  /**
   * Records that the program has been killed. Its next run gets the unanswered `send` lines again.
   */
  restart(): void {
    this.#run++
    this.isReady = false
    for (const command of this.#orders.values())
      if (command.state === 'awaited') command.state = 'due'
  }

  /** Writes the `send` lines that are due. */
  step(mayBegin: boolean): void {
    if (!this.isReady) return
    for (const from of this.#uids) {
      const open = (this.#current.get(from) ?? []).filter(({ state }) => state !== 'done')
      this.#current.set(from, open)
      if (open.length === 0 && mayBegin) {
        const others = [...this.groups, ...this.#uids.filter(uid => uid !== from)]
        const to = others[Math.floor(this.#bursts++ / this.#uids.length) % others.length]!
        for (let i = 0; i < this.#burst; i++) this.#begin(from, to)
      }
      for (const command of open.filter(({ state }) => state === 'due')) {
        command.requests++
        command.state = 'awaited'
        this.#record(command, 'invoke', 'send')
        const word = this.groups.includes(command.to) ? 'send-group' : 'send'
        this.#write(`${word} ${command.id} ${from} ${command.to}`)
      }
    }
  }

  /**
   * Sends a final message after those that have not been received yet. If it arrives without them,
   * they were skipped rather than delayed.
   */
  close(): void {
    const behind = [...this.#orders.values()].filter(command => this.#isUnderWay(command))
    const pairs = new Map(behind.map(command => [pairOf(command), command]))
    for (const { from, to } of pairs.values()) this.#begin(from, to)
  }

  /** Whether every `send` line was answered with `sent`. */
  get isSent(): boolean {
    return [...this.#current.values()].flat().every(({ state }) => state === 'done')
  }

  /** Ignores lines that do not start with a protocol keyword. */
  take(line: string): void {
    const [word, ...rest] = line.trim().split(/\s+/)
    if (word === 'ready' && !this.isReady) {
      const wantsGroups = rest.at(-1) === 'groups'
      const mode = rest.slice(0, wantsGroups ? -1 : undefined).join(' ')
      if (mode === 'send' || mode === 'send receive') {
        this.mode ??= mode
        this.wantsGroups ||= wantsGroups
        this.isReady = true
      } else if (/^(send|rec)/.test(mode)) {
        // Other programs may print the word `ready` too.
        this.#hasWrongReady = true
        this.#mistake(line, 'is neither `ready send` nor `ready send receive`')
      }
    }
    if (this.mode === undefined) return
    if (word === 'sent' || word === 'failed') this.#answer(word, rest, line)
    else if (word === 'received') this.#receive(rest, line)
  }

  /** @param stored all stored messages, by session. */
  check(stored: ReadonlyMap<string, readonly StoredMessage[]>, note: string): ReportCheck {
    const problems = [...this.#problems(stored)]
    if (this.#orders.size === 0 && this.mode !== undefined) {
      const text =
        '`ready` arrived after the load, or the program exited immediately. Is the output flushed?'
      problems.push({ text, isLate: true })
    }
    if (this.wantsGroups && this.groups.length === 0) {
      problems.push({ text: 'the drill could not create its groups', isLate: true })
    }
    const texts = (late: true | undefined): string[] =>
      problems.filter(({ isLate }) => isLate === late).map(({ text }) => text)
    const wrong = [...texts(undefined), ...this.#mistakes]
    const count = problems.length + this.#mistakeCount
    const messages = counted(this.#orders.size, 'message')
    const done = this.mode === 'send' ? 'stored once' : 'stored once, and received once in order'
    const result =
      count === 0 ? `${messages} ${done}` : `${counted(count, 'problem')} in ${messages}`
    return {
      name: 'program-users',
      ok: count === 0,
      detail: result + note,
      examples: differentFirst(wrong.length > 0 ? wrong : texts(true)).slice(0, examplesMax),
      timeLimit: count > 0 && wrong.length === 0
    }
  }

  /** Returns a failed check if the lines alone reveal an error, without the stored messages. */
  checkSoFar(): ReportCheck[] {
    const duplicates = [...this.#orders.values()].flatMap(command => {
      const msgids = [...new Set(command.msgids)]
      const problem = msgids.length > 1 ? this.#sendingProblem(command, msgids) : undefined
      return problem ? `${command.id} from ${command.from} to ${command.to} ${problem.text}` : []
    })
    const count = duplicates.length + this.#mistakeCount
    if (count === 0) return []
    const detail = `${counted(count, 'problem')} in ${counted(this.#orders.size, 'message')}`
    const examples = differentFirst([...duplicates, ...this.#mistakes]).slice(0, examplesMax)
    return [{ name: 'program-users', ok: false, detail, examples }]
  }

  *#problems(stored: ReadonlyMap<string, readonly StoredMessage[]>): Generator<Problem> {
    const msgidsOf = new Map<string, number[]>()
    for (const [session, messages] of stored) {
      for (const { msgid, text } of messages) {
        getOrInsert(msgidsOf, `${session} ${text}`, () => []).push(msgid)
      }
    }
    /** `pairOf` key → previous message. */
    const previous = new Map<string, { readonly id: string; readonly msgid: number }>()
    for (const command of this.#orders.values()) {
      const { id, from, to, session, failure } = command
      const msgids = msgidsOf.get(`${session} ${id}`) ?? []
      const before = previous.get(pairOf(command))
      const [msgid] = msgids
      // A failed message is resent later, so it is exempt from the ordering check.
      if (msgid !== undefined && failure === undefined) previous.set(pairOf(command), { id, msgid })
      const subject = `${id} from ${from} to ${to}`
      if (before !== undefined && msgid !== undefined && msgid < before.msgid) {
        yield {
          text: `${subject} is stored before ${before.id}, whose \`send\` line came first. Wait for the answer to a message before sending the next one to the same conversation`
        }
      }
      const problem =
        this.#sendingProblem(command, msgids) ??
        command.recipients.map(uid => this.#receivingProblem(command, uid)).find(Boolean)
      if (problem !== undefined) yield { ...problem, text: `${subject} ${problem.text}` }
    }
  }

  #sendingProblem(command: SendCommand, stored: readonly number[]): Problem | undefined {
    const { id, msgids, receipts, failure, requests } = command
    if (stored.length > 1) {
      const cause = requests > 1 ? 'a repeated `send` line' : 'a retry'
      return {
        text: `is stored ${stored.length} times, as msgids ${stored.slice(0, examplesMax).join(', ')}: ${cause} used a new idempotency key. Use ${id} as the key of every attempt`
      }
    }
    if (msgids.length === 0) {
      const text =
        command.state === 'awaited' || failure === undefined
          ? 'got neither `sent` nor `failed`. Is the output flushed?'
          : `still failed after the faults were repaired: ${failure}`
      return { text, isLate: true }
    }
    if (stored.length === 0) {
      return { text: `was reported as sent, but no message of the conversation has the text ${id}` }
    }
    const wrong = [...msgids, ...receipts.map(({ msgid }) => msgid)].find(one => one !== stored[0])
    if (wrong === undefined) return undefined
    return { text: `was reported with msgid ${wrong}, but has msgid ${stored[0]}` }
  }

  /** Checks receipts. A run may get an earlier run's messages again, as a kill can lose an ack. */
  #receivingProblem(command: SendCommand, uid: string): Problem | undefined {
    const { run, to } = command
    const receipts = command.receipts.filter(receipt => receipt.uid === uid)
    const by = uid === to ? '' : ` by ${uid}`
    if (this.mode === 'send') return undefined
    if (new Set(receipts.map(receipt => receipt.run)).size < receipts.length) {
      return {
        text: `was received ${receipts.length} times${by}. Continue from the position of the last response`
      }
    }
    if (receipts.length > 0) return undefined
    if (this.#isUnderWay(command, [uid]))
      return { text: `is stored, but was not received${by}`, isLate: true }
    const cause = run < this.#run ? ', and the program was killed in between' : ''
    return {
      text: `is stored, but was not received${by}, although later messages were${cause}. Confirm a position only after processing its events, and continue there after a restart`
    }
  }

  /** Whether one of the users has received neither this message nor a later one of its sender. */
  #isUnderWay(command: SendCommand, uids = command.recipients): boolean {
    const msgid = command.msgids[0] ?? Number.POSITIVE_INFINITY
    const lacksIt = (uid: string): boolean =>
      !command.receipts.some(receipt => receipt.uid === uid) &&
      (this.#cursors.get(`${pairOf(command)} ${uid}`) ?? 0) < msgid
    return this.mode === 'send receive' && uids.some(lacksIt)
  }

  #begin(from: string, to: string): void {
    const id = `m${this.#orders.size + 1}`
    const isGroup = this.groups.includes(to)
    const command: SendCommand = {
      id,
      from,
      to,
      session: isGroup ? groupSession(to) : p2pSession(from, to),
      recipients: isGroup ? this.#uids.filter(uid => uid !== from) : [to],
      run: this.#run,
      state: 'due',
      requests: 0,
      msgids: [],
      receipts: []
    }
    this.#orders.set(id, command)
    getOrInsert(this.#current, from, () => []).push(command)
  }

  #answer(word: 'sent' | 'failed', [id = '', ...rest]: string[], line: string): void {
    const msgid = msgidOf(rest[0])
    const command = this.#orders.get(id)
    if (word === 'sent' && msgid === undefined) this.#mistake(line, 'is not `sent ID MSGID`')
    else if (command?.state !== 'awaited') this.#mistake(line, 'answers no `send` line')
    else if (word === 'failed') {
      this.#record(command, 'info', 'send')
      command.state = 'due'
      // If only the retry failed, the message is already stored in the right order.
      if (command.msgids.length === 0) command.failure = rest.join(' ') || 'no reason'
    } else {
      this.#record(command, 'ok', 'send', msgid)
      const isFirst = command.msgids.push(msgid!) === 1
      command.state = isFirst && Number(id.slice(1)) % sendsPerRetry === 0 ? 'due' : 'done'
      this.progress++
    }
  }

  #receive([id = '', number, uid]: string[], line: string): void {
    const command = this.#orders.get(id)
    const msgid = msgidOf(number)
    if (msgid === undefined || uid === undefined) {
      this.#mistake(line, 'is not `received ID MSGID UID`')
    } else if (command === undefined) this.#mistake(line, 'names a message that was not sent')
    else if (command.recipients.includes(uid)) {
      const key = `${pairOf(command)} ${uid}`
      const cursor = this.#cursors.get(key) ?? 0
      const earlier = command.receipts.filter(receipt => receipt.uid === uid)
      this.#hasRepeatedReceipt ||= earlier.at(-1)?.run === this.#run
      if (earlier.length === 0) {
        this.progress++
        if (msgid < cursor) this.#mistake(line, `follows msgid ${cursor} of the same sender`)
      }
      if (earlier.length < receiptsKept) {
        command.receipts.push({ uid, msgid, run: this.#run })
        this.#record(command, 'ok', 'receive', msgid, uid)
      }
      this.#cursors.set(key, Math.max(cursor, msgid))
    } else if (uid !== command.from) this.#mistake(line, `names a message to ${command.to}`)
  }

  /** Records a protocol line in the history. The history checks ignore these lines. */
  #record(
    { id, from, session }: SendCommand,
    type: LineType,
    f: 'send' | 'receive',
    msgid?: number,
    uid = from
  ): void {
    this.#history?.add(uid, type, `program.${f}`, session, { label: id, msgid })
  }

  #mistake(line: string, problem: string): void {
    if (this.#mistakeCount++ < mistakesKept)
      this.#mistakes.push(`"${line.slice(0, 200)}" ${problem}`)
  }
}

/** Returns a key for the sender and recipient pair. */
function pairOf({ from, to }: SendCommand): string {
  return `${from} ${to}`
}

/**
 * Sorts distinct kinds first, so that one frequent problem cannot hide the others. Problems that
 * differ only in ids, users or numbers are of the same kind.
 */
function differentFirst(problems: readonly string[]): string[] {
  const kindOf = (problem: string) => problem.replace(/^(".*"|\S+ from \S+ to \S+)|\d+/g, '')
  const firsts = new Map(problems.toReversed().map(problem => [kindOf(problem), problem]))
  const isFirst = (problem: string): boolean => firsts.get(kindOf(problem)) === problem
  return [...problems.filter(isFirst), ...problems.filter(problem => !isFirst(problem))]
}

function msgidOf(text = ''): number | undefined {
  return /^[1-9]\d{0,15}$/.test(text) ? Number(text) : undefined
}
