import { RingsetError } from '@ringset/base'
import { limiterEnv } from '@ringset/limits'
import { idempotencyHeader } from '@ringset/net/rpc'
import { isBotUid } from '@ringset/protocol'
import type { ServiceContext } from '@ringset/services/foundation'
import { ParserThread, parserProgram } from '@ringset/services/parsing'
import {
  type EntryService,
  keyInHeader,
  type ServedMethods,
  ServiceRoutes,
  serveMethods
} from '@ringset/services/routes'
import { z } from 'zod'
import { BotWebhook } from './bot-webhook.ts'
import { IncomingWebhooks, webhookLimits } from './incoming-webhooks.ts'
import type { PostParser } from './parsers.ts'
import { botRecords } from './records.ts'
import { Streams } from './streams.ts'

const methods: ServedMethods = {
  listStreams: { fields: ['session'] },
  listCommands: { fields: ['session'] },
  listWebhooks: {
    fields: ['group']
  },
  createWebhook: {
    fields: ['group', 'name'],
    complete: (request, _, { protocol, host }) => ({
      ...request,
      entryUrl: `${protocol}://${host}`
    })
  },
  removeWebhook: { fields: ['group', 'id'] }
}

/** The routes described in docs/build/bots.md. The entry point also calls bot webhooks. */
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
    const webhooks = new IncomingWebhooks(context)
    new Streams(context).handleTasks()
    serveMethods(entry, methods)
    routes.app.register(async scope =>
      addPosts(new ServiceRoutes(scope, entry.callers), webhooks, parser)
    )
  }
}

function addPosts(routes: ServiceRoutes, webhooks: IncomingWebhooks, parser: PostParser): void {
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
    statuses: { 200: 'The message is stored. The response is `ok`.' },
    options: { bodyLimit: webhookLimits.requestBytes }
  } as const
  for (const address of addresses) {
    routes.add({ ...shared, ...address }, async ({ params, request, reply }) => {
      const [group = '', secret = ''] = params.group
        ? [params.group, params.secret]
        : params.secret.split('.')
      const body = (request.body as Buffer | undefined) ?? Buffer.alloc(0)
      const contentType = request.headers['content-type']
      const key = keyInHeader(request.headers[idempotencyHeader]?.toString())
      const unreached = await webhooks.post(parser, { group, secret }, body, { contentType, key })
      // Keep warnings out of the response body, which programs compare with `ok`.
      if (unreached.length > 0) {
        const names = unreached.map(name => encodeURIComponent(name.slice(0, 64).toWellFormed()))
        reply.header('ringset-not-notified', names.join(', '))
      }
      return reply.type('text/plain').send('ok')
    })
  }
}
