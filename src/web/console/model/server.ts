import { signal } from '@preact/signals'
import { consoleHeader, type Reads, type Writes } from '@ringset/operations/console-api'
import pRetry from 'p-retry'
import { tabValues } from '../../chat/model/browser-storage.ts'
import { deviceKey } from '../../chat/view/sign-in/device-key.ts'

/** An error from the server, or UNREACHABLE. */
export class Failure extends Error {
  readonly code: string
  readonly remedy: string
  readonly status: number
  /** Set for SECOND_FACTOR_REQUIRED. */
  readonly ticket: string

  constructor(
    { code = 'UNREACHABLE', message = 'No entry point responds.', remedy = '', ticket = '' },
    status = 0
  ) {
    super(message)
    this.code = code
    this.remedy = remedy
    this.status = status
    this.ticket = ticket
  }
}

interface Session {
  readonly token: string
  /** Absent for a connect token that the operator has entered. */
  readonly renewal?: string | undefined
}

export interface Proof {
  readonly user?: string
  readonly password?: string
  readonly credential?: string
}

const home = new URL('..', location.href).href
const sessionKey = `ringset console ${home}`
const visitKey = `${sessionKey} provider`
const answerMs = 20_000
/** The sign-in timeout. During a password-guessing attack, several attempts may be needed. */
const signInMs = 120_000

/** The console session. It lasts until the tab closes, and is separate from the chat page's. */
export const session = signal(tabValues.get(sessionKey) as Session | undefined)
/** URLs of the entry points. The first one is in use. */
let entries = [home]
let renewing: Promise<void> | undefined

export function learnOrigins(origins: readonly string[]): void {
  entries = [...new Set([...entries, ...origins.map(origin => `${origin}/`)])]
}

/** Fails over to the next entry point, unless that has happened since `failed` was used. */
export function failOver(failed = entries[0]): void {
  if (entries[0] === failed) entries.push(entries.shift()!)
}

export const entryUrl = (path: string): string => new URL(path, entries[0]).href

/** Tries each entry point once. A lone entry point is tried twice, because it may be a proxy. */
export async function read<Name extends keyof Reads>(
  call: Name,
  query: { readonly name?: string; readonly known?: number } = {},
  timeoutMs = answerMs
): Promise<Reads[Name]> {
  const search = new URLSearchParams(Object.entries(query).map(([key, value]) => [key, `${value}`]))
  const isOfEntry = ({ status }: Failure): boolean =>
    status === 0 || (status >= 500 && call === 'overview')
  const attempt = async (): Promise<Reads[Name]> => {
    const [entry] = entries
    try {
      return await signedRequest(`console/api/${call}?${search}`, undefined, timeoutMs)
    } catch (error) {
      if (isOfEntry(error as Failure)) failOver(entry)
      throw error
    }
  }
  return await pRetry(attempt, {
    retries: Math.max(1, entries.length - 1),
    minTimeout: 0,
    shouldRetry: ({ error }) => isOfEntry(error as Failure)
  })
}

/**
 * Sends a write request, without retries. After UNREACHABLE, the audit log shows whether it
 * arrived.
 */
export function write<Name extends keyof Writes>(
  call: Name,
  body: Writes[Name][0]
): Promise<Writes[Name][1]> {
  return signedRequest(`console/api/${call}`, body, answerMs)
}

export async function signIn(proof: Proof): Promise<void> {
  const body = { ...proof, deviceName: 'Console', deviceKey: proof.password && deviceKey() }
  for (const untilMs = Date.now() + signInMs; ;) {
    try {
      return setSession(await request<Session>('v1/login', body))
    } catch (error) {
      const isBusy = ['RATE_LIMITED', 'OVERLOADED'].includes((error as Failure).code)
      if (!isBusy || Date.now() > untilMs) throw error
      await new Promise(resolve => setTimeout(resolve, 1_000))
    }
  }
}

export async function continueSignIn(renewal: string | undefined): Promise<void> {
  setSession(await request<Session>('v1/token', { renewal }))
}

/** In demo mode, signs in with the secret in the URL, and then removes it from the URL. */
export function takeSecret(): void {
  const token = /^#secret=(\w+)$/.exec(location.hash)?.[1]
  if (token === undefined) return
  setSession({ token })
  location.replace('#cluster')
}

/** Redirects to the identity provider. */
export async function visitProvider(): Promise<void> {
  const bytes = crypto.getRandomValues(new Uint8Array(24))
  const secret = Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')
  const { url } = await request<{ url: string }>('v1/oidc/start', { secret, page: 'console' })
  tabValues.set(visitKey, { secret, hash: location.hash })
  location.assign(url)
}

/** Completes the sign-in if the identity provider has sent the browser here. */
export async function returnFromProvider(): Promise<void> {
  const response = new URLSearchParams(location.hash.slice(1)).get('oidc')
  if (response === null) return
  const visit = tabValues.get(visitKey) as { secret: string; hash: string } | undefined
  tabValues.set(visitKey, undefined)
  location.replace(visit?.hash || '#cluster')
  if (visit === undefined) return
  const { renewal } = await request<Session>('v1/oidc/finish', { secret: visit.secret, response })
  await continueSignIn(renewal)
}

/** Signs out, and revokes the sign-in's tokens if an entry point is reachable. */
export function endSession(): void {
  const renewal = session.value?.renewal
  if (renewal !== undefined) request('v1/logout', { renewal }).catch(() => {})
  setSession(undefined)
}

export function setSession(next: Session | undefined): void {
  session.value = next && { token: next.token, renewal: next.renewal }
  tabValues.set(sessionKey, session.value)
}

async function signedRequest<T>(path: string, body: unknown, timeoutMs: number): Promise<T> {
  const send = (): Promise<T> => {
    const token = session.value?.token
    const headers = { [consoleHeader]: '1', ...(token && { authorization: `Bearer ${token}` }) }
    return request(path, body, timeoutMs, headers)
  }
  try {
    return await send()
  } catch (error) {
    const renewal = session.value?.renewal
    if ((error as Failure).status !== 401 || renewal === undefined) throw error
    renewing ??= request<Session>('v1/token', { renewal, rotates: true })
      .then(setSession)
      .finally(() => {
        renewing = undefined
      })
    await renewing
    return await send()
  }
}

async function request<T>(path: string, body: unknown, timeoutMs = answerMs, headers = {}) {
  const post = body !== undefined && {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json' },
    body: JSON.stringify(body)
  }
  const options = { headers, signal: AbortSignal.timeout(timeoutMs), ...post }
  const response = await fetch(entryUrl(path), options).catch(() => undefined)
  const answer = await response?.json().catch(() => undefined)
  if (answer === undefined) throw new Failure({})
  if (!response!.ok) throw new Failure(answer, response!.status)
  return answer as T
}
