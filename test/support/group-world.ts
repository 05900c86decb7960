import { type EndpointId, groupSession, parseSession, wholeShare } from '@ringset/protocol'
import {
  type AnswerKind,
  blankChange,
  type GroupChange,
  type Interest,
  type MessageHeader,
  type Packet,
  type Page,
  type PayloadOf,
  type RequestKind
} from '@ringset/protocol/packets'
import { codeOf } from './codes.ts'
import { route } from './router-entries.ts'
import { routerTable, twoSetTable, uidsOf } from './router-table.ts'
import { RouterWorld } from './router-world.ts'

const table = twoSetTable()
/** Users in the home set of the group, and in the other set. */
export const near = uidsOf(table, 's1', 8) as [string, string, string, ...string[]]
export const far = uidsOf(table, 's2', 8) as [string, string, string, ...string[]]

/** Two sets with one group, whose home is `s1`. Each request goes to the right leader. */
export class GroupWorld extends RouterWorld {
  readonly name = near[7]!
  readonly session = groupSession(this.name)
  /** A logic forwards the requests of users. A back end has an endpoint such as `client/a`. */
  caller: EndpointId = 'logic/l1'
  readonly #connections = new Map<number, string>()
  #ids = 0

  /** @param setIds any further sets begin without slots. */
  constructor(options: ConstructorParameters<typeof RouterWorld>[2] = {}, setIds = ['s1', 's2']) {
    const view = routerTable(table.epoch, [...table.table!.runs], setIds)
    super(view, setIds, { transferLeaseMs: 3_600_000, ...options })
  }

  /** The response, or the error code. @param key selects the slot. */
  request<K extends RequestKind>(
    key: string,
    kind: K,
    payload: PayloadOf<K>
  ): PayloadOf<AnswerKind<K>> | string {
    const { setId } = this.view.owner(this.view.slotOf(key))!
    const { endpoint } = this.leader(setId)
    const answer = this.ask(endpoint, kind, payload, this.routedBy(key), this.caller)
    this.pass(20)
    return answer.kind === 'ERROR' ? codeOf(answer)! : (answer.payload as PayloadOf<AnswerKind<K>>)
  }

  homeKey(session: string): string {
    return parseSession(session).routingKey
  }

  /** Like `request`, for a request that must succeed. */
  get<K extends RequestKind>(
    key: string,
    kind: K,
    payload: PayloadOf<K>
  ): PayloadOf<AnswerKind<K>> {
    const answer = this.request(key, kind, payload)
    if (typeof answer === 'string') throw new Error(`${kind}: ${answer}`)
    return answer
  }

  /** `changed`, `unchanged` or the error code. */
  change(
    uid: string,
    action: GroupChange['action'],
    fields: Partial<GroupChange> = {},
    id = ++this.#ids
  ): string {
    const change = { ...blankChange, action, ...fields }
    const answer = this.request(this.name, 'GROUP_CHANGE', {
      uid,
      session: this.session,
      id,
      change
    })
    if (typeof answer === 'string') return answer
    return answer.changed ? 'changed' : 'unchanged'
  }

  /** The msgid, or the error code. */
  send(
    uid: string,
    text = 'hi',
    header?: MessageHeader,
    clientMsgId = ++this.#ids
  ): number | string {
    const { session } = this
    const message = { session, uid, deviceId: 'phone', clientMsgId, type: 0, header }
    const answer = this.request(this.name, 'APPEND', { ...message, body: Buffer.from(text) })
    return typeof answer === 'string' ? answer : answer.msgid
  }

  info(uid: string, invite = ''): PayloadOf<'GROUP_INFO_OK'> | string {
    return this.request(this.name, 'GROUP_INFO', { uid, session: this.session, invite })
  }

  /** The uids on each page. */
  members(uid: string, query: Partial<PayloadOf<'GROUP_MEMBERS'>> = {}): string[][] {
    const pages: string[][] = []
    let after = query.after ?? 0
    do {
      const request = { uid, session: this.session, ...query, after }
      const { members, next } = this.get(this.name, 'GROUP_MEMBERS', request)
      pages.push(members.map(member => member.uid))
      after = next
    } while (after !== 0)
    return pages
  }

  history(uid: string, copy = false): PayloadOf<'HISTORY_READ_OK'> | string {
    const range = { uid, session: this.session, from: 1, limit: 100, copy }
    return this.request(copy ? uid : this.name, 'HISTORY_READ', range)
  }

  /** The entry of the group in the user's conversation list. */
  listed(uid: string): PayloadOf<'CONVERSATIONS_OK'>['conversations'][number] | undefined {
    return this.get(uid, 'CONVERSATIONS', { uid, limit: 10, after: '' }).conversations[0]
  }

  /** The msgids that a new device gets by PING. */
  catchUp(uid: string): number[] {
    const msgids: number[] = []
    for (let more = true; more;) {
      const cursors = [{ session: this.session, msgid: msgids.at(-1) ?? 0 }]
      const sync = { uid, share: wholeShare, cursors, fromNewest: false, skip: 0 }
      const answer = this.get(uid, 'SYNC', sync)
      msgids.push(...answer.pages.flatMap(msgidsOf))
      more = answer.more
    }
    return msgids
  }

  /** Connects a device to the gateway of the user's set, and returns its position. */
  connect(uid: string): PayloadOf<'REGISTER_OK'>['position'] {
    const connId = this.#connections.size + 1
    this.#connections.set(connId, uid)
    const transferId = `${this.view.owner(this.view.slotOf(uid))!.setId}-t1`
    const registration = { uid, route: route({ connId, transferId }), issuedAtMs: 1 }
    return this.get(uid, 'REGISTER', registration).position
  }

  /** Reports the interest of the user's connections, as their gateway does. */
  report(uid: string, interest: Interest): void {
    const { setId } = this.view.owner(this.view.slotOf(uid))!
    const { transferBootId } = route()
    const items = [...this.#connections].flatMap(([connId, owner]) =>
      owner === uid ? { session: this.session, uid, transferBootId, connId, interest } : []
    )
    this.post(this.leader(setId).endpoint, 'INTEREST', { items }, {}, `transfer/${setId}-t1`)
    this.pass(20)
  }

  /** The pages that were pushed to the user so far. */
  pushed(uid: string): Page[] {
    return this.outside.flatMap(({ packet }) => {
      if (packet.kind !== 'DELIVER') return []
      return (packet as Packet<'DELIVER'>).payload.items
        .filter(({ connIds }) => connIds.some(connId => this.#connections.get(connId) === uid))
        .map(({ page }) => page)
    })
  }
}

export function msgidsOf(page: Pick<Page, 'messages'> | string): number[] {
  if (typeof page === 'string') throw new Error(page)
  return page.messages.map(({ msgid }) => msgid)
}
