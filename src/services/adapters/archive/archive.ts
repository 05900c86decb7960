import { RingsetError } from '@ringset/base'
import { Database, type DatabaseOptions, isMissingTable, type Sql } from './database.ts'
import {
  checkOwner,
  claim,
  foreignFrom,
  type Identity,
  isOwnedBy,
  type Owner,
  readOwner
} from './owner.ts'
import { checkServer, migrate } from './schema.ts'

/** One consistent view of the archive. */
export interface Snapshot {
  readonly sql: Sql
  readonly owner: Owner
  /** False in a trial, where rows that are also on the routers may belong to another timeline. */
  readonly isOwn: boolean
  /** Rows from this msgid on belong to another timeline. */
  readonly foreignFrom: number
}

/**
 * The messages of a cluster in PostgreSQL: see docs/operate/archive.md. Each transaction checks the
 * owner. Calls reject with the errors of `checkOwner` and of the driver.
 */
export class Archive {
  readonly database: Database
  readonly #schema: string
  readonly #cluster: () => Identity | undefined
  #isPrepared = false

  constructor(options: DatabaseOptions, cluster: () => Identity | undefined) {
    this.database = new Database(options)
    this.#schema = options.schema
    this.#cluster = cluster
  }

  /** Throws NO_TABLE. */
  get cluster(): Identity {
    const cluster = this.#cluster()
    if (cluster === undefined) throw new RingsetError('NO_TABLE')
    return cluster
  }

  /**
   * Runs a read-only transaction. A cluster may also read the archive of a cluster with which it
   * shares history.
   */
  async read<T>(work: (snapshot: Snapshot) => Promise<T>): Promise<T> {
    const { cluster } = this
    const empty = new RingsetError('ARCHIVE_BEHIND', 'the archive is empty')
    try {
      return await this.database.transaction('read', async sql => {
        const owner = await readOwner(sql)
        if (owner === undefined) throw empty
        const isOwn = isOwnedBy(owner, cluster)
        return work({ sql, owner, isOwn, foreignFrom: foreignFrom(owner, cluster) })
      })
    } catch (error) {
      throw isMissingTable(error) ? empty : error
    }
  }

  /**
   * Runs a write transaction. Only a production cluster may write. After a failure, the next call
   * checks the server again.
   */
  async write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    const { cluster } = this
    try {
      if (!this.#isPrepared) {
        await this.prepare(async sql => {
          await claim(sql, cluster)
          checkOwner(await readOwner(sql), cluster)
        })
      }
      this.#isPrepared = true
      return await this.database.transaction('write', async sql => {
        checkOwner(await readOwner(sql, true), cluster)
        return work(sql)
      })
    } catch (error) {
      this.#isPrepared = false
      throw error
    }
  }

  /** Checks the server and migrates the schema. The migration is rolled back if `work` rejects. */
  prepare<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.database.transaction('write', async sql => {
      await checkServer(sql)
      await migrate(sql, this.#schema)
      return work(sql)
    })
  }

  close(): Promise<void> {
    return this.database.close()
  }
}
