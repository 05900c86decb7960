import { firstKeyId, p2pSession, type RoleEnv } from '@ringset/protocol'
import { OrderedAppends, RouteRole } from '@ringset/route-client'
import type { SimContext } from '../context.ts'
import { isFailure } from '../history.ts'
import { SimFailure } from '../invariants/invariants.ts'

const deadlineMs = 2_000
const pauseMs = 500
const uid = 'q0'
export const replayedSessions = ['q1', 'q2', 'q3'].map(peer => p2pSession(uid, peer))
/** It exceeds the 255 keys that routers remember regardless of age. */
const firstBacklogMessages = 270

/**
 * A queue consumer that restarts repeatedly, and replays its whole backlog of keyed messages each
 * time. The backlog keeps growing, so that keys are also added while their slot moves. It checks
 * that a key always gets the same msgid (I-4).
 */
export class SimReplayer extends RouteRole {
  working = true
  readonly #world: SimContext
  readonly #env: RoleEnv
  readonly #msgids = new Map<string, number>()
  #openCalls = 0
  #nextAtMs = 0
  #runs = 0

  constructor(world: SimContext, env: RoleEnv) {
    super(env)
    this.#world = world
    this.#env = env
  }

  get isBusy(): boolean {
    return this.#openCalls > 0
  }

  override tick(): void {
    super.tick()
    const nowMs = this.#env.nowMs()
    if (this.isBusy || !this.working || nowMs < this.#nextAtMs) return
    this.#nextAtMs = nowMs + pauseMs
    if (this.#env.table().epoch === 0) return
    this.#replay(replayedSessions[this.#runs++ % replayedSessions.length]!)
  }

  #replay(session: string): void {
    const appends = new OrderedAppends(this.#env, this.route)
    const sender = { session, uid, deviceId: `run-${this.#runs}`, hasKey: true }
    const backlogMessages = firstBacklogMessages + this.#runs
    this.#openCalls = backlogMessages
    for (let key = 0; key < backlogMessages; key++) {
      const content = { clientMsgId: firstKeyId + key, type: 0, body: Buffer.from(`${key}`) }
      appends.append(
        { ...sender, ...content },
        {
          deadlineMs,
          onDone: result => {
            this.#openCalls--
            if (!isFailure(result)) this.#check(`key ${key} of ${session}`, result.payload.msgid)
          }
        }
      )
    }
  }

  #check(key: string, msgid: number): void {
    const first = this.#msgids.get(key)
    if (first === undefined) this.#msgids.set(key, msgid)
    else if (first === msgid) this.#world.counted('replayed key recognized')
    else throw new SimFailure('kept-keys', `${key} is stored as ${first} and as ${msgid}`)
  }
}
