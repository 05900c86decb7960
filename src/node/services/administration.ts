import type { Dispatcher } from '../../services/api/dispatcher.ts'
import { AuditLog } from '../../services/foundation/audit/audit-log.ts'
import type { Directory } from '../../services/foundation/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/**
 * What the API servers, the console and the control port of a node share. Most nodes never get
 * such a call, so the code is loaded with the first one.
 */
export class Administration {
  readonly audit: AuditLog
  readonly #parts: NodeParts
  readonly #routes: RouteHandler
  #directory: Directory | undefined
  #dispatcher: Dispatcher | undefined

  constructor(parts: NodeParts, routes: RouteHandler) {
    this.#parts = parts
    this.#routes = routes
    this.audit = new AuditLog(routes.records, parts.log)
  }

  async directory(): Promise<Directory> {
    const { config, clock, keeper } = this.#parts
    const { Directory } = await import('../../services/foundation/directory/directory.ts')
    this.#directory ??= new Directory({
      records: this.#routes.records,
      cluster: config.cluster,
      wallMs: clock.wallMs,
      tenants: () => keeper.view().table?.tenants
    })
    return this.#directory
  }

  async dispatcher(): Promise<Dispatcher> {
    const { openDispatcher } = await import('./open-dispatcher.ts')
    const directory = await this.directory()
    this.#dispatcher ??= openDispatcher(this.#parts, this.#routes, directory, this.audit)
    return this.#dispatcher
  }
}
