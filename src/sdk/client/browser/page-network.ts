import type { Network, NetworkEvents } from '../platform.ts'
import type { Tabs } from './tab-store.ts'
import { watchPage } from './watch-page.ts'

/**
 * The connection of one tab that does not know the others: each tab is a device of its own. Used
 * without Web Locks, which exist only on pages that were loaded by HTTPS or from loopback.
 */
export class PageNetwork implements Network, Tabs {
  readonly id = 'page'
  readonly areOneDevice = false
  readonly primary = true
  readonly dial: Network['dial']
  #stopWatching = (): void => {}

  constructor(dial: Network['dial']) {
    this.dial = dial
  }

  start(events: NetworkEvents): void {
    this.#stopWatching = watchPage(events)
  }

  endAll(): void {}

  close(): void {
    this.#stopWatching()
  }

  ready(): Promise<void> {
    return Promise.resolve()
  }

  /** Unknown. A message that two tabs send is stored once. */
  open(): Promise<ReadonlySet<string>> {
    return Promise.resolve(new Set())
  }
}
