import { sendByFetch } from '../connection/polling-http.ts'
import { webSocketAddresses, webSocketDialer } from '../connection/web-socket-dialer.ts'
import type { DeviceEnv, Platform } from '../platform.ts'
import { warningLog } from '../safe-log.ts'
import { IndexedDbStore } from './indexed-db-store.ts'
import { placeAmongTabs } from './polling-places.ts'
import { openChannel, TabNetwork } from './tab-network.ts'
import { TabStore } from './tab-store.ts'

export const browserPlatform: Platform = {
  class: 'web',
  startAt: 'newest',
  keepUnsent: true,
  log: warningLog((_, line) => console.warn(`ringset: ${line}`)),
  entry: globalThis.location?.origin,
  pageUrl: globalThis.location?.href,
  // A page loaded over HTTPS may not open insecure connections.
  schemes: globalThis.location?.origin.startsWith('https:') ? ['wss'] : ['ws', 'wss'],
  ...webSocketAddresses,
  open(store, user, onSignOut, polling): DeviceEnv {
    const http = { send: sendByFetch(), placeAt: placeAmongTabs }
    const dial = webSocketDialer(url => new WebSocket(url), http, polling)
    const name = `ringset ${typeof store === 'string' ? store : user}`
    // Sign-outs use their own channel, independent of connection and store, to reach every tab.
    const signOutName = `${name} sign-out`
    const signOuts = openChannel(signOutName)
    signOuts?.addEventListener('message', onSignOut)
    const signOutEverywhere = (): Promise<void> => {
      signOuts?.close()
      const channel = openChannel(signOutName)
      channel?.postMessage(null)
      channel?.close()
      return new IndexedDbStore(name).destroy()
    }
    const hasDatabase = store === undefined || typeof store === 'string'
    const network = new TabNetwork(hasDatabase ? name : undefined, dial)
    network.onClose = () => signOuts?.close()
    if (!hasDatabase) return { network, store: store || undefined, signOutEverywhere }
    const database = new TabStore(new IndexedDbStore(name), network)
    network.orphans = () => database.orphans()
    return { network, store: database, database, signOutEverywhere }
  }
}
