import { readFileSync, statSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { isIP } from 'node:net'
import { type Log, RingsetError, reasonOf } from '@ringset/base'
import { type CountryResponse, Reader } from 'mmdb-lib'

const checkEveryMs = 60_000

/**
 * A database in MaxMind's format. A changed file is reloaded within a minute, as long as requests
 * arrive.
 */
export class CountryDatabase {
  readonly #file: string
  readonly #log: Log
  #reader: Reader<CountryResponse>
  #modifiedMs: number
  #checkedAtMs = performance.now()

  /** Throws CONFIG_INVALID. */
  constructor(file: string, log: Log) {
    this.#file = file
    this.#log = log
    try {
      this.#modifiedMs = statSync(file).mtimeMs
      this.#reader = new Reader(readFileSync(file))
    } catch (cause) {
      const text = `${file} is not a database in MaxMind's format: ${reasonOf(cause)}`
      throw new RingsetError('CONFIG_INVALID', text, {}, cause)
    }
  }

  /** The ISO 3166-1 country code, such as `DE`. Undefined if it is unknown. */
  countryOf(given: string): string | undefined {
    if (performance.now() > this.#checkedAtMs + checkEveryMs) void this.reload()
    const address = given.replace(/^::ffff:(?=\d+\.)/i, '')
    const version = isIP(address)
    if (version === 0 || version > this.#reader.metadata.ipVersion) return undefined
    try {
      const found = this.#reader.get(address)
      return (found?.country ?? found?.registered_country)?.iso_code
    } catch {
      // Treat the country as unknown, so that a damaged database does not prevent a sign-in.
      return undefined
    }
  }

  /** Reloads the database. If the file is invalid or missing, the previous data remains in use. */
  async reload(): Promise<void> {
    this.#checkedAtMs = performance.now()
    try {
      const { mtimeMs } = await stat(this.#file)
      if (mtimeMs === this.#modifiedMs) return
      this.#reader = new Reader(await readFile(this.#file))
      this.#modifiedMs = mtimeMs
      this.#log.info('country_database_reloaded', { file: this.#file })
    } catch (error) {
      this.#log.warn('country_database_refused', { file: this.#file, reason: reasonOf(error) })
    }
  }
}
