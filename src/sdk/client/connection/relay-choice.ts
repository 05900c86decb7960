import type { Clock } from '@ringset/base'
import type { DialEvents, Route } from '../core-env.ts'
import type { AddressBook } from './address-book.ts'

/** The maximum relays per attempt. Each relay can delay a direct connection by 250 ms. */
const relaysTried = 2
/** A relay that has accepted a connection and delivered nothing is avoided for this long. */
const avoidMs = 60_000

/** Orders a client's routes so that relays are tried before direct connections. */
export class RelayChoice {
  /** The relay of the last connection; undefined if it was direct. */
  current: string | undefined
  readonly #book: AddressBook
  readonly #configured: readonly string[]
  readonly #clock: Clock
  readonly #avoidedUntilMs = new Map<string, number>()

  /** @param configured if not empty, these relays replace those assigned by the entry point. */
  constructor(book: AddressBook, configured: readonly string[], clock: Clock) {
    this.#configured = configured
    this.#book = book
    this.#clock = clock
  }

  /** @param addresses the gateway addresses for one attempt, best first. */
  routes(addresses: readonly string[]): Route[] {
    const book = this.#book
    // Offer only gateways in the user's set, because a relay that reaches only other sets would
    // cause a redirect loop.
    const isOwn = book.isPreferred(addresses[0]!)
    const gateways = addresses.filter(address => !isOwn || book.isPreferred(address))
    const nowMs = this.#clock.nowMs()
    const relays = this.#configured.length > 0 ? this.#configured : book.relays
    const usable = relays.filter(relay => (this.#avoidedUntilMs.get(relay) ?? 0) <= nowMs)
    return [...usable.slice(0, relaysTried).map(relay => ({ relay, gateways })), ...addresses]
  }

  /** Wraps the events to learn whether a relay works. */
  observe(events: DialEvents): DialEvents {
    let unproven: string | undefined
    return {
      ...events,
      onOpen: link => {
        this.current = link.relay
        unproven = link.relay
        if (unproven) this.#avoidedUntilMs.set(unproven, this.#clock.nowMs() + avoidMs)
        events.onOpen(link)
      },
      onPacket: received => {
        if (unproven) this.#avoidedUntilMs.delete(unproven)
        unproven = undefined
        events.onPacket(received)
      }
    }
  }
}
