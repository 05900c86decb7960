import { PublicHttpClient } from '../../net/http-client.ts'
import { SessionStore } from '../../services/adapters/mqtt/stored-session.ts'
import type { ExamineField } from '../../services/entry/service/examine-field.ts'
import type { EntryService } from '../../services/entry/service/service.ts'
import { botService } from '../../services/features/bots/bot-service.ts'
import { Bots } from '../../services/features/bots/bots.ts'
import type { Moderation } from '../../services/features/bots/incoming-webhooks.ts'
import { callService } from '../../services/features/calls/call-service.ts'
import { fileService } from '../../services/features/files/file-routes.ts'
import { LinkPreviews } from '../../services/features/personal/link-previews.ts'
import { personalService } from '../../services/features/personal/personal.ts'
import { defaultGroups } from '../../services/features/team/default-groups.ts'
import { teamService } from '../../services/features/team/team.ts'
import { accountService } from '../../services/foundation/accounts/account-service.ts'
import type { Directory } from '../../services/foundation/directory/directory.ts'
import { directoryService } from '../../services/foundation/directory/directory-service.ts'
import { ParserThread } from '../../services/foundation/parsing/parser-thread.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import type { Administration } from './administration.ts'
import { botPorts } from './bot-ports.ts'
import { openFiles } from './open-files.ts'
import { pushService } from './push-senders.ts'
import { teamPorts } from './team-ports.ts'

/** The services of an entry point. Only nodes with an entry point load this module. */
export function entryServices(
  parts: NodeParts,
  routes: RouteHandler,
  directory: Directory,
  administration: Administration,
  moderation?: Moderation
): EntryService[] {
  const examine: ExamineField = moderation?.examine ?? (async ({ text }) => text)
  const services: EntryService[] = []
  const team = teamPorts(parts, routes, directory)
  services.push(directoryOf(parts, directory, examine, defaultGroups(team)))
  services.push(() => new SessionStore(routes.records, parts.clock.wallMs).handleExpiry())
  const { config, clock, secrets, log } = parts
  services.push(
    accountService({
      settings: config.entry,
      cluster: config.cluster.name,
      clock,
      log,
      tokenKeys: secrets.tokenKeys
    })
  )
  services.push(
    teamService({
      ...team,
      log,
      nowMs: clock.nowMs,
      api: async operator => (await administration.dispatcher()).callsOf(operator)
    })
  )
  const parser = new ParserThread()
  services.push(({ routes }) => void routes.app.addHook('onClose', () => parser.close()))
  const previews = new LinkPreviews(botPorts(parts, routes, directory), parser, moderation)
  services.push(personalService(previews, clock.wallMs))
  services.push(
    fileService(openFiles(parts, routes), examine, new Bots(botPorts(parts, routes, directory)))
  )
  services.push(botService(botPorts(parts, routes, directory), parser, moderation))
  services.push(
    callService({ ...botPorts(parts, routes, directory), log, metrics: parts.metrics }, moderation)
  )
  services.push(pushService(parts, routes, uid => directory.displayName(uid)))
  return services
}

function directoryOf(
  { config, clock, log }: NodeParts,
  directory: Directory,
  examine: ExamineField,
  welcome: (uid: string) => Promise<void>
): EntryService {
  const http = new PublicHttpClient(config.outbound)
  return directoryService({ directory, config, http, log, clock, examine, welcome })
}
