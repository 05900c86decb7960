/** Undefined if the text is not JSON. The error of the parser is dropped: it quotes the text. */
export function parseJson<T = unknown>(text = ''): T | undefined {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
