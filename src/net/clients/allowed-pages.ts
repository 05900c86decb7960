import { isLoopback, RingsetError } from '@ringset/base'
import type { HostPort } from '../address.ts'

const shownOriginMax = 120

/**
 * The web pages that may use a port. Non-browser clients send no origin, and are always allowed.
 */
export interface AllowedPages {
  /** The configured origins. */
  readonly origins: readonly string[]
  /** Whether to allow all loopback origins, so that demo users can run a development server. */
  readonly loopback: boolean
  /** The entry points, whose chat page is always allowed. */
  readonly entryPoints: readonly HostPort[]
}

/**
 * Whether the page's origin is on the allowlist, or the cluster itself served the page.
 *
 * @param host the request's `Host` header.
 */
export function isAllowedPage(
  origin: string,
  host: string | undefined,
  { origins, loopback, entryPoints }: AllowedPages
): boolean {
  if (origins.includes(origin)) return true
  const page = placeOf(origin)
  if (page === undefined) return false
  if (loopback && isLoopback(page.host)) return true
  const asked = placeOf(`${origin.split(':')[0]}://${host}`)
  if (page.host === asked?.host && page.port === asked.port) return true
  return entryPoints.some(
    entry => entry.port === page.port && (page.host === asked?.host || isSameHost(page, entry))
  )
}

/**
 * Like `isAllowedPage`, but if no origins are configured, it also accepts any port on the cluster's
 * hosts, because a proxy may serve the page. The client still needs a token.
 */
export function isAllowedAtGateway(
  origin: string,
  host: string | undefined,
  pages: AllowedPages
): boolean {
  if (isAllowedPage(origin, host, pages)) return true
  const page = placeOf(origin)
  if (page === undefined || pages.origins.length > 0) return false
  if (isLoopback(page.host) || page.host === placeOf(`http://${host}`)?.host) return true
  return pages.entryPoints.some(entry => isSameHost(page, entry))
}

/** Creates an ORIGIN_REFUSED error that includes the truncated origin. */
export function originRefusal(origin: string): RingsetError {
  const shown = origin.slice(0, shownOriginMax)
  const text = `the origin ${shown} is not in \`cluster.origins\``
  return new RingsetError('ORIGIN_REFUSED', text, { origin: shown })
}

function isSameHost(a: HostPort, b: HostPort): boolean {
  return a.host === b.host.toLowerCase() || (isLoopback(a.host) && isLoopback(b.host))
}

function placeOf(url: string): HostPort | undefined {
  if (!URL.canParse(url)) return undefined
  const { hostname, port, protocol } = new URL(url)
  const usualPort = protocol === 'https:' ? 443 : 80
  // Strip the brackets around an IPv6 address.
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || usualPort) }
}
