import { RingsetError } from '@ringset/base'
import {
  type ClientLinks,
  isGroup,
  namesOfSession,
  type RoleEnv,
  readSession
} from '@ringset/protocol'
import {
  hardLimits,
  isContent,
  messageKinds,
  type Page,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import { allows } from '@ringset/routing-table/access'
import type { Connection, Watch, Watched } from '../connections/connection.ts'
import type { ConnectionTable } from '../connections/connection-table.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'
import type { TransferLimits } from '../transfer-options.ts'

/** How often each watched user's set is polled. Polling slows down beyond `askedPerTurn`. */
const intervalMs = 2_500
const turnMs = 250
const askedPerTurn = 2_000
const rechecksPerTurn = 50
/** The poll timeout. It is below the interval, so a stale response cannot replace a newer one. */
const deadlineMs = 2_000
/** A user counts as offline when the user's set has not answered for this long. */
const staleMs = 10_000

type Subscription = (answer: PayloadOf<'CONTACTS_OK'> | undefined) => void

/** A subscription that is waiting for its response. */
interface Subscribing {
  /** The subscribed users from whom no message has arrived since the request. */
  readonly others: Set<string>
  /** The users who have blocked the subscriber since the request was sent. */
  readonly excluded: Set<string>
  /** The users whose block has ended since then. */
  readonly lifted: Set<string>
}

/**
 * Sends each connection the list of its contacts that are online. The presence of a contact is
 * requested from its set at regular intervals, once for all connections. A connection receives the
 * complete list after each change, so a lost packet is replaced by the next one.
 */
export class Watches {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #caller: LogicCaller
  /** The watched users, least recently polled first. */
  readonly #users = new Map<string, Watched>()
  /** Connections that have not received the current list. */
  readonly #outdated = new Set<Watch>()
  readonly #subscribing = new Map<Connection, Set<Subscribing>>()
  /** Users who may have become contacts by a message that expired before it was pushed. */
  readonly #rechecks = new Map<Connection, Set<string>>()

  /** Connections whose watched groups may have other members, or other permissions. */
  readonly #regrouped = new Set<Connection>()
  /** Connections with groups whose homes are being asked. */
  readonly #vetting = new Set<Connection>()
  /** Connections with a group whose home has not answered, and when to ask again. */
  readonly #unvetted = new Map<Connection, number>()
  readonly #limits: Pick<TransferLimits, 'policy'>

  constructor(
    env: RoleEnv,
    links: ClientLinks,
    caller: LogicCaller,
    limits: Pick<TransferLimits, 'policy'>
  ) {
    this.#limits = limits
    this.#env = env
    this.#links = links
    this.#caller = caller
  }

  /**
   * Starts a subscription. Call this before asking the set which of `uids` have written to the
   * user, because the push of a first message can overtake its response.
   * @returns a function that takes the response and replaces what the connection watches. Call it
   *   with undefined if the request has failed or the connection has ended.
   */
  subscribe(
    connection: Connection,
    uids: readonly string[],
    groups: readonly string[]
  ): Subscription {
    const others = new Set(uids)
    const inProgress = this.#subscribing.get(connection) ?? new Set()
    const excluded = new Set<string>()
    const lifted = new Set<string>()
    const trusted = new Set(groups.filter(session => connection.watch?.trusted.has(session)))
    const subscribing = { others, excluded, lifted }
    this.#subscribing.set(connection, inProgress.add(subscribing))
    return answer => {
      inProgress.delete(subscribing)
      if (inProgress.size === 0) this.#subscribing.delete(connection)
      if (answer === undefined) return
      connection.watch?.end()
      const watch: Watch = {
        connection,
        groups,
        trusted,
        contacts: [],
        others,
        blockers: new Set(),
        isIncomplete: this.#allowed(groups).some(session => !trusted.has(session)),
        end: () => this.#end(watch)
      }
      connection.watch = watch
      const contacts = new Set([...answer.contacts, ...uids.filter(uid => !others.has(uid))])
      for (const uid of [...excluded, ...(answer.excluded ?? [])]) {
        contacts.delete(uid)
        others.delete(uid)
        if (uids.includes(uid)) watch.blockers.add(uid)
      }
      if (watch.isIncomplete) this.recheckGroups(connection)
      this.#add(watch, [...contacts])
      for (const uid of lifted) this.#unblock(connection, uid)
    }
  }

  /**
   * Returns those groups that grant presence; undefined if there are none. A group that a user has
   * created grants none, even if a namespace has come to cover its name.
   */
  permitted({ watch }: Connection, groups: readonly string[]): string[] | undefined {
    const permitted = this.#allowed(groups).filter(session => watch?.trusted.has(session))
    return permitted.length > 0 ? permitted : undefined
  }

  /** Returns those groups in which the policy allows presence. */
  #allowed(groups: readonly string[]): string[] {
    return groups.filter(session => {
      const parts = readSession(session)
      return parts?.type === 'group' && allows(this.#limits.policy, 'presence', parts.routingKey)
    })
  }

  /** Asks again who shares the watched groups with the connection's user. */
  recheckGroups(connection: Connection): void {
    if (connection.watch?.groups.length || this.#subscribing.has(connection))
      this.#regrouped.add(connection)
  }

  /** Applies a block against the user of these connections, or its end. */
  blockChanged(
    { connIds, uid, isLifted }: PayloadOf<'UNWATCH'>,
    connections: ConnectionTable
  ): void {
    for (const connId of connIds) {
      const connection = connections.get(connId)
      if (connection === undefined) continue
      if (isLifted) this.#unblock(connection, uid)
      else this.block(connection, uid)
    }
  }

  /** Stops sending this user's presence to the connection until the block ends. */
  block(connection: Connection, uid: string): void {
    for (const { lifted } of this.#subscribing.get(connection) ?? []) lifted.delete(uid)
    const { watch } = connection
    if (watch?.others.has(uid) || watch?.contacts.some(user => user.uid === uid))
      watch.blockers.add(uid)
    this.drop(connection, uid)
  }

  #unblock(connection: Connection, uid: string): void {
    for (const { lifted } of this.#subscribing.get(connection) ?? []) lifted.add(uid)
    if (!connection.watch?.blockers.delete(uid)) return
    connection.watch.others.add(uid)
    this.#queueRecheck(connection, [uid])
    this.recheckGroups(connection)
  }

  /** Stops sending this user's presence to the connection. */
  drop(connection: Connection, uid: string): void {
    for (const { excluded } of this.#subscribing.get(connection) ?? []) excluded.add(uid)
    const { watch } = connection
    watch?.others.delete(uid)
    const at = watch?.contacts.findIndex(user => user.uid === uid) ?? -1
    if (watch === undefined || at < 0) return
    const user = watch.contacts.splice(at, 1)[0]!
    this.#release(watch, user)
    // Resend the list only if it has changed, because sending an unchanged list would reveal the
    // block.
    if (user.online === true) this.#outdated.add(watch)
  }

  /** Sets whether all of the connection's contacts are shown as offline. */
  setHidden({ watch }: Connection, isHidden: boolean): void {
    if (watch === undefined || (watch.isHidden ?? false) === isHidden) return
    watch.isHidden = isHidden
    this.#outdated.add(watch)
  }

  /** Updates contacts from a pushed page: the sender of a content message becomes a contact. */
  received(connection: Connection, page: Page): void {
    if (connection.watch === undefined && !this.#subscribing.has(connection)) return
    if (!isGroup(page.session)) this.#updateContacts(connection, page)
    else if (this.#subscribing.has(connection) || connection.watch?.groups.includes(page.session)) {
      const isEvent = page.messages.some(({ header }) => header?.kind === messageKinds.membership)
      if (isEvent) this.recheckGroups(connection)
    }
  }

  #updateContacts(connection: Connection, { session, first, messages }: Page): void {
    if (first > 1 || messages.some(({ header }) => header?.kind === messageKinds.hidden)) {
      const peers = namesOfSession(session).filter(uid => uid !== connection.uid)
      this.#queueRecheck(connection, peers)
    }
    this.#subscribing.get(connection)?.forEach(({ others }) => {
      for (const message of messages) if (isContent(message)) others.delete(message.from)
    })
    const { watch } = connection
    if (watch === undefined || watch.others.size === 0) return
    for (const message of messages) {
      if (watch.others.has(message.from) && isContent(message)) this.#add(watch, [message.from])
    }
  }

  tick(nowMs: number): number {
    const due: Watched[] = []
    for (const user of this.#users.values()) {
      if (nowMs - user.askedMs < intervalMs || due.length >= askedPerTurn) break
      due.push(user)
    }
    if (due.length > 0) this.#ask(due)
    let left = Math.min(this.#rechecks.size, rechecksPerTurn)
    for (const [connection, uids] of this.#rechecks) {
      if (left-- === 0) break
      this.#rechecks.delete(connection)
      if (this.#subscribing.has(connection)) this.#queueRecheck(connection, [...uids])
      else this.#recheck(connection, this.#unconfirmed(connection, [...uids]))
    }
    for (const [connection, dueMs] of this.#unvetted) {
      if (dueMs > nowMs) continue
      this.#unvetted.delete(connection)
      this.#regrouped.add(connection)
    }
    for (const connection of [...this.#regrouped].slice(0, rechecksPerTurn)) {
      if (this.#subscribing.has(connection) || this.#vetting.has(connection)) continue
      this.#regrouped.delete(connection)
      this.#vet(connection)
    }
    this.#sendLists()
    return turnMs
  }

  /** Asks the homes of the groups that are not yet trusted who created them, and then regroups. */
  #vet(connection: Connection): void {
    const { uid, watch } = connection
    if (connection.phase !== 'open' || watch === undefined) return
    const open = new Set(this.#allowed(watch.groups).filter(one => !watch.trusted.has(one)))
    if (open.size === 0) {
      this.#regroup(connection)
      return
    }
    this.#vetting.add(connection)
    for (const session of [...open]) {
      this.#caller.request('GROUP_ORIGIN', { uid, session }, deadlineMs, (result, workBytes) => {
        this.#links.charge(uid, workBytes)
        if (result instanceof RingsetError)
          this.#unvetted.set(connection, this.#env.nowMs() + intervalMs)
        else if (result.payload.isTrusted) watch.trusted.add(session)
        open.delete(session)
        if (open.size > 0) return
        this.#vetting.delete(connection)
        if (connection.watch === watch) this.#regroup(connection)
      })
    }
  }

  /** Adds the watched users who have become contacts, and removes those who no longer are. */
  #regroup(connection: Connection): void {
    const { uid, watch } = connection
    if (connection.phase !== 'open' || !watch?.groups.length) return
    const before = watch.contacts.map(user => user.uid)
    const uids = [...before, ...watch.others]
    const question = { uid, uids, groups: this.permitted(connection, watch.groups) }
    this.#caller.request('CONTACTS', question, deadlineMs, (result, workBytes) => {
      this.#links.charge(uid, workBytes)
      if (connection.phase !== 'open' || connection.watch !== watch) return
      watch.isIncomplete = false
      if (result instanceof RingsetError) return this.recheckGroups(connection)
      const { contacts, excluded = [] } = result.payload
      for (const other of before.filter(other => !contacts.includes(other))) {
        if (excluded.includes(other)) this.block(connection, other)
        else if (!watch.blockers.has(other)) {
          this.drop(connection, other)
          watch.others.add(other)
        }
      }
      const added = contacts.filter(contact => watch.others.has(contact))
      if (added.length > 0) this.#add(watch, added)
    })
  }

  /** Returns those of `uids` that the connection watches, but that are not known to be contacts. */
  #unconfirmed(connection: Connection, uids: readonly string[]): string[] {
    if (connection.phase !== 'open') return []
    const lists = [connection.watch, ...(this.#subscribing.get(connection) ?? [])]
    return uids.filter(uid => lists.some(list => list?.others.has(uid)))
  }

  #queueRecheck(connection: Connection, uids: readonly string[]): void {
    for (const uid of this.#unconfirmed(connection, uids)) {
      this.#rechecks.set(connection, (this.#rechecks.get(connection) ?? new Set<string>()).add(uid))
    }
  }

  #recheck(connection: Connection, uids: string[]): void {
    if (uids.length === 0) return
    const { uid, watch } = connection
    this.#caller.request('CONTACTS', { uid, uids }, deadlineMs, result => {
      // Ignore the result if a newer subscription has replaced this one.
      if (connection.phase !== 'open' || !watch || connection.watch !== watch) return
      if (result instanceof RingsetError) return this.#queueRecheck(connection, uids)
      const added = result.payload.contacts.filter(contact => watch.others.has(contact))
      if (added.length > 0) this.#add(watch, added)
    })
  }

  #add(watch: Watch, contacts: readonly string[]): void {
    const unknown: Watched[] = []
    for (const uid of contacts) {
      let user = this.#users.get(uid)
      if (user === undefined) {
        const heardMs = this.#env.nowMs()
        user = { uid, watches: new Set(), online: undefined, askedMs: 0, heardMs }
        unknown.push(user)
      }
      user.watches.add(watch)
      watch.contacts.push(user)
      watch.others.delete(uid)
    }
    this.#outdated.add(watch)
    this.#ask(unknown)
    this.#sendLists()
  }

  #end(watch: Watch): void {
    this.#outdated.delete(watch)
    for (const user of watch.contacts) this.#release(watch, user)
  }

  #release(watch: Watch, user: Watched): void {
    user.watches.delete(watch)
    if (user.watches.size === 0) this.#users.delete(user.uid)
  }

  #ask(users: readonly Watched[]): void {
    const view = this.#env.table()
    const bySet = new Map<string | undefined, Watched[]>()
    for (const user of users) {
      user.askedMs = this.#env.nowMs()
      this.#users.delete(user.uid)
      this.#users.set(user.uid, user)
      const setId = view.owner(view.slotOf(user.uid))?.setId
      const others = bySet.get(setId)
      if (others === undefined || others.length >= hardLimits.onlineUsers) {
        if (others !== undefined) this.#askSet(others)
        bySet.set(setId, [user])
      } else others.push(user)
    }
    for (const ofSet of bySet.values()) this.#askSet(ofSet)
  }

  #askSet(users: readonly Watched[]): void {
    const [uid, ...others] = users.map(user => user.uid)
    this.#caller.request('ONLINE', { uid: uid!, others }, deadlineMs, result => {
      const failed = result instanceof RingsetError
      const online = new Set(failed ? [] : result.payload.online)
      const nowMs = this.#env.nowMs()
      for (const user of users) {
        if (!failed) user.heardMs = nowMs
        else if (user.online !== undefined && nowMs - user.heardMs < staleMs) continue
        const isOnline = online.has(user.uid)
        if (user.online === isOnline) continue
        user.online = isOnline
        for (const watch of user.watches) if (!watch.isHidden) this.#outdated.add(watch)
      }
      this.#sendLists()
    })
  }

  /** Sends the presence lists, including those that a slow connection dropped earlier. */
  #sendLists(): void {
    for (const watch of this.#outdated) {
      if (watch.isIncomplete || watch.contacts.some(({ online }) => online === undefined)) continue
      const shown = watch.isHidden ? [] : watch.contacts
      const online = shown.filter(user => user.online).map(({ uid }) => uid)
      const sent = this.#links.send(watch.connection.connId, packet('PRESENCE', { online }))
      if (sent) this.#outdated.delete(watch)
    }
  }
}
