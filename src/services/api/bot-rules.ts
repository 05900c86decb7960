import type { DescMethod } from '@bufbuild/protobuf'
import { RingsetError } from '../../base/errors.ts'
import type { ApiRequest, MethodName } from '../../net/rpc/api-calls.ts'
import { messageKinds, plainHeader } from '../../protocol/packets/message-header.ts'
import { checkAsUser, checkQuotas, roleIn } from '../features/bots/user-rights.ts'
import { type Call, type ConversationFields, sessionAt } from './method.ts'

/** How the key of a bot may use a method. */
export interface BotRule<Request> {
  /** The field that names the acting user. It must be the bot, which is also its default. */
  readonly actor?: 'from' | 'uid'
  /** Refuses what a user could not do. */
  check?(request: Request, call: Call, bot: string): Promise<unknown>
}

const checkAmendment = (
  kind: number,
  request: ConversationFields & { readonly msgid: number },
  call: Call,
  bot: string
) =>
  checkAsUser(call, bot, sessionAt(bot, request), { ...plainHeader, kind, target: request.msgid })

/** The methods that a bot may call. All others are refused (ADR 197). */
const botRules: { readonly [Name in MethodName]?: BotRule<ApiRequest<Name>> } = {
  getKey: {},
  getProfiles: {},
  // The method passes the bot as the reader.
  getFileAddress: {},
  sendMessage: {
    actor: 'from',
    async check(request, call, bot) {
      if (request.notice) throw new RingsetError('FORBIDDEN', 'a bot cannot send notices')
      await checkAsUser(call, bot, sessionAt(bot, request), {
        ...plainHeader,
        mentionsAll: request.content?.mentionsAll
      })
      await checkQuotas(call, bot, sessionAt(bot, request))
    }
  },
  streamMessage: { actor: 'from' },
  createUpload: {
    actor: 'from',
    check: (request, call, bot) => checkAsUser(call, bot, sessionAt(bot, request))
  },
  editMessage: {
    actor: 'from',
    async check(request, call, bot) {
      await checkAmendment(messageKinds.edit, request, call, bot)
      await checkQuotas(call, bot, sessionAt(bot, request))
    }
  },
  recallMessage: {
    actor: 'from',
    check: (...args) => checkAmendment(messageKinds.recall, ...args)
  },
  addReaction: { actor: 'uid' },
  removeReaction: { actor: 'uid' },
  listReactors: { actor: 'uid' },
  listMessages: { actor: 'uid' },
  listConversations: { actor: 'uid' },
  leaveGroup: { actor: 'uid' },
  setBotCommands: { actor: 'uid' },
  listGroupMembers: {
    async check({ group }, call, bot) {
      if (!(await roleIn(call, group, bot))) throw new RingsetError('NOT_MEMBER')
    }
  }
}

/** Throws SCOPE_MISSING. */
export function botRuleOf({ localName, name }: DescMethod): BotRule<object> {
  const rule = botRules[localName as MethodName]
  if (rule === undefined) throw new RingsetError('SCOPE_MISSING', `a bot cannot call ${name}`)
  return rule
}

/** The request with the bot as its acting user. Throws FORBIDDEN. */
export function actingAs(bot: string, { actor }: BotRule<object>, request: object): object {
  if (actor === undefined) return request
  if ([bot, ''].includes(Reflect.get(request, actor))) return { ...request, [actor]: bot }
  throw new RingsetError('FORBIDDEN', `with this key, ${actor} must be ${bot}`)
}
