export interface Invitee {
  /** A user name or an e-mail address. */
  readonly user: string
  readonly name: string
}

export const inviteesMax = 200

/** Parses an email-style recipient list: `Ann Lee <ann@example.com>, bob`. */
export function inviteesOf(text: string): Invitee[] {
  const all = (text.match(/(?:"[^"\n]*"|[^,;，；\n])+/g) ?? []).flatMap(entry => {
    const words = entry.replace(/["<>]/g, ' ').trim().split(/\s+/)
    const addresses = words.filter(word => word.includes('@'))
    if (addresses.length > 1) return addresses.map(user => ({ user, name: '' }))
    const user = addresses[0] ?? (entry.includes('<') ? words.at(-1)! : words.join(' '))
    return user
      ? { user, name: words.includes(user) ? words.filter(word => word !== user).join(' ') : '' }
      : []
  })
  // Remove duplicates, because a second invitation would invalidate the first link.
  return [...new Map(all.map(one => [one.user.toLowerCase(), one])).values()]
}
