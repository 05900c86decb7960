import type { SinkConfig } from '@ringset/control/config'
import { breakAt } from '@ringset/protocol'
import type { JournalEvent, SinkProgress } from '@ringset/protocol/packets'
import type { SessionRange } from '@ringset/router'
import { Archive } from '../archive/archive.ts'
import { recordGaps } from '../archive/gaps.ts'
import { type Decoded, decoded, putRows, reclaimSome, rowOf } from '../archive/message-rows.ts'
import type { Identity } from '../archive/owner.ts'
import { advancePositions } from '../archive/positions.ts'
import { rekeySome } from '../archive/rekeying.ts'
import { schemaVersion } from '../archive/schema.ts'
import { storeMessages } from '../archive/store-messages.ts'
import type { Sink } from './sink.ts'

/** One round of upkeep lasts this long. The exporter starts one at each renewal of its lease. */
const upkeepMs = 500
/** How often a finished migration is checked, because a node of 5.0.0 may have written since. */
const recheckMs = 60_000

type Cluster = () => Identity | undefined

/** Writes the messages of all kinds to the archive, in one transaction with their positions. */
export class ArchiveSink implements Sink {
  readonly #archive: Archive
  readonly #schema: string
  #upkeepAtMs = 0

  constructor(config: SinkConfig, cluster: Cluster) {
    this.#archive = new Archive(config, cluster)
    this.#schema = config.schema
  }

  async deliver(
    events: readonly JournalEvent[],
    progress: readonly SinkProgress[]
  ): Promise<number> {
    const messages: Decoded[] = []
    const archived: SessionRange[] = []
    const erasedUsers: string[] = []
    for (const { item, message, archivedFrom } of events) {
      if (item.fact.type === 'erased') erasedUsers.push(item.fact.uid)
      if (item.fact.type !== 'message') continue
      const { session, msgid } = item.fact
      if (message !== undefined) messages.push(decoded({ session, encoded: message }))
      if (archivedFrom !== undefined) archived.push({ session, from: archivedFrom, to: msgid })
    }
    await this.#archive.write(async sql => {
      await advancePositions(sql, progress, events)
      await storeMessages(sql, messages)
      while (!(await reclaimSome(sql, archived, this.#archive.cluster.clusterId)));
      await recordGaps(sql, archived)
      if (erasedUsers.length === 0) return
      await sql('DELETE FROM abandoned_messages WHERE sender = ANY ($1)', [erasedUsers])
    })
    return messages.length
  }

  /** Writes a row and rolls it back, which also detects locks, triggers and constraints. */
  async check(): Promise<void> {
    await this.#archive.write(async sql => {
      await sql(
        'SAVEPOINT test; LOCK TABLE positions, gaps, abandoned_messages IN ROW EXCLUSIVE MODE'
      )
      await putRows(sql, [rowOf('', breakAt(1, 0, Date.now()))], true)
      await sql('ROLLBACK TO test')
    })
  }

  /** Migrates the search keys: see rekeying.ts. */
  async upkeep(): Promise<void> {
    const startMs = performance.now()
    if (startMs < this.#upkeepAtMs) return
    while (performance.now() < startMs + upkeepMs) {
      const state = await this.#archive.write(rekeySome)
      if (state === 'done') this.#upkeepAtMs = startMs + recheckMs
      if (state !== 'more') return
    }
  }

  async test(): Promise<string> {
    await this.check()
    return `schema ${this.#schema} has version ${schemaVersion}, and accepts writes of this cluster`
  }

  close(): Promise<void> {
    return this.#archive.close()
  }
}
