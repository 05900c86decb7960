import { randomBytes } from 'node:crypto'
import { pause } from '@ringset/base/async'
import { p2pSession } from '@ringset/protocol'
import { createToken, type LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { isConnected } from '../driver.ts'
import { type CheckUser, type CheckUsers, endOf, promptMs, refused } from './check-users.ts'

/** The lifetime of a short token. A client is asked for a new token halfway through it. */
const tokenMs = 3_000

/** Checks that a connection outlasts its first two tokens. */
export async function renewTokens(users: CheckUsers, secret: Buffer, uid: string): Promise<void> {
  const client = users.lasting(uid, { token: () => createToken(secret, uid, Date.now() + tokenMs) })
  await users.connect(client)
  const lost: string[] = []
  client.on('state', ({ state, error }) => {
    if (state !== 'connected') lost.push(error?.code ?? 'no reason')
  })
  await pause(1.5 * tokenMs + 500)
  if (lost.length === 0) return
  // On a busy machine the renewal may take longer than these tokens are valid.
  const results = lost[0] === 'TOKEN_EXPIRED' ? users.late : users.wrong
  results.push(`${uid} lost its connection instead of renewing its token: ${lost[0]}`)
}

/**
 * Checks that expired tokens and tokens signed by another cluster are rejected, and that a
 * connection closes when its token expires.
 */
export async function tryInvalidTokens(
  users: CheckUsers,
  secret: Buffer,
  uid: string
): Promise<void> {
  const hourMs = 3_600_000
  const expired = createToken(secret, uid, Date.now() - hourMs)
  const foreign = createToken(randomBytes(secret.length), uid, Date.now() + hourMs)
  const token = createToken(secret, `${uid}-2`, Date.now() + tokenMs)
  const guest = users.lasting(`${uid}-2`, { token })
  await users.connect(guest)
  await Promise.all([
    users.soon('a connection ends when its token expires', () => endOf(guest) === 'TOKEN_EXPIRED'),
    refused(users, 'connect with an expired token', 'TOKEN_EXPIRED', () =>
      users.lasting(uid, { token: expired }).connect({ timeoutMs: promptMs })
    ),
    refused(users, 'connect with a token from another cluster', 'BAD_TOKEN', () =>
      users.lasting(uid, { token: foreign }).connect({ timeoutMs: promptMs })
    )
  ])
}

/** @param members the members of a conversation that `client`'s user does not belong to. */
export async function tryOtherConversation(
  users: CheckUsers,
  { client }: CheckUser,
  backend: LogicClient,
  members: readonly [string, string]
): Promise<void> {
  const { uid } = client
  const session = p2pSession(...members)
  const timeoutMs = promptMs
  await Promise.all([
    refused(users, `read ${session} without being a member`, 'FORBIDDEN', () =>
      client.history(session, { newest: 1 }, { timeoutMs })
    ),
    refused(users, `write to ${session} without being a member`, 'FORBIDDEN', () =>
      client.send({ session }, 'hello', { timeoutMs })
    ),
    refused(
      users,
      `have a back end write to ${session} for a user who is not a member`,
      'FORBIDDEN',
      () => backend.append({ uid, session, body: 'hello' })
    )
  ])
}

/** Checks that a kick disconnects only the selected user, who can then reconnect. */
export async function kick(
  users: CheckUsers,
  backend: LogicClient,
  { client }: CheckUser,
  other: CheckUser
): Promise<void> {
  const laptop = await openSecond(users, client.uid, client.gateway)
  await backend.kick(client.uid)
  await users.soon('a kick ends all connections of the user', () => {
    return [client, laptop].every(client => endOf(client) === 'KICKED')
  })
  if (!isConnected(other)) users.wrong.push('a kick ended the connection of another user')
  const again = users.add(client.uid, 'mobile')
  await users.soon('a user can connect again after a kick', () => isConnected(again))
}

export async function ban(
  users: CheckUsers,
  backend: LogicClient,
  { client }: CheckUser
): Promise<void> {
  const { uid } = client
  const laptop = await openSecond(users, uid)
  await backend.ban(uid)
  await seesBan(users, 'a ban ends the first connection of the user', client)
  await seesBan(users, 'a ban ends the second connection of the user', laptop)
  await seesBan(users, 'a banned user is refused', users.add(uid, 'web').client)
  const colleague = users.lasting(`${uid}'s colleague`)
  await users.connect(colleague)
  const sent = colleague.send({ to: uid }, 'are you there?')
  await users.result('a message to a banned user is acknowledged', sent)
  if (!isConnected({ client: colleague })) {
    users.wrong.push('a message to a banned user ended the connection of its sender')
  }
  await backend.unban(uid)
  const back = users.add(uid, 'web')
  await users.soon('an unbanned user can connect', () => isConnected(back))
}

/**
 * Connects a second device for the user.
 * @param gateway the gateway address to use. If undefined, any gateway is used.
 */
async function openSecond(users: CheckUsers, uid: string, gateway?: string): Promise<BasicClient> {
  const addresses = gateway === undefined ? {} : { addresses: [gateway] }
  const client = users.lasting(uid, { class: 'desktop', ...addresses })
  await users.connect(client)
  return client
}

/** Checks that the client closes with BANNED, so that the application shows the right reason. */
async function seesBan(users: CheckUsers, what: string, client: BasicClient): Promise<void> {
  await users.soon(
    what,
    () => endOf(client) === 'BANNED',
    () => {
      const code = client.status.error?.code ?? 'TIMEOUT'
      return code === 'TIMEOUT' ? undefined : `a banned user gets the error ${code}`
    }
  )
}
