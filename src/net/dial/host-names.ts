import { ADDRCONFIG, type LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { within } from '@ringset/base/async'

type Query = (name: string) => Promise<LookupAddress[]>

/** The query timeout when a cached result is available. */
const queryTimeoutMs = 300
const namesMax = 1_000

export interface Resolved {
  readonly addresses: readonly LookupAddress[]
  /** True if the query timed out and this is the cached result. The host may have moved. */
  readonly isStale: boolean
}

/**
 * Resolves hostnames. While a name server is unreachable, each query takes many seconds, the
 * operating system runs only a few at once, and a query cannot be cancelled. Therefore each name
 * has at most one query at a time, and after a timeout the last result is used.
 */
export class HostNames {
  readonly #query: Query
  readonly #pending = new Map<string, Promise<LookupAddress[]>>()
  readonly #known = new Map<string, LookupAddress[]>()

  constructor(query: Query = name => lookup(name, { hints: ADDRCONFIG, all: true })) {
    this.#query = query
  }

  /**
   * Resolves a name. Its first query waits for the resolver's own timeout, and rejects with the
   * resolver's error.
   */
  async resolve(name: string): Promise<Resolved> {
    const answer = this.#answer(name)
    const known = this.#known.get(name)
    if (known === undefined) return { addresses: await answer, isStale: false }
    const fresh = await within(
      queryTimeoutMs,
      answer.catch(() => undefined)
    )
    return { addresses: fresh ?? known, isStale: fresh === undefined }
  }

  #answer(name: string): Promise<LookupAddress[]> {
    const pending = this.#pending.get(name)
    if (pending !== undefined) return pending
    const answer = this.#query(name)
      .then(addresses => {
        this.#known.delete(name)
        if (this.#known.size >= namesMax) this.#known.delete(this.#known.keys().next().value!)
        this.#known.set(name, addresses)
        return addresses
      })
      .finally(() => this.#pending.delete(name))
    this.#pending.set(name, answer)
    return answer
  }
}
