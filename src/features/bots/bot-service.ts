import { RingsetError } from '@ringset/core/base/errors.ts'
import { Limiter, limiterEnv } from '@ringset/core/limits'
import { hardLimits } from '@ringset/core/protocol/packets/layouts.ts'
import { isBotUid, isUid, parseSession, readSession } from '@ringset/core/protocol/session.ts'
import type { ServiceContext } from '@ringset/server/services/foundation/context/context.ts'
import {
  ParserThread,
  parserProgram
} from '@ringset/server/services/foundation/parsing/parser-thread.ts'
import { readAvailable } from '@ringset/server/services/foundation/records/sets.ts'
import type {
  EntryContext,
  EntryService
} from '@ringset/server/services/foundation/routes/service.ts'
import { ServiceRoutes } from '@ringset/server/services/foundation/routes/service-routes.ts'
import { z } from 'zod'
import { BotWebhook } from './bot-webhook.ts'
import { Bots } from './bots.ts'
import { IncomingWebhooks, webhookLimits } from './incoming-webhooks.ts'
import type { PostParser } from './parsers.ts'
import { rateLimits } from './rate-limits.ts'
import { botCommand, botRecords } from './records.ts'
import { Streams } from './streams.ts'

const ofSession = z.object({
  session: z
    .string()
    .max(hardLimits.sessionBytes)
    .refine(id => readSession(id) !== undefined, { error: 'is not the id of a conversation' })
})
const ofGroup = z.object({
  group: z.string().refine(isUid, { error: 'is not the name of a group' })
})
const webhook = z.object({
  id: z.string(),
  name: z.string(),
  createdBy: z.string(),
  createdAtMs: z.number(),
  managedBy: z.string().describe('The creator, or the admin who has taken it over.'),
  isActive: z.boolean().describe('False while it is suspended.')
})
/** Bots of one group whose commands are offered. */
const botsMax = 50

/** The routes of docs/build/bots.md. The entry point also calls the webhooks of bots. */
export function botService(context: ServiceContext): EntryService {
  return entry => {
    const { records, routes, signIns } = entry
    const closing = new AbortController()
    routes.app.addHook('onClose', async () => closing.abort())
    records.onDue(records.collection(botRecords.delivery), lease =>
      new BotWebhook(context, lease.owner, closing.signal).start(lease)
    )
    signIns.onBegin(async ({ uid }) => {
      if (isBotUid(uid) && (await context.directory.fullProfile(uid))?.isBot)
        throw new RingsetError('SIGN_IN_REFUSED')
    })
    const parser: PostParser = new ParserThread(parserProgram('bots'), limiterEnv(context))
    routes.app.addHook('onClose', () => parser.close())
    const webhooks = new IncomingWebhooks(context, parser)
    addReads(entry, context)
    addManagement(entry, webhooks, context)
    routes.app.register(async scope => addPosts(new ServiceRoutes(scope, entry.callers), webhooks))
  }
}

function addReads({ routes }: EntryContext, context: ServiceContext): void {
  const bots = new Bots(context)
  const streams = new Streams(context)
  streams.handleTasks()
  routes.add(
    {
      method: 'POST',
      path: '/streams',
      access: 'guest',
      summary: 'The messages that bots are writing in a conversation',
      body: ofSession,
      answer: z.array(
        z.object({
          id: z.string(),
          from: z.string(),
          text: z.string(),
          thread: z.number().optional()
        })
      )
    },
    ({ caller, body }) => streams.of(caller.uid, body.session)
  )
  // Each request may read all members of a large group.
  const commandReads = new Limiter(rateLimits.commandReads, limiterEnv(context), 60)
  routes.add(
    {
      method: 'POST',
      path: '/commands',
      access: 'guest',
      summary: 'The slash commands of the bots in a conversation',
      body: ofSession,
      answer: z.array(botCommand.extend({ bot: z.string() }))
    },
    async ({ caller: { uid }, body }) => {
      commandReads.of(uid).take()
      const parts = parseSession(body.session)
      const ofGroup = () =>
        context.asUser(uid).group(parts.routingKey).members({ only: 'bots', limit: botsMax })
      const members = parts.type === 'p2p' ? parts.members : (await ofGroup()).map(bot => bot.uid)
      const { found } = await readAvailable(
        members.filter(isBotUid),
        async bot =>
          (await context.directory.profile(bot, uid)) &&
          (await bots.commands(bot)).map(command => ({ ...command, bot }))
      )
      return found.flat()
    }
  )
}

function addManagement(
  { routes }: EntryContext,
  webhooks: IncomingWebhooks,
  { config }: ServiceContext
): void {
  const common = { method: 'POST', access: 'user' } as const
  routes.add(
    {
      ...common,
      path: '/webhooks/list',
      summary: 'The incoming webhooks of a group, for its admins',
      body: ofGroup,
      answer: z.array(webhook)
    },
    ({ caller, body }) => webhooks.list(caller.uid, body.group)
  )
  routes.add(
    {
      ...common,
      path: '/webhooks/create',
      summary: 'Create an incoming webhook',
      body: ofGroup.extend({ name: z.string().max(1_024) }),
      answer: z.object({
        id: z.string(),
        url: z.string().describe('A secret. It is shown only once.')
      })
    },
    async ({ caller, body, request }) => {
      const { id, path } = await webhooks.create(caller.uid, body.group, body.name)
      const base = config.entry.publicUrl ?? `${request.protocol}://${request.host}`
      return { id, url: base.replace(/(?<!\/)\/+$/, '') + path }
    }
  )
  routes.add(
    {
      ...common,
      path: '/webhooks/remove',
      summary: 'Remove an incoming webhook',
      body: ofGroup.extend({ id: z.string().max(64) }),
      answer: z.object({})
    },
    ({ caller, body }) => webhooks.remove(caller.uid, body.group, body.id).then(() => ({}))
  )
}

function addPosts(routes: ServiceRoutes, webhooks: IncomingWebhooks): void {
  // Like Slack, this route ignores the media type: `curl -d` sends JSON as a form.
  routes.app.removeAllContentTypeParsers()
  routes.app.addContentTypeParser('*', { parseAs: 'buffer' }, (_, body, done) => done(null, body))
  const addresses: {
    path: `/${string}`
    summary: string
    params: z.ZodType<{ group?: string; secret: string }>
  }[] = [
    {
      path: '/hooks/:group/:secret',
      summary: "Post a message in Slack's format, as JSON or in the form field `payload`",
      params: z.object({ group: z.string(), secret: z.string() })
    },
    {
      path: '/hooks/:secret',
      summary: 'Post a message with the single token `GROUP.SECRET`, as senders for Mattermost do',
      params: z.object({ secret: z.string() })
    }
  ]
  const shared = {
    method: 'POST',
    access: 'public',
    statuses: { 200: 'The message is stored. The answer is `ok`.' },
    options: { bodyLimit: webhookLimits.requestBytes }
  } as const
  for (const address of addresses) {
    routes.add({ ...shared, ...address }, async ({ params, request, reply }) => {
      const [group = '', secret = ''] = params.group
        ? [params.group, params.secret]
        : params.secret.split('.')
      const body = (request.body as Buffer | undefined) ?? Buffer.alloc(0)
      const unreached = await webhooks.post(group, secret, body, request.headers['content-type'])
      // Programs compare the body with `ok`.
      if (unreached.length > 0) {
        const names = unreached.map(name => encodeURIComponent(name.slice(0, 64).toWellFormed()))
        reply.header('ringset-not-notified', names.join(', '))
      }
      return reply.type('text/plain').send('ok')
    })
  }
}
