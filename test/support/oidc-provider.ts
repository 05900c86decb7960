import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import Provider from 'oidc-provider'

type Claims = Readonly<Record<string, unknown>>

/**
 * A real OpenID Connect provider on loopback. Its page has a link for each user, whose text is the
 * subject: in a browser, `page.getByRole('link', { name: 'ann' }).click()` signs in.
 */
export class TestProvider {
  /** The claims of the users, by subject. Tests may change them. */
  readonly users: Record<string, Claims>
  /** The `sid` of each sign-in. */
  readonly sessions: unknown[] = []
  /** Accepts only `client_secret_basic`, and refuses UserInfo, as AD FS may. */
  isStrict = false
  /** How long ago the user entered credentials, which a later sign-in then reports. */
  sessionAgeSeconds = 0
  readonly #server = createServer()
  readonly #key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  readonly #secret = randomBytes(24).toString('base64url')

  private constructor(users: Record<string, Claims>) {
    this.users = users
  }

  /** @param publicUrl `entry.publicUrl` of the cluster, which need not be running yet. */
  static async start(publicUrl: string, users: Record<string, Claims>): Promise<TestProvider> {
    const test = new TestProvider(users)
    await once(test.#server.listen(0, '127.0.0.1'), 'listening')
    const provider = test.#provider(publicUrl)
    provider.on('authorization_code.saved', ({ sid }) => test.sessions.push(sid))
    const handle = provider.callback()
    test.#server.on('request', (request, response) => {
      const lacksBasic = request.url === '/token' && !request.headers.authorization
      if (test.isStrict && (lacksBasic || request.url === '/me')) {
        response.writeHead(lacksBasic ? 400 : 403, { 'content-type': 'application/json' })
        response.end(lacksBasic ? '{"error":"invalid_client"}' : '')
      } else if (!request.url!.startsWith('/interaction/')) void handle(request, response)
      else test.#interact(provider, request, response).catch(() => response.destroy())
    })
    return test
  }

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** The value of `entry.oidc`. It writes the client secret into `folder`. */
  settings(folder: string) {
    const clientSecretFile = join(folder, 'oidc-secret')
    writeFileSync(clientSecretFile, this.#secret, { mode: 0o600 })
    return {
      issuer: this.issuer,
      clientId: 'ringset',
      clientSecretFile,
      admission: { values: ['*'] }
    }
  }

  /** Does what a browser does from `url` on, and resolves with the redirect to the entry point. */
  async signIn(url: string, subject: string): Promise<URL> {
    const cookies = new Map<string, string>()
    let at = new URL(url)
    while (at.origin === this.issuer) {
      if (at.pathname.startsWith('/interaction/')) at.searchParams.set('user', subject)
      const cookie = [...cookies.values()].join('; ')
      const answer = await fetch(at, { redirect: 'manual', headers: { cookie } })
      const text = await answer.text()
      for (const line of answer.headers.getSetCookie()) {
        cookies.set(line.split('=')[0]!, line.split(';')[0]!)
      }
      const location = answer.headers.get('location')
      if (location === null) throw new Error(`the provider has answered: ${text}`)
      at = new URL(location, at)
    }
    return at
  }

  logoutToken(claims: Claims): Promise<string> {
    const events = { 'http://schemas.openid.net/event/backchannel-logout': {} }
    return new SignJWT({ iss: this.issuer, aud: 'ringset', events, ...claims })
      .setProtectedHeader({ alg: 'ES256' })
      .setIssuedAt()
      .sign(this.#key)
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }

  #provider(publicUrl: string): Provider {
    return new Provider(this.issuer, {
      clients: [
        {
          client_id: 'ringset',
          client_secret: this.#secret,
          redirect_uris: [`${publicUrl}/v1/oidc/callback`],
          grant_types: ['authorization_code', 'refresh_token'],
          backchannel_logout_uri: `${publicUrl}/v1/oidc/logout`,
          backchannel_logout_session_required: true,
          id_token_signed_response_alg: 'ES256',
          require_auth_time: true
        }
      ],
      jwks: { keys: [this.#key.export({ format: 'jwk' })] },
      cookies: { keys: [this.#secret] },
      pkce: { required: () => true },
      features: { devInteractions: { enabled: false }, backchannelLogout: { enabled: true } },
      rotateRefreshToken: true,
      ttl: {
        AccessToken: 60,
        Grant: 600,
        IdToken: 60,
        Interaction: 600,
        RefreshToken: 600,
        Session: 600
      },
      claims: {
        profile: ['name', 'preferred_username', 'picture', 'groups'],
        email: ['email', 'email_verified']
      },
      findAccount: (_, sub) =>
        this.users[sub] && { accountId: sub, claims: () => ({ ...this.users[sub], sub }) }
    })
  }

  async #interact(provider: Provider, request: IncomingMessage, response: ServerResponse) {
    const accountId = new URL(request.url!, this.issuer).searchParams.get('user')
    if (accountId === null) {
      const links = Object.keys(this.users).map(sub => `<p><a href="?user=${sub}">${sub}</a>`)
      response.writeHead(200, { 'content-type': 'text/html' })
      response.end(`<!doctype html><title>Provider</title>${links.join('')}`)
      return
    }
    const { params } = await provider.interactionDetails(request, response)
    const grant = new provider.Grant({ accountId, clientId: 'ringset' })
    grant.addOIDCScope(params.scope as string)
    const result = {
      login: { accountId, ts: Math.floor(Date.now() / 1_000) - this.sessionAgeSeconds },
      consent: { grantId: await grant.save() }
    }
    await provider.interactionFinished(request, response, result)
  }
}
