import { isIP } from 'node:net'
import { isLoopback, RingsetError, withAsciiDomain } from '@ringset/base'
import { addressOf, type ClusterConfig } from '@ringset/control/config'
import { dialServer } from '@ringset/net'

/** The timeout for each step of the SMTP exchange. */
const stepMs = 8_000
/** Matches exactly one recipient, without a name, a comment or a route. */
const addressPattern = /^[\w.+'=-]{1,64}@[a-z0-9.-]{1,189}$/i

const isAddress = (text: string): boolean => addressPattern.test(withAsciiDomain(text))

export interface MailedLink {
  readonly userName: string
  /** Empty if the user signs in with the identity provider. */
  readonly code: string
  readonly expiresAtMs: number
  readonly isReset: boolean
  readonly inviter?: string | undefined
}

/** Throws BAD_REQUEST unless the cluster can send mail to this address. */
export function checkRecipient({ mail }: Pick<ClusterConfig, 'mail'>, address: string): void {
  if (mail.from === undefined) throw new RingsetError('BAD_REQUEST', '`mail` is not configured')
  if (!isAddress(address)) throw new RingsetError('BAD_REQUEST', 'invalid e-mail address')
}

/** Returns the user name if it is an address to which the cluster can send mail. */
export function mailAddressOf(
  { mail }: Pick<ClusterConfig, 'mail'>,
  userName: string
): string | undefined {
  return mail.from !== undefined && isAddress(userName) ? userName : undefined
}

/** Resolves when the server has accepted the mail. Only administrators can influence its text. */
export async function mailLink(
  { mail, entry, directory }: Pick<ClusterConfig, 'mail' | 'entry' | 'directory'>,
  to: string,
  { userName, code, expiresAtMs, isReset, inviter }: MailedLink
): Promise<void> {
  const page = entry.publicUrl!.replace(/\/+$/, '')
  const site = new URL(page).host
  const until = new Date(expiresAtMs).toISOString().slice(0, 16).replace('T', ' ')
  const team = directory.teamName ? `${directory.teamName} (${site})` : site
  const invitation = inviter ? `${inviter} invited you to ${team}` : `You are invited to ${team}`
  const subject = isReset ? `Your password at ${site} was reset` : invitation
  const withPassword = [
    `${subject}. Your user name is ${userName}.`,
    `Choose your password here:\n${page}/#invitation=${code}`,
    `The link works once, until ${until} UTC. Do not share it.\n`
  ].join('\n\n')
  const text = code ? withPassword : `${subject}.\n\nSign in as ${to} here:\n${page}/\n`
  const { protocol, hostname, port, username, password } = new URL(addressOf(mail))
  const host = hostname.replace(/^\[|\]$/g, '')
  const isPlain = mail.allowPlaintext || isLoopback(host)
  const { createTransport } = await import('nodemailer')
  const server = { host, port: Number(port) || (protocol === 'smtps:' ? 465 : 587) }
  const transport = createTransport({
    ...server,
    connection: await dialServer(server, undefined),
    name: greetingName(page),
    secure: protocol === 'smtps:',
    requireTLS: !isPlain,
    // Where plain text is allowed, any encryption that the server offers is better.
    ...(isPlain &&
      protocol === 'smtp:' && { opportunisticTLS: true, tls: { rejectUnauthorized: false } }),
    auth: username
      ? { user: decodeURIComponent(username), pass: decodeURIComponent(password) }
      : undefined,
    connectionTimeout: stepMs,
    greetingTimeout: stepMs,
    socketTimeout: stepMs
  })
  await transport
    .sendMail({ from: mail.from, to: withAsciiDomain(to), subject, text })
    .finally(() => transport.close())
}

/**
 * The name after EHLO (RFC 5321, 4.1.3). A machine's own name often has no domain, and large mail
 * services refuse the loopback address that would be sent instead.
 */
function greetingName(publicUrl: string): string {
  const { hostname } = new URL(publicUrl)
  if (hostname.startsWith('[')) return `[IPv6:${hostname.slice(1)}`
  return isIP(hostname) ? `[${hostname}]` : hostname
}
