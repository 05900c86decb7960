/** The page and the service worker both use this file and shown-notifications.ts. */

/** The page's folder. One origin may serve several clusters. */
export const pageUrl = new URL('./', location.href).href

/** The cache name prefix. The number in it is the format version. */
const prefix = `ringset user ${pageUrl} 1 `

/**
 * Unread messages by session. Counts only the messages that the conversation's notification level
 * includes.
 */
export type UnreadCounts = Readonly<Record<string, number>>

/**
 * JSON values of a user who stays signed in. They are in the Cache API, because the service worker
 * has no `localStorage`. A store that was deleted remains deleted, even if a tab still writes to
 * it.
 */
export class UserStore {
  readonly #cache: Cache

  private constructor(cache: Cache) {
    this.#cache = cache
  }

  static async create(uid: string): Promise<UserStore> {
    return new UserStore(await caches.open(prefix + uid))
  }

  /** Opens a user's store. Returns undefined if the user is not signed in. */
  static async find(uid: string): Promise<UserStore | undefined> {
    // Take a lock: opening a cache creates it, so a deletion must not run between the check and the
    // open.
    return await navigator.locks.request(prefix + uid, async () =>
      (await caches.has(prefix + uid)) ? await UserStore.create(uid) : undefined
    )
  }

  static async uids(): Promise<string[]> {
    const names = (await caches.keys()).filter(name => name.startsWith(prefix))
    return names.map(name => name.slice(prefix.length))
  }

  static async destroy(uid: string): Promise<void> {
    await navigator.locks.request(prefix + uid, () => caches.delete(prefix + uid))
  }

  async get<T>(key: string): Promise<T | undefined> {
    return await (await this.#cache.match(addressOf(key)))?.json()
  }

  async set(key: string, value: unknown): Promise<void> {
    await this.#cache.put(addressOf(key), Response.json(value))
  }

  async getBytes(key: string): Promise<ArrayBuffer | undefined> {
    return await (await this.#cache.match(addressOf(key)))?.arrayBuffer()
  }

  async setBytes(key: string, bytes: Blob): Promise<void> {
    await this.#cache.put(addressOf(key), new Response(bytes))
  }

  async delete(key: string): Promise<void> {
    await this.#cache.delete(addressOf(key))
  }

  /** Deletes the conversations that releases up to 2.1.0 kept here. The SDK stores them now. */
  async deleteOldCopy(): Promise<void> {
    const old = (await this.keys()).filter(key => key === 'list' || key.startsWith('items '))
    await Promise.all(old.map(key => this.delete(key)))
  }

  async keys(): Promise<string[]> {
    return (await this.#cache.keys()).map(({ url }) => decodeURIComponent(url.split('?')[1]!))
  }
}

const addressOf = (key: string): string => `${pageUrl}stored?${encodeURIComponent(key)}`

/** Shows the unread messages of all signed-in users on the icon of the installed app. */
export async function updateBadge(): Promise<void> {
  let sum = 0
  for (const uid of await UserStore.uids()) {
    const counts = await (await UserStore.find(uid))?.get<UnreadCounts>('unread')
    for (const count of Object.values(counts ?? {})) sum += count
  }
  // Ignore failures. Firefox has no badges, and Safari refuses them without the notification
  // permission.
  await navigator.setAppBadge?.(sum).catch(() => {})
}
