import type { TableView } from '@ringset/routing-table'

/** The maximum number of hosts listed in the policy. More would make the header too large. */
const hostsMax = 50

/**
 * The Content-Security-Policy of the chat page: its own files, and connections to the gateways on
 * any port, because sets can be added while the page is open. Pictures and recordings load from the
 * file store, or locally if not yet sent.
 *
 * @param relays the relays' client-facing addresses.
 */
export function contentPolicy(
  { table }: TableView,
  fileStoreUrl?: string,
  relays: readonly string[] = []
): string {
  const gateways = (table?.sets ?? []).flatMap(({ transfers }) => transfers)
  const hosts = new Set(
    gateways
      .flatMap(({ clientAddresses }) => clientAddresses)
      .concat(relays)
      .flatMap(address => /^(wss?:\/\/[^/]+?)(:\d+)?(\/|$)/.exec(address)?.[1] ?? [])
  )
  // A policy cannot name an IPv6 address.
  const nameable = hosts.size <= hostsMax && ![...hosts].some(host => host.includes('['))
  const known = hosts.size > 0 && nameable
  const sockets = known ? [...hosts].sort().map(host => `${host}:*`) : ['ws:', 'wss:']
  // Long polling uses the same addresses over HTTP.
  const sources = [...sockets, ...sockets.map(source => source.replace(/^ws/, 'http'))]
  const store = fileStoreUrl === undefined ? '' : ` ${originSource(fileStoreUrl)}`
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    `img-src 'self' blob:${store}`,
    `media-src 'self' blob:${store}`,
    "font-src 'self'",
    "manifest-src 'self'",
    `connect-src 'self' ${sources.join(' ')}${store}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    'trusted-types service-worker'
  ].join('; ')
}

function originSource(url: string): string {
  const { origin, protocol } = new URL(url)
  return origin.includes('[') ? protocol : origin
}
