import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import type { AddressInfo, Server } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { jwtVerify } from 'jose'

type Handler = (request: IncomingMessage, body: string) => Promise<[number, object]>

const serving = (handle: Handler) => async (request: IncomingMessage, response: ServerResponse) => {
  const [status, answer] = await handle(request, await text(request)).catch(
    () => [403, {}] as const
  )
  response.writeHead(status).end(JSON.stringify(answer))
}

async function urlOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/**
 * Stand-ins for APNs and FCM. Each refuses its first credential as expired. A device token that
 * begins with `dead` is unregistered, and one with `bad` belongs to another environment. They
 * refuse what Apple's "Handling notification responses from APNs" and the `Message` and `ErrorCode`
 * pages of the FCM HTTP v1 reference list.
 */
export async function startAppPushServices(folder: string) {
  const apple = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const google = generateKeyPairSync('rsa', { modulusLength: 2_048 })
  const alerts: Record<'apns' | 'fcm', { title: string; body: string }[]> = { apns: [], fcm: [] }
  let firstToken: string | undefined
  const onApns = serving(async ({ url, headers }, body) => {
    const token = headers.authorization!.replace('bearer ', '')
    const { protectedHeader } = await jwtVerify(token, apple.publicKey, {
      issuer: 'T',
      maxTokenAge: 3_600
    })
    firstToken ??= token
    if (token === firstToken) return [403, { reason: 'ExpiredProviderToken' }]
    if (protectedHeader.kid !== 'K' || headers['apns-topic'] !== 'app') return [400, {}]
    if (Buffer.byteLength(`${headers['apns-collapse-id']}`) > 64)
      return [400, { reason: 'BadCollapseId' }]
    if (!/^\d+$/.test(`${headers['apns-expiration']}`))
      return [400, { reason: 'BadExpirationDate' }]
    if (headers['apns-push-type'] !== 'alert') return [400, { reason: 'InvalidPushType' }]
    if (Buffer.byteLength(body) > 4_096) return [413, { reason: 'PayloadTooLarge' }]
    if (url!.startsWith('/3/device/dead')) return [410, { reason: 'Unregistered' }]
    if (url!.startsWith('/3/device/bad')) return [400, { reason: 'BadDeviceToken' }]
    alerts.apns.push(JSON.parse(body).aps.alert)
    return [200, {}]
  })
  let grants = 0
  const onFcm = serving(async ({ url, headers }, body) => {
    if (url === '/token') {
      await jwtVerify(new URLSearchParams(body).get('assertion')!, google.publicKey, {
        audience: account.token_uri
      })
      return [200, { access_token: `t${++grants}` }]
    }
    if (headers.authorization !== 'Bearer t2')
      return [401, { error: { status: 'UNAUTHENTICATED' } }]
    const { token, ...message } = JSON.parse(body).message
    const error = { status: 'NOT_FOUND' }
    const texts = [message.data, message.apns.headers].flatMap(Object.values)
    const isValid =
      Buffer.byteLength(JSON.stringify(message)) <= 4_096 &&
      texts.every(value => typeof value === 'string') &&
      !Object.keys(message.data).some(key => /^(from$|message_type$|google|gcm)/.test(key)) &&
      Number(/^(\d+)s$/.exec(message.android.ttl)?.[1]) <= 28 * 86_400
    if (!isValid) return [400, { error: { status: 'INVALID_ARGUMENT' } }]
    if (token.startsWith('dead'))
      return [404, { error: { ...error, details: [{ errorCode: 'UNREGISTERED' }] } }]
    if (token.startsWith('bad') || url !== '/v1/projects/p/messages:send') return [404, { error }]
    alerts.fcm.push(message.notification)
    return [200, {}]
  })
  const servers = [createHttp2Server().on('request', onApns as never), createServer(onFcm)] as const
  const apns = {
    url: await urlOf(servers[0]),
    keyFile: join(folder, 'apns.p8'),
    keyId: 'K',
    teamId: 'T',
    topic: 'app'
  }
  const fcm = { url: await urlOf(servers[1]), keyFile: join(folder, 'fcm.json') }
  const pem = { type: 'pkcs8', format: 'pem' } as const
  const account = {
    project_id: 'p',
    client_email: 'a@example.org',
    token_uri: `${fcm.url}/token` as string
  }
  writeFileSync(apns.keyFile, apple.privateKey.export(pem), { mode: 0o600 })
  writeFileSync(
    fcm.keyFile,
    JSON.stringify({ ...account, private_key: google.privateKey.export(pem) }),
    { mode: 0o600 }
  )
  return { alerts, config: { apns, fcm }, close: () => servers.map(server => server.close()) }
}
