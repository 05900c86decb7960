import { RingsetError } from '../../../base/errors.ts'
import type { ClientTransports } from '../../../net/clients/client-connection.ts'
import { WriteTurn } from '../../../net/packet-stream.ts'
import { connectFirst } from '../connection/gateway-race.ts'
import { openWebSocket } from '../connection/web-sockets.ts'
import type { DeviceEnv, Network, Platform } from '../platform.ts'
import { warningLog } from '../safe-log.ts'
import { IndexedDbStore } from './indexed-db-store.ts'
import { openChannel, TabNetwork } from './tab-network.ts'
import { TabStore } from './tab-store.ts'

const transports: ClientTransports = {
  turn: new WriteTurn(run => {
    queueMicrotask(run)
    return () => {}
  }),
  open: address => openWebSocket(url => new WebSocket(url), address)
}

const dial: Network['dial'] = (routes, events) => {
  connectFirst(transports, routes, events)
}

export const browserPlatform: Platform = {
  class: 'web',
  startAt: 'newest',
  keepUnsent: true,
  log: warningLog((_, line) => console.warn(`ringset: ${line}`)),
  entry: globalThis.location?.origin,
  pageUrl: globalThis.location?.href,
  // A page that was loaded by HTTPS may not open other connections.
  schemes: globalThis.location?.protocol === 'https:' ? ['wss'] : ['ws', 'wss'],
  addressForm: 'ws://host:port/path or wss://…',
  checkAddress: address => {
    if (!/^wss?:$/.test(new URL(address).protocol)) throw new RingsetError('CONFIG_INVALID')
  },
  open(store, user, onSignOut): DeviceEnv {
    const name = `ringset ${typeof store === 'string' ? store : user}`
    // Independent of the connection and of the store, so that it reaches every tab.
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
