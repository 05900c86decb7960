import { limiterEnv } from '@ringset/core/limits'
import { PublicHttpClient } from '@ringset/net/http-client.ts'
import { botService } from '#services/features/bots/bot-service.ts'
import { Bots } from '#services/features/bots/bots.ts'
import { callService } from '#services/features/calls/call-service.ts'
import { fileService } from '#services/features/files/file-routes.ts'
import { handleImportTasks } from '#services/features/import/erased-users.ts'
import { LinkPreviews } from '#services/features/personal/link-previews.ts'
import { personalService } from '#services/features/personal/personal.ts'
import { scheduleService } from '#services/features/schedule/schedule-routes.ts'
import { defaultGroups } from '#services/features/team/default-groups.ts'
import type { ChangeSettings } from '#services/features/team/new-team.ts'
import { applyGuestRole } from '#services/features/team/provider-guests.ts'
import { teamService } from '#services/features/team/team.ts'
import { accountService } from '#services/foundation/accounts/account-service.ts'
import type { ServiceContext } from '#services/foundation/context/context.ts'
import { enabledFeatures } from '#services/foundation/context/enabled-features.ts'
import { SessionStore } from '#services/foundation/devices/stored-session.ts'
import { directoryService } from '#services/foundation/directory/directory-service.ts'
import { ParserThread } from '#services/foundation/parsing/parser-thread.ts'
import type { ExamineField } from '#services/foundation/routes/examine-field.ts'
import type { EntryService } from '#services/foundation/routes/service.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import type { Administration } from './administration.ts'
import { openFiles } from './open-files.ts'
import { pushService } from './push-senders.ts'

/** The services of an entry point. Only nodes with an entry point load this module. */
export function entryServices(
  parts: NodeParts,
  routes: RouteHandler,
  context: ServiceContext,
  administration: Administration,
  changeSettings: ChangeSettings | undefined
): EntryService[] {
  const { config, clock, directory, log, records } = context
  const examine: ExamineField = given => context.asUser(given.uid).examine(given)
  const http = new PublicHttpClient(config.outbound)
  const features = () => enabledFeatures(config, context.table())
  const welcome = defaultGroups(context)
  const parser = new ParserThread(limiterEnv(context))
  return [
    directoryService({ directory, config, http, log, clock, examine, features, welcome }),
    () => new SessionStore(records, clock.wallMs).handleExpiry(),
    () => handleImportTasks(context),
    accountService({
      settings: config.entry,
      table: context.table,
      cluster: config.cluster.name,
      teamName: () => config.directory.teamName,
      onConfirmed: user => applyGuestRole(context, user),
      clock,
      log,
      tokenKeys: parts.secrets.tokenKeys
    }),
    teamService({
      ...context,
      changeSettings,
      api: async operator => (await administration.dispatcher()).callsOf(operator)
    }),
    ({ routes }) => void routes.app.addHook('onClose', () => parser.close()),
    personalService(new LinkPreviews(context, parser), clock.wallMs),
    scheduleService(context),
    fileService(openFiles(parts, routes), examine, new Bots(context)),
    botService(context, parser),
    callService(context),
    pushService(parts, routes, uid => directory.displayName(uid))
  ]
}
