import { LinkifyIt } from 'linkify-it'

/** A part of a message's text. The page shows both as text nodes, never as HTML. */
export type TextPart =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'link'; readonly text: string; readonly href: string }

/** Further addresses of a message remain text. This bounds the work and the number of elements. */
const maxLinks = 100
/** Longer addresses remain text, because a part of an address leads to another page. */
const maxLinkLength = 4_000
/** A folded text shows at most this number of characters. */
const foldedLength = 2_000
/** Three of the longest emoji, with spaces. */
const maxEmojiLength = 64

const linkify = new LinkifyIt()
/** The library requires a space or punctuation before an address, and Chinese text has neither. */
const addressStart = /\b(?:https?:\/\/|www\.)/gi
/** A character that changes the direction of the text could show an address as another one. */
const addressLimit = /[\s\p{Bidi_Control}]/u

/** Splits a text at its web addresses. Other schemes, such as `javascript:`, remain text. */
export function textParts(text: string): TextPart[] {
  const parts: TextPart[] = []
  let at = 0
  let tried = 0
  for (const { index } of text.matchAll(addressStart)) {
    if (index < at) continue
    if (++tried > maxLinks) break
    const link = linkAt(text, index)
    if (link === undefined) continue
    if (index > at) parts.push({ kind: 'text', text: text.slice(at, index) })
    parts.push(link)
    at = index + link.text.length
  }
  if (at < text.length) parts.push({ kind: 'text', text: text.slice(at) })
  return parts
}

function linkAt(text: string, index: number): TextPart | undefined {
  const [word = ''] = text.slice(index, index + 2 * maxLinkLength).split(addressLimit, 1)
  const scheme = /^www/i.test(word) ? 'https://' : ''
  const address = linkify.matchAtStart(scheme + word)?.raw
  if (!address || address.length > maxLinkLength || !URL.canParse(address)) return undefined
  const shown = address.slice(scheme.length)
  if (/^www$/i.test(shown)) return undefined
  return { kind: 'link', text: shown, href: new URL(address).href }
}

/**
 * The beginning of a long text. The browser lays out hidden text too, and for some scripts the time
 * grows faster than the length. A link that is cut keeps its address.
 */
export function foldedParts(parts: readonly TextPart[]): TextPart[] {
  const folded: TextPart[] = []
  let room = foldedLength
  for (const part of parts) {
    if (room <= 0) break
    folded.push({ ...part, text: part.text.slice(0, room) })
    room -= part.text.length
  }
  return folded
}

/** True for more than twenty lines, also in the widest window. */
export function isLong(text: string): boolean {
  return text.length > foldedLength || text.split('\n', 22).length > 21
}

/** True for one to three emoji without other text. They are shown larger. */
export function isOnlyEmoji(text: string): boolean {
  return text.length <= maxEmojiLength && /^(?:\p{RGI_Emoji}\s*){1,3}$/v.test(text)
}
