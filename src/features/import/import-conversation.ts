import { ignoring, RingsetError } from '@ringset/base'
import type { ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { isGroup, isUid, p2pSession, parseSession } from '@ringset/protocol'
import { groupLimits, type RetentionPolicy } from '@ringset/protocol/packets'
import { changeIds, GroupHandle } from '@ringset/sdk/internal/client'
import type { ServiceContext } from '@ringset/services/foundation'
import { ErasedUsers } from './erased-users.ts'
import { ImportPart, partKey } from './import-part.ts'
import { originKey, uniqueName } from './origin.ts'
import { importRecords, type ImportedConversation as Stored } from './records.ts'

type Request = ApiRequest<'importConversation'>
type Answer = ApiResponse<'importConversation'>

/** Gaps beyond this limit are merged into the last gap. */
const gapsMax = 50

/** Chooses the session for the next messages, and prepares it. See `ImportConversation`. */
export async function importConversation(
  context: ServiceContext,
  request: Request
): Promise<Answer> {
  const erased = new ErasedUsers(context, request.members)
  const prepare = () => {
    const members = [...new Set(request.members)].filter(uid => !erased.has(uid))
    return new Preparation(context, request, members).run()
  }
  return await (request.dryRun ? erased.check().then(prepare) : erased.around(prepare))
}

/** Ends the import of the current part. Rejects with ROUTER_BEHIND while a copy lacks messages. */
export async function finishPart(
  context: ServiceContext,
  origin: string,
  stored: Stored
): Promise<void> {
  const part = new ImportPart(context, origin, stored)
  await part.markRead()
  if (stored.releaseAs === undefined) return
  await part.release(stored.releaseAs === 'archived')
  await context.records
    .collection(importRecords.conversation)
    .update(origin, '', now =>
      now?.session === stored.session ? { ...now, releaseAs: undefined } : now
    )
}

class Preparation {
  readonly #context: ServiceContext
  readonly #request: Request
  readonly #origin: string
  /** The conversation's members, excluding erased users. */
  readonly #members: readonly string[]
  readonly #former: readonly string[]

  constructor(context: ServiceContext, request: Request, members: readonly string[]) {
    this.#context = context
    this.#request = request
    this.#origin = originKey(context, request)
    this.#members = members
    const former = new Set(request.former)
    this.#former = members.filter(uid => former.has(uid))
  }

  async run(): Promise<Answer> {
    const { config, records } = this.#context
    const { dryRun, firstPosition = 0, lastPosition = Infinity } = this.#request
    const conversations = records.collection(importRecords.conversation)
    const known = (await conversations.get(this.#origin))?.value
    let stored = known ?? (await this.#firstPart())
    let isNewGroup = known === undefined && isGroup(stored.session)
    let { position } = await this.#partOf(stored).progress()
    const hasNews = lastPosition > position
    if (hasNews && !isNewGroup && !(await this.#takesHistory(stored))) {
      if (!dryRun) {
        await finishPart(this.#context, this.#origin, stored)
        position = await this.#partOf(stored).close()
      }
      const earlier = [...(stored.earlier ?? []), stored.session]
      stored = { ...(await this.#newGroup(earlier.length)), earlier, gaps: stored.gaps }
      isNewGroup = true
      if (!dryRun) await this.#partOf(stored).begin(position)
    }
    if (!dryRun && (hasNews || !stored.isComplete)) {
      stored = { ...stored, gaps: withGap(stored.gaps ?? [], position, firstPosition) }
      await conversations.put(this.#origin, '', stored)
      if (isGroup(stored.session)) await this.#addMembers(stored)
      if (!stored.isComplete)
        await conversations.put(this.#origin, '', { ...stored, isComplete: true })
    }
    if (!dryRun) await this.#partOf(stored).allowUploads()
    return {
      session: stored.session,
      position,
      inUse: stored.part !== undefined,
      gaps: stored.gaps ?? [],
      ...(await this.#deletingLimits(stored.session, dryRun && isNewGroup)),
      bodyBytes: config.limits.bodyBytes,
      fileBytes: config.files.maxBytes
    }
  }

  #partOf(stored: Stored): ImportPart {
    return new ImportPart(this.#context, this.#origin, stored)
  }

  async #firstPart(): Promise<Stored> {
    const { name, members } = this.#request
    if (name !== undefined) return await this.#newGroup(0)
    if (members.length > 2)
      throw new RingsetError('BAD_REQUEST', 'a conversation without a name must have two members')
    return { session: p2pSession(members[0]!, members.at(-1)!), isComplete: false }
  }

  async #takesHistory(stored: Stored): Promise<boolean> {
    const { asBackend } = this.#context
    const { session, isComplete, releaseAs } = stored
    const part = this.#partOf(stored)
    const { isOpen, isRead, msgid } = await part.progress()
    const latest = await asBackend().latestOf(session)
    if (!isOpen || (await part.isUsedBetween(msgid, latest))) return false
    if (isRead && msgid > 0) {
      // New messages must not displace those of a finished import.
      const { maxCount = Infinity } = await this.#deletingLimits(session, false)
      if (latest + (this.#request.messageCount ?? Infinity) > maxCount) return false
    }
    const present = await part.present()
    if (!isGroup(session)) return this.#members.every(uid => present.includes(uid))
    if (!isComplete) return true
    // In a large group, the new messages would have to be marked as read for every member.
    if (present.length > groupLimits.listedMembers) return false
    const { status, joining } = await asBackend().group(part.owner).info()
    const added = await part.added()
    if (status === 'archived' && !this.#members.every(uid => added.has(uid))) return false
    if (releaseAs !== undefined) return true
    // People may write at any moment, and the import removes no one from a released group.
    const members = new Set(this.#members)
    const mayRead = joining === 'open' ? this.#request.open : present.every(uid => members.has(uid))
    return mayRead && this.#former.length === 0
  }

  /**
   * Creates a new group. An existing group is never used, because any user could have created it to
   * receive private history.
   */
  async #newGroup(part: number): Promise<Stored> {
    const { asBackend, directory } = this.#context
    const request = this.#request
    const { prefix, source, description, open, dryRun } = request
    const { name = `${source}-${request.id.toLowerCase()}`, title = name } = request
    if (this.#members.length === 0)
      throw new RingsetError('USER_UNKNOWN', 'all members have been erased')
    const other = request.name === undefined ? name : `${name}-${source}`
    const unique = `_${uniqueName(request)}`
    const names =
      part === 0 ? [name, other, unique] : [other, `${other}-${part}`, `${unique}-${part}`]
    for (const chosen of names) {
      if (!isUid(prefix + chosen) || directory.prefixOf(prefix + chosen) !== prefix) continue
      // With a stable id, a retried creation also reports a change. No digest is sent, because a
      // later export may have other members.
      const identify = changeIds(partKey(this.#origin, part))
      const group = new GroupHandle(prefix + chosen, (kind, fields) => {
        const payload = { ...fields, uid: '', id: identify(fields).id }
        return asBackend().request(prefix + chosen, kind, payload as never) as never
      })
      const settings = {
        title: chosen === request.name ? title : `${title} (${source})`,
        description,
        joining: open && part === 0 ? 'open' : 'closed',
        history: 'all',
        status: 'archived',
        members: this.#members.slice(0, groupLimits.changeUsers)
      } as const
      const isOurs = dryRun
        ? (await group.info().catch(ignoring('GROUP_NOT_FOUND'))) === undefined
        : (await group.create(settings).catch(ignoring('GROUP_EXISTS', 'GROUP_NAME_TAKEN')))
            ?.changed
      if (!isOurs) continue
      const releaseAs = request.archived || part > 0 ? 'archived' : 'active'
      return { session: group.session, isComplete: false, part: part || undefined, releaseAs }
    }
    throw new RingsetError('GROUP_EXISTS')
  }

  /** Adds each user once, so a user who has left since an earlier run is not re-added. */
  async #addMembers(stored: Stored): Promise<void> {
    const part = this.#partOf(stored)
    const group = this.#context.asBackend().group(part.owner)
    const added = await part.added()
    const missing = this.#members.filter(uid => !added.has(uid))
    if (stored.releaseAs !== undefined) await part.noteAdded('former', this.#former)
    const present = await part.presentAmong(missing)
    if (missing.some(uid => !present.has(uid))) {
      if (!stored.isComplete) await group.update({ status: 'active' })
      await group.add(missing)
    }
    if (!stored.isComplete && stored.releaseAs !== undefined)
      await group.update({ status: 'archived' })
    await part.noteAdded('all', missing)
  }

  async #deletingLimits(session: string, isMissing: boolean) {
    const { config, asBackend } = this.#context
    const owner = parseSession(session).routingKey
    // Any session of the same slot has the policy that a new group will inherit.
    const retention = await asBackend().request(owner, 'RETENTION', {
      uid: '',
      session: isMissing ? p2pSession(owner, owner) : session,
      version: 0,
      policy: undefined
    })
    const hasArchive = config.events.sinks.some(({ type }) => type === 'postgres')
    const deleting = [
      ...(isMissing ? [] : [retention.policy]),
      ...(hasArchive ? [] : [retention.inherited])
    ]
    const lowest = (name: keyof RetentionPolicy) =>
      deleting
        .map(policy => policy[name])
        .filter(Boolean)
        .sort((a, b) => a - b)[0]
    return { maxAgeMs: lowest('maxAgeMs'), maxCount: lowest('maxCount') }
  }
}

/** Records that no export contained the positions between `after` and `before`. */
function withGap(gaps: Answer['gaps'], after: number, before: number) {
  const earlier = gaps.filter(gap => gap.after < after)
  if (before <= after) return earlier
  if (earlier.length < gapsMax) return [...earlier, { after, before }]
  return earlier.with(-1, { after: earlier.at(-1)!.after, before })
}
