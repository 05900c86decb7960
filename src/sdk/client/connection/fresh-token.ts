/** Rejects when the function of the application rejects or does not return a token. */
export async function freshToken(fetch: () => string | Promise<string>): Promise<string> {
  const token: unknown = await fetch()
  if (typeof token === 'string' && token !== '' && token.isWellFormed()) return token
  throw new TypeError('the token function did not return a token')
}
