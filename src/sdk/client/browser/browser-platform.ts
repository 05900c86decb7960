import { RingsetError } from '../../../base/errors.ts'
import type { ClientTransports } from '../../../net/clients/client-connection.ts'
import { WriteTurn } from '../../../net/packet-stream.ts'
import { connectFirst } from '../connection/gateway-race.ts'
import { openWebSocket } from '../connection/web-sockets.ts'
import type { Network, Place, Platform } from '../platform.ts'
import { warningLog } from '../safe-log.ts'
import { IndexedDbStore } from './indexed-db-store.ts'
import { PageNetwork } from './page-network.ts'
import { TabNetwork } from './tab-network.ts'
import { TabStore } from './tab-store.ts'

const transports: ClientTransports = {
  turn: new WriteTurn(run => {
    queueMicrotask(run)
    return () => {}
  }),
  open: address => openWebSocket(url => new WebSocket(url), address)
}

const dial: Network['dial'] = (addresses, cluster, events) => {
  connectFirst(transports, addresses, cluster, events)
}

export const browserPlatform: Platform = {
  class: 'web',
  startAt: 'newest',
  keepUnsent: true,
  log: warningLog((_, line) => console.warn(`ringset: ${line}`)),
  entry: globalThis.location?.origin,
  // A page that was loaded by HTTPS may not open other connections.
  schemes: globalThis.location?.protocol === 'https:' ? ['wss'] : ['ws', 'wss'],
  addressForm: 'ws://host:port/path or wss://…',
  checkAddress: address => {
    if (!/^wss?:$/.test(new URL(address).protocol)) throw new RingsetError('CONFIG_INVALID')
  },
  open(store, user, log): Place {
    if (store === false) return { network: new PageNetwork(dial), store: undefined }
    if (typeof store === 'object') return { network: new PageNetwork(dial), store }
    const name = `ringset ${store ?? user}`
    const tabs = navigator.locks ? new TabNetwork(name, dial) : new PageNetwork(dial)
    const shared = new TabStore(new IndexedDbStore(name), tabs, log)
    if (tabs instanceof TabNetwork) tabs.orphans = () => shared.orphans()
    return { network: tabs, store: shared }
  }
}
