import type { Log } from '@ringset/core/base/ports.ts'
import type { DeviceClass } from '@ringset/core/protocol/device-class.ts'
import type { Fetch, PollingMode } from './api.ts'
import type { DialEvents, Route } from './core-env.ts'
import type { ClientStore, StoredValues } from './store/store.ts'

/** What differs between Node and browsers. */
export interface Platform {
  /** Defaults of the options with the same names. */
  readonly class: DeviceClass
  readonly startAt: 'oldest' | 'newest'
  readonly keepUnsent: boolean
  readonly log: Log
  /** The entry point for a client without any address. */
  readonly entry: string | undefined
  /** The base of a relative `entry`. */
  readonly pageUrl: string | undefined
  /** Schemes of the gateway addresses that it can connect to. */
  readonly schemes: readonly string[]
  /** Selects among the gateway addresses from an entry point. Default: `preferringTcp`. */
  readonly selectAddresses?: (addresses: readonly string[]) => readonly string[]
  /** The function that sends HTTP requests. Default: the standard `fetch`. */
  readonly fetch?: Fetch
  /** The form of an address, for error messages. */
  readonly addressForm: string
  /** Throws for an address of another form. */
  checkAddress(address: string): void
  /**
   * The connections and the store of one client.
   * @param store option of the application.
   * @param user identifies the user and the cluster.
   * @param onSignOut called when the user has signed out in another tab.
   * @param polling option of the application.
   */
  open(
    store: string | false | ClientStore | undefined,
    user: string,
    onSignOut: () => void,
    polling: PollingMode
  ): DeviceEnv
}

export interface DeviceEnv {
  readonly network: Network
  readonly store: ClientStore | undefined
  /** Defined if `store` is a browser database, which all tabs share and which may fail. */
  readonly database?:
    | {
        unsentIds(): Promise<readonly number[]>
        peek(): Promise<StoredValues>
        /** Deletes the selected values of all tabs. */
        erase(selects: (key: string) => boolean): Promise<void>
      }
    | undefined
  /** Signs the user out in all other tabs, and deletes their database. */
  signOutEverywhere?(): Promise<void>
}

/** Events that a platform reports to a client. */
export interface NetworkEvents {
  /** The connection may have been lost without notice. */
  wake(): void
  /** @param rarely timers run only once a minute. */
  ticksRarely(rarely: boolean): void
  /** Sets whether the application is in the foreground. The default is false. */
  setVisible(isVisible: boolean): void
  /** The unsent messages of another client of the same user, which has ended. */
  adopt(values: StoredValues): void
}

/** One client's connections. */
export interface Network {
  /** Whether this client is the one among several tabs that notifies the user. */
  readonly primary: boolean
  /** Connects to the first of several routes that responds. */
  dial(routes: readonly Route[], events: DialEvents): void
  start(events: NetworkEvents): void
  /** Idempotent. */
  close(): void
}
