import type { HookService } from '@ringset/services/adapters'
import type { Dispatcher } from '@ringset/services/api'
import type { Creations, ServiceContext } from '@ringset/services/foundation'
import { AuditLog } from '@ringset/services/records'
import type { NodeContext } from '#host/node-context.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

interface SharedWithRoles {
  hookService(): Promise<HookService | undefined>
}

/**
 * Administration code shared by a node's entry points, API servers and control port. It is loaded
 * on first use, because most nodes never need it.
 */
export class Administration {
  readonly audit: AuditLog
  readonly node: NodeContext
  readonly #parts: NodeParts
  readonly #routes: RouteHandler
  readonly #roles: SharedWithRoles
  #context: ServiceContext | undefined
  #dispatcher: Dispatcher | undefined

  constructor(parts: NodeParts, routes: RouteHandler, roles: SharedWithRoles, node: NodeContext) {
    this.node = node
    this.#roles = roles
    this.#parts = parts
    this.#routes = routes
    this.audit = new AuditLog(routes.records, parts.log)
  }

  close(): void {
    this.#dispatcher?.close()
    this.audit.close()
  }

  async context(): Promise<ServiceContext> {
    const { openContext } = await import('./open-context.ts')
    this.#context ??= openContext(this.#parts, this.#routes, () => this.#roles.hookService())
    return this.#context
  }

  /** See `Creations.assign`. */
  async assignCreation(...assignment: Parameters<Creations['assign']>): Promise<void> {
    const { Creations } = await import('@ringset/services/foundation')
    await new Creations(await this.context()).assign(...assignment)
  }

  async dispatcher(): Promise<Dispatcher> {
    if (this.#dispatcher) return this.#dispatcher
    const { openDispatcher } = await import('./open-dispatcher.ts')
    const { loadMethods } = await import('@ringset/services/api')
    const context = await this.context()
    const methods = await loadMethods(this.#parts.features)
    const shared = { audit: this.audit, forwarder: this.node.forwarder, methods }
    this.#dispatcher ??= openDispatcher(this.#parts, this.#routes, context, shared)
    return this.#dispatcher
  }
}
