import { RingsetError } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import { botSuffix, isBotUid, isUid, parseSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import {
  type ApiExtension,
  auditAs,
  emptyExample,
  inRange,
  listPage,
  type Methods,
  place,
  requireIsolation,
  sessionAt
} from '@ringset/services/api'
import { readAvailable } from '@ringset/services/records'
import { Bots } from './bots.ts'
import { IncomingWebhooks } from './incoming-webhooks.ts'
import { rateLimits } from './rate-limits.ts'
import { Streams, streamLimits } from './streams.ts'

/** A stream piece is charged as one extra call for each batch of this many members. */
const membersPerCall = 100
/** The maximum number of bots per group whose commands are offered. */
const botsMax = 50

/** Resolves a bot's uid, in which the bot suffix may be omitted. */
function resolve<Request extends { readonly uid: string }>(request: Request): Request {
  const name = isBotUid(request.uid) ? request.uid.slice(0, -botSuffix.length) : request.uid
  return { ...request, uid: name + botSuffix }
}

const botMethods = {
  createBot: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user', webhookUrl: 'text' },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ bot }) => ({ uid: bot }) },
    audit: { of: 'all', title: ({ uid }) => `Create the bot ${uid}` },
    resolve,
    run({ uid, name, webhookUrl }, call) {
      requireIsolation(call)
      if (
        !isUid(uid) ||
        !/^[a-z0-9][a-z0-9._-]*:bot$/.test(uid.slice(call.directory.prefixOf(uid).length))
      ) {
        throw new RingsetError(
          'BAD_REQUEST',
          'a bot name can contain up to 60 characters from a-z, 0-9 and . _ -'
        )
      }
      return new Bots(call).create(uid, name, {
        webhookUrl,
        isTrusted: call.caller.via === 'control',
        keyStamp: call.keyStamp
      })
    }
  },
  updateBot: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user', webhookUrl: 'text' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'createBot', request: ({ bot }) => ({ uid: bot, newKey: true }) },
    audit: { of: 'all', title: ({ uid }) => `Change the key or the webhook of ${uid}` },
    resolve,
    run({ uid, ...change }, call) {
      requireIsolation(call)
      const isTrusted = call.caller.via === 'control'
      return new Bots(call).update(uid, { ...change, isTrusted, keyStamp: call.keyStamp })
    }
  },
  deleteBot: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'createBot', request: ({ bot }) => ({ uid: bot }) },
    audit: { of: 'all', title: ({ uid }) => `Delete the bot ${uid}` },
    resolve,
    run: ({ uid }, call) => new Bots(call).delete(uid)
  },
  listBots: {
    callers: [],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'bots' },
    example: emptyExample,
    async run({ pageToken }, call) {
      const { caller } = call
      const page = await listPage(call, 'bots', pageToken, after =>
        new Bots(call).list(after, caller.tenant?.prefix)
      )
      return { ...page, bots: page.bots.filter(({ uid }) => caller.owns(uid)) }
    }
  },
  setBotCommands: {
    callers: ['bot'],
    reveals: 'own',
    names: { uid: 'actor' },
    retry: 'stored',
    paging: 'none',
    example: { after: 'createBot', request: ({ bot }) => ({ uid: bot, commands: [] }) },
    audit: { of: 'people', title: ({ uid }) => `Set the commands of ${uid}` },
    resolve,
    run: ({ uid, commands }, call) =>
      new Bots(call).setCommands(uid, commands, call.caller.bot ? call.asUser(uid) : undefined)
  },
  streamMessage: {
    callers: ['bot'],
    reveals: 'conversation',
    names: { from: 'actor', ...place },
    retry: 'safe',
    paging: 'none',
    example: {
      after: 'createBot',
      request: ({ bot, peer, name, text }) => ({
        from: bot,
        to: peer,
        id: name,
        index: 0,
        text,
        last: true
      })
    },
    audit: {
      of: 'people',
      title: ({ from, index }) => (index === 0 ? `Stream a message from ${from}` : undefined)
    },
    async run(request, call) {
      const { from, id, text, idleSeconds = streamLimits.idleMs / 1_000 } = request
      if (!isUid(from) || !isBotUid(from))
        throw new RingsetError('BAD_REQUEST', '`from` must be the uid of a bot')
      if (!/^[ -}]{1,64}$/.test(id))
        throw new RingsetError('BAD_REQUEST', 'id must be 1 to 64 ASCII characters')
      inRange('the length of text', text.length, 0, streamLimits.pieceLength)
      const idleMs = inRange('idleSeconds', idleSeconds, 1, 300) * 1_000
      const piece = {
        ...request,
        session: sessionAt(from, request),
        idleMs
      }
      return {
        sent: await new Streams(call).add(piece, count =>
          call.caller.charge(
            Math.floor(Math.min(count, groupLimits.listedMembers) / membersPerCall)
          )
        )
      }
    }
  }
} satisfies Partial<Methods>

export const botApi: ApiExtension<{ webhooks: IncomingWebhooks; commandReads: Limiter }> = {
  open: context => ({
    webhooks: new IncomingWebhooks(context),
    commandReads: new Limiter(rateLimits.commandReads, limiterEnv(context), 60)
  }),
  methods: {
    ...botMethods,
    listStreams: {
      callers: ['page', 'guest'],
      reveals: 'conversation',
      names: { uid: 'client', ...place },
      retry: 'safe',
      paging: 'whole',
      example: { request: ({ uid, group }) => ({ uid, group }) },
      run: async ({ uid, ...at }, call) => ({
        streams: await new Streams(call).of(uid, sessionAt(uid, at))
      })
    },
    listCommands: {
      callers: ['page', 'guest'],
      reveals: 'conversation',
      names: { uid: 'client', ...place },
      retry: 'safe',
      paging: 'whole',
      example: { request: ({ uid, group }) => ({ uid, group }) },
      async run({ uid, ...at }, call, { commandReads }) {
        // Rate-limit this, because each request may read all members of a large group.
        commandReads.of(uid).take()
        const parts = parseSession(sessionAt(uid, at))
        const ofGroup = () =>
          call.asUser(uid).group(parts.routingKey).members({ only: 'bots', limit: botsMax })
        const members = parts.type === 'p2p' ? parts.members : (await ofGroup()).map(bot => bot.uid)
        const { found } = await readAvailable(
          members.filter(isBotUid),
          async bot =>
            (await call.directory.profile(bot, uid)) &&
            (await new Bots(call).commands(bot)).map(command => ({ ...command, bot }))
        )
        return { commands: found.flat() }
      }
    },
    listWebhooks: {
      callers: ['page'],
      reveals: 'conversation',
      names: { uid: 'client', group: 'group' },
      retry: 'safe',
      paging: 'whole',
      example: { after: 'createWebhook', request: ({ name, uid }) => ({ uid, group: name }) },
      run: async ({ uid, group }, _, { webhooks }) => ({
        webhooks: await webhooks.list(uid, group)
      })
    },
    createWebhook: {
      callers: ['page'],
      reveals: 'conversation',
      names: { uid: 'client', group: 'group', entryUrl: 'text' },
      retry: 'once',
      paging: 'none',
      example: { after: 'createGroup', request: ({ name, uid }) => ({ uid, group: name, name }) },
      audit: auditAs('Create an incoming webhook', 'all'),
      async run({ uid, group, name, entryUrl }, { config, keyStamp }, { webhooks }) {
        inRange('the length of name', name.length, 0, 1_024)
        const { id, path } = await webhooks.create(uid, group, name, keyStamp)
        return { id, url: (config.entry.publicUrl ?? entryUrl).replace(/(?<!\/)\/+$/, '') + path }
      }
    },
    removeWebhook: {
      callers: ['page'],
      reveals: 'conversation',
      names: { uid: 'client', group: 'group' },
      retry: 'revokes',
      paging: 'none',
      example: {
        after: 'createWebhook',
        request: ({ name, uid, id }) => ({ uid, group: name, id })
      },
      audit: auditAs('Remove an incoming webhook'),
      async run({ uid, group, id }, _, { webhooks }) {
        await webhooks.remove(uid, group, id)
      }
    }
  }
}
