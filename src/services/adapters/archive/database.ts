import { addressOf } from '@ringset/control/config'
import pg from 'pg'
import { connectionSettings } from './database-connection.ts'

export interface DatabaseOptions {
  /** The address of the database, or a file that contains it. */
  readonly url?: string | undefined
  readonly urlFile?: string | undefined
  readonly schema: string
  /** The timeout for a statement, and for acquiring a connection. */
  readonly timeoutMs: number
  /** The pool size. Default: `connectionsMax`. */
  readonly connections?: number
}

/** An open transaction. Its statements can use unqualified archive table names. */
export type Sql = <Row extends pg.QueryResultRow>(
  text: string,
  values?: readonly unknown[]
) => Promise<Row[]>

/**
 * Archive connections for a node's exporters, and separately for each router. At the limit:
 * statements wait, and fail at their timeout.
 */
const connectionsMax = 8
/**
 * The client's extra wait after the statement timeout. The server normally cancels a slow
 * statement, so the client gives up only if that response never arrives.
 */
const answerMs = 2_000
/** The idle transaction timeout, after which the server releases the locks of a stalled node. */
const idleMs = 30_000

/** The setting `ringset.search_keys` tells a write from one of version 5.0.0: see rekeying.ts. */
const modes = {
  read: 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY',
  write: `BEGIN ISOLATION LEVEL READ COMMITTED;
    SELECT set_config('synchronous_commit', 'on', true)
    WHERE current_setting('synchronous_commit') = 'off';
    SET LOCAL ringset.search_keys = 'current'`
} as const

/**
 * A bounded connection pool to PostgreSQL. All settings are local to a transaction, because
 * PgBouncer refuses them as connection parameters, and shares sessions between its clients.
 */
export class Database {
  readonly #options: DatabaseOptions
  #pool: pg.Pool | undefined
  #isClosed = false

  constructor(options: DatabaseOptions) {
    this.#options = options
  }

  /** Commits if `work` resolves. Rejects with the error from `work` or from the driver. */
  async transaction<T>(mode: keyof typeof modes, work: (sql: Sql) => Promise<T>): Promise<T> {
    const { schema, timeoutMs } = this.#options
    if (this.#isClosed) throw new Error('the connections to the archive are closed')
    this.#pool ??= this.#open()
    const client = await this.#pool.connect()
    let isBroken = false
    const sql: Sql = async (text, values) => {
      try {
        return (await client.query(text, values && [...values])).rows
      } catch (error) {
        isBroken ||= !(error instanceof pg.DatabaseError) || text === 'ROLLBACK'
        throw error
      }
    }
    try {
      await sql(`${modes[mode]};
        SET LOCAL statement_timeout = ${timeoutMs};
        SET LOCAL idle_in_transaction_session_timeout = ${idleMs};
        SET LOCAL DateStyle = ISO;
        SET LOCAL jit = off;
        SET LOCAL search_path = ${pg.escapeIdentifier(schema)}`)
      const result = await work(sql)
      await sql('COMMIT')
      return result
    } catch (error) {
      if (!isBroken) await sql('ROLLBACK').catch(() => {})
      throw error
    } finally {
      client.release(isBroken)
    }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    await this.#pool?.end()
  }

  #open(): pg.Pool {
    const { timeoutMs } = this.#options
    const types = new pg.TypeOverrides()
    // Parse 64-bit integers as numbers. This is safe because msgids, positions and counts are below
    // 2⁵³.
    types.setTypeParser(pg.types.builtins.INT8, Number)
    const pool = new pg.Pool({
      ...connectionSettings(addressOf(this.#options)),
      application_name: 'ringset',
      connectionTimeoutMillis: timeoutMs,
      query_timeout: timeoutMs + answerMs,
      keepAlive: true,
      allowExitOnIdle: true,
      max: this.#options.connections ?? connectionsMax,
      types
    })
    // Ignore connection errors here. The next statement reports the error, and the pool then
    // replaces the connection.
    return pool.on('error', () => {}).on('connect', client => client.on('error', () => {}))
  }
}

/** Transposes the items into one array per field, for use as the arguments of `unnest`. */
export function arraysOf<T>(items: readonly T[], ...fields: (keyof T)[]): unknown[][] {
  return fields.map(field => items.map(item => item[field]))
}

/**
 * Whether the error reports a missing table, which means that the database is new or was emptied.
 */
export const isMissingTable = (error: unknown): boolean =>
  error instanceof pg.DatabaseError && error.code === '42P01'
