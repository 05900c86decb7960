/** `ringset/react-native`. It has the exports of `ringset/client`. */
import './globals.ts'
import { RingsetError } from '@ringset/base'
import type { BasicClient, CallOptions, ClientOptions, PollingMode } from '../api.ts'
import { MessengerClient } from '../client.ts'
import { connectOn } from '../connect-on.ts'
import { sendByFetch } from '../connection/polling-http.ts'
import { webSocketAddresses, webSocketDialer } from '../connection/web-socket-dialer.ts'
import type { StandardWebSocket } from '../connection/web-sockets.ts'
import type { Network, Platform } from '../platform.ts'
import { warningLog } from '../safe-log.ts'
import { type KeyValueStorage, KeyValueStore } from './key-value-store.ts'

export * from '../sdk.ts'

export interface NativeSettings {
  /**
   * The backing storage, such as `AsyncStorage`. Required unless `store` is false or a custom
   * store.
   */
  readonly storage?: KeyValueStorage | undefined
  /** React Native's `AppState`. */
  readonly appState: {
    readonly currentState?: string | null
    addEventListener(type: 'change', listener: (state: string) => void): { remove(): void }
  }
}

type Options = ClientOptions & NativeSettings

declare const WebSocket: new (
  url: string,
  protocols: undefined,
  options: { headers: object }
) => StandardWebSocket

/** Signs a user in and connects. See `connect` of `ringset/client`. */
export async function connect(options: Options & CallOptions): Promise<BasicClient> {
  const { storage: _, appState: __, ...given } = options ?? {}
  return await connectOn(platformOf(options), given as ClientOptions & CallOptions)
}

/** Creates a client that is not connected yet. Throws INVALID_ARGUMENT. */
export function createClient(options: Options): BasicClient {
  const { storage: _, appState: __, ...given } = options ?? {}
  return new MessengerClient(given as ClientOptions, platformOf(options))
}

const missing = (text: string) => new RingsetError('INVALID_ARGUMENT', `the client needs ${text}`)

function platformOf(options: Options): Platform {
  if (!options?.appState) throw missing('the option `appState`')
  // A device's key must not be predictable, so `Math.random` is no substitute.
  if (!globalThis.crypto?.getRandomValues)
    throw missing('`crypto.getRandomValues`: import react-native-get-random-values')
  return {
    class: 'mobile',
    startAt: 'newest',
    keepUnsent: true,
    log: warningLog((_, line) => console.warn(`ringset: ${line}`)),
    entry: undefined,
    pageUrl: undefined,
    schemes: ['ws', 'wss'],
    ...webSocketAddresses,
    open(store, user, _onSignOut, polling) {
      const network = networkOf(options, polling)
      if (store === false || typeof store === 'object')
        return { network, store: store || undefined }
      if (!options.storage) throw missing('the option `storage`, or `store: false`')
      return { network, store: new KeyValueStore(options.storage, `ringset ${store ?? user}`) }
    }
  }
}

function networkOf({ appState, entry }: Options, polling: PollingMode): Network {
  const [first] = [entry].flat()
  // Set the origin explicitly. By default React Native sends the gateway's origin, which the
  // cluster may not allow.
  const headers: Record<string, string> = first ? { origin: new URL(first).origin } : {}
  let subscription: { remove(): void } | undefined
  return {
    primary: true,
    dial: webSocketDialer(
      url => new WebSocket(url, undefined, { headers }),
      { send: sendByFetch(headers) },
      polling
    ),
    start({ wake, ticksRarely, setVisible }) {
      setVisible(appState.currentState !== 'background')
      subscription ??= appState.addEventListener('change', state => {
        setVisible(state !== 'background')
        ticksRarely(state === 'background')
        if (state === 'active') wake()
      })
    },
    close() {
      subscription?.remove()
      subscription = undefined
    }
  }
}
