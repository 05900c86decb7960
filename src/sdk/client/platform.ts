import type { Log } from '@ringset/base'
import type { DeviceClass } from '@ringset/protocol'
import type { Fetch, PollingMode } from './api.ts'
import type { DialEvents, Route } from './core-env.ts'
import type { ClientStore, StoredValues } from './store/store.ts'

/** The behaviour that differs between Node and browsers. */
export interface Platform {
  /** Defaults of the options with the same names. */
  readonly class: DeviceClass
  readonly startAt: 'oldest' | 'newest'
  readonly keepUnsent: boolean
  readonly log: Log
  /** The default entry point, used if the client is given no address. */
  readonly entry: string | undefined
  /** The base URL for resolving a relative `entry`. */
  readonly pageUrl: string | undefined
  /** The gateway address schemes that this platform supports. */
  readonly schemes: readonly string[]
  /** Selects among the gateway addresses from an entry point. Default: `preferringTcp`. */
  readonly selectAddresses?: (addresses: readonly string[]) => readonly string[]
  /** The function that sends HTTP requests. Default: the standard `fetch`. */
  readonly fetch?: Fetch
  /** A description of the address format, for error messages. */
  readonly addressForm: string
  /** Throws if the address does not have that format. */
  checkAddress(address: string): void
  /**
   * Opens the network and the store for one client.
   * @param store the application's `store` option.
   * @param user a name that identifies the user and the cluster.
   * @param onSignOut called when the user signs out in another tab.
   * @param polling the application's `polling` option.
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
  /** Called when the connection may have been dropped silently. */
  wake(): void
  /** @param rarely whether timers run only once a minute. */
  ticksRarely(rarely: boolean): void
  /** Sets whether the application is in the foreground. The default is false. */
  setVisible(isVisible: boolean): void
  /** Takes over the unsent messages of a closed client that belonged to the same user. */
  adopt(values: StoredValues): void
}

/** One client's connections. */
export interface Network {
  /** Whether this client is the one among several tabs that notifies the user. */
  readonly primary: boolean
  /** Called as soon as the application connects. Until then, it only reads the store. */
  activate?(): void
  /** Connects to the first of several routes that responds. */
  dial(routes: readonly Route[], events: DialEvents): void
  start(events: NetworkEvents): void
  /** Closes the connections. It is safe to call more than once. */
  close(): void
}
