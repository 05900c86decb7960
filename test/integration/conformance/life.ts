import { within } from '@ringset/base/async'
import { eraMessages } from '@ringset/protocol'
import { eventually } from '../../support/eventually.ts'
import type { Adapter, Client, Observation, Setup, Start } from './adapter.ts'
import type { Stage } from './stage.ts'

const patienceMs = 60_000
/** A client that restarted may have missed a probe. The next one follows after this time. */
const probeMs = 1_000

/** What happened to the messages of one kind of client in one scenario. */
export interface Outcome {
  /** Texts that did not arrive, although later ones did. */
  readonly missed: string[]
  /** Texts that arrived again without a flag. */
  readonly repeated: string[]
  /** Texts whose number of stored copies differs from their number of acknowledged sends. */
  readonly misstored: string[]
  /** `gap`, `reset`, `DUP`, and the codes of errors. */
  readonly signals: string[]
}

/**
 * The users involved in a `Life`. Two of them write to the user of the client, who writes to the
 * first.
 */
export interface Cast {
  readonly uid: string
  readonly peers: readonly [string, string]
}

/** A running client, and its application state. */
export interface Instance {
  readonly client: Client
  readonly seen: Observation[]
}

/** A copy of a client together with the state of its application. */
export interface Copy {
  readonly start: Start
  readonly seen: readonly Observation[]
}

/** One user with one kind of client. It records what is sent, and what the application sees. */
export class Life {
  readonly adapter: Adapter
  readonly cast: Cast
  readonly #stage: Stage
  readonly #instances: Instance[] = []
  /** By peer: the texts that it has sent to the user, in order. */
  readonly #written: [string[], string[]] = [[], []]
  /** The texts that the client has sent, and that the current history must have. */
  #acknowledged: string[] = []
  #refused: string[] = []
  readonly #misstored: string[] = []
  readonly #sendErrors = new Set<string>()
  #count = 0

  constructor(stage: Stage, adapter: Adapter, cast: Cast) {
    this.#stage = stage
    this.adapter = adapter
    this.cast = cast
  }

  /** The instance that was started last. */
  get current(): Instance {
    return this.#instances.at(-1)!
  }

  async begin(change: (setup: Setup) => Setup = setup => setup): Promise<void> {
    const setup = change(this.#stage.setupOf(this.cast.uid))
    await this.resume({ start: this.adapter.create(setup), seen: [] })
  }

  async copy(): Promise<Copy> {
    const { client, seen } = this.current
    return { start: await this.#inTime('copy', client.copy()), seen: [...seen] }
  }

  /** Stops the program, and returns what it has on its disk. */
  async leave(): Promise<Copy> {
    const copy = await this.copy()
    await this.#inTime('stop', this.current.client.stop())
    return copy
  }

  async resume(copy: Copy): Promise<void> {
    // Clients that share a session on the server are one client, as their standard says.
    const isShared = this.adapter.position === 'server' && this.#instances.length > 0
    const seen = isShared ? this.current.seen : [...copy.seen]
    const client = await this.#inTime(
      'start',
      copy.start(observation => void seen.push(observation))
    )
    this.#instances.push({ client, seen })
  }

  /**
   * Peers send messages to the user. Returns the last text of each.
   * @param peers their indexes.
   */
  async write(count: number, peers = [0, 1]): Promise<string[]> {
    if (this.adapter.position === 'none') return []
    const writing = peers.map(async i => {
      const uid = this.cast.peers[i]!
      const texts = Array.from({ length: count }, () => `to the client ${++this.#count}`)
      const append = (body: string) =>
        this.#stage.backend.append({ uid, to: this.cast.uid, body, key: body })
      for (const text of texts) await eventually('a peer writes', patienceMs, () => append(text))
      this.#written[i]!.push(...texts)
      return texts.at(-1)!
    })
    return await Promise.all(writing)
  }

  /** Waits until the client has the last text of each peer. */
  async awaitWritten(): Promise<void> {
    const last = this.#written.flatMap(written => written.slice(-1))
    const hasAll = () => last.every(text => textsOf(this.current.seen).includes(text))
    await eventually('the last texts arrive', patienceMs, hasAll)
  }

  /** The history must have each text of the peers once. */
  async checkWritten(): Promise<void> {
    for (const [i, to] of this.cast.peers.entries()) {
      const { messages } = await this.#stage.backend.history(this.cast.uid, { to }, 1, 1_000)
      const stored = messages.map(({ text }) => text)
      this.#misstored.push(...this.#written[i]!.filter(text => countOf(stored, text) !== 1))
    }
  }

  /** The client sends a message. An error counts as a signal. */
  async send(text = `from the client ${++this.#count}`, { client } = this.current): Promise<void> {
    try {
      await client.send(this.cast.peers[0], text)
      this.#acknowledged.push(text)
    } catch (error) {
      const { code, facts } = error as { code?: string; facts?: { reason?: string } }
      this.#sendErrors.add(facts?.reason ?? code ?? `${error}`)
      this.#refused.push(text)
    }
  }

  /** Sends in both directions, and waits until the client has caught up. */
  async exchange(count = 1): Promise<void> {
    await this.#inTime('send', this.send())
    await this.write(count - 1)
    const { seen } = this.current
    const endMs = performance.now() + patienceMs
    for (;;) {
      const probes = await this.write(1)
      const hasAll = () => probes.every(probe => textsOf(seen).includes(probe))
      const hasEnded = () => seen.at(-1)?.type === 'error'
      const waiting = eventually('the probes arrive', probeMs, () => hasAll() || hasEnded())
      if (await waiting.catch(() => false)) return
      if (performance.now() > endMs) throw new Error(`${this.adapter.name} receives nothing`)
    }
  }

  /** Compares the stored messages with the acknowledged ones. Call it before a history ends. */
  async checkStored(): Promise<void> {
    const { uid, peers } = this.cast
    const { messages, first } = await this.#stage.backend.history(uid, { to: peers[0] }, 1, 1_000)
    const stored = messages.filter(({ from }) => from === uid).map(({ text }) => text)
    const hasExpired = first % eraMessages > 1
    for (const text of new Set([...this.#acknowledged, ...this.#refused])) {
      const [count, least] = [countOf(stored, text), countOf(this.#acknowledged, text)]
      const isMissing = count < least && !hasExpired
      if (isMissing || count > least + countOf(this.#refused, text)) this.#misstored.push(text)
    }
    this.#acknowledged = []
    this.#refused = []
  }

  async stop(): Promise<void> {
    await Promise.all(this.#instances.map(({ client }) => client.stop()))
  }

  /** A timeout of the whole test would not say which client hangs. */
  async #inTime<T>(step: string, work: Promise<T>): Promise<T> {
    const result = await within(
      1.5 * patienceMs,
      work.then(value => ({ value }))
    )
    if (result === undefined)
      throw new Error(`${this.adapter.variant ?? this.adapter.name} does not ${step}`)
    return result.value
  }

  /** One for each instance. */
  get outcomes(): Outcome[] {
    return this.#instances.map(({ seen }) => {
      const texts = textsOf(seen)
      const missed = this.#written.flatMap(written => {
        const reached = written.findLastIndex(text => texts.includes(text))
        return written.slice(0, reached + 1).filter(text => !texts.includes(text))
      })
      const messages = seen.filter(observation => observation.type === 'message')
      const again = messages.filter(({ text }, i) => texts.indexOf(text) < i)
      const signals = new Set([...this.#sendErrors, ...seen.flatMap(signalOf)])
      if (again.some(({ isFlagged }) => isFlagged)) signals.add('DUP')
      const repeated = again.filter(({ isFlagged }) => !isFlagged).map(({ text }) => text)
      return { missed, repeated, misstored: this.#misstored, signals: [...signals] }
    })
  }
}

const textsOf = (seen: readonly Observation[]): string[] =>
  seen.flatMap(observation => (observation.type === 'message' ? observation.text : []))

const countOf = (texts: readonly string[], text: string): number =>
  texts.filter(other => other === text).length

function signalOf(observation: Observation): string[] {
  if (observation.type === 'message') return []
  return [observation.type === 'error' ? observation.code : observation.type]
}
