import type { PayloadOf } from '../packets/kinds.ts'
import { handlerLimits } from './handler-kinds.ts'

/** Results cached per user. Requests with and without a key are counted separately. */
const resultsOfUser = { count: 100, sizeBytes: 1024 * 1024 } as const
/**
 * Limit on estimated total memory. Above it, the least recently served users are evicted.
 * @limit Handlers: size of the results that an instance keeps (bytes) → the results of the least
 * recently active users are evicted
 */
const memoryBytes = 128 * 1024 * 1024
/** The estimated memory overhead per user, and per result excluding its id and data. */
const entryBytes = 400

/** A finished request. */
export interface Kept {
  /** A hash of the request's data. */
  readonly digest: string
  readonly result: PayloadOf<'HANDLE_OK'>
}

class Results {
  readonly byId = new Map<string, Kept>()
  sizeBytes = 0

  add(id: string, kept: Kept): void {
    this.byId.set(id, kept)
    this.sizeBytes += sizeOf(id, kept)
    for (const [oldId, old] of this.byId) {
      if (this.byId.size <= resultsOfUser.count && this.sizeBytes <= resultsOfUser.sizeBytes) break
      this.byId.delete(oldId)
      this.sizeBytes -= sizeOf(oldId, old)
    }
  }
}

const sizeOf = (id: string, { result }: Kept): number => entryBytes + id.length + result.data.length

interface User {
  atMs: number
  readonly keyed: Results
  readonly others: Results
}

const sizeOfUser = ({ keyed, others }: User): number =>
  entryBytes + keyed.sizeBytes + others.sizeBytes

/**
 * Tracks the users that an instance has served recently, and caches their results. Each user has
 * separate results, so a user can neither read nor evict another user's.
 */
export class ServedUsers {
  /** Users by uid, in LRU order. */
  readonly #users = new Map<string, User>()
  #sizeBytes = 0

  has(uid: string): boolean {
    return this.#users.has(uid)
  }

  /** Marks the user as recently served. */
  touch(uid: string, nowMs: number): void {
    this.#touched(uid, nowMs)
  }

  find(uid: string, isKeyed: boolean, id: string): Kept | undefined {
    return this.#users.get(uid)?.[isKeyed ? 'keyed' : 'others'].byId.get(id)
  }

  keep(uid: string, isKeyed: boolean, id: string, kept: Kept, nowMs: number): void {
    const user = this.#touched(uid, nowMs)
    this.#sizeBytes -= sizeOfUser(user)
    user[isKeyed ? 'keyed' : 'others'].add(id, kept)
    this.#sizeBytes += sizeOfUser(user)
  }

  /**
   * Evicts idle users, and then the least recently served users while the memory limit is exceeded.
   */
  sweep(nowMs: number): void {
    for (const [uid, user] of this.#users) {
      if (nowMs - user.atMs < handlerLimits.keepMs && this.#sizeBytes <= memoryBytes) break
      this.#users.delete(uid)
      this.#sizeBytes -= sizeOfUser(user)
    }
  }

  #touched(uid: string, nowMs: number): User {
    const user = this.#users.get(uid) ?? { atMs: 0, keyed: new Results(), others: new Results() }
    if (!this.#users.delete(uid)) this.#sizeBytes += entryBytes
    user.atMs = nowMs
    this.#users.set(uid, user)
    return user
  }
}
