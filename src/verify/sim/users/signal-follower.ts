import { Prng } from '@ringset/base'
import type { Signal } from '@ringset/protocol/packets'
import type { ClientCore } from '@ringset/sdk/internal/client'
import type { UserContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

/** The part of a device that sends signals, and checks those that it receives. */
export class SignalFollower {
  readonly #world: UserContext
  readonly #name: string
  readonly #uid: string
  readonly #random: Prng

  constructor(world: UserContext, name: string, uid: string) {
    this.#world = world
    this.#name = name
    this.#uid = uid
    this.#random = new Prng(world.seed, `signals ${name}`)
  }

  /** Sometimes answers a message with a signal, and sometimes tries it in any session. */
  delivered(core: ClientCore, session: string): void {
    const choice = this.#random.below(8)
    if (choice > 1) return
    const place = choice === 0 ? session : pick(this.#random, this.#world.sessions)
    core.signal({ uid: this.#uid, session: place, name: this.#uid })
  }

  /** Checks that a signal reaches only the other member, and identifies the correct sender. */
  received(signals: readonly Signal[]): void {
    for (const { session, from, name } of signals) {
      const members = this.#world.members(session)
      const isForOther = from !== this.#uid && members.includes(this.#uid)
      if (!isForOther || !members.includes(from) || name !== from) {
        throw new SimFailure('foreign', `${this.#name} got signal ${name} of ${from} in ${session}`)
      }
      this.#world.marks.hit('signal received')
    }
  }
}
