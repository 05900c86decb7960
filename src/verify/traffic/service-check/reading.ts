import { setImmediate as turn } from 'node:timers/promises'
import { pagesAfter } from '@ringset/base/async'
import { p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient, Conversation, History } from '@ringset/sdk/internal/client'
import type { MeteredClient } from '@ringset/sdk/internal/node'
import {
  type CheckUsers,
  isWritten,
  msgidOf,
  numberOf,
  type Pair,
  sessionOf
} from './check-users.ts'
import { messages, otherNames } from './sending.ts'

/**
 * The number of reconnects. It is several times the number of requests that a gateway handles for
 * one user at a time, because some are lost with their connection, or answered before it ends.
 */
const reopenCount = 16

/** Both users and a back end read the conversation, each in a different way. */
export async function readHistory(
  users: CheckUsers,
  pair: Pair,
  backend: LogicClient
): Promise<void> {
  const { phone, friend } = pair
  const { uid } = friend.client
  const session = sessionOf(pair)
  const pages = await Promise.all([
    phone.client.history(session, { from: msgidOf(pair, 2), limit: 2 }),
    friend.client.history(session),
    backend.history(uid, session, msgidOf(pair, 1), messages)
  ])
  const [few, whole, byBackend] = pages.map(page =>
    page.messages.filter(isWritten).map(({ msgid }) => numberOf(msgid))
  )
  judgeIds(users, 'a history read of messages 2 and 3', few!, 2, 3)
  judgeIds(users, `${uid}, who reads the newest messages,`, whole!, 1, messages)
  judgeIds(users, 'a back end', byBackend!, 1, messages)
  for (const page of pages) judgePage(users, page)
}

function judgeIds(
  users: CheckUsers,
  reader: string,
  msgids: readonly number[],
  first: number,
  last: number
): void {
  if (msgids.length === last - first + 1 && msgids.every((msgid, i) => msgid === first + i)) return
  users.wrong.push(`${reader} gets messages ${msgids.join(', ')} instead of ${first} to ${last}`)
}

function judgePage(users: CheckUsers, { first, latest, stale, messages: shown }: History): void {
  users.compare('the history shows a different message than was sent', shown)
  if (first !== Math.max(1, latest - messages) || numberOf(latest) !== messages) {
    const range = `from ${first} to ${latest} instead of 1 to ${messages}`
    users.wrong.push(`the history reports messages ${range}`)
  }
  if (stale) users.late.push('a history read came from a copy, although all sets respond')
}

/**
 * Lists all conversations, but stops after more than `most` so that an endless list is detected.
 */
export async function listAll(
  client: BasicClient,
  most: number,
  limit?: number
): Promise<Conversation[]> {
  const listed: Conversation[] = []
  for await (const { items } of pagesAfter(after => client.conversations({ limit, after }))) {
    listed.push(...items)
    if (listed.length > most) break
  }
  return listed
}

/** Reads the list in pages. The conversation that began first has the newest message. */
export async function listConversations(users: CheckUsers, pair: Pair): Promise<void> {
  const { client } = pair.laptop
  const count = 1 + otherNames.length
  let listed: Conversation[] = []
  await users.soon(
    'the conversation list is complete',
    async () => {
      listed = await listAll(client, count, 2)
      return listed.length === count
    },
    () => `the pages of the conversation list have ${listed.length} entries instead of ${count}`
  )
  const latest = listed.flatMap(conversation => conversation.latest ?? [])
  users.compare('the conversation list shows a different message than was sent', latest)
  if (latest.some(({ atMs }, i) => atMs > (latest[i - 1]?.atMs ?? atMs))) {
    users.wrong.push('the conversation list does not begin with the newest message')
  }
  const shown = listed.find(({ session }) => session === sessionOf(pair))?.latest?.msgid
  if (listed.length === count && shown !== msgidOf(pair, messages)) {
    users.wrong.push(`the conversation list shows message ${shown} instead of ${messages}`)
  }
  const wrongPeer = listed.find(({ session, peer }) => session !== p2pSession(client.uid, peer))
  if (wrongPeer !== undefined) {
    users.wrong.push(`the conversation list shows ${wrongPeer.session} with ${wrongPeer.peer}`)
  }
}

/**
 * A user loses the connection several times before the history is loaded. The gateway must then
 * still have capacity for this user.
 * @param addresses the gateway addresses of the user's set.
 */
export async function reopenQuickly(
  users: CheckUsers,
  uid: string,
  addresses: readonly string[]
): Promise<void> {
  const session = p2pSession(uid, uid)
  const [address] = addresses
  const open = async (): Promise<MeteredClient> => {
    const phone = users.metered(uid, { addresses: [address!] })
    await users.connect(phone.client)
    return phone
  }
  for (let i = 0; i < reopenCount; i++) {
    const phone = await open()
    void phone.client.history(session).catch(() => {})
    // Yield, because the request is written only at the end of this event loop turn.
    await turn()
    phone.cut(address!)
    await phone.client.close()
  }
  const read = (await open()).client.history(session)
  await users.result('the history loads after several lost connections', read)
}
