import { LRUCache } from 'lru-cache'
import type { Host } from '#conversation/host.ts'
import type { CachedOrder, OrderCache } from '#conversation/inbox/leader/order-cache.ts'
import { threadsOf, userOf } from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import { allMembers } from '../state/threads.ts'

/** The maximum number of conversations across all cached users. */
const cachedSessionsMax = 250_000

interface Known {
  readonly list: CachedOrder
  readonly threaded: Set<string>
}

/**
 * Finds the conversations in which a user has threads or mentions. For a user with many, the leader
 * examines each conversation once, and afterwards only those that the change log names.
 */
export class ThreadedSessions {
  readonly #host: Host
  readonly #orders: OrderCache
  readonly #cached = new LRUCache<string, Known>({ maxSize: cachedSessionsMax })

  constructor(host: Host, orders: OrderCache) {
    this.#host = host
    this.#orders = orders
  }

  /** The result may include other sessions. A call continues the work of one that has timed out. */
  *of(uid: string): Generator<void, Iterable<string>> {
    const { machine, rows } = this.#host
    const user = userOf(this.#host, uid)
    const { sessionCount, groupCount } = machine.users.counts(rows, user.slot, uid)
    const size = Math.min(sessionCount + groupCount, cachedSessionsMax)
    if (size <= this.#host.limits.scannedSessions)
      return machine.users.sessions(rows, user.slot, uid)
    const known = this.#cached.get(uid)
    const list = yield* this.#orders.withChanges(user, known?.list, false)
    const threaded = list === known?.list ? known.threaded : new Set<string>()
    this.#cached.set(uid, { list, threaded }, { size })
    yield* this.#orders.update(user, list, {
      includes: () => true,
      placed: (session, participant) => {
        if (participant !== undefined && this.#isThreaded(participant, uid)) threaded.add(session)
        else threaded.delete(session)
      }
    })
    return [...threaded]
  }

  #isThreaded(participant: Participant, uid: string): boolean {
    if (threadsOf(this.#host, participant, uid)?.version) return true
    const { machine, rows } = this.#host
    const { row, member } = participant
    const isMentioned = (id: string): boolean =>
      machine.groups.threads.mentions.peek(rows, row, id).length > 0
    return member !== undefined && [uid, allMembers].some(isMentioned)
  }
}
