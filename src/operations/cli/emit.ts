/*
 * Everything that a command prints passes `emit`. Messages, names and descriptions come from other
 * people, and must not control the terminal. So the program's own colour codes carry a random tag
 * until they are written, and every control character without that tag is shown as a space.
 */

import { hidden } from '@ringset/base'

const tag = `;${crypto.getRandomValues(new Uint32Array(2)).join('')}`

/** Selects a colour or style for `emit`; 0 resets them. */
export const colourCode = (number: number): string => `\u001b[${number}${tag}m`

/** Matches the results of `colourCode`. */
export const colourCodes = new RegExp(`\\u001b\\[\\d+${tag}m`, 'g')

const strayControls = new RegExp(`(?![\\n\\t]|${colourCodes.source})\\p{Cc}|${hidden.source}`, 'gu')

/** Replaces control and hidden characters with spaces, except newlines, tabs and own colours. */
export const harmless = (text: string): string => text.replaceAll(strayControls, ' ')

interface EmitOptions {
  /** Erases the cursor's line first, and this many lines above it. */
  readonly erasedAbove?: number
  /** Called once the text has been flushed, or has failed. */
  onWritten?(error?: Error | null): void
}

/** Writes text as it is, without a newline. Returns false if the stream's buffer is full. */
export function emit(
  stream: NodeJS.WriteStream,
  text: string,
  { erasedAbove, onWritten }: EmitOptions = {}
): boolean {
  const up = erasedAbove ? `\u001b[${erasedAbove}A` : ''
  const erasing = erasedAbove === undefined ? '' : `${up}\r\u001b[J`
  const shown = erasing + harmless(text).replaceAll(tag, '')
  return onWritten ? stream.write(shown, onWritten) : stream.write(shown)
}
