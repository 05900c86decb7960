import { type Log, RingsetError, reasonOf } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import type { Archive as ArchivePort, Inventory, SessionRange } from '@ringset/router'
import { isProduction, modeOf, type TableView } from '@ringset/routing-table'
import { Archive, type Snapshot } from './archive.ts'
import { findSent, newestRows, readHistory } from './archive-history.ts'
import { searchArchive } from './archive-search.ts'
import type { DatabaseOptions } from './database.ts'
import { countMissing, findHoles, UnrecordedGaps } from './gaps.ts'
import { checkOwner } from './owner.ts'
import { dropPositions, readPositions } from './positions.ts'

interface ArchiveHost {
  readonly log: Log
  view(): TableView
  /** Handles a result as an event of the router. */
  run(event: () => void): void
  /**
   * Called when another cluster has taken over.
   * @param knownEpoch the routing table's epoch from before the owner was read.
   */
  onReplaced(knownEpoch: number): void
}

type Done<T> = (result: T | undefined) => void

/** The read timeout, which is slightly shorter than a gateway's timeout for a history page. */
const readTimeoutMs = 1_500
const logEveryMs = 10_000

/** Connects a router to the archive. */
export class RouterArchive implements ArchivePort {
  /** User reads have a dedicated connection pool, so that they cannot starve other work. */
  readonly #forUsers: Archive
  readonly #forLeader: Archive
  readonly #host: ArchiveHost
  #logAtMs = 0
  #isReporting = false

  constructor(options: DatabaseOptions, host: ArchiveHost) {
    const cluster = () => host.view().table
    this.#forUsers = new Archive({ ...options, timeoutMs: readTimeoutMs, connections: 6 }, cluster)
    this.#forLeader = new Archive(
      { ...options, timeoutMs: 2 * readTimeoutMs, connections: 2 },
      cluster
    )
    this.#host = host
  }

  readonly read: ArchivePort['read'] = (query, done) =>
    this.#finish(
      this.#forUsers.read(snapshot => readHistory(snapshot, query)),
      done
    )

  readonly search: ArchivePort['search'] = (query, done) =>
    this.#finish(
      this.#forUsers.read(snapshot => searchArchive(snapshot, query)),
      done
    )

  readonly findSent: ArchivePort['findSent'] = (range, done) =>
    this.#finish(
      this.#forUsers.read(snapshot => findSent(snapshot, range)),
      done
    )

  readonly newest: ArchivePort['newest'] = (sessions, done) =>
    this.#finish(
      this.#asOwner(snapshot => newestRows(snapshot, sessions)),
      done
    )

  prove(ranges: readonly SessionRange[], done: Done<ReadonlySet<string>>): void {
    const proven = this.#asOwner(async ({ sql }) => {
      // This may be the wrong database, which must not receive the only copy of new messages.
      if ((await countMissing(sql)) > 0) throw new RingsetError('ARCHIVE_INCOMPLETE')
      const lacking = (await findHoles(sql, ranges)).map(({ session }) => session)
      this.#requestRefill(lacking)
      return new Set(ranges.map(({ session }) => session).filter(id => !lacking.includes(id)))
    })
    this.#finish(proven, done)
  }

  inspect(slots: readonly number[], done: (result: Inventory | string) => void): void {
    const inspected = isProduction(this.#host.view().table)
      ? this.#inventory(slots)
      : this.#checkReadable()
    void inspected.catch(reasonOf).then(result => this.#host.run(() => done(result)))
  }

  async #inventory(slots: readonly number[]): Promise<Inventory> {
    const { epoch } = this.#host.view()
    try {
      return await this.#asOwner(async ({ sql }) => ({
        positions: await readPositions(sql, slots),
        missing: await countMissing(sql)
      }))
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      if (error.facts.isReplaced === true) this.#host.onReplaced(epoch)
      if (error.code !== 'ARCHIVE_BEHIND') throw error
      return { positions: new Map(), missing: 0 }
    }
  }

  #checkReadable(): Promise<string> {
    // A cluster that has taken over is read-only until it is opened.
    const hasTakenOver = modeOf(this.#host.view().table ?? {}) === 'production'
    return this.#forLeader.read(async ({ owner }) =>
      owner.id === this.#forLeader.cluster.clusterId && !hasTakenOver
        ? 'a takeover is in progress; if it was interrupted, retry it'
        : ''
    )
  }

  close(): void {
    for (const archive of [this.#forUsers, this.#forLeader]) archive.close().catch(() => {})
  }

  #asOwner<T>(work: (snapshot: Snapshot) => Promise<T>): Promise<T> {
    return this.#forLeader.read(snapshot => {
      checkOwner(snapshot.owner, this.#forLeader.cluster)
      return work(snapshot)
    })
  }

  #finish<T>(work: Promise<T>, done: Done<T>): void {
    void work
      .catch(error => this.#onFailure(error))
      .then(result => this.#host.run(() => done(result)))
  }

  #onFailure(error: unknown): undefined {
    if (error instanceof UnrecordedGaps) this.#requestRefill(error.sessions)
    if (performance.now() < this.#logAtMs) return
    this.#logAtMs = performance.now() + logEveryMs
    this.#host.log.warn('archive_read_failed', { reason: reasonOf(error) })
  }

  #requestRefill(sessions: readonly string[]): void {
    if (this.#isReporting) return
    this.#isReporting = true
    void requestRefill(this.#forLeader, this.#host.view(), sessions).finally(() => {
      this.#isReporting = false
    })
  }
}

/**
 * Requests a refill for sessions with missing rows. If this fails, the next read requests it again.
 */
export async function requestRefill(
  archive: Archive,
  view: TableView,
  sessions: readonly string[]
): Promise<void> {
  if (sessions.length === 0 || !isProduction(view.table)) return
  const slots = sessions.map(session => view.slotOf(parseSession(session).routingKey))
  await archive.write(sql => dropPositions(sql, slots)).catch(() => {})
}
