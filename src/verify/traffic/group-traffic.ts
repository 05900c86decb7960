import { type Prng, RingsetError } from '@ringset/base'
import { groupSession, parseSession } from '@ringset/protocol'
import type { BasicClient, GroupEvent, GroupResult, Message } from '@ringset/sdk/internal/client'
import type { GroupEntry } from '../check/groups/group-values.ts'
import type { HistoryRecorder } from './history-recorder.ts'
import type { OperationSample } from './message-sample.ts'
import type { OnName } from './workload-options.ts'

/** The parts of a device that group traffic needs. */
export interface GroupDevice {
  readonly uid: string
  readonly deviceId: string
  readonly client: BasicClient
  /** Session → highest msgid received. */
  readonly held: Map<string, number>
}

interface Group {
  readonly name: string
  readonly session: string
  readonly owner: string
  /** The highest msgid that was acknowledged or received. */
  latest: number
  /** User → the newest event that was received about the user's membership. */
  readonly members: Map<string, { readonly msgid: number; readonly isMember: boolean }>
}

interface GroupTrafficOptions {
  readonly history: HistoryRecorder
  readonly random: Prng
  readonly prefix: string
  readonly onName: OnName
  clientOf(uid: string): BasicClient
  setOf(key: string): string
}

const namesTried = 50
const firstMembers = 20
/** This many groups lose and gain a member in any case, because a low rate may never get to it. */
const scriptedGroups = 4
/** Out of this many operations, one changes a membership and one moves a read cursor. */
const operationsPerChange = 10
/**
 * The limit on joins, which is needed because the checker's model keeps every membership interval.
 */
const joinsMax = 4
const timeoutMs = 120_000

/** Users who write to groups, and whom the owners add and remove. See the `groups` check. */
export class GroupTraffic {
  readonly samples: OperationSample[] = []
  readonly #options: GroupTrafficOptions
  readonly #groups = new Map<string, Group>()
  /** By user and session: the highest read cursor that was requested, and the number of joins. */
  readonly #readMax = new Map<string, number>()
  readonly #joins = new Map<string, number>()
  /** By user and session: the memberships that were ever asked to change. */
  readonly #unsteady = new Set<string>()
  #uids: readonly string[] = []
  #count = 0

  constructor(options: GroupTrafficOptions) {
    this.#options = options
  }

  /** Creates the groups. Their users must already be connected. */
  async create(count: number, uids: readonly string[]): Promise<void> {
    const { prefix, random, clientOf, setOf } = this.#options
    const sets = [...new Set(uids.map(setOf))]
    this.#uids = [...uids]
    for (let i = 0; i < count; i++) {
      // Assign home sets round-robin, so that every fault affects a group.
      const names = Array.from({ length: namesTried }, (_, n) => `${prefix}group-${i + 1}-${n}`)
      const name = names.find(name => this.#homeOf(name) === sets[i % sets.length]) ?? names[0]!
      this.#options.onName('group', name)
      const owner = uids[i % uids.length]!
      const group = { name, session: groupSession(name), owner, latest: 0, members: new Map() }
      this.#groups.set(group.session, group)
      const members = Array.from({ length: firstMembers }, () => uids[random.below(uids.length)]!)
      const history = i % 3 === 0 ? 'all' : 'joined'
      const created = clientOf(owner).group(name).create({ members, history })
      await this.#changed(group, members, created)
      if (i < scriptedGroups) await this.#replaceMember(group, members)
    }
  }

  /** Sends a message to the first groups, which shows whether their rosters are still right. */
  async sendToEach(): Promise<void> {
    const groups = [...this.#groups.values()].slice(0, scriptedGroups)
    await Promise.allSettled(groups.map(group => this.#send(group, group.owner, undefined)))
  }

  async #replaceMember(group: Group, members: readonly string[]): Promise<void> {
    const others = this.#uids.filter(uid => uid !== group.owner)
    const leaving = others.find(uid => members.includes(uid))
    const joining = others.find(uid => !members.includes(uid))
    if (leaving !== undefined) await this.#request(group, 'remove', leaving)
    if (joining !== undefined) await this.#request(group, 'add', joining)
  }

  get names(): string[] {
    return [...this.#groups.values()].map(({ name }) => name)
  }

  /** Runs one operation in a random group: a change of its members, or else a random one. */
  async operate(isChange = false): Promise<void> {
    const { random, clientOf } = this.#options
    const group = [...this.#groups.values()][random.below(this.#groups.size)]!
    const members = [...group.members].filter(([, { isMember }]) => isMember).map(([uid]) => uid)
    const uid = members[random.below(members.length || 1)] ?? group.owner
    const choice = isChange ? 0 : random.below(operationsPerChange)
    try {
      if (choice === 0) await this.#change(group, uid)
      else if (choice === 1) {
        this.#readMax.set(`${uid} ${group.session}`, group.latest)
        clientOf(uid).markRead(group.session, group.latest)
      } else await this.#send(group, uid, members[random.below(members.length || 1)])
    } catch {
      // The ledger has the error.
    }
  }

  /** Declares that the device must receive all messages from its user's group memberships. */
  expect({ uid, deviceId }: GroupDevice): void {
    this.#options.history.add('members', 'ok', 'group.device', null, { uid, device: deviceId })
  }

  received(
    device: GroupDevice,
    { session, msgid, type, from, text, content, isDeferred }: Message
  ): void {
    if (type === 'break') {
      this.#record(device, session, { msgid, kind: 'break', from, after: Number(text) })
      return
    }
    const mentions = [...(content?.mentions ?? [])]
    this.#record(device, session, {
      msgid,
      kind: 'content',
      from,
      id: text,
      mentions,
      deferred: isDeferred
    })
  }

  receivedEvent(device: GroupDevice, event: GroupEvent): void {
    const { session, msgid, from, action, owner, settings } = event
    const uids = [...event.uids]
    const entry = { msgid, from, action, uids, owner, history: settings.history }
    this.#record(device, session, { ...entry, kind: 'event' })
    const members = this.#groups.get(session)?.members
    for (const uid of uids) {
      if (members === undefined || (members.get(uid)?.msgid ?? 0) >= msgid) continue
      members.set(uid, { msgid, isMember: action !== 'remove' })
    }
  }

  /** Describes the groups in which the device is missing messages. */
  missing({ uid, deviceId, held }: GroupDevice): string[] {
    return [...this.#groups.values()].flatMap(({ session, latest, members, owner }) => {
      const member = members.get(uid)
      const wanted = uid === owner || member?.isMember === true ? latest : (member?.msgid ?? 0)
      const has = held.get(session) ?? 0
      return has < wanted
        ? [`${uid}/${deviceId} has ${has} of ${wanted} messages of ${session}`]
        : []
    })
  }

  /** Records the unread counts of a user. Call it when all devices have all messages. */
  async recordCounts(uid: string): Promise<void> {
    if (this.#groups.size === 0) return
    const { history, clientOf } = this.#options
    const { items } = await clientOf(uid).conversations({ limit: 200 })
    for (const { session, readTo, unread, unreadMentions: mentions } of items) {
      if (!this.#groups.has(session)) continue
      const readMax = this.#readMax.get(`${uid} ${session}`) ?? 0
      const state = { uid, readTo, unread, mentions, readMin: 0, readMax }
      history.add(uid, 'ok', 'group.state', session, state)
    }
  }

  #homeOf(name: string): string {
    return this.#options.setOf(parseSession(groupSession(name)).routingKey)
  }

  async #send(group: Group, uid: string, mentioned: string | undefined): Promise<void> {
    const { history, clientOf, setOf } = this.#options
    const id = `message ${++this.#count}`
    const mentions = mentioned !== undefined && this.#count % 5 === 0 ? [mentioned] : undefined
    const content = mentions === undefined ? id : { text: id, mentions }
    const sets = [setOf(uid), this.#homeOf(group.name)]
    const atMs = performance.now()
    const record = (error?: string): void => {
      this.samples.push({
        name: 'send to a group',
        sets,
        atMs,
        ms: performance.now() - atMs,
        error
      })
    }
    const sent = clientOf(uid).send({ group: group.name }, content, { timeoutMs })
    const { msgid } = await history.ledger.track('send to a group', sent, error => {
      // The sender may have been removed in the meantime.
      const isFormer =
        codeOf(error) === 'NOT_MEMBER' && this.#unsteady.has(`${uid} ${group.session}`)
      if (!isFormer) record(codeOf(error))
      return isFormer ? 'send as a former member' : 'send to a group'
    })
    record()
    group.latest = Math.max(group.latest, msgid)
    history.add(uid, 'ok', 'group.result', group.session, { uid, id, msgid })
  }

  async #change(group: Group, member: string): Promise<void> {
    const { random } = this.#options
    const other = this.#uids[random.below(this.#uids.length)]!
    const joins = this.#joins.get(`${other} ${group.session}`) ?? 0
    if (random.below(2) === 0 && joins < joinsMax) {
      this.#joins.set(`${other} ${group.session}`, joins + 1)
      await this.#request(group, 'add', other)
    } else if (member !== group.owner) {
      await this.#request(group, 'remove', member)
    }
  }

  #request(group: Group, change: 'add' | 'remove', uid: string): Promise<void> {
    const calls = this.#options.clientOf(group.owner).group(group.name)
    this.#unsteady.add(`${uid} ${group.session}`)
    return this.#changed(group, [uid], calls[change]([uid], { timeoutMs }))
  }

  /** @param named the users whose membership the request changes. */
  async #changed(group: Group, named: string[], request: Promise<GroupResult>): Promise<void> {
    const { history } = this.#options
    const { msgid, changed } = await history.ledger.track('change a group', request)
    const { owner: uid, session } = group
    const uids = named.filter(other => other !== uid)
    group.latest = Math.max(group.latest, msgid)
    if (changed) history.add(uid, 'ok', 'group.result', session, { uid, msgid, uids })
  }

  #record({ uid, deviceId, held }: GroupDevice, session: string, entry: GroupEntry): void {
    const value = { uid, device: deviceId, entry }
    this.#options.history.add(`${uid}/${deviceId}`, 'ok', 'group.message', session, value)
    held.set(session, Math.max(held.get(session) ?? 0, entry.msgid))
    const group = this.#groups.get(session)
    if (group !== undefined) group.latest = Math.max(group.latest, entry.msgid)
  }
}

/** Returns the error code. A refusal that follows an unanswered attempt is wrapped in CANCELLED. */
function codeOf(error: unknown): string {
  if (!(error instanceof RingsetError)) return 'INTERNAL'
  return error.facts.reason === 'NOT_MEMBER' ? 'NOT_MEMBER' : error.code
}
