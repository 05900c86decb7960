import { ignoring, isFinalRefusal, RingsetError } from '@ringset/base'
import { allowsEveryone, everyone, isNumberAllowed, requireAction } from '@ringset/control/config'
import { checkRoom, isBotUid, parseSession } from '@ringset/protocol'
import { type CallKind, roomPlacePrefix } from '@ringset/protocol/features'
import { isProduction, sameTenant } from '@ringset/routing-table'
import type { ServiceContext } from '@ringset/services/foundation'

/** The conversation or room in which a call takes place. */
export interface CallTarget {
  readonly id: string
  readonly kind: CallKind
  /** The routing key of the conversation or the room. */
  readonly owner: string
  /** The users, the group or the room. */
  readonly names: readonly string[]
}

/** Throws BAD_SESSION and BAD_ROOM. */
export function callTargetOf(id: string): CallTarget {
  if (id.startsWith(roomPlacePrefix)) {
    const owner = id.slice(roomPlacePrefix.length)
    checkRoom(owner)
    return { id, kind: 'stream', owner, names: [owner] }
  }
  const parts = parseSession(id)
  const owner = parts.routingKey
  if (parts.type === 'group') return { id, kind: 'conference', owner, names: [owner] }
  const names = parts.members
  return { id, kind: names[0] === names[1] ? 'phone' : 'pair', owner, names }
}

/** Whether `calls.streamers` lists a user by name. The wildcard gives no privileges. */
export function isNamedStreamer(streamers: readonly string[], uid: string): boolean {
  return uid !== everyone && streamers.includes(uid)
}

/** Checks the permissions for calls. Taking part requires permission to send messages. */
export class CallAccess {
  readonly #context: ServiceContext

  constructor(context: ServiceContext) {
    this.#context = context
  }

  isOffered(uid: string, { kind, names }: CallTarget): boolean {
    const { config, table } = this.#context
    const { enabled, mediaServers, streamers, phone } = config.calls
    if (!enabled) return false
    if (kind === 'stream')
      return mediaServers.length > 0 && (allowsEveryone(streamers) || streamers.includes(uid))
    if (kind === 'phone')
      return phone.trunk !== undefined && phone.users.includes(uid) && isProduction(table().table)
    return kind === 'conference' || !names.some(isBotUid)
  }

  /** Rejects with FORBIDDEN or NOT_MEMBER. Resolves with a group's version. */
  async checkReader(
    uid: string,
    { id, kind, owner, names }: CallTarget
  ): Promise<number | undefined> {
    const { config, table, asBackend } = this.#context
    const isForeign =
      config.cluster.isolateTenants && !names.every(name => sameTenant(table().table!, uid, name))
    if (isForeign) throw new RingsetError('FORBIDDEN')
    if (kind === 'conference') {
      // Outsiders get one refusal, which does not show whether the group exists.
      const group = await asBackend()
        .request(owner, 'GROUP_INFO', { uid, session: id, invite: '' })
        .catch(ignoring('NOT_MEMBER', 'GROUP_NOT_FOUND'))
      if (group?.state === 'member' && !group.dissolved) return group.version
      throw new RingsetError('NOT_MEMBER')
    }
    if (kind === 'stream') requireAction(config, 'join', owner, table)
    const isAllowed =
      kind === 'stream'
        ? !(await asBackend().roomInfo(owner)).banned.includes(uid)
        : names.includes(uid)
    if (!isAllowed) throw new RingsetError('FORBIDDEN')
    return undefined
  }

  /** Rejects with the same error that sending a message would cause. */
  async checkMember(uid: string, place: CallTarget): Promise<void> {
    const { config, asBackend } = this.#context
    await this.checkReader(uid, place)
    if (place.kind === 'stream') requireAction(config, 'send', place.owner, this.#context.table)
    if (place.kind !== 'stream') {
      await this.#context.asUser(uid).check(place.id)
    } else if (
      !isNamedStreamer(config.calls.streamers, uid) &&
      (await asBackend().roomInfo(place.owner)).readOnly
    ) {
      throw new RingsetError('CALL_NOT_ALLOWED', 'the room is read-only')
    }
  }

  /**
   * Checks that a user may start a call, applying the quotas and the hook. Resolves with false if
   * the callee must not be rung.
   */
  async checkStart(uid: string, place: CallTarget, numbers: readonly string[]): Promise<boolean> {
    const { config } = this.#context
    if (!this.isOffered(uid, place)) throw new RingsetError('CALL_NOT_ALLOWED')
    const isAllowed = (number: string) => isNumberAllowed(config.calls.phone, number)
    if (place.kind === 'phone' && !numbers.every(isAllowed))
      throw new RingsetError('CALL_NOT_ALLOWED', 'calls to this number are not allowed')
    await this.checkMember(uid, place)
    if (place.kind !== 'pair' && place.kind !== 'conference') return true
    const caller = this.#context.asUser(uid)
    const mayRing = place.kind !== 'pair' || (await this.mayRing(uid, place))
    await caller.check(place.id, 'Call')
    // Call the hook, so that its rules on who may write to whom also apply to calls.
    await caller.examine({ place: place.id, text: 'Call' })
    return mayRing
  }

  /** Applies the blocks and privacy settings of the callee. Rejects with USER_UNKNOWN. */
  async mayRing(uid: string, { names }: CallTarget): Promise<boolean> {
    const callee = names.find(name => name !== uid)!
    const { refused, unknown } = await this.#context.asBackend().request(callee, 'MAY_ADD', {
      by: uid,
      uids: [callee],
      isCall: true
    })
    if (unknown?.length) throw new RingsetError('USER_UNKNOWN')
    return refused.length === 0
  }

  /**
   * Returns the members who have lost permission to take part. Rejects if the home set does not
   * respond.
   */
  async findExcluded(uids: readonly string[], place: CallTarget): Promise<string[]> {
    const isRefused = (error: unknown): true => {
      if (isFinalRefusal(error)) return true
      throw error
    }
    const found = await Promise.all(uids.map(uid => this.checkMember(uid, place).catch(isRefused)))
    return uids.filter((_, i) => found[i])
  }
}
