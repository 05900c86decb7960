import { Prng } from '@ringset/base'
import type { ClientCore } from '@ringset/sdk/internal/client'
import type { UserContext } from '../context.ts'
import { isFailure, recordedPage } from '../history.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

const deadlineMs = 20_000
const pageMessages = 5

/** Reads the end of a device's sessions, where a lagging replica would be visible. */
export class DeviceReads {
  readonly #world: UserContext
  readonly #uid: string
  readonly #name: string
  readonly #sessions: readonly string[]
  readonly #random: Prng
  #count = 0

  constructor(world: UserContext, uid: string, name: string, sessions: readonly string[]) {
    this.#world = world
    this.#uid = uid
    this.#name = name
    this.#sessions = sessions
    this.#random = new Prng(world.seed, `reads ${name}`)
  }

  /** Called on each acknowledgement. Sometimes reads that session or another session. */
  acknowledged(core: ClientCore, session: string): void {
    const choice = this.#random.below(8)
    if (choice === 0) this.#read(core, session)
    else if (choice === 1) this.#read(core, pick(this.#random, this.#sessions))
    else if (choice === 2) this.#readForeign(core)
  }

  /** Tries to read a session that belongs to other users. */
  #readForeign(core: ClientCore): void {
    const others = this.#world.sessions.filter(session => !this.#sessions.includes(session))
    if (others.length === 0) return
    const session = pick(this.#random, others)
    core.request('HISTORY', { session, from: 1, limit: pageMessages }, deadlineMs, result => {
      if (isFailure(result)) return
      throw new SimFailure('foreign', `${this.#name} can read the history of ${session}`)
    })
  }

  #read(core: ClientCore, session: string): void {
    const { history, marks } = this.#world
    const process = `${this.#name}?${++this.#count}`
    const from = Math.max(this.#world.latestOf(session) - this.#random.below(3), 1)
    history.add(process, 'invoke', 'history', session, { from, uid: this.#uid })
    core.request('HISTORY', { session, from, limit: pageMessages }, deadlineMs, result => {
      if (isFailure(result)) history.failed(process, 'history', session, result)
      else {
        const count = result.messages.length
        if (count > pageMessages) {
          throw new SimFailure('reads', `${this.#name} gets ${count} of ${pageMessages} messages`)
        }
        if (result.stale) marks.hit('history read from a copy')
        history.add(process, 'ok', 'history', session, recordedPage(result))
      }
    })
  }
}
