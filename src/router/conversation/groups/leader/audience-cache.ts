import type { Host } from '#conversation/host.ts'
import type { GroupRef } from '../state/groups.ts'
import { Audience } from './audience.ts'
import type { OnlineUsers } from './online-users.ts'

/** The maximum size of an audience that is built in one turn, and never waits for cache space. */
const smallAudience = 512

/**
 * A leader's audience cache, bounded by listener count. Above the limit, idle audiences are
 * evicted, the least recently used first. Above twice the limit, busy audiences are evicted too,
 * but only after their digests are sent.
 */
export class AudienceCache {
  readonly #host: Host
  readonly #online: OnlineUsers
  readonly #listenersMax: number
  /** The audiences by session, least recently used first. */
  readonly #audiences = new Map<string, Audience>()
  /**
   * The audiences that are still waiting for their first page, each with its maximum possible size.
   * `#reserved` is the sum of these sizes.
   */
  readonly #unused = new Map<Audience, number>()
  readonly #leaving = new Set<Audience>()
  #reserved = 0
  /** The cache size: the number of groups plus the number of listeners. */
  #size = 0

  constructor(host: Host, online: OnlineUsers, listenersMax: number) {
    this.#host = host
    this.#online = online
    this.#listenersMax = listenersMax
  }

  get isEmpty(): boolean {
    return this.#audiences.size === 0
  }

  sessions(): string[] {
    return [...this.#audiences.keys()]
  }

  find(session: string): Audience | undefined {
    return this.#audiences.get(session)
  }

  /**
   * Returns a group's audience, creating an empty audience on a cache miss. A small audience (at
   * most `smallAudience` possible listeners) is always created. For a larger audience, returns
   * undefined if other audiences are under construction and, together with the new one, could
   * exceed the cache limit.
   */
  open(group: GroupRef): Audience | undefined {
    const known = this.#audiences.get(group.session)
    if (known !== undefined) return known
    const { machine, rows } = this.#host
    const { isLarge, memberCount } = machine.groups.info(rows, group)
    const online = this.#online.all
    const most = Math.min(memberCount, online?.size ?? memberCount)
    const isFull = this.#reserved > 0 && this.#reserved + most > this.#listenersMax
    if (isFull && most > smallAudience) return undefined
    const users = isLarge && most < memberCount ? online!.values() : undefined
    const audience = new Audience(group, users, change => {
      this.#size += change
    })
    this.#audiences.set(group.session, audience)
    this.#unused.set(audience, most)
    this.#reserved += most
    this.#size++
    return audience
  }

  /** Marks an audience as most recently used. Called when it is sent a page. */
  use(audience: Audience): void {
    this.#release(audience)
    this.#audiences.delete(audience.group.session)
    this.#audiences.set(audience.group.session, audience)
  }

  remove(audience: Audience): void {
    this.#release(audience)
    this.#audiences.delete(audience.group.session)
    this.#leaving.delete(audience)
    this.#size -= 1 + audience.size
  }

  /**
   * Evicts audiences while the cache is over its limit, and completes pending evictions whose last
   * digests have been sent.
   */
  trim(hasBacklog: (session: string) => boolean): void {
    let excess = this.#size - this.#listenersMax
    for (const audience of this.#leaving) excess -= 1 + audience.size
    for (const audience of this.#audiences.values()) {
      if (excess <= 0) break
      if (this.#unused.has(audience) || this.#leaving.has(audience)) continue
      const isBusy = audience.hasUnsent || hasBacklog(audience.group.session)
      if (isBusy && excess <= this.#listenersMax) continue
      excess -= 1 + audience.size
      this.#leaving.add(audience)
    }
    for (const audience of this.#leaving) if (!audience.hasUnsent) this.remove(audience)
  }

  /**
   * Whether an audience is about to be removed. It must receive no more pages, or its digests would
   * never drain.
   */
  isLeaving(audience: Audience): boolean {
    return this.#leaving.has(audience)
  }

  #release(audience: Audience): void {
    this.#reserved -= this.#unused.get(audience) ?? 0
    this.#unused.delete(audience)
  }
}
