import {
  cpSync,
  existsSync,
  mkdtempDisposableSync,
  readFileSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { type ClientStore, createClient } from '@ringset/sdk/client'
import { onTestFinished, vi } from 'vitest'
import { FileStore } from '../../../src/sdk/client/node/file-store.ts'
import { KeyValueStore } from '../../../src/sdk/client/react-native/key-value-store.ts'
import { eventually } from '../../support/eventually.ts'
import type { LaunchApp, ShownConversation, ShownMessage, StoreAdapter } from './adapter.ts'

type OpenStore = (folder: string) => ClientStore

const timeoutMs = 30_000
const settings = { messageStoreBytes: 1 << 20, startAt: 'newest', log: silentLog } as const

/** Starts a client on a copy of the files, with an address that refuses connections. */
async function shownOffline(uid: string, folder: string, open: OpenStore) {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'ringset-store-'))
  const copy = temporary.path
  cpSync(folder, copy, { recursive: true, filter: path => !path.includes('.lock') })
  const addresses = ['tcp://127.0.0.1:1']
  await using client = createClient({
    ...settings,
    uid,
    token: 'none',
    addresses,
    store: open(copy)
  })
  client.connect().catch(() => {})
  await eventually('the connection fails', timeoutMs, () => client.status.error)
  const shown: ShownConversation[] = []
  for (const { session, unread } of (await client.stored()).conversations) {
    const live = client.conversation(session)
    void live.open()
    await client.stored()
    const { items, isStored, hasOlder } = live.snapshot
    const messages = items.flatMap((item): ShownMessage | [] => {
      if (item.kind === 'break') return { msgid: item.msgid, recalled: false }
      return item.kind === 'message' ? { ...item, msgid: item.msgid! } : []
    })
    shown.push({ session, unread, messages, hasOlder: hasOlder || !isStored })
  }
  return shown
}

function sdkStore(name: string, open: OpenStore): StoreAdapter {
  return {
    name,
    async start({ uid, token, gateways: addresses }, folder) {
      const files = open(folder)
      let isKilled = false
      const store: ClientStore = {
        load: () => files.load(),
        save: async changes => (isKilled ? undefined : await files.save(changes)),
        clear: () => files.clear(),
        close: async () => await files.close?.()
      }
      const client = createClient({ ...settings, uid, token, addresses, store })
      onTestFinished(() => client.close())
      const list = () => client.conversations({}, { timeoutMs })
      client.on('conversation', () => {})
      client.on('reset', list)
      return {
        online: async () => void (await client.connect().then(list)),
        async readAll(session) {
          const live = client.conversation(session)
          await live.open()
          await eventually('all is read', timeoutMs, async () => {
            while (live.snapshot.hasNewer && !live.snapshot.isStored) await live.loadNewer()
            await live.loadOlder()
            const { loaded, isStored, hasOlder } = live.snapshot
            return loaded && !isStored && !hasOlder
          })
          live.close()
        },
        lost: async () => (await client.stored()).lost?.messages ?? [],
        shownOffline: () => shownOffline(uid, folder, open),
        stop: () => client.close(),
        kill() {
          isKilled = true
          return client.close()
        }
      }
    }
  }
}

function sdkApp(open: OpenStore): LaunchApp {
  return async ({ user, folder, url: entry, movedFrom, laterMs }) => {
    vi.useFakeTimers({
      toFake: ['Date'],
      shouldAdvanceTime: true,
      now: vi.getRealSystemTime() + laterMs
    })
    const moved = movedFrom && { movedFrom: [movedFrom] }
    const client = createClient({
      ...settings,
      ...moved,
      user,
      entry,
      keepUnsent: true,
      store: open(folder)
    })
    client.on('conversation', () => {})
    const outcome = new Promise<string>(resolve => {
      client.on('state', ({ error }) => error && resolve(error.code))
      client
        .connect()
        .then(() => client.conversations())
        .then(
          () => resolve('online'),
          error => resolve(error.code)
        )
    })
    await outcome
    return {
      outcome: () => outcome,
      async texts(to) {
        const live = client.conversation({ to })
        const opened = live.open()
        if (client.status.state === 'connected') await opened
        const previews = (await client.stored()).conversations.flatMap(
          one => one.latest?.text ?? []
        )
        return [
          ...live.snapshot.items.flatMap(item =>
            item.kind === 'message' && item.msgid ? item.text : []
          ),
          ...previews
        ]
      },
      write: async (to, text) => void client.send({ to }, text).catch(() => {}),
      damage: async () => client.storeDamage,
      signOut: () => client.forget(),
      stop: () => client.close().finally(() => vi.useRealTimers())
    }
  }
}

const openFile: OpenStore = folder => new FileStore(join(folder, 'client.json'))

/** The store of React Native, on a storage with one file for each key. */
const openKeyValue: OpenStore = folder => {
  const pathOf = (key: string): string => join(folder, key)
  const storage = {
    getItem: async (key: string) =>
      existsSync(pathOf(key)) ? readFileSync(pathOf(key), 'utf8') : null,
    setItem: async (key: string, value: string) => writeFileSync(pathOf(key), value),
    removeItem: async (key: string) => rmSync(pathOf(key), { force: true })
  }
  return new KeyValueStore(storage, 'client')
}

export const nodeStore = sdkStore('node', openFile)
export const nativeStore = sdkStore('native', openKeyValue)
export const nodeApp = sdkApp(openFile)
export const nativeApp = sdkApp(openKeyValue)
