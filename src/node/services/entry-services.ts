import { PublicHttpClient } from '@ringset/net/http'
import { scopesOfKey } from '@ringset/routing-table/access'
import { accountService, directoryService } from '@ringset/services/accounts'
import { fileService } from '@ringset/services/files'
import {
  currentUid,
  hasLinkSource,
  hideWithdrawnGroups,
  type ServiceContext,
  SessionStore
} from '@ringset/services/foundation'
import type { EntryService, ExamineField } from '@ringset/services/routes'
import {
  applyGuestRole,
  type ChangeSettings,
  defaultGroups,
  teamService
} from '@ringset/services/team'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import { openFiles } from './open-files.ts'

/** An entry point's core services. Only nodes with an entry point load this module. */
export function entryServices(
  parts: NodeParts,
  routes: RouteHandler,
  context: ServiceContext,
  changeSettings: ChangeSettings | undefined
): EntryService[] {
  const { config, clock, directory, log, records } = context
  const examine: ExamineField = given => context.asUser(given.uid).examine(given)
  const http = new PublicHttpClient(config.outbound)
  const features = context.enabledFeatures
  const welcome = defaultGroups(context)
  return [
    ({ signIns }) => {
      // The provider's guests join their groups only at the first sign-in.
      if (config.entry.signIn !== 'accounts') return
      signIns.beforeBegin(({ uid }) => hideWithdrawnGroups(context, uid))
    },
    directoryService({ directory, config, http, log, clock, examine, features, welcome }),
    () => new SessionStore(records, clock.wallMs).handleExpiry(),
    accountService({
      settings: config.entry,
      table: context.table,
      cluster: config.cluster.name,
      teamName: () => config.directory.teamName,
      currentUid: userName => currentUid(context, userName),
      hasLinkSource: (uid, account) => hasLinkSource(context, uid, account),
      onConfirmed: user => applyGuestRole(context, user),
      clock,
      log,
      tokenKeys: parts.secrets.tokenKeys
    }),
    teamService({ ...context, changeSettings }),
    fileService(
      openFiles(parts, routes, context.asUser),
      examine,
      async (keyHash, uid) =>
        scopesOfKey(context.table().table, keyHash, clock.wallMs()).includes('messages:write') ||
        (await (await context.userKeys())?.hashOf(uid)) === keyHash
    )
  ]
}
