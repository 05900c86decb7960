import { RingsetError } from '@ringset/base'
import {
  ArbiterCalls,
  type ClusterControl,
  type ControlClient,
  operatorTimeoutMs
} from '@ringset/control/interface'
import { createApiKey, hashOfApiKey } from '@ringset/net'
import { type ApiKey, keyIdOf } from '@ringset/routing-table/access'

export interface KeyChange {
  readonly key: ApiKey
  /** Nodes that do not respond, or have not received the change yet. */
  readonly pending: readonly string[]
}

/**
 * Replaces the text of a key by its id, so that the secret is never printed or sent. The text may
 * be copied with its surroundings, such as `Bearer`. A name or an id stays as it is.
 */
export function keyNameOrId(typed: string): string {
  const secret = /rsk_[\w-]{43}(?![\w-])/.exec(typed)?.[0]
  return secret === undefined ? typed : keyIdOf(hashOfApiKey(secret))
}

/** Creates, lists and revokes the server API keys. */
export class KeyOperator {
  readonly #cluster: ClusterControl
  readonly #arbiters: ArbiterCalls<ControlClient>

  constructor(cluster: ClusterControl, timeoutMs = operatorTimeoutMs) {
    this.#cluster = cluster
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
  }

  /** Lists the API keys from the node with the newest table, so it works without the arbiters. */
  async list(): Promise<readonly ApiKey[]> {
    return (await this.#arbiters.table()).apiKeys ?? []
  }

  /**
   * Creates an API key. Only the hash of `secret` leaves this process. Throws API_KEY_EXISTS,
   * TOO_MANY_API_KEYS, TENANT_UNKNOWN, USAGE.
   */
  async create(
    permissions: Omit<ApiKey, 'hash' | 'createdAtMs'>
  ): Promise<KeyChange & { readonly secret: string }> {
    const secret = createApiKey()
    const scopes = [...new Set(permissions.scopes)].sort()
    const key = { ...permissions, scopes, hash: hashOfApiKey(secret), createdAtMs: Date.now() }
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.addApiKey(key))
    return { secret, key, pending: await this.#arbiters.spread(epoch) }
  }

  /**
   * Checks a tenant that a person has typed, because the arbiters know only those with slots, and
   * accept any other well-formed id. Throws TENANT_UNKNOWN and TENANT_ERASED.
   */
  async requireTenant(tenant: string): Promise<void> {
    if (tenant === '' || (await this.#arbiters.table()).tenantSeparator === undefined) return
    const { state } = await this.#cluster.api.getTenant({ tenant })
    if (state === 'erasing' || state === 'erased') throw new RingsetError('TENANT_ERASED')
  }

  /** Throws API_KEY_UNKNOWN. */
  async setScopes(name: string, scopes: readonly string[]): Promise<KeyChange> {
    const key = { ...(await this.#named(name)), scopes: [...new Set(scopes)].sort() }
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.setApiKeyScopes(key))
    return { key, pending: await this.#arbiters.spread(epoch) }
  }

  async #named(name: string): Promise<ApiKey> {
    const keys = await this.list()
    const key = keys.find(key => key.name === name) ?? keys.find(key => keyIdOf(key.hash) === name)
    if (key === undefined) throw new RingsetError('API_KEY_UNKNOWN', `there is no key ${name}`)
    return key
  }

  /** Revokes a key by its name or id. Throws API_KEY_UNKNOWN. */
  async revoke(name: string): Promise<KeyChange> {
    const key = await this.#named(name)
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.revokeApiKey(key))
    return { key, pending: await this.#arbiters.spread(epoch) }
  }
}
