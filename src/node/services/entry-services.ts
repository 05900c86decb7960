import { PublicHttpClient } from '@ringset/net/http-client.ts'
import { scopesOfKey } from '@ringset/routing-table/api-keys.ts'
import { fileService } from '@ringset/services/files/file-routes.ts'
import { accountService } from '@ringset/services/foundation/accounts/account-service.ts'
import type { ServiceContext } from '@ringset/services/foundation/context/context.ts'
import { SessionStore } from '@ringset/services/foundation/devices/stored-session.ts'
import { directoryService } from '@ringset/services/foundation/directory/directory-service.ts'
import type { ExamineField } from '@ringset/services/foundation/routes/examine-field.ts'
import type { EntryService } from '@ringset/services/foundation/routes/service.ts'
import { hideWithdrawnGroups } from '@ringset/services/foundation/users/demotion.ts'
import { hasLinkSource } from '@ringset/services/foundation/users/link-sources.ts'
import { currentUid } from '@ringset/services/foundation/users/retired-uids.ts'
import { defaultGroups } from '@ringset/services/team/default-groups.ts'
import type { ChangeSettings } from '@ringset/services/team/new-team.ts'
import { applyGuestRole } from '@ringset/services/team/provider-guests.ts'
import { teamService } from '@ringset/services/team/team.ts'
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
      openFiles(parts, routes),
      examine,
      async (keyHash, uid) =>
        scopesOfKey(context.table().table?.apiKeys, keyHash, clock.wallMs()).includes(
          'messages:write'
        ) || (await (await context.userKeys())?.hashOf(uid)) === keyHash
    )
  ]
}
