import { ignoring, isFinalRefusal, RingsetError } from '@ringset/base'
import { policyOf } from '@ringset/control/config'
import { groupSession, parseSession, peerOf } from '@ringset/protocol'
import type { Body } from '@ringset/protocol/content'
import {
  type AnswerKind,
  type GroupRole,
  type MessageHeader,
  type PayloadOf,
  packet,
  plainHeader
} from '@ringset/protocol/packets'
import { hidesGroup, revealsGroup } from '@ringset/protocol/server'
import type { BackendMessage } from '@ringset/route-client'
import type {
  AppendOptions,
  EditOptions,
  GroupOptions,
  ReactionOptions,
  RecallOptions
} from '@ringset/sdk/internal/backend'
import {
  changeIds,
  type Group,
  type GroupCall,
  GroupHandle,
  type Sent
} from '@ringset/sdk/internal/client'
import type { PageRange } from './node-backend.ts'
import type { ShownText, UserGateway, UserRequest } from './user-gateway.ts'

type Own<Options> = Omit<Options, 'uid'>
/** Header fields that services may set but devices may not. */
type ServiceFields = Pick<MessageHeader, 'onBehalfOf' | 'previewOf' | 'permit'>

/**
 * Calls that a service makes on behalf of one user. The calls are like those of `LogicClient`, but
 * they reject with the refusals that this user's own client would get. Calls that are not awaited
 * have no ordering guarantee.
 */
export class UserCalls {
  readonly #gateway: UserGateway
  readonly #uid: string

  constructor(gateway: UserGateway, uid: string) {
    this.#gateway = gateway
    this.#uid = uid
  }

  async append(options: Own<AppendOptions>, fields?: ServiceFields): Promise<Sent> {
    if (options.notice) throw new RingsetError('FORBIDDEN', 'only a back end can send notices')
    return await this.#store(this.#gateway.identity.message({ ...options, uid: this.#uid }), fields)
  }

  edit(options: Own<EditOptions>, fields?: ServiceFields): Promise<void> {
    return this.#amend('edit', options, fields)
  }

  recall(options: Own<RecallOptions>): Promise<void> {
    return this.#amend('recall', options)
  }

  react(options: Own<ReactionOptions>): Promise<void> {
    return this.#amend('react', options)
  }

  unreact(options: Own<ReactionOptions>): Promise<void> {
    return this.#amend('unreact', options)
  }

  setPinned(options: Own<RecallOptions>, isPinned: boolean): Promise<void> {
    return this.#amend(isPinned ? 'pin' : 'unpin', options)
  }

  /** Sends a signal, such as `typing`. It may be lost. */
  async signal(session: string, name: string): Promise<void> {
    const uid = this.#uid
    const parts = parseSession(session)
    if (parts.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
    if (peerOf(parts, uid) !== uid) await this.#gateway.signal({ uid, session, name })
  }

  /** @param options `key` works as in `LogicClient.group`. */
  group(name: string, { key }: Own<GroupOptions> = {}): Group {
    const identify = changeIds(key)
    const call: GroupCall = (kind, request) =>
      this.request(name, kind, { ...request, ...identify(request) } as never) as never
    return new GroupHandle(name, call)
  }

  /**
   * Returns the user's role, or undefined if the user is not a member. Works for banned users too.
   */
  async roleIn(group: string): Promise<GroupRole | undefined> {
    const request = { uid: this.#uid, session: groupSession(group), invite: '' }
    try {
      const { state, role } = await this.#gateway.ports.backend.request(
        group,
        'GROUP_INFO',
        request
      )
      return state === 'member' ? role : undefined
    } catch (error) {
      if (isFinalRefusal(error)) return undefined
      throw error
    }
  }

  /**
   * Reads a page from the session's home set, or from the user's copy while the home set is down.
   */
  readPage(range: Own<PageRange>): Promise<PayloadOf<'HISTORY_READ_OK'>> {
    const { routingKey } = parseSession(range.session)
    return this.request(routingKey, 'HISTORY_READ', { ...range, copy: false })
  }

  /** Sends any user request to the set of a uid, group or room. */
  request<K extends UserRequest>(
    name: string,
    kind: K,
    payload: Own<PayloadOf<K>>
  ): Promise<PayloadOf<AnswerKind<K>>> {
    const slot = this.#gateway.ports.env.table().slotOf(name)
    const own = { ...payload, uid: this.#uid } as PayloadOf<K>
    return this.#gateway.forward(slot, kind, own)
  }

  /**
   * A pre-check for work that others notice before its message is stored, such as a call. Rejects
   * with the refusal that the routers would give to a message now.
   * @param body if given, quotas are checked too, and a new conversation counts against the user's
   * quota.
   */
  async check(session: string, body?: Body): Promise<void> {
    const { backend, config } = this.#gateway.ports
    const uid = this.#uid
    const parts = parseSession(session)
    if (parts.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
    const message = this.#gateway.identity.message({ uid, session, body: body ?? '' })
    // The home set's error could reveal to a guest that a name exists, so that check comes second.
    await this.#gateway.admit(uid, packet('APPEND_CHECK', message))
    await backend.request(parts.routingKey, 'APPEND_CHECK', message).catch(error => {
      // This request bypasses the logic, which would conceal a missing group.
      const isHidden = error instanceof RingsetError && revealsGroup(error)
      throw isHidden &&
        hidesGroup(
          policyOf(config, () => this.#gateway.ports.env.table()),
          uid,
          session
        )
        ? new RingsetError('NOT_MEMBER', undefined, error.facts)
        : error
    })
    if (body !== undefined && (await this.checkRecipient(session))) {
      await backend.request(uid, 'QUOTA', { uid, session })
    }
  }

  /** Like `check`, for a file whose message may come after the pause of slow mode. */
  async checkUpload(session: string): Promise<void> {
    await this.check(session).catch(ignoring('SLOW_MODE'))
    await this.checkRecipient(session)
  }

  /**
   * Resolves with true if a message would begin a direct conversation. Rejects with USER_UNKNOWN if
   * the directory would refuse its recipient. `check` must come first, because it confines guests.
   */
  async checkRecipient(session: string): Promise<boolean> {
    const { backend } = this.#gateway.ports
    const uid = this.#uid
    const peer = peerOf(parseSession(session), uid)
    if (peer === undefined || (await backend.latestOf(session)) > 0) return false
    if (peer === uid) return true
    const { unknown } = await backend.request(peer, 'MAY_ADD', { by: uid, uids: [peer] })
    if (!unknown?.length) return true
    throw new RingsetError('USER_UNKNOWN', `${peer} was not found in the directory`)
  }

  /**
   * Runs the hook on user text that is displayed outside a message. Resolves with the text to
   * store. Rejects with MESSAGE_REFUSED, HOOK_FAILED and RATE_LIMITED.
   */
  examine(shown: ShownText): Promise<string> {
    return this.#gateway.ports.examine(this.#uid, shown)
  }

  async #amend(
    kind: 'edit' | 'recall' | 'react' | 'unreact' | 'pin' | 'unpin',
    options: Own<RecallOptions>,
    fields?: ServiceFields
  ): Promise<void> {
    await this.#store(
      this.#gateway.identity.amendment(kind, { ...options, uid: this.#uid }),
      fields
    )
  }

  async #store(message: BackendMessage, fields: ServiceFields | undefined): Promise<Sent> {
    const header = fields ? { ...(message.header ?? plainHeader), ...fields } : message.header
    const { session } = message
    const { routingKey } = parseSession(session)
    const { msgid, duplicate, atMs } = await this.request(routingKey, 'APPEND', {
      ...message,
      header
    })
    return { session, msgid, duplicate, atMs }
  }
}
