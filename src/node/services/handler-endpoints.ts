import { type EndpointId, isHttpEndpoint, type RoleEnv } from '@ringset/protocol'
import { isProduction } from '@ringset/routing-table'
import type { HttpEndpoints } from '@ringset/services/adapters'
import type { Transfer } from '@ringset/transfer'
import type { NodeParts } from '../node-parts.ts'

/** Connects a gateway with the HTTP endpoints that serve handlers. */
export class HandlerEndpoints {
  readonly #parts: NodeParts
  #endpoints: HttpEndpoints | undefined
  #starting: Promise<void> | undefined

  constructor(parts: NodeParts) {
    this.#parts = parts
  }

  /** The environment of the gateway, whose packets can also reach the endpoints. */
  envOf(env: RoleEnv): RoleEnv {
    return {
      ...env,
      send: (to, sent) =>
        this.#endpoints !== undefined && isHttpEndpoint(to)
          ? this.#endpoints.send(to, sent)
          : env.send(to, sent)
    }
  }

  /** The adapter is loaded when the configuration has its first endpoint. */
  serve(gateway: Transfer): this {
    const { config, settings } = this.#parts
    settings.watch(() => {
      if (config.handlers.endpoints.length > 0) this.#starting ??= this.#start(gateway)
    })
    return this
  }

  async close(): Promise<void> {
    this.#starting ??= Promise.resolve()
    await this.#starting
    this.#endpoints?.close()
  }

  async #start(gateway: Transfer): Promise<void> {
    const { config, keeper, settings, runner, log } = this.#parts
    const { HttpEndpoints } = await import('@ringset/services/adapters')
    const { handlers } = gateway
    const input = (event: () => unknown): void => runner.run(gateway, event)
    const ports: ConstructorParameters<typeof HttpEndpoints>[2] = {
      offer: (from, offer, facts) => input(() => handlers.offer(from, offer, facts)),
      deliver: (from, sent) => input(() => gateway.onPacket(from, sent)),
      remove: (from: EndpointId) => input(() => handlers.instances.remove(from)),
      isProduction: () => isProduction(keeper.view().table)
    }
    this.#endpoints = new HttpEndpoints(config, settings.file, ports, log)
  }
}
