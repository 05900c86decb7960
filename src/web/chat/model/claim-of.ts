/**
 * The string value of a JWT claim. Undefined if the text is not a JWT or has no such claim. The
 * signature is not checked: that is the task of the entry point.
 */
export function claimOf(jwt: string, name: string): string | undefined {
  try {
    const [, payload = ''] = jwt.split('.')
    const binary = atob(payload.replaceAll('-', '+').replaceAll('_', '/'))
    const text = new TextDecoder().decode(Uint8Array.from(binary, byte => byte.charCodeAt(0)))
    const value: unknown = JSON.parse(text)[name]
    return typeof value === 'string' && value !== '' ? value : undefined
  } catch {
    return undefined
  }
}
