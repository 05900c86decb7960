import { getOrInsert } from '@ringset/base/collections'
import { type Check, Findings, quote } from '../findings.ts'
import { checked, type HistoryLine } from '../history.ts'
import { keyOf } from '../operations.ts'
import { GroupModel } from './group-model.ts'
import { type GroupEntry, type GroupValue, groupValues } from './group-values.ts'

/** The observations for one group. */
class Observed {
  readonly entries = new Map<number, GroupEntry>()
  /** The msgids received, in order of arrival, by user and device. */
  readonly received = new Map<string, Map<string, number[]>>()
  /** The msgids that each user saw in any other way. */
  readonly read = new Map<string, Set<number>>()
  readonly results: GroupValue<'group.result'>[] = []
  readonly summaries: GroupValue<'group.summary'>[] = []
  readonly threads: GroupValue<'group.thread'>[] = []
  readonly states: (GroupValue<'group.state'> & { readonly line: number })[] = []
}

/** The maximum number of mentions counted per member: see docs/reference/rules.md. */
const mentionsMax = 256

/**
 * The `groups` check. The timeline is built from the messages that members received, and the
 * memberships from its events. Everything else is compared with this model.
 */
export class Groups {
  readonly #findings = new Findings()
  readonly #groups = new Map<string, Observed>()
  readonly #devices: GroupValue<'group.device'>[] = []
  readonly #guests = new Set<string>()
  /** The devices that had not caught up when the recording ended, as `uid/device`. */
  readonly #unfinished = new Set<string>()

  unfinished(uid: string, device: string): void {
    this.#unfinished.add(`${uid}/${device}`)
  }

  /** Returns false if the line is not about groups. */
  take(line: HistoryLine, number: number): boolean {
    const { f, value } = line
    if (!Object.hasOwn(groupValues, f)) return false
    if (f === 'group.device') {
      this.#devices.push(checked(groupValues[f], value, number, f))
      return true
    }
    if (f === 'group.guest') {
      this.#guests.add(checked(groupValues[f], value, number, f).uid)
      return true
    }
    const session = keyOf(line, number)
    const group = getOrInsert(this.#groups, session, () => new Observed())
    if (f === 'group.result') group.results.push(checked(groupValues[f], value, number, f))
    else if (f === 'group.thread') group.threads.push(checked(groupValues[f], value, number, f))
    else if (f === 'group.summary') group.summaries.push(checked(groupValues[f], value, number, f))
    else if (f === 'group.state') {
      group.states.push({ ...checked(groupValues[f], value, number, f), line: number })
    } else this.#message(session, group, checked(groupValues['group.message'], value, number, f))
    return true
  }

  check(): Check<'groups'> {
    for (const [session, group] of this.#groups) {
      const model = new GroupModel(group.entries.values())
      const bad = (text: string): void => this.#findings.bad(() => `${quote(session)}: ${text}`)
      if (model.hasGaps && this.#unfinished.size > 0) {
        this.#findings.undecided(() => `${quote(session)}: no user received some messages yet`)
        continue
      }
      for (const problem of model.problems) bad(problem)
      this.#findings.judged += group.results.length + group.states.length + group.threads.length
      const unseen = (msgid: number): void => {
        const text = `no user received the acknowledged message ${msgid}`
        const mayFollow = this.#unfinished.size > 0 && msgid > (model.entries.at(-1)?.msgid ?? 0)
        if (mayFollow) this.#findings.undecided(() => `${quote(session)}: ${text} yet`)
        else bad(text)
      }
      checkResults(group, model, bad, unseen)
      checkVisibility(group, model, bad)
      for (const uid of this.#guests) checkGuest(group, model, uid, bad)
      this.#findings.judged += group.summaries.length
      for (const device of this.#devices) {
        const isUnfinished = this.#unfinished.has(`${device.uid}/${device.device}`)
        checkDevice(group, model, { ...device, isUnfinished }, bad)
      }
      for (const seen of group.threads) {
        const problem = threadProblem(model, seen)
        if (problem !== undefined) bad(`${JSON.stringify(seen)}: expected ${problem}`)
      }
      for (const state of group.states) {
        const problem = stateProblem(model, state)
        if (problem !== undefined) bad(`line ${state.line}: ${quote(state.uid)} ${problem}`)
      }
    }
    return this.#findings.check('groups', 'messages, results and read states of groups')
  }

  #message(session: string, group: Observed, seen: GroupValue<'group.message'>): void {
    const { uid, device, entry } = seen
    const { msgid } = entry
    const bad = (text: string): void => this.#findings.bad(() => `${quote(session)}: ${text}`)
    this.#findings.judged++
    const known = group.entries.get(msgid)
    if (known === undefined || known.kind === 'hidden') group.entries.set(msgid, entry)
    else if (entry.kind !== 'hidden' && JSON.stringify(known) !== JSON.stringify(entry)) {
      bad(`members disagree: ${JSON.stringify(known)} and ${JSON.stringify(entry)}`)
    }
    if (device === undefined) {
      getOrInsert(group.read, uid, () => new Set()).add(msgid)
      return
    }
    const devices = getOrInsert(group.received, uid, () => new Map<string, number[]>())
    const msgids = getOrInsert(devices, device, (): number[] => [])
    const last = msgids.at(-1) ?? 0
    if (msgid <= last) bad(`${quote(`${uid}/${device}`)} received ${msgid} after ${last}`)
    msgids.push(msgid)
  }
}

/**
 * Checks that a device has received each message. A passive device may have received summaries
 * instead, and a device that has not caught up may be missing the newest messages.
 */
function checkDevice(
  group: Observed,
  model: GroupModel,
  { uid, device, passive, isUnfinished }: GroupValue<'group.device'> & { isUnfinished: boolean },
  bad: (text: string) => void
): void {
  const name = quote(`${uid}/${device}`)
  const received = new Set(group.received.get(uid)?.get(device))
  for (const seen of group.summaries) {
    if (seen.uid !== uid || seen.device !== device) continue
    const covered = model.entries.filter(({ msgid }) => seen.after < msgid && msgid <= seen.msgid)
    const problem = passive ? summaryProblem(model, seen, covered) : 'is not passive'
    if (problem) bad(`${name} got a summary of ${seen.after + 1} to ${seen.msgid}, but ${problem}`)
    if (seen.delivered) for (const { msgid } of covered) received.add(msgid)
  }
  const missing = model.deliveriesOf(uid).find(({ msgid }) => !received.has(msgid))
  if (missing === undefined) return
  if (!isUnfinished || [...received].some(msgid => msgid > missing.msgid)) {
    bad(`${name} lacks ${missing.msgid}`)
  }
}

function summaryProblem(
  model: GroupModel,
  { uid, covers, counted }: GroupValue<'group.summary'>,
  covered: readonly GroupEntry[]
): string | undefined {
  const outside = covered.find(
    ({ msgid, kind }) => !model.wasMember(uid, msgid) && kind !== 'break' && kind !== 'hidden'
  )
  if (outside !== undefined) return `was not a member at ${outside.msgid}`
  const isDue = ({ msgid, kind, from, mentions = [], uids = [], recalls }: GroupEntry): boolean => {
    const { from: joined, to: left } = model.intervalAt(uid, msgid) ?? {}
    if (covers === 'unlisted') return msgid === joined || msgid === left
    if (kind === 'content') return covers === 'activity' || [from, ...mentions].includes(uid)
    return recalls !== undefined || uids.includes(uid)
  }
  const due = covered.find(isDue)
  if (due !== undefined) return `needs ${due.msgid} itself`
  const main = covered.filter(({ kind, broadcast }) => kind === 'content' && broadcast !== false)
  const expected = covers === 'listed' ? main.map(({ msgid }) => msgid) : []
  const known = counted.filter(msgid =>
    covered.some(entry => entry.msgid === msgid && entry.kind !== 'hidden')
  )
  return `${known}` === `${expected}` ? undefined : `it counts ${counted} instead of ${expected}`
}

/**
 * Checks that each accepted request is in the timeline once, at its msgid, and no refused one is.
 */
function checkResults(
  group: Observed,
  model: GroupModel,
  bad: (text: string) => void,
  unseen: (msgid: number) => void
): void {
  const msgids = new Map<string, number>()
  for (const { id, msgid } of model.entries) {
    const first = id === undefined ? undefined : msgids.get(id)
    if (first !== undefined) bad(`request ${quote(id!)} is stored as ${first} and as ${msgid}`)
    if (id !== undefined) msgids.set(id, msgid)
  }
  for (const { uid, id, msgid, uids = [] } of group.results) {
    const entry = group.entries.get(msgid)
    if (msgid === 0) {
      if (msgids.has(id ?? '')) bad(`request ${quote(id!)} was refused, but is stored`)
    } else if (model.isLost(msgid)) continue
    else if (entry === undefined) unseen(msgid)
    else if (entry.kind !== 'hidden' && (entry.from !== uid || entry.id !== id)) {
      bad(`${msgid} was acknowledged to ${quote(uid)}, but is a different message`)
    } else if (entry.kind !== 'hidden') {
      const omitted = uids.find(named => !entry.uids?.includes(named))
      if (omitted !== undefined) bad(`the acknowledged change ${msgid} omits ${quote(omitted)}`)
    }
  }
}

/**
 * Checks that a guest changes a group only by leaving it, is added only by a back end, and cannot
 * be a visitor.
 */
function checkGuest(
  group: Observed,
  model: GroupModel,
  uid: string,
  bad: (text: string) => void
): void {
  const events = model.entries.filter(({ kind }) => kind === 'event')
  for (const { msgid, from, action = '', uids = [] } of events) {
    const isAdded = ['create', 'add'].includes(action) && uids.includes(uid)
    if (from === uid && action !== 'leave') bad(`the guest ${quote(uid)} made the change ${msgid}`)
    else if (isAdded && from !== '') bad(`a user added the guest ${quote(uid)} at ${msgid}`)
  }
  const isNamed = events.some(({ uids }) => uids?.includes(uid))
  if (!isNamed && group.read.get(uid)?.size) bad(`the guest ${quote(uid)} read it as a visitor`)
}

function checkVisibility(group: Observed, model: GroupModel, bad: (text: string) => void): void {
  const shown = (uid: string, msgids: Iterable<number>): void => {
    const outside = [...msgids].find(msgid => !model.mayRead(uid, msgid) && !model.isLost(msgid))
    // A user whose join was lost is a member until the roster is restated after the break.
    if (outside === undefined || isRestatement(group, model, outside)) return
    bad(`${quote(uid)} got ${outside}, but was not a member then`)
  }
  for (const [uid, devices] of group.received) {
    for (const msgids of devices.values()) shown(uid, msgids)
  }
  for (const [uid, msgids] of group.read) {
    shown(
      uid,
      [...msgids].filter(msgid => !model.mayVisit(uid, msgid))
    )
  }
}

function isRestatement(group: Observed, model: GroupModel, msgid: number): boolean {
  const { kind } = group.entries.get(msgid)!
  return model.lastBreak > 0 && (kind === 'break' || kind === 'hidden')
}

function stateProblem(model: GroupModel, state: GroupValue<'group.state'>): string | undefined {
  const { uid, readTo, readMin, readMax } = state
  const latest = state.latest ?? model.deliveriesOf(uid).at(-1)?.msgid ?? 0
  // Skip counts from before a break, because they may include lost messages.
  if (readTo < model.lastBreak) return undefined
  const interval = model.intervalAt(uid, latest)
  if (interval === undefined) return `knows of ${latest}, but was not a member then`
  const content = mainTimeline(model, latest)
  const implied = Math.max(interval.from, sentTo(content, uid))
  if (readTo < Math.max(implied, readMin) || readTo > Math.max(implied, readMax)) {
    return `has read up to ${readTo}; expected ${readMin} to ${readMax}, and at least ${implied}`
  }
  const unread = content.filter(({ msgid, from }) => msgid > readTo && from !== uid)
  const recalledAt = (end: number) =>
    new Set(model.entries.map(entry => entry.msgid <= end && entry.recalls))
  const recalled = recalledAt(latest)
  // Recalls after the end of a membership count too, as soon as the set has them.
  const everRecalled = recalledAt(Number.POSITIVE_INFINITY)
  const ownReplies = model.entries.filter(
    ({ from, thread, msgid, deferred }) =>
      from === uid && !deferred && thread !== undefined && msgid <= latest
  )
  const answersTo = ({ thread, msgid }: GroupEntry) =>
    ownReplies.filter(own => own.thread === thread && own.msgid > msgid)
  const mayBeRead = (entry: GroupEntry): boolean =>
    entry.broadcast === true &&
    !recalled.has(entry.msgid) &&
    (answersTo(entry).length > 0 ||
      state.threadsMax === undefined ||
      entry.msgid <= (state.threadsMax[entry.thread!] ?? 0))
  const isRead = (entry: GroupEntry): boolean =>
    interval.to === Number.POSITIVE_INFINITY &&
    !everRecalled.has(entry.msgid) &&
    answersTo(entry).some(own => !everRecalled.has(own.msgid))
  const counted = unread.filter(one => one.mentions?.includes(uid)).slice(-mentionsMax)
  const unreadRange = [unread.filter(one => !mayBeRead(one)), unread.filter(one => !isRead(one))]
  const mentionRange = [
    counted.filter(one => !everRecalled.has(one.msgid) && !mayBeRead(one)),
    counted.filter(one => !recalled.has(one.msgid) && !isRead(one))
  ]
  if (isIn(unreadRange, state.unread) && isIn(mentionRange, state.mentions)) return undefined
  const reported = `${state.unread} unread and ${state.mentions} mentions`
  return `has ${reported} instead of ${rangeText(unreadRange)} and ${rangeText(mentionRange)}`
}

/** A lower and an upper bound: the messages that must be counted, and those that may be. */
type Range = readonly (readonly unknown[])[]

const isIn = ([certain, possible]: Range, count: number): boolean =>
  certain!.length <= count && count <= possible!.length

const rangeText = (range: Range): string =>
  [...new Set(range.map(({ length }) => length))].join(' to ')

function mainTimeline(model: GroupModel, latest: number): GroupEntry[] {
  return model.entries.filter(
    entry => entry.kind === 'content' && entry.broadcast !== false && entry.msgid <= latest
  )
}

function sentTo(entries: readonly GroupEntry[], uid: string): number {
  return entries.findLast(({ from, deferred }) => from === uid && !deferred)?.msgid ?? 0
}

/** The model assumes that members never explicitly follow or unfollow a thread. */
function threadProblem(model: GroupModel, seen: GroupValue<'group.thread'>): string | undefined {
  const { uid, root, latest, readTo } = seen
  const interval = model.intervalAt(uid, latest)
  // Counts may include messages that were lost. A former member also sees later recalls.
  if (root < model.lastBreak || interval === undefined || interval.to === latest) return undefined
  const known = model.entries.filter(({ msgid }) => msgid <= latest)
  const recalled = new Set(known.map(one => one.recalls))
  const all = known.filter(one => one.thread === root)
  const then = new GroupModel(known)
  const replies = all.map(one => one.msgid).filter(id => !recalled.has(id) && then.mayRead(uid, id))
  if (`${replies}` !== `${seen.replies}` || (seen.count ?? replies.length) !== replies.length) {
    return `the replies ${replies}`
  }
  const author = known.find(({ msgid }) => msgid === root)?.from
  const cause = all.find(
    ({ msgid, from, mentions = [] }) =>
      [author, from, ...mentions].includes(uid) && model.intervalAt(uid, msgid)
  )
  if (seen.following !== (cause !== undefined)) return `following to be ${!seen.following}`
  const implied = Math.max(interval.from, sentTo(all, uid), (cause?.msgid ?? 0) - 1)
  if (readTo < Math.max(implied, seen.readMin) || readTo > Math.max(implied, seen.readMax)) {
    return `a cursor in the range, and at least ${implied}`
  }
  const later = all.filter(
    ({ msgid, from }) => cause && from !== uid && msgid > readTo && replies.includes(msgid)
  )
  const { mainMin = 0, mainMax = Number.POSITIVE_INFINITY } = seen
  const mainSentTo = sentTo(mainTimeline(model, latest), uid)
  // A broadcast reply is also marked read by the main timeline's cursor.
  const range = [mainMax, mainMin].map(cursor =>
    later.filter(({ msgid, broadcast }) => !broadcast || msgid > Math.max(cursor, mainSentTo))
  )
  return isIn(range, seen.unread) ? undefined : `${rangeText(range)} unread`
}
