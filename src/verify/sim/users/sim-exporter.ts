import { RingsetError } from '@ringset/base'
import type { RoleEnv } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import type { JournalEvent, SinkProgress } from '@ringset/protocol/packets'
import { RouteRole } from '@ringset/route-client'
import type { EventOptions } from '@ringset/router'
import { SimFailure } from '../invariants/invariants.ts'
import type { Swarm } from '../swarm.ts'

/**
 * The event options for a world. Events are deleted soon after the sinks have them. Simulated
 * routers cannot read an archive, so a world with retention has no archive.
 */
export function simEvents({ retention }: Swarm): EventOptions {
  const archives = retention ? [] : [{ id: 'archive', isArchive: true }]
  const sinks = [{ id: 'feed', isArchive: false }, ...archives]
  return { keepMs: 1_000, backlogMs: 86_400_000, sinks }
}

const deadlineMs = 2_000
const pollMs = 60
/** The duration of the receiver's occasional outages, so that slots move with a backlog. */
const outageMs = 6_000
const outageChance = 0.01
/** The probability that the exporter loses a delivered batch's acknowledgement. */
const repeatChance = 0.1

interface Stream {
  readonly setId: string
  readonly sink: string
  delivered: SinkProgress[]
  /** When the next request is due. Infinite while a request is in flight. */
  nextAtMs: number
}

/**
 * Exports all sets to the sinks, and checks the first deliveries: the positions of a slot have no
 * gap, a position has one event, and the messages of a session are consecutive.
 */
export class SimExporter extends RouteRole {
  readonly #env: RoleEnv
  readonly #hasExpiry: boolean
  readonly #sinks: EventOptions['sinks']
  readonly #streams = new Map<string, Stream>()
  /** Slot → its events, as text. */
  readonly #journals = new Map<number, string[]>()
  /** Session → newest msgid in the journal. */
  readonly #latest = new Map<string, number>()
  readonly #archived = new Set<string>()
  /** Slots of a lost set, whose last events may be lost too. */
  readonly #recovered = new Set<number>()
  /**
   * Event id → its event, as text. An id must never be reused for different content, even after
   * data loss.
   */
  readonly #ids = new Map<string, string>()
  working = true
  /** Whether an outdated set has served requests, in which case positions repeat. */
  hasForked = false

  constructor(env: RoleEnv, swarm: Swarm) {
    super(env)
    this.#sinks = simEvents(swarm).sinks
    this.#env = env
    this.#hasExpiry = swarm.retention
  }

  /** @param acks the acknowledged messages, as `SESSION MSGID`. */
  problem(acks: Iterable<string>): string | undefined {
    if (this.#recovered.size > 0) return undefined
    const hasArchive = this.#sinks.some(({ isArchive }) => isArchive)
    for (const key of acks) {
      const at = key.lastIndexOf(' ')
      const latest = this.#latest.get(key.slice(0, at)) ?? 0
      if (latest < Number(key.slice(at + 1))) return `${key} is not in the journal`
      if (hasArchive && !this.#archived.has(key)) return `${key} is not in the archive`
    }
    return undefined
  }

  override tick(): void {
    super.tick()
    for (const { id: setId } of this.#env.table().table?.sets ?? []) {
      for (const { id: sink } of this.#sinks) {
        const key = `${setId} ${sink}`
        const stream = this.#streams.get(key) ?? { setId, sink, delivered: [], nextAtMs: 0 }
        this.#streams.set(key, stream)
        if (stream.nextAtMs <= this.#env.nowMs()) this.#lease(stream)
      }
    }
  }

  #lease(stream: Stream): void {
    const { setId, sink } = stream
    stream.nextAtMs = Number.POSITIVE_INFINITY
    const request = { sink, bootId: this.#env.bootId, error: '' }
    const onDone = (): void => this.#pull(stream)
    this.route.request({ setId }, 'EVENTS_LEASE', request, { deadlineMs, onDone })
  }

  #pull(stream: Stream): void {
    const { bootId, random } = this.#env
    const { setId, sink, delivered } = stream
    const limit = 1 + random.below(this.working ? 60 : 2_000)
    const request = { sink, bootId, lane: 0, lanes: 1, limit, delivered }
    this.route.request({ setId }, 'EVENTS_PULL', request, {
      deadlineMs,
      onDone: result => {
        const isDown = this.working && random.float() < outageChance
        stream.nextAtMs = this.#env.nowMs() + (isDown ? outageMs : pollMs)
        if (result instanceof RingsetError) return
        for (const event of result.payload.events) this.#receive(sink, event)
        stream.delivered = random.float() < repeatChance ? [] : result.payload.progress
      }
    })
  }

  #receive(sink: string, { slot, position, item, message }: JournalEvent): void {
    const { fact, era } = item
    const text = JSON.stringify(fact)
    const fail = (problem: string): never => {
      throw new SimFailure('journal', `event ${position} of slot ${slot}, ${text}, ${problem}`)
    }
    // These are the parts of the id that sinks get.
    const id = `${slot} ${era} ${position} ${item.branch}`
    const known = this.#ids.get(id) ?? text
    if (position > 0 && fact.type !== 'gap') this.#ids.set(id, text)
    if (known !== text && fact.type !== 'gap') fail(`has the id of ${known}`)
    if (era > 0 || this.hasForked) this.#recovered.add(slot)
    if (this.#recovered.has(slot)) return
    if (fact.type === 'gap') fail('stands for lost events')
    if (fact.type === 'message') {
      if (!message && !this.#hasExpiry) fail('lacks its message')
      if (message && decodeMessage(message).msgid !== fact.msgid) fail('has another message')
      if (sink === 'archive' && message) this.#archived.add(`${fact.session} ${fact.msgid}`)
    }
    if (sink === 'archive') return
    const journal = this.#journals.get(slot) ?? []
    this.#journals.set(slot, journal)
    if (position <= journal.length) {
      if (journal[position - 1] !== text) fail(`was ${journal[position - 1]} before`)
      return
    }
    if (journal.push(text) !== position) fail(`follows event ${journal.length - 1}`)
    if (fact.type !== 'message') return
    const latest = this.#latest.get(fact.session) ?? 0
    if (fact.msgid !== latest + 1) fail(`follows message ${latest}`)
    this.#latest.set(fact.session, fact.msgid)
  }
}
