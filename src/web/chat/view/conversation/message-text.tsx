import {
  foldedParts,
  isLong,
  isOnlyEmoji,
  type TextPart,
  textParts
} from '../../model/text-parts.ts'
import { LongText } from './long-text.tsx'

/** Text with links. Preact creates text nodes, so markup in the text has no effect. */
export function MessageText({ text }: { readonly text: string }) {
  if (isOnlyEmoji(text)) return <span class="large-emoji">{text}</span>
  const parts = textParts(text)
  if (!isLong(text)) return nodesOf(parts)
  return <LongText folded={nodesOf(foldedParts(parts))}>{nodesOf(parts)}</LongText>
}

function nodesOf(parts: readonly TextPart[]) {
  return parts.map(part =>
    part.kind === 'text' ? (
      part.text
    ) : (
      <a href={part.href} dir="ltr" target="_blank" rel="noopener noreferrer">
        {part.text}
      </a>
    )
  )
}
