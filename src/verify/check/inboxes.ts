import { getOrInsert } from '@ringset/base/collections'
import { Findings, quote } from './findings.ts'
import { invalidLine } from './history.ts'
import type { Messages, SessionMessages } from './messages.ts'
import type { Recipients } from './recipients.ts'
import { RunSet } from './run-set.ts'
import type { Member, Receive } from './values.ts'

/** The messages of one session on one device. */
interface Inbox {
  readonly msgids: RunSet
  /** Numbers of the messages within the session. */
  readonly messages: RunSet
}

const nothing = new RunSet()

/** The checks `loss`, `duplicates`, `order` and `contiguity`, for each device. */
export class Inboxes {
  readonly #messages: Messages
  readonly #recipients: Recipients
  /** The inboxes, by session and device. */
  readonly #inboxes = new Map<string, Map<string, Inbox>>()
  /** The membership declarations, by session and device. */
  readonly #members = new Map<string, Map<string, Member>>()
  /** The device keys, by uid and device name. */
  readonly #devices = new Map<string, Map<string, string>>()
  /** The uid for each device name, or undefined if several users have a device with that name. */
  readonly #users = new Map<string, string | undefined>()
  /** Keys of the devices that had not caught up when the recording ended. */
  readonly #unfinished = new Set<string>()
  readonly #loss = new Findings()
  readonly #duplicates = new Findings()
  readonly #order = new Findings()
  readonly #contiguity = new Findings()
  #deliveriesRecorded = false

  constructor(messages: Messages, recipients: Recipients) {
    this.#messages = messages
    this.#recipients = recipients
  }

  member(member: Member): void {
    this.#deliveriesRecorded = true
    const device = this.device(member.uid, member.device)
    getOrInsert(this.#members, member.session, () => new Map()).set(device, member)
  }

  unfinished(uid: string, device: string): void {
    this.#unfinished.add(this.device(uid, device))
  }

  /** Records that the user has this device, which must therefore receive p2p messages. */
  device(uid: string, device: string): string {
    const devices = getOrInsert(this.#devices, uid, () => new Map())
    let key = devices.get(device)
    if (key === undefined) {
      key = `${uid}\n${device}`
      devices.set(device, key)
      this.#users.set(device, this.#users.has(device) ? undefined : uid)
    }
    return key
  }

  receive(receive: Receive, line: number): void {
    this.#deliveriesRecorded = true
    const uid = receive.uid ?? this.#users.get(receive.device)
    if (uid === undefined) {
      throw invalidLine(line, 'the user of this device is ambiguous: add `uid`')
    }
    const device = this.device(uid, receive.device)
    const number = this.#messages.received(receive, line)
    this.#recipients.got(receive.session, uid, 1, line)
    const inboxes = getOrInsert(this.#inboxes, receive.session, () => new Map())
    const inbox = getOrInsert(inboxes, device, () => ({
      msgids: new RunSet(),
      messages: new RunSet()
    }))
    this.#accept(inbox, receive, number, () => `line ${line}: ${place(receive.session, device)}`)
  }

  /** Returns the users named in a p2p session id, plus any users with a declared device. */
  membersOf(session: string): ReadonlySet<string> {
    const declared = [...(this.#members.get(session)?.values() ?? [])].map(({ uid }) => uid)
    return new Set([...p2pUsers(session), ...declared])
  }

  duplicates() {
    return this.#duplicates.check('duplicates', 'receives')
  }

  order() {
    return this.#order.check('order', 'receives')
  }

  /** Call once, after the last line. */
  contiguity() {
    for (const [session, inboxes] of this.#inboxes) {
      const members = this.#members.get(session)
      const messages = this.#messages.session(session)
      for (const [device, { msgids }] of inboxes) {
        this.#contiguity.judged++
        const from = Math.max(members?.get(device)?.from ?? msgids.first!, messages.first)
        if (from > msgids.last!) continue
        const all = new RunSet()
        all.append(from, msgids.last!)
        for (const [first, last] of all.without(msgids, from, msgids.last!)) {
          let missing = first
          while (messages.expiries.has(missing)) missing++
          if (missing > last) continue
          this.#contiguity.bad(() => `${place(session, device)}: ${span(first, last)} missing`)
        }
      }
    }
    return this.#contiguity.check('contiguity', 'inboxes')
  }

  /** Call once, after the last line. */
  loss() {
    for (const messages of this.#messages.sessions()) {
      if (messages.acked.size > 0) this.#judgeLoss(messages)
    }
    return this.#loss.check('loss', 'pairs of acknowledged message and device')
  }

  #accept(inbox: Inbox, receive: Receive, number: number, where: () => string): void {
    const { msgid } = receive
    this.#duplicates.judged++
    this.#order.judged++
    const highest = inbox.msgids.last ?? 0
    const fresh = inbox.msgids.add(msgid)
    if (!fresh) {
      this.#duplicates.bad(() => `${where()} got msgid ${msgid} again`)
      return
    }
    if (number >= 0 && !inbox.messages.add(number)) {
      const message = this.#messages.session(receive.session).nameOf(number)
      this.#duplicates.bad(() => `${where()} got ${message} again, now as msgid ${msgid}`)
    }
    if (msgid < highest) {
      this.#order.bad(() => `${where()} got msgid ${msgid} after ${highest}`)
    }
  }

  #judgeLoss(messages: SessionMessages): void {
    const { session, acked } = messages
    const expected = this.#deliveriesRecorded ? this.#expected(session) : []
    if (expected.length === 0) {
      this.#loss.judged += acked.size
      this.#loss.undecided(
        () => `${quote(session)}: no device is known that must receive it`,
        acked.size
      )
      return
    }
    const inboxes = this.#inboxes.get(session)
    for (const device of expected) {
      const member = this.#members.get(session)?.get(device)
      const from = Math.max(member?.from ?? 1, messages.first)
      const until = member?.until ?? Number.MAX_SAFE_INTEGER
      this.#loss.judged += acked.size
      const held = inboxes?.get(device)?.msgids ?? nothing
      // A device that has not caught up may still get everything after its newest message.
      const dueUntil = this.#unfinished.has(device) ? Math.min(until, held.last ?? 0) : until
      this.#judgeByReads(messages, device, Math.max(from, dueUntil + 1), until)
      for (const [first, last] of acked.without(held, from, dueUntil)) {
        const message = messages.nameAt(first)
        const what = message === undefined ? '' : ` (${message})`
        const lost = `${span(first, last)}${what} was acknowledged, never received`
        this.#loss.bad(() => `${place(session, device)}: ${lost}`, last - first + 1)
      }
    }
  }

  /** Judges unreceived messages. Only a successful read shows whether they are stored or lost. */
  #judgeByReads(messages: SessionMessages, device: string, from: number, until: number): void {
    const where = place(messages.session, device)
    for (const [first, last] of messages.acked.without(messages.stored, from, until)) {
      const isDenied = messages.denied.some(range => range.first <= last && first <= range.last)
      const what = `${where}: ${span(first, last)} was acknowledged`
      const count = last - first + 1
      if (isDenied) this.#loss.bad(() => `${what}, and a later read did not find it`, count)
      else this.#loss.undecided(() => `${what}, and could neither be received nor read`, count)
    }
  }

  /** The declared members, or all devices of the two users. */
  #expected(session: string): string[] {
    const members = this.#members.get(session)
    if (members !== undefined) return [...members.keys()]
    const devices: string[] = []
    for (const uid of p2pUsers(session)) devices.push(...(this.#devices.get(uid)?.values() ?? []))
    return devices
  }
}

/** The two users of `p2p/A/B`, with `%2F` and `%25` unescaped. Empty for other sessions. */
function p2pUsers(session: string): readonly string[] {
  const parts = session.split('/')
  if (parts.length !== 3 || parts[0] !== 'p2p') return []
  const a = unescaped(parts[1]!)
  const b = unescaped(parts[2]!)
  return a === b ? [a] : [a, b]
}

function unescaped(text: string): string {
  return text.replaceAll('%2F', '/').replaceAll('%25', '%')
}

function place(session: string, device: string): string {
  return `${quote(device.replace('\n', '/'))} in ${quote(session)}`
}

function span(first: number, last: number): string {
  return first === last ? `msgid ${first}` : `msgids ${first}–${last}`
}
