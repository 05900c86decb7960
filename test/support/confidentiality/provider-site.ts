/* A team that signs in at a real OpenID Connect provider, and visitors who edit the address bar. */

import type { ClusterConfigInput } from '@ringset/control/config'
import { connect } from '@ringset/sdk/client'
import { singleConsoleConfig } from '../console.ts'
import { post } from '../entry-harness.ts'
import { type ProviderCluster, startProviderCluster } from '../provider-cluster.ts'
import { spawning } from './spawning.ts'

type Settings = NonNullable<NonNullable<ClusterConfigInput['entry']>['oidc']>
type Claims = Record<string, unknown>

const secretText = 'for members only'

/** The claims of a user whose address the provider has verified. */
export const verified = (name: string) => ({ email: `${name}@example.org`, email_verified: true })

/** A cluster with the open group `general`, and the group `project` for guests. */
export class ProviderSite {
  readonly cluster: ProviderCluster

  private constructor(cluster: ProviderCluster) {
    this.cluster = cluster
  }

  static async start(oidc: Settings): Promise<ProviderSite> {
    const { config } = await singleConsoleConfig()
    const settings = {
      ...config,
      cluster: { ...config.cluster, faultControl: true },
      directory: { defaultGroups: ['general'] },
      entry: { oidc }
    }
    const site = new ProviderSite(await startProviderCluster(settings, {}, spawning))
    await site.api.createGroup({
      group: 'general',
      owner: 'vera',
      settings: { joining: 'open' },
      exact: true
    })
    await site.api.createGroup({ group: 'project', owner: 'vera', exact: true })
    return site
  }

  get api() {
    return this.cluster.test.cluster.control.api
  }

  /**
   * Resolves with the response of the entry point. @param deletedScope is removed from `scope=`.
   */
  async signIn(subject: string, claims: Claims, deletedScope?: string) {
    const { provider, url } = this.cluster
    provider.users[subject] = claims
    const secret = subject.padEnd(32, '-')
    const address = new URL((await post(`${url}/v1/oidc/start`, { secret })).body.url)
    const scopes = address.searchParams.get('scope')!.split(' ')
    address.searchParams.set('scope', scopes.filter(one => one !== deletedScope).join(' '))
    const response = (await provider.signIn(address.href, subject)).search
    const { body } = await post(`${url}/v1/oidc/finish`, { secret, response })
    return body.code ? body : (await post(`${url}/v1/token`, { renewal: body.renewal })).body
  }

  /** Signs in and tries to read `general`. Resolves with `reads general`, or an error code. */
  async visit(subject: string, claims: Claims, deletedScope?: string): Promise<string> {
    const { code, uid, token } = await this.signIn(subject, claims, deletedScope)
    if (code !== undefined) return code
    const client = await connect({ entry: this.cluster.url, uid, token })
    const group = 'general'
    // A member may have joined already, and a guest must not read even after a refusal.
    await Promise.allSettled([client.group(group).join()])
    await this.api.sendMessage({ from: 'vera', group, text: secretText })
    return await client
      .history({ group }, { newest: 9 })
      .then(({ messages }) => messages.some(({ text }) => text === secretText))
      .then(
        hasRead => (hasRead ? 'reads general' : 'reads nothing'),
        error => error.code
      )
      .finally(() => client.close())
  }
}
