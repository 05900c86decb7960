/** A part of a message's text. The page shows both as text nodes, never as HTML. */
export type TextPart =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'link'; readonly text: string; readonly href: string }

/** Characters that change the direction of the text could show it as another address. */
const address = /\b(?:https?:\/\/|www\.)[^\s<>"\p{Bidi_Control}]+/giu
/** Punctuation at the end of an address belongs to the sentence around it. */
const trailing = /[.,;:!?'*_~]+$/
const brackets = { ')': '(', ']': '[', '}': '{' } as const

/** Splits a text at its web addresses. Other schemes, such as `javascript:`, remain text. */
export function textParts(text: string): TextPart[] {
  const parts: TextPart[] = []
  let at = 0
  for (const match of text.matchAll(address)) {
    const shown = withoutSentence(match[0])
    const href = hrefOf(shown)
    if (href === undefined) continue
    if (match.index > at) parts.push({ kind: 'text', text: text.slice(at, match.index) })
    parts.push({ kind: 'link', text: shown, href })
    at = match.index + shown.length
  }
  if (at < text.length) parts.push({ kind: 'text', text: text.slice(at) })
  return parts
}

function withoutSentence(found: string): string {
  const kept = found.replace(trailing, '')
  const last = kept.at(-1) as keyof typeof brackets
  const opening = brackets[last]
  if (opening === undefined || kept.split(opening).length >= kept.split(last).length) return kept
  return withoutSentence(kept.slice(0, -1))
}

function hrefOf(shown: string): string | undefined {
  const given = /^www\./i.test(shown) ? `https://${shown}` : shown
  return URL.canParse(given) ? new URL(given).href : undefined
}

/** True for more than twenty lines, also in the widest window. */
export function isLong(text: string): boolean {
  return text.length > 2_000 || text.split('\n', 22).length > 21
}

/** True for one to three emoji without other text. They are shown larger. */
export function isOnlyEmoji(text: string): boolean {
  return /^(?:\p{RGI_Emoji}\s*){1,3}$/v.test(text)
}
