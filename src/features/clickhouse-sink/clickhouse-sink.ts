import { RingsetError } from '@ringset/base'
import { addressOf, type SinkConfig } from '@ringset/control/config'
import { HttpClient } from '@ringset/net/http'
import type { JournalEvent } from '@ringset/protocol/packets'
import { type Delivery, deliveryOf, type Sink, selected } from '@ringset/services/events'
import type { PublicEvent } from '@ringset/services/foundation'

/** A duplicate event has the same key, so the table engine keeps only one row. */
const definition = `(
  id String, time DateTime('UTC'), type String, uid String, conversation String, group_id String,
  msgid UInt64, content_type String, files UInt16, missed UInt64
) ENGINE = ReplacingMergeTree() PARTITION BY toYYYYMM(time) ORDER BY (time, id)`

const requestsDefinition = `(
  id String, time DateTime('UTC'), type String, name String, outcome String, reason String,
  duration_ms Float64, uid String, device String, caller String, tenant String, instance String,
  version String, node String
) ENGINE = ReplacingMergeTree() PARTITION BY toYYYYMM(time) ORDER BY (time, id)`

/** Inserts one row for each event into ClickHouse, over HTTP: see docs/build/analysis.md. */
export class ClickHouseSink implements Sink {
  readonly #config: SinkConfig
  readonly #http = new HttpClient()
  /** The tables that are known to exist. */
  readonly #tables = new Set<string>()

  constructor(config: SinkConfig) {
    this.#config = config
  }

  async deliver(events: readonly JournalEvent[]): Promise<Delivery> {
    const chosen = selected(this.#config, events)
    if (chosen.length > 0) await this.#insert(chosen)
    return deliveryOf(chosen, new Map())
  }

  async test(event: PublicEvent): Promise<string> {
    await this.#insert([event])
    return `stored in ${this.#config.table}`
  }

  async close(): Promise<void> {
    this.#http.close()
  }

  async log(records: readonly PublicEvent[]): Promise<void> {
    const rows = records.map(({ id, type, timestamp, data: { durationMs, ...data } }) => {
      return { id, time: timeOf(timestamp), type, duration_ms: durationMs, ...data }
    })
    await this.#insertRows(`${this.#config.table}_requests`, requestsDefinition, rows)
  }

  #insert(events: readonly PublicEvent[]): Promise<void> {
    return this.#insertRows(this.#config.table, definition, events.map(rowOf))
  }

  async #insertRows(table: string, columns: string, rows: readonly object[]): Promise<void> {
    const lines = rows.map(row => JSON.stringify(row))
    try {
      if (!this.#tables.has(table)) await this.#ensureTable(table, columns)
      await this.#query(`INSERT INTO ${table} FORMAT JSONEachRow\n${lines.join('\n')}`, /^$/)
    } catch (error) {
      this.#tables.delete(table)
      throw error
    }
  }

  /**
   * Creates the table if it is missing. It checks first, because the user may lack permission to
   * create tables.
   */
  async #ensureTable(table: string, columns: string): Promise<void> {
    const exists = await this.#query(`EXISTS TABLE ${table}`, /^[01]$/)
    if (exists === '0') await this.#query(`CREATE TABLE IF NOT EXISTS ${table} ${columns}`, /^$/)
    this.#tables.add(table)
  }

  /**
   * @param expected the pattern that the response must match. Status 200 is not enough, because
   * late errors and unrelated web servers return it too.
   */
  async #query(query: string, expected: RegExp): Promise<string> {
    const { timeoutMs } = this.#config
    const request = { method: 'POST', body: Buffer.from(query), timeoutMs, answerBytes: 1 << 20 }
    const { status, body } = await this.#http.request(addressOf(this.#config), request)
    const text = body.toString().trim()
    if (status === 200 && expected.test(text)) return text
    throw new RingsetError('SINK_FAILED', `status ${status}: ${reasonIn(text)}`)
  }
}

const reasonMax = 300

/** A ClickHouse error message, cut off before it starts quoting a row. */
export function reasonIn(answer: string): string {
  const message = /DB::Exception: ([^\p{Cc}]+)/u.exec(answer)?.[1]
  if (message === undefined) return 'the response is not from ClickHouse'
  // Parse errors quote the input, and constraint errors list its values.
  const hasRow = /\b(parse|at row)\b/i.test(message)
  const end = hasRow ? /:|(?<!\w)['"]|Column values/ : /, e\.what\(\)| \(version /
  return message.split(end, 1)[0]!.trim().slice(0, reasonMax)
}

const timeOf = (timestamp: string): string => timestamp.slice(0, 19).replace('T', ' ')

function rowOf({ id, type, timestamp, data }: PublicEvent): object {
  return {
    id,
    time: timeOf(timestamp),
    type,
    uid: data.from ?? data.uid,
    conversation: data.conversation,
    group_id: data.group,
    msgid: data.msgid,
    content_type: data.contentType,
    files: Array.isArray(data.files) ? data.files.length : 0,
    missed: data.missed
  }
}
