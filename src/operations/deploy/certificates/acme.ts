import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  X509Certificate
} from 'node:crypto'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { RingsetError, reasonOf } from '@ringset/base'
import { type ClusterConfig, installed, readCredential } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { DialingAgent, proxyFor, TunnelAgent } from '@ringset/net'
import { outboundFetch } from '@ringset/net/http'
import { retryAfterMsOf } from '@ringset/net/portable'
import { calculateJwkThumbprint } from 'jose'
import { hostOfUrl, pathsOf, type Setup, write } from '../deploy-folder.ts'
import { isTemporary } from './public-certificate.ts'
import { certificateAt, pemOf, sharedKey } from './shared-certificate.ts'

export const letsEncrypt = 'https://acme-v02.api.letsencrypt.org/directory'

type Account = NonNullable<Setup['acme']> & {
  readonly name: string
  readonly formerName?: string | undefined
  readonly key: string
  /** The public port of each machine. */
  readonly machines: readonly { readonly host: string; readonly port: number }[]
}

type Problem = { readonly type?: string; readonly detail?: string }

function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return pemOf(privateKey)
}

/**
 * The ACME account that all machines share. The response to an HTTP challenge depends only on its
 * token and the account, so any machine's proxy can serve it. Creates its key on the first call.
 */
export async function acmeAccount(
  directory: string,
  { acme, formerUrl }: Setup,
  { entry, nodes }: ClusterConfig
) {
  const name = hostOfUrl(entry.publicUrl!)
  const port = Number(new URL(entry.publicUrl!).port) || 443
  const path = pathsOf(directory).acmeKey
  if (!existsSync(path)) write(path, newKey())
  const account: Account = {
    ...acme!,
    name,
    formerName: formerUrl && hostOfUrl(formerUrl),
    key: readCredential(path),
    machines: [...new Set(nodes.map(({ host }) => host))].map(host => ({ host, port }))
  }
  return {
    thumbprint: await calculateJwkThumbprint(createPublicKey(account.key)),
    files: { 'proxy/acme.json': JSON.stringify(account) }
  }
}

/** Whether a certificate is due for renewal, which it is in the last third of its lifetime. */
export function isDue(pem: string | undefined, name: string, nowMs: number): boolean {
  if (!pem) return true
  const certificate = new X509Certificate(pem)
  if (isTemporary(certificate) || !certificate.checkHost(name)) return true
  const fromMs = Date.parse(certificate.validFrom)
  const untilMs = Date.parse(certificate.validTo)
  return untilMs - nowMs < (untilMs - fromMs) / 3
}

/**
 * Renews the certificate on the local machine. On failure, the old certificate is kept. Throws
 * ACME_FAILED and USAGE.
 */
export async function renewCertificate(
  force: boolean
): Promise<{ renewed: boolean; expires: string }> {
  const path = join(installed.proxy, 'acme.json')
  if (!existsSync(path)) {
    const text =
      "this machine has no ACME certificate: run this command as root on a machine of a deployment with `--acme`. To replace your own certificate, put it in the deployment's `public` folder, and run `ringset deploy install`"
    throw new RingsetError('USAGE', text)
  }
  const account: Account = JSON.parse(readCredential(path))
  const renewed = force || isDue(textOf(installed.issued), account.name, Date.now())
  if (renewed) {
    const pem = await nextCertificate(account, force).catch(cause => {
      const text = `no certificate for ${account.name} from ${account.server}: ${reasonOf(cause)}`
      throw new RingsetError('ACME_FAILED', text, {}, cause)
    })
    // This file tells the systemd unit to reload nginx. The unit removes it once that succeeds.
    write(join(dirname(installed.issued), 'changed'), '')
    write(installed.issued, pem)
  }
  const { validTo } = new X509Certificate(readCredential(installed.issued))
  return { renewed, expires: new Date(validTo).toISOString() }
}

/**
 * Copies the certificate of a machine that has renewed already, or else orders one.
 * @param isForced orders one with a random key, because the present key may have leaked.
 */
export async function nextCertificate(account: Account, isForced: boolean): Promise<string> {
  const { name, formerName = name, machines, key: accountKey } = account
  const served = await Promise.all(
    (isForced ? [] : machines).map(to => certificateAt(to, name, accountKey).catch(() => undefined))
  )
  const renewed = served.find(pem => !isDue(pem, name, Date.now()))
  if (renewed !== undefined) return renewed
  const key = isForced ? newKey() : pemOf(sharedKey(accountKey, Date.now()))
  // Tolerate a failure for the former name, which may no longer resolve to this machine.
  return await order(account, [name, formerName], key).catch(error => {
    if (formerName === name) throw error
    return order(account, [name], key)
  })
}

function refuseRateLimit<T extends { status: number; data?: Problem; headers: object }>(
  response: T
): T {
  const { status, data, headers } = response
  if (status !== 429 && data?.type !== 'urn:ietf:params:acme:error:rateLimited') return response
  const waitMs = retryAfterMsOf(Reflect.get(headers, 'retry-after'))
  const until = waitMs ? ` until ${new Date(Date.now() + waitMs).toISOString()}` : ''
  throw new Error(`the CA's rate limit applies${until}: ${data?.detail ?? 'it gave no reason'}`)
}

async function order(
  { server, email, name, key: accountKey }: Account,
  names: string[],
  key: string
): Promise<string> {
  // Check connectivity directly, because the library hides the cause when a request gets no
  // response.
  await outboundFetch(server, {}).catch(cause => {
    throw new Error(`this machine cannot reach the ACME server: ${reasonOf(cause)}`)
  })
  const { Client, crypto, axios } = (await import('acme-client')).default
  const proxy = proxyFor(new URL(server))
  const httpsAgent = proxy ? new TunnelAgent(proxy) : new DialingAgent('https:')
  Object.assign(axios.defaults, { proxy: false, httpsAgent })
  // The library would sleep through a `Retry-After` of hours. The systemd timer retries instead.
  Object.assign(Reflect.get(axios.defaults, 'acmeSettings'), { retryMaxAttempts: 0 })
  const interceptor = axios.interceptors.response.use(refuseRateLimit)
  using _ = { [Symbol.dispose]: () => axios.interceptors.response.eject(interceptor) }
  const [, csr] = await crypto.createCsr({ altNames: [...new Set(names)] }, key)
  const nothing = async () => {}
  const chain = await new Client({ directoryUrl: server, accountKey, backoffMin: 1_000 }).auto({
    csr,
    email,
    termsOfServiceAgreed: true,
    challengePriority: ['http-01'],
    // There is nothing to set up, because nginx answers every challenge for this account.
    challengeCreateFn: nothing,
    challengeRemoveFn: nothing,
    skipChallengeVerification: true
  })
  // Check the key, because two machines that request a certificate at the same time may get the
  // same ACME order.
  const isOwn = new X509Certificate(chain).checkPrivateKey(createPrivateKey(key))
  if (!isOwn || isDue(chain, name, Date.now()))
    throw new Error('the issued certificate is not usable')
  return `${chain.trim()}\n${key}`
}
