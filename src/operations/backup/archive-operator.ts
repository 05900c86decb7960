import { constants } from 'node:zlib'
import { counted, type ErrorCode, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterControl, ControlCalls, ResponseOf } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus, listedSets } from '@ringset/control/status'
import { messagesIn, parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { rowContent } from '@ringset/raft'
import type { SessionRange } from '@ringset/router'
import { slotRowName, timelineRows } from '@ringset/router/rows'
import { ancestorsOf, ownersOf, type RoutingTable, slotOfKey } from '@ringset/routing-table'
import {
  type ArchivedMessage,
  archiveChunk,
  archivedMessages,
  archiveName
} from './backup-archive.ts'
import { type BackupWriter, groupFileName, type Manifest } from './backup-folder.ts'
import { pauseOrStop, repeated, unanswered } from './cut.ts'
import type { VerifiedBackup } from './verify-backup.ts'

export type ArchiveState = ResponseOf<'getArchive'>

export interface ArchiveCopyOptions {
  readonly withoutArchive?: boolean | undefined
  /** Records missing messages as lost, instead of failing. */
  readonly acceptsLoss?: boolean | undefined
  readonly bytesPerSecond?: number | undefined
  readonly signal?: AbortSignal | undefined
}

const temporary: readonly ErrorCode[] = [
  ...unanswered,
  'ARCHIVE_UNAVAILABLE',
  'ARCHIVE_BEHIND',
  'NO_LEADER',
  'OVERLOADED'
]
/** Limits per call. */
const page = { ranges: 100, messages: 1_000, sizeBytes: 512 * 1024 }
const pollMs = 250
/** How long a refill may stay blocked. This exceeds an exporter's backoff after failures. */
const obstacleMs = 40_000

export const sizeOf = (ranges: readonly SessionRange[]): number =>
  ranges.reduce((sum, range) => sum + messagesIn(range), 0)

/** Whether every message in the backup is part of the cluster's history. */
export function isInPast({ reader }: VerifiedBackup, table: RoutingTable): boolean {
  const { clusterId, atMs } = reader.manifest
  if (clusterId === table.clusterId) return true
  return ancestorsOf(table).includes(clusterId) && atMs <= table.origin!.backupAtMs
}

/** Copies and repairs the archive through a node with a router: see docs/operate/archive.md. */
export class ArchiveOperator {
  readonly #control: ClusterControl
  readonly #nodes: string[]

  constructor(control: ClusterControl, { sets }: ClusterStatus) {
    this.#control = control
    this.#nodes = sets.flatMap(({ router }) => router.leader ?? [])
  }

  /** Retries the call for a few seconds after a temporary error, on each node in turn. */
  call<T>(request: (calls: ControlCalls) => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.#nodes.length === 0) throw new RingsetError('NO_LEADER', 'no set has a leader')
    const attempt = (): Promise<T> =>
      request(this.#control.node(this.#nodes[0]!).calls).catch(error => {
        this.#nodes.push(this.#nodes.shift()!)
        throw error
      })
    return repeated(attempt, temporary, signal)
  }

  /**
   * Returns the archive state, including all gaps. Throws ARCHIVE_NOT_CONFIGURED, ARCHIVE_FOREIGN,
   * ARCHIVE_UNAVAILABLE.
   */
  async state(checksServer = false): Promise<ArchiveState> {
    const gaps: ArchiveState['gaps'][number][] = []
    for (;;) {
      const found = await this.call(calls => calls.getArchive({ after: gaps.at(-1), checksServer }))
      if (found.gaps.length === 0) return { ...found, gaps }
      gaps.push(...found.gaps)
    }
  }

  /**
   * Waits until every set has compared its positions after this call, and has refilled the archive.
   * Only then are all gaps known. Throws if that cannot proceed.
   */
  async awaitRefill(onProgress: (slots: number) => void = () => {}): Promise<void> {
    const startMs = performance.now()
    for (let stuckSinceMs = startMs; ; await pause(pollMs)) {
      const elapsedMs = performance.now() - startMs
      const status = clusterStatus(await this.#control.sample())
      const { archive } = status
      const obstacle = blockerOf(status)
      if (obstacle === '') stuckSinceMs = performance.now()
      else if (performance.now() - stuckSinceMs < obstacleMs) continue
      else
        throw new RingsetError('ARCHIVE_UNAVAILABLE', `the archive cannot be checked: ${obstacle}`)
      if (archive!.refilling > 0) onProgress(archive!.refilling)
      else if (archive!.verifiedAgoMs < elapsedMs) return
    }
  }

  /**
   * Adds the ranges to a backup. Throws ARCHIVE_INCOMPLETE, ARCHIVE_BEHIND, and the same errors as
   * `state`.
   */
  async copy(
    writer: BackupWriter,
    ranges: SessionRange[],
    options: ArchiveCopyOptions
  ): Promise<Pick<Manifest, 'archive' | 'omittedArchive'>> {
    if (ranges.length === 0) return {}
    if (options.withoutArchive) return { omittedArchive: ranges.length }
    const counts = { rows: 0, lost: 0 }
    const chunks = this.#read(ranges, counts, options)
    const sizeBytes = await writer.writeChunks(archiveName, chunks, constants.Z_BEST_SPEED)
    return { archive: { ...counts, sizeBytes } }
  }

  /** Fills the gaps with messages from a backup. @returns the number of messages stored. */
  async refill(backup: VerifiedBackup, gaps: readonly SessionRange[]): Promise<number> {
    const bySession = new Map<string, SessionRange[]>(gaps.map(({ session }) => [session, []]))
    for (const gap of gaps) bySession.get(gap.session)!.push(gap)
    const isMissing = ({ session, encoded }: ArchivedMessage): boolean => {
      const ranges = bySession.get(session) ?? []
      const msgid = ranges.length === 0 ? 0 : decodeMessage(encoded).msgid
      return ranges.some(({ from, to }) => from <= msgid && msgid <= to)
    }
    let stored = 0
    for (const source of [archivedMessages(backup.reader), storedMessages(backup)]) {
      for await (const messages of source)
        stored += await this.fill(messages.filter(isMissing), false)
    }
    return stored
  }

  /** @returns the number of messages that were stored. */
  async fill(all: readonly ArchivedMessage[], replaces: boolean): Promise<number> {
    let stored = 0
    for (let from = 0, to = 0; from < all.length; from = to) {
      const end = Math.min(from + page.messages, all.length)
      for (let bytes = 0; to < end && bytes < page.sizeBytes; to++) {
        bytes += all[to]!.session.length + all[to]!.encoded.length
      }
      const messages = all.slice(from, to)
      stored += (await this.call(calls => calls.fillArchive({ messages, replaces }))).stored
    }
    return stored
  }

  async acceptLoss(gaps: readonly SessionRange[]): Promise<void> {
    for (let from = 0; from < gaps.length; from += page.messages) {
      await this.call(calls =>
        calls.acceptArchiveLoss({ ranges: gaps.slice(from, from + page.messages) })
      )
    }
  }

  async *#read(
    unread: SessionRange[],
    counts: { rows: number; lost: number },
    { acceptsLoss, bytesPerSecond, signal }: ArchiveCopyOptions
  ): AsyncGenerator<Buffer> {
    while (unread.length > 0) {
      signal?.throwIfAborted()
      const ranges = unread.splice(-page.ranges)
      const { messages, gaps, rest } = await this.call(
        calls => calls.readArchive({ ranges }),
        signal
      )
      const missing = gaps.find(({ state }) => state === 'missing')
      if (missing !== undefined && !acceptsLoss) {
        const text = `the archive is missing ${counted(messagesIn(missing), 'message')} of ${missing.session}; --accept-loss backs up the rest`
        throw new RingsetError('ARCHIVE_INCOMPLETE', text)
      }
      unread.push(...rest)
      counts.rows += messages.length
      counts.lost += sizeOf(gaps.filter(({ state }) => state !== 'deleted'))
      const chunk = archiveChunk(messages)
      yield chunk
      if (bytesPerSecond) await pauseOrStop((1_000 * chunk.length) / bytesPerSecond, signal)
    }
  }
}

/** Returns the reason why a refill cannot proceed, or an empty string if it can. */
function blockerOf(status: ClusterStatus): string {
  const { archive, sinks } = status
  const leaderless = listedSets(status).find(({ router }) => router.leader === null)
  if (leaderless !== undefined) return `set ${leaderless.id} has no leader`
  if (archive === undefined) return 'no leader has an archive'
  const sink = sinks.find(({ id }) => id === archive.sink)
  if (archive.error !== '' || archive.refilling === 0) return archive.error
  if (sink?.state === 'paused') return `sink ${sink.id} is paused`
  return sink?.exporters.length ? sink.error : 'no node exports to it'
}

/** The messages that were on their home routers at the time of the backup. */
async function* storedMessages({
  reader,
  table
}: VerifiedBackup): AsyncGenerator<ArchivedMessage[]> {
  const owners = ownersOf(table.runs)
  for (const { id: set } of table.sets) {
    for await (const chunk of reader.chunks(set)) {
      yield reader.rows(groupFileName(set), chunk).flatMap(([key, row]) => {
        const { kind, id } = slotRowName(key)
        if (kind !== timelineRows.name) return []
        const session = id.slice(0, id.lastIndexOf('/'))
        if (owners[slotOfKey(parseSession(session).routingKey, table)] !== set) return []
        return { session, encoded: rowContent(timelineRows, row) }
      })
    }
  }
}
