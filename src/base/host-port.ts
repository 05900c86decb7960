/** `host:port`; an IPv6 address is enclosed in brackets. */
export function hostPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host)
}

/** The schemes that carry the frames of the client protocol. */
export const frameSchemes = ['tcp', 'tls', 'ws', 'wss'] as const
export const clientSchemes = [...frameSchemes, 'mqtt', 'mqtts'] as const
/** The scheme of a gateway address, which determines how clients connect. */
export type ClientScheme = (typeof clientSchemes)[number]

/** Whether the scheme is a third-party protocol that a feature translates for the gateway. */
export function isTranslated(scheme: ClientScheme): boolean {
  return scheme === 'mqtt' || scheme === 'mqtts'
}

/** Returns the gateway addresses that the SDK can use. */
export function sdkAddresses(addresses: readonly string[]): string[] {
  return addresses.filter(address => frameSchemes.some(scheme => hasScheme(address, scheme)))
}

/** Whether a gateway address uses WebSocket. */
export function isWebSocket(address: string): boolean {
  return hasScheme(address, 'ws') || hasScheme(address, 'wss')
}

/**
 * Filters out WebSocket addresses, unless there are no others. TCP is cheaper for a gateway to
 * serve.
 */
export function preferringTcp(addresses: readonly string[]): readonly string[] {
  return addresses.every(isWebSocket)
    ? addresses
    : addresses.filter(address => !isWebSocket(address))
}

/** @param address a gateway address. */
export function schemeOf(address: string): ClientScheme {
  return address.slice(0, address.indexOf(':')) as ClientScheme
}

/** Whether a gateway address, such as `tcp://host:port`, has this scheme. */
export function hasScheme(address: string, scheme: ClientScheme): boolean {
  return address.startsWith(`${scheme}://`)
}

/**
 * Converts an e-mail address's domain to ASCII (IDNA, UTS 46): `info@müller.example` becomes
 * `info@xn--mller-kva.example`. Any other text is returned as it is.
 */
export function withAsciiDomain(address: string): string {
  const at = address.lastIndexOf('@') + 1
  const domain = address.slice(at)
  const isUnicode = at > 0 && /[^\0-\x7f]/.test(domain) && !/[\s/\\?#:%]/.test(domain)
  const url = `http://${domain}`
  return isUnicode && URL.canParse(url) ? address.slice(0, at) + new URL(url).hostname : address
}
