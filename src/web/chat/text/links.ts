import { LinkifyIt } from 'linkify-it'

/**
 * The maximum length of a link. Longer URLs stay plain text, because a truncated URL would point to
 * a different page.
 */
const maxLinkLength = 4_000

const linkify = new LinkifyIt()
/**
 * Matches the start of a URL. The library requires a space or punctuation before an address, and
 * Chinese text has neither.
 */
export const addressStart = /\b(?:https?:\/\/|www\.)/i
/** Characters that end a URL. Bidirectional controls could disguise one URL as another. */
const addressLimit = /[\s\p{Bidi_Control}]/u

export interface Address {
  /** The URL as written. */
  readonly text: string
  readonly href: string
}

/** The part of a text that `addressAt` examines. */
export function wordAt(text: string, index: number): string {
  return text.slice(index, index + 2 * maxLinkLength).split(addressLimit, 1)[0]!
}

/**
 * The web address that begins at `index`. Other schemes, such as `javascript:`, are not recognized.
 */
export function addressAt(text: string, index: number): Address | undefined {
  const word = wordAt(text, index)
  if (word.search(addressStart) !== 0) return undefined
  const scheme = /^www/i.test(word) ? 'https://' : ''
  const address = linkify.matchAtStart(scheme + word)?.raw
  if (!address || address.length > maxLinkLength || !URL.canParse(address)) return undefined
  const shown = address.slice(scheme.length)
  if (/^www$/i.test(shown)) return undefined
  return { text: shown, href: new URL(address).href }
}

/**
 * The host that a URL points to, unless the URL shows it literally. Letters of another script, a
 * user name before an `@` and escapes can each make it look like another host.
 */
export function disguisedHost({ text, href }: Address): string | undefined {
  const { hostname } = new URL(href)
  const written = /^(?:https?:\/\/)?([^/\\?#]*)/i.exec(text)![1]!.replace(/:\d*$/, '')
  return written.toLowerCase() === hostname ? undefined : hostname
}
