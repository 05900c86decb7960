import { hookWants, policyOf } from '@ringset/control/config'
import { postSignal } from '@ringset/route-client'
import { isDrained } from '@ringset/routing-table'
import { allows } from '@ringset/routing-table/access'
import { Accounts, Directory, termEraOf } from '@ringset/services/accounts'
import type { HookService } from '@ringset/services/adapters'
import type { Files } from '@ringset/services/files'
import {
  enabledFeatures,
  guestContacts,
  NodeBackend,
  type ServiceContext,
  UserCalls,
  UserGateway,
  uncharged
} from '@ringset/services/foundation'
import { GuestScopes, type UserKeys } from '@ringset/services/routes'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

export function openContext(
  parts: NodeParts,
  routes: RouteHandler,
  hookService: () => Promise<HookService | undefined>
): ServiceContext {
  const { config, clock, features, keeper, log, metrics, node } = parts
  const { records, budgets, link } = routes
  const backend = new NodeBackend(link, (name, kind, payload) => routes.call(name, kind, payload))
  const signal: ServiceContext['signal'] = payload =>
    uncharged(() => postSignal(link.env, link.route, payload))
  const gateway = new UserGateway({
    env: link.env,
    metrics,
    config,
    backend,
    signal,
    callLogic: (...request) => routes.callLogic(...request),
    async examine(uid, { field, place, text }) {
      if (text === '' || !hookWants(config.hook, field ? 'field' : 'message', uid)) return text
      const hooks = (await hookService())!
      return await uncharged(() => hooks.examine({ field, uid, place, text }))
    }
  })
  const guestScopes = new GuestScopes(backend.request, clock.nowMs)
  const tenants = () => keeper.view().table
  const splits = () => keeper.view().table?.splits
  let userKeys: Promise<UserKeys> | undefined
  let files: Promise<Files> | undefined
  const context: ServiceContext = {
    config,
    clock,
    log,
    metrics,
    records,
    budgets,
    directory: new Directory({
      records,
      cluster: config.cluster,
      wallMs: clock.wallMs,
      tenants,
      splits,
      termEra: () => termEraOf(keeper.view().table),
      isVisible: (...question) => guestScopes.isVisible(...question),
      isConfined: () => !allows(policyOf(config), 'find', ''),
      guestContacts: viewer => guestContacts(context, viewer)
    }),
    guestScopes,
    accounts: new Accounts(records, clock.wallMs, () => keeper.view()),
    table: () => keeper.view(),
    asUser: uid => new UserCalls(gateway, uid),
    isDrained: () => isDrained(keeper.view().table, node.id),
    asBackend: () => backend,
    async copyFile(uid, file) {
      files ??= import('./open-files.ts').then(({ openFiles }) =>
        openFiles(parts, routes, context.asUser)
      )
      return await (await files).copy(uid, file, file.session)
    },
    signal,
    enabledFeatures: () => enabledFeatures(config, features),
    changeCreation: (change, creation) =>
      context.changeTable(calls => calls.changeCreation({ change, ...creation })),
    changeTable: async call => await (await import('./change-table.ts')).changeTable(parts, call),
    creationSources: () => Promise.all(features.flatMap(one => one.creations?.(context) ?? [])),
    async userKeys() {
      userKeys ??= features.find(feature => feature.userKeys)?.userKeys?.(context)
      return await userKeys
    }
  }
  return context
}
