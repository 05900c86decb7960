/**
 * Any value as JSON, with bytes shown as text, so that a search for a marker also covers bodies.
 */
export function textIn(value: unknown): string {
  return JSON.stringify(value, (_, one) =>
    one?.type === 'Buffer' ? `${Buffer.from(one.data)}` : one
  )
}
