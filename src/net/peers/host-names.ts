import type { LookupAddress, LookupOptions } from 'node:dns'
import { lookup } from 'node:dns/promises'
import type { LookupFunction } from 'node:net'
import { within } from '@ringset/core/base/wait.ts'

type Ask = (name: string, options: LookupOptions) => Promise<LookupAddress[]>

/** Timeout of a query when an older result is known. */
const queryTimeoutMs = 300

/**
 * Resolves host names for `connect`. Without a reachable name server, each query takes many
 * seconds, the operating system runs only a few at once, and closing the connection does not cancel
 * its query. Therefore each name has at most one query at a time, and after a timeout the last
 * result is used.
 */
export class HostNames {
  readonly #ask: Ask
  readonly #asked = new Map<string, Promise<LookupAddress[]>>()
  readonly #known = new Map<string, LookupAddress[]>()

  constructor(ask: Ask = (name, options) => lookup(name, { ...options, all: true })) {
    this.#ask = ask
  }

  /** @param onOld called before the last result is used. The host may have moved since. */
  lookup(onOld: () => void): LookupFunction {
    return (name, options, done) => {
      this.#addresses(name, options, onOld).then(
        addresses => {
          const { address, family } = addresses[0]!
          if (options.all) done(null, addresses)
          else done(null, address, family)
        },
        (error: NodeJS.ErrnoException) => done(error, '')
      )
    }
  }

  async #addresses(
    name: string,
    options: LookupOptions,
    onOld: () => void
  ): Promise<LookupAddress[]> {
    const answer = this.#answer(name, options)
    const known = this.#known.get(name)
    if (known === undefined) return answer
    const fresh = await within(
      queryTimeoutMs,
      answer.catch(() => undefined)
    )
    if (fresh === undefined) onOld()
    return fresh ?? known
  }

  #answer(name: string, options: LookupOptions): Promise<LookupAddress[]> {
    const asked = this.#asked.get(name)
    if (asked !== undefined) return asked
    const answer = this.#ask(name, options)
      .then(addresses => {
        this.#known.set(name, addresses)
        return addresses
      })
      .finally(() => this.#asked.delete(name))
    this.#asked.set(name, answer)
    return answer
  }
}
