import { pageUrl } from './user-store.ts'

/** One build of the page. Paths are relative to the page. */
export interface Release {
  /** The build id, which changes whenever any file's content does. */
  readonly id: string
  /** The script that `index.html` loads. */
  readonly script: string
  readonly files: readonly string[]
}

const prefix = `ringset page ${pageUrl} `
/** After this time without a response, the page starts from the cache. */
const networkTimeoutMs = 3_000

/**
 * Caches the page's files so that it can start offline. `index.html` is fetched network-first, so a
 * reload always shows the server's release, with its current Content-Security-Policy.
 */
export class PageCache {
  readonly #release: Release
  readonly #name: string

  constructor(release: Release) {
    this.#release = release
    this.#name = prefix + release.id
  }

  /**
   * Downloads all files of this release, or rejects. That can happen during an upgrade, when
   * another entry point may answer. The previous worker then remains, and the browser tries again
   * later.
   */
  async install(): Promise<void> {
    const cache = await caches.open(this.#name)
    try {
      await cache.addAll(this.#release.files.map(file => pageUrl + file))
      const isKept = await this.#keepPage(await fetch(pageUrl, { cache: 'no-cache' }))
      if (!isKept) throw new Error('the server has a different version of the page')
    } catch (error) {
      await caches.delete(this.#name)
      throw error
    }
  }

  /** Deletes old releases, except the previous one, whose chunks open tabs may still load. */
  async deleteOld(): Promise<void> {
    const old = (await caches.keys()).filter(name => name.startsWith(prefix) && name !== this.#name)
    await Promise.all(old.slice(0, -1).map(name => caches.delete(name)))
  }

  /**
   * Serves a request for the page. Returns undefined for others, such as API and console requests.
   */
  answer(request: Request): Promise<Response> | undefined {
    const [address = ''] = request.url.split(/[?#]/)
    if (request.method !== 'GET' || !address.startsWith(pageUrl)) return undefined
    const path = address.slice(pageUrl.length)
    if (path === '' || path === 'index.html') return this.#page(request)
    // Asset names include a content hash, so any release's cache can serve them.
    if (path.startsWith('assets/')) return cachedOrFetched(request, {})
    if (!this.#release.files.includes(path)) return undefined
    return cachedOrFetched(request, { cacheName: this.#name })
  }

  /** Uses the cache if the server is unreachable or slow, or a proxy reports that it is down. */
  async #page(request: Request): Promise<Response> {
    const fetched = fetch(request)
    const late = new Promise<undefined>(resolve => setTimeout(resolve, networkTimeoutMs))
    const response = await Promise.race([fetched.catch(() => undefined), late])
    if (response && response.status < 500) {
      // Recache the page, because its CSP header lists the gateways, which can change at any time.
      this.#keepPage(response.clone()).catch(() => {})
      return response
    }
    return (await cached(pageUrl, { cacheName: this.#name })) ?? (await fetched)
  }

  async #keepPage(response: Response): Promise<boolean> {
    if (!response.ok || !(await response.clone().text()).includes(this.#release.script))
      return false
    // Copy the response, because a browser refuses to navigate to one that was redirected.
    const copy = new Response(await response.blob(), response)
    await (await caches.open(this.#name)).put(pageUrl, copy)
    return true
  }
}

function cached(
  request: RequestInfo,
  where: MultiCacheQueryOptions
): Promise<Response | undefined> {
  return caches.match(request, { ...where, ignoreVary: true }).catch(() => undefined)
}

async function cachedOrFetched(request: Request, where: MultiCacheQueryOptions): Promise<Response> {
  return (await cached(request, where)) ?? (await fetch(request))
}
