/**
 * Characters that are invisible or reorder the text around them: bidirectional controls, tags and
 * others. Joiners and variation selectors are allowed, because emoji and Persian and Indic scripts
 * need them.
 */
export const hidden =
  /(?!\p{Join_Control}|\p{Variation_Selector})[\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu

/** `JSON.stringify` escapes control characters except these, which 8-bit terminals interpret. */
const hiddenInJson = new RegExp(`${hidden.source}|[\\u007f-\\u009f]`, 'gu')

/**
 * Formats JSON for terminals, with invisible characters escaped.
 * @param indent the number of spaces per nesting level.
 */
export function visibleJson(value: unknown, indent?: number): string {
  // Functions and undefined have no JSON representation.
  const json = JSON.stringify(value, null, indent) ?? String(value)
  return json.replaceAll(hiddenInJson, character =>
    character
      .split('')
      .map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join('')
  )
}
