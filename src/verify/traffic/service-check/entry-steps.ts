import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { request as secureRequest } from 'node:https'
import { isWebSocket, RingsetError } from '@ringset/base'
import { createClient } from '@ringset/sdk/client'
import { EntryApi, MemoryStore } from '@ringset/sdk/internal/client'
import { isConnected } from '../driver.ts'
import { type CheckUsers, promptMs, refused } from './check-users.ts'

/** Enough users per set that they will not all choose the same gateway by chance. */
const sameSetCount = 32
/** Enough users that they probably span several sets. */
const ownTokenCount = 8

/** What the configuration and the routing table say about the choice of gateways. */
export interface ExpectedGateways {
  /** Addresses of the gateways of the user's set. */
  of(uid: string): readonly string[]
  /** Whether no gateway is preferred to the others of its set. */
  readonly areEqual: boolean
}

/** Signs users in. One user then renews the token, and connects to the returned gateways. */
export async function signIn(
  users: CheckUsers,
  entry: string,
  name: string,
  expected: ExpectedGateways
): Promise<void> {
  const api = new EntryApi(
    entry,
    expected.of(name).some(isWebSocket) ? ['ws', 'wss'] : ['tcp', 'tls']
  )
  try {
    const names = Array.from({ length: ownTokenCount }, (_, i) => `${name}-${i + 1}`)
    const [answers] = await Promise.all([
      Promise.all(names.map(user => api.login(proofOf(users.noted(user))))),
      spreadUsers(users, api, name, expected)
    ])
    const { renewal } = answers[0]!
    const { uid, token, gateways } = await api.renew(renewal)
    const client = users.lasting(uid, { token, addresses: gateways })
    void client.connect().catch(() => {})
    await users.soon('a user who has signed in is connected', () => isConnected({ client }))
    for (const own of answers) {
      const ofSet = expected.of(own.uid)
      const other = (await api.gateways(own.token)).gateways.find(
        gateway => !ofSet.includes(gateway)
      )
      if (other !== undefined)
        users.wrong.push(`${own.uid} is sent to ${other}, which belongs to another set`)
    }
    await signOut(users, entry, names[1]!)
    await Promise.all([
      refused(users, 'renew a sign-in with a connect token', 'BAD_TOKEN', () => api.renew(token)),
      refused(users, 'connect with the renewal secret', 'BAD_TOKEN', () =>
        users.lasting(uid, { token: renewal }).connect({ timeoutMs: promptMs })
      ),
      refused(users, 'sign in with an invisible character', 'BAD_UID', () =>
        api.login(proofOf(`${name}\u200b`))
      )
    ])
  } catch (error) {
    // A missing response produces the same code.
    const isLate =
      error instanceof RingsetError &&
      (error.code === 'NO_ENTRY_POINT' || Number(error.facts.status) >= 500)
    const results = isLate ? users.late : users.wrong
    results.push(`a user cannot sign in and renew the sign-in: ${String(error)}`)
  }
}

/** Checks that a set's users are spread over its equivalent gateways. */
async function spreadUsers(
  users: CheckUsers,
  api: EntryApi,
  name: string,
  expected: ExpectedGateways
): Promise<void> {
  const ofSet = expected.of(name)
  if (!expected.areEqual || ofSet.length < 2) return
  const names: string[] = []
  for (let i = 1; names.length < sameSetCount; i++) {
    if (expected.of(`${name} ${i}`)[0] === ofSet[0]) names.push(`${name} ${i}`)
  }
  const answers = await Promise.all(names.map(user => api.login(proofOf(users.noted(user)))))
  const [first, ...others] = new Set(answers.map(({ gateways }) => gateways[0]))
  if (others.length > 0) return
  users.wrong.push(`all ${sameSetCount} users of a set are sent to the same gateway, ${first}`)
}

/** Checks that the store keeps nothing that could resume the session. */
async function signOut(users: CheckUsers, entry: string, user: string): Promise<void> {
  const store = new MemoryStore()
  const client = createClient({ entry, user, store })
  try {
    await users.connect(client)
  } finally {
    await client.forget()
  }
  if ((await store.load()).size > 0)
    users.wrong.push(`${user} is still signed in after signing out`)
}

const proofOf = (user: string) => ({ user, password: undefined, credential: undefined })

/** Checks that the chat page loads, and that its policy permits connections to the gateways. */
export async function openPage(users: CheckUsers, entry: string, user: string): Promise<void> {
  const response = await fetch(entry)
  // Accept a 404, because some builds do not include the page.
  if (response.status === 404) return
  const html = await response.text()
  const scripts = [...html.matchAll(/src="([^"]+\.js)"/g)].map(([, path]) => new URL(path!, entry))
  const answers = await Promise.all(scripts.map(url => fetch(url)))
  const isScript = ({ ok, headers }: Response): boolean =>
    ok && headers.get('content-type')?.includes('javascript') === true
  if (!response.ok || scripts.length === 0 || !answers.every(isScript)) {
    users.wrong.push(`the chat page at ${entry} does not load`)
  }
  const policy = response.headers.get('content-security-policy')
  for (const what of ['script', 'style', 'img', 'font']) {
    if (policy !== null && !new RegExp(`${what}-src [^;]*'self'`).test(policy)) {
      users.wrong.push(`the chat page may not use its own files: ${what}-src of its policy`)
    }
  }
  const method = await fetch(new URL('/v1/sign-in', entry)).then(answer => answer.text())
  if (!method.includes('"demo"')) users.wrong.push(`the chat page asks users for ${method}`)
  const status = await signInAtLocalhost(entry, user)
  if (status !== 200) {
    users.wrong.push(`a sign-in on the chat page at localhost gets the status ${status}`)
  }
  const { gateways } = await new EntryApi(entry, ['ws', 'wss']).login(proofOf(users.noted(user)))
  const refused = gateways.find(address => policy !== null && !permits(policy, address))
  if (refused !== undefined) users.wrong.push(`the chat page may not connect to ${refused}`)
}

/** Sends the headers of a browser that has opened the page by the name `localhost`. */
async function signInAtLocalhost(entry: string, user: string): Promise<number | undefined> {
  const url = new URL('/v1/login', entry)
  const host = `localhost:${url.port}`
  const headers = { host, origin: `${url.protocol}//${host}`, 'content-type': 'application/json' }
  const options = { method: 'POST', headers }
  // Without a server name, the certificate is compared with the URL instead of the header.
  const sent =
    url.protocol === 'https:'
      ? secureRequest(url, { ...options, servername: '' })
      : request(url, options)
  sent.end(JSON.stringify({ user, schemes: 'ws,wss' }))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  response.resume()
  return response.statusCode
}

/** Whether `connect-src` of a Content-Security-Policy has the address, its host or its scheme. */
function permits(policy: string, address: string): boolean {
  const { protocol, hostname, origin } = new URL(address)
  const [, sources = ''] = /connect-src ([^;]*)/.exec(policy) ?? []
  const allowed = [protocol, `${protocol}//${hostname}:*`, origin]
  return sources.split(' ').some(source => allowed.includes(source))
}
