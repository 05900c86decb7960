import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises'
import { decodeMessage } from '../../../protocol/content/stored-message.ts'
import type { Archive } from './archive.ts'
import type { Sql } from './database.ts'
import { keysColumn } from './message-rows.ts'

/** One transaction ends after one of these limits. */
const stepRows = 500
const stepBytes = 1024 * 1024
/** The pause after a failure, and while another node does the work. */
const retryMs = 5_000
/** A restore of the database can make the work necessary again. */
const recheckMs = 60_000

interface Position {
  readonly conversation: string
  readonly msgid: number
}

/** The table `reindex` has a row while the messages after it may have outdated `word_keys`. */
export async function isIndexOutdated(sql: Sql): Promise<boolean> {
  return (await sql('SELECT 1 FROM reindex')).length > 0
}

/** Computes the `word_keys` of an older release again, beside the other writes (ADR 201). */
export class Reindexer {
  readonly #archive: Archive
  readonly #isAllowed: () => boolean
  #checkAtMs = 0
  #isStopped = false

  /** @param isAllowed false while nodes of the older release may write. */
  constructor(archive: Archive, isAllowed: () => boolean) {
    this.#archive = archive
    this.#isAllowed = isAllowed
  }

  /** Starts the work in the background, if there is any. Call it in each write. */
  async check(sql: Sql): Promise<void> {
    if (performance.now() < this.#checkAtMs) return
    this.#checkAtMs = performance.now() + recheckMs
    if (await isIndexOutdated(sql)) void this.#run()
  }

  stop(): void {
    this.#isStopped = true
  }

  async #run(): Promise<void> {
    this.#checkAtMs = Number.POSITIVE_INFINITY
    while (!this.#isStopped) {
      const startMs = performance.now()
      // The sink reports an archive that fails.
      const outcome = this.#isAllowed() && (await this.#archive.write(step).catch(() => false))
      if (outcome === 'done') break
      // At most half of the time.
      await delay(outcome === 'more' ? performance.now() - startMs : retryMs, undefined, {
        ref: false
      })
    }
    this.#checkAtMs = 0
  }
}

/** Never waits for a lock, so it cannot deadlock with a sink. */
async function step(sql: Sql): Promise<'more' | 'done'> {
  const [after] = await sql<Position>('SELECT * FROM reindex FOR UPDATE NOWAIT')
  if (after === undefined) return 'done'
  const rows = await sql<Position & { encoded: Buffer }>(
    `SELECT conversation, msgid, encoded FROM (
       SELECT *, sum(length(encoded)) OVER (ORDER BY conversation, msgid) - length(encoded) AS before
       FROM (SELECT conversation, msgid, encoded FROM messages WHERE (conversation, msgid) > ($1, $2)
         ORDER BY 1, 2 LIMIT ${stepRows} FOR UPDATE NOWAIT) AS page
     ) AS sized WHERE before < ${stepBytes} ORDER BY 1, 2`,
    [after.conversation, after.msgid]
  )
  const last = rows.at(-1)
  if (last === undefined) {
    await sql('DELETE FROM reindex')
    return 'done'
  }
  const keys: (string | null)[] = []
  for (const { encoded } of rows) keys.push(await nextTurn(keysColumn(decodeMessage(encoded))))
  await sql(
    `UPDATE messages SET word_keys = keys::integer[], owner_checked = true
     FROM unnest($1::text[], $2::bigint[], $3::text[]) AS given (id, number, keys)
     WHERE conversation = id AND msgid = number AND word_keys IS DISTINCT FROM keys::integer[]`,
    [rows.map(row => row.conversation), rows.map(row => row.msgid), keys]
  )
  await sql('UPDATE reindex SET conversation = $1, msgid = $2', [last.conversation, last.msgid])
  return 'more'
}
