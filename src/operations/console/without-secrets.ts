/** Reduces URLs to their hosts: passwords, paths and queries of webhooks may be secrets. */
export function withoutSecrets(text: string): string {
  return text.replace(
    /([a-z][a-z0-9+]{1,15}:\/\/)(?:[^\s/?#"]*@)?([^\s/?#"]*)([^\s"]*)/gi,
    (_, scheme: string, host: string, rest: string) =>
      // If an `@` follows, the apparent host may really be the start of a password.
      rest.includes('@') ? `${scheme}…` : `${scheme}${host}${rest.length > 1 ? '/…' : rest}`
  )
}
