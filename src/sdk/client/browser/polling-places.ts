import type { PollingPlace } from '../connection/polling-http.ts'
import { openChannel } from './tab-network.ts'

/**
 * The maximum number of pending long polls across all tabs. With HTTP/1.1 they share six sockets to
 * a server, and the other sockets are for short requests.
 */
const waitingMax = 3
/** How long a new connection waits for the other tabs to answer. */
const settleMs = 500
const announceMs = 5_000
/**
 * How long a silent connection is remembered. Live ones announce themselves at least every 25 s.
 */
const forgetMs = 45_000

interface Announcement {
  /** The ids of older connections sort first. */
  readonly id: string
  readonly hasLeft?: boolean
}

/**
 * Lets only the oldest connections of all tabs hold a long poll open. Tabs have their own
 * connections if they have different users, or no Web Locks. Returns undefined if the browser has
 * no such limit for this URL, or no way to reach the other tabs.
 */
export function placeAmongTabs(url: string): PollingPlace | undefined {
  const { origin } = new URL(url)
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[]
  if (origin === location.origin && /^h[23]/.test(page?.nextHopProtocol ?? '')) return undefined
  const channel = openChannel(`ringset polling ${origin}`)
  if (channel === undefined) return undefined
  const id = `${Date.now()} ${Math.random()}`
  const startMs = performance.now()
  /** For each other connection, the time of its last announcement. */
  const others = new Map<string, number>()
  let announcedMs = 0
  const announce = (): void => {
    announcedMs = performance.now()
    channel.postMessage({ id } satisfies Announcement)
  }
  channel.onmessage = ({ data }: MessageEvent<Announcement>) => {
    if (data.hasLeft) others.delete(data.id)
    else {
      if (!others.has(data.id)) announce()
      others.set(data.id, performance.now())
    }
  }
  announce()
  return {
    mayWait: () => {
      const nowMs = performance.now()
      if (nowMs > announcedMs + announceMs) announce()
      for (const [other, atMs] of others) if (nowMs > atMs + forgetMs) others.delete(other)
      const older = [...others.keys()].filter(other => other < id)
      return nowMs > startMs + settleMs && older.length < waitingMax
    },
    leave: () => {
      channel.postMessage({ id, hasLeft: true } satisfies Announcement)
      channel.close()
    }
  }
}
