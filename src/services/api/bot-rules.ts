import type { DescMethod } from '@bufbuild/protobuf'
import { RingsetError } from '../../base/errors.ts'
import type { MethodName } from '../../net/rpc/api-calls.ts'

/**
 * The methods that a bot may call, each with the field that names the acting user, if it has one.
 * They act as that user (`Call.actor`).
 */
const botMethods: { readonly [Name in MethodName]?: 'from' | 'uid' | '' } = {
  getKey: '',
  getProfiles: '',
  getFileAddress: '',
  listGroupMembers: '',
  sendMessage: 'from',
  streamMessage: 'from',
  createUpload: 'from',
  editMessage: 'from',
  recallMessage: 'from',
  addReaction: 'uid',
  removeReaction: 'uid',
  listReactors: 'uid',
  listMessages: 'uid',
  listConversations: 'uid',
  leaveGroup: 'uid',
  setBotCommands: 'uid'
}

export const isBotMethod = ({ localName }: DescMethod): boolean => localName in botMethods

/** The request with the bot as its acting user, which is also the default. Throws FORBIDDEN. */
export function actingAs(bot: string, { localName }: DescMethod, request: object): object {
  const field = botMethods[localName as MethodName]
  if (!field) return request
  if ([bot, ''].includes(Reflect.get(request, field))) return { ...request, [field]: bot }
  throw new RingsetError('FORBIDDEN', `with this key, ${field} must be ${bot}`)
}
