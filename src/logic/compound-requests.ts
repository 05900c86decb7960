import { errorCodes, RingsetError } from '@ringset/base'
import { checkUid, p2pSession, parseSession, peerOf } from '@ringset/protocol'
import {
  type AnswerKind,
  groupLimits,
  type PayloadOf,
  packet,
  type RequestKind,
  triedChange
} from '@ringset/protocol/packets'
import type { RequestOptions, RouteClient, RouteEnv, RouteResult } from '@ringset/route-client'

/** Maximum names listed in an error message. */
const namedRefusals = 2

/**
 * A user request that requires several sequential router requests. Each step is idempotent, so a
 * retry simply starts over.
 */
export class CompoundRequest<K extends RequestKind> {
  /** How long the message waited for the hook. Reported in the response. */
  hookMs = 0
  readonly #env: RouteEnv
  readonly #route: RouteClient
  readonly #deadlineAtMs: number
  readonly #onDone: RequestOptions<K>['onDone']
  readonly #meter: RequestOptions<K>['meter']
  #isDone = false

  constructor(env: RouteEnv, route: RouteClient, { deadlineMs, meter, onDone }: RequestOptions<K>) {
    this.#meter = meter
    this.#env = env
    this.#route = route
    this.#deadlineAtMs = env.nowMs() + deadlineMs
    this.#onDone = onDone
  }

  /** Responds to the user. Calls after the first are ignored. */
  readonly finish = (result: RouteResult<K>): void => {
    if (this.#isDone) return
    this.#isDone = true
    const { hookMs } = this
    if (hookMs === 0 || result instanceof RingsetError) this.#onDone(result)
    else this.#onDone({ ...result, payload: { ...result.payload, hookMs } })
  }

  /** Sends a request to the set that owns a routing key. */
  send<S extends RequestKind>(
    key: string,
    kind: S,
    payload: PayloadOf<S>,
    onDone: RequestOptions<S>['onDone']
  ): void {
    const deadlineMs = Math.max(this.#deadlineAtMs - this.#env.nowMs(), 1)
    this.#route.request({ key }, kind, payload, { deadlineMs, meter: this.#meter, onDone })
  }

  /** Like `send`, but an error ends the whole request. */
  step<S extends RequestKind>(
    key: string,
    kind: S,
    payload: PayloadOf<S>,
    next: (answer: PayloadOf<AnswerKind<S>>) => void
  ): void {
    this.send(key, kind, payload, result => {
      if (result instanceof RingsetError) this.finish(result)
      else next(result.payload as PayloadOf<AnswerKind<S>>)
    })
  }

  /** Groups the users by set. */
  bySet(uids: readonly string[]): string[][] {
    const table = this.#env.table()
    const sets = new Map<string | undefined, string[]>()
    for (const uid of uids) {
      const setId = table.owner(table.slotOf(uid))?.setId
      sets.set(setId, [...(sets.get(setId) ?? []), uid])
    }
    return [...sets.values()]
  }
}

/**
 * Handles QUOTA_NEEDED from the home set by charging the new conversation in the sender's set.
 * @param needsProfile if true, first checks with the recipient's set that the recipient exists.
 */
export function beginConversation(
  request: CompoundRequest<'APPEND'>,
  message: PayloadOf<'APPEND'>,
  needsProfile: boolean
): void {
  const { uid, session } = message
  const parts = parseSession(session)
  const peer = peerOf(parts, uid)!
  const count = (): void =>
    request.step(uid, 'QUOTA', { uid, session }, () =>
      request.send(parts.routingKey, 'APPEND', { ...message, counted: true }, request.finish)
    )
  if (!needsProfile || peer === uid) count()
  else {
    request.step(peer, 'MAY_ADD', { by: uid, uids: [peer] }, ({ unknown = [] }) => {
      if (unknown.length > 0) request.finish(userUnknown(unknown))
      else count()
    })
  }
}

/**
 * Stores the settings in the user's set. Blocking and clearing are then propagated to the other
 * slot that needs them, and cleared messages are marked as read. Throws BAD_SESSION.
 */
export function changeSettings(
  request: CompoundRequest<'SETTINGS'>,
  change: PayloadOf<'SETTINGS'>
): void {
  const { uid, session, patch } = change
  const parts = parseSession(session)
  const otherKey = peerOf(parts, uid) ?? parts.routingKey
  const restricts = patch.blocked !== undefined || patch.clearedTo !== undefined
  // Used once the first step has taken effect and stored a task for the remaining steps.
  const fail = (): void => request.finish(new RingsetError('TIMEOUT'))
  request.send(uid, 'SETTINGS', change, stored => {
    if (stored instanceof RingsetError || !restricts || stored.payload.settings === undefined) {
      request.finish(stored)
      return
    }
    const { version, blocked, clearedTo } = stored.payload.settings
    request.send(otherKey, 'RESTRICT', { uid, session, version, blocked, clearedTo }, copied => {
      if (copied instanceof RingsetError) fail()
      else if (clearedTo <= stored.payload.readTo) request.finish(stored)
      else {
        request.send(uid, 'READ', { uid, session, msgid: clearedTo }, read => {
          if (read instanceof RingsetError) fail()
          else request.finish({ ...stored, payload: read.payload })
        })
      }
    })
  })
}

/** The reasons why users cannot be added to a group, as reported by their sets; see MAY_ADD. */
type Objections = Record<keyof PayloadOf<'MAY_ADD_OK'>, string[]>

/**
 * Forwards a group change to the group's home set. It first checks that each added user exists and
 * allows the addition. A new group, and each added user who has no conversation with the caller,
 * count against the caller's rate limits. Throws BAD_SESSION and BAD_UID.
 */
export function changeGroup(
  request: CompoundRequest<'GROUP_CHANGE'>,
  payload: PayloadOf<'GROUP_CHANGE'>
): void {
  const { uid, session, trial } = payload
  const change = triedChange(payload)
  const { routingKey } = parseSession(session)
  if (change.action !== 'create' && change.action !== 'add') {
    request.send(routingKey, 'GROUP_CHANGE', payload, request.finish)
    return
  }
  for (const uid of change.uids) checkUid(uid)
  const others = change.uids.filter(other => other !== uid)
  findObjections(request, uid, others, objections => {
    const hasObjections = Object.values(objections).some(uids => uids.length > 0)
    const mayHaveMembers = change.action === 'add' && !trial?.isNew
    if (mayHaveMembers && hasObjections) addDespiteObjections(request, payload, objections)
    else addUnlessRefused(request, payload, objections)
  })
}

/**
 * An outsider who leaves a group succeeds without a change. The group must not get that request,
 * because it would remember the request's id, and a later request could detect that.
 */
export function leaveHiddenGroup(
  request: CompoundRequest<'GROUP_CHANGE'>,
  payload: PayloadOf<'GROUP_CHANGE'>
): void {
  const { uid, session } = payload
  const { routingKey } = parseSession(session)
  request.send(routingKey, 'GROUP_INFO', { uid, session, invite: '' }, info => {
    const isOutsider =
      info instanceof RingsetError && ['NOT_MEMBER', 'GROUP_NOT_FOUND'].includes(info.code)
    if (isOutsider) request.finish(packet('GROUP_CHANGE_OK', { msgid: 0, changed: false }))
    else changeGroup(request, payload)
  })
}

function addUnlessRefused(
  request: CompoundRequest<'GROUP_CHANGE'>,
  payload: PayloadOf<'GROUP_CHANGE'>,
  { refused, newPeers, unknown }: Objections
): void {
  const { uid, session, change } = payload
  const { routingKey } = parseSession(session)
  const forward = (): void => request.send(routingKey, 'GROUP_CHANGE', payload, request.finish)
  const countGroup = (): void => {
    if (change.action === 'create') request.step(uid, 'QUOTA', { uid, session }, forward)
    else forward()
  }
  if (unknown.length > 0) request.finish(userUnknown(unknown))
  else if (refused.length > 0) request.finish(addRefused(refused))
  else if (newPeers.length === 0) countGroup()
  else {
    // Passing a direct session makes the router charge for conversations, not for a group.
    const counted = { uid, session: p2pSession(uid, newPeers[0]!), newPeers }
    request.step(uid, 'QUOTA', counted, countGroup)
  }
}

/** Adds the users, ignoring objections for those who asked to join or are already members. */
function addDespiteObjections(
  request: CompoundRequest<'GROUP_CHANGE'>,
  payload: PayloadOf<'GROUP_CHANGE'>,
  { refused, newPeers, unknown }: Objections
): void {
  const { uid, session, change } = payload
  const { routingKey } = parseSession(session)
  request.step(routingKey, 'GROUP_INFO', { uid, session, invite: '' }, ({ state, requests }) => {
    if (state !== 'member') {
      request.finish(new RingsetError('NOT_MEMBER'))
      return
    }
    const unasked = [...new Set([...refused, ...newPeers, ...unknown])].filter(
      one => !requests.includes(one)
    )
    findMembers(request, session, unasked, members => {
      const counts = (one: string): boolean => unasked.includes(one) && !members.includes(one)
      // Remove existing members from the change, so that a member who leaves in the meantime is not
      // added back.
      // A trial keeps its users, because it adds no one.
      const uids = change.uids.filter(uid => !members.includes(uid))
      addUnlessRefused(
        request,
        { ...payload, change: { ...change, uids } },
        {
          refused: refused.filter(counts),
          newPeers: newPeers.filter(counts),
          unknown: unknown.filter(counts)
        }
      )
    })
  })
}

/** Finds which of the users are group members. */
function findMembers(
  request: CompoundRequest<'GROUP_CHANGE'>,
  session: string,
  users: readonly string[],
  next: (members: string[]) => void
): void {
  const parts = request.bySet(users)
  for (const part of parts) {
    if (part.length > groupLimits.readByMembers) parts.push(part.splice(groupLimits.readByMembers))
  }
  const members: string[] = []
  let open = parts.length
  // Confirm with the home set, because a copy may not know yet that a member has left.
  const confirm = (uid: string): void =>
    request.send(
      parseSession(session).routingKey,
      'GROUP_INFO',
      { uid, session, invite: '' },
      info => {
        if (!(info instanceof RingsetError)) {
          if (info.payload.state === 'member') members.push(uid)
        } else if (info.code === 'BANNED') members.push(uid)
        else if (errorCodes[info.code].retry) return request.finish(info)
        if (--open === 0) next(members)
      }
    )
  if (open === 0) next(members)
  for (const uids of parts) {
    // Query the highest possible msgid, which only current members can read.
    const query = { session, msgid: Number.MAX_SAFE_INTEGER, uids }
    request.step(uids[0]!, 'GROUP_READERS', query, ({ unread }) => {
      open += unread.length - 1
      if (open === 0) next(members)
      for (const uid of unread) confirm(uid)
    })
  }
}

function findObjections(
  request: CompoundRequest<'GROUP_CHANGE'>,
  by: string,
  users: readonly string[],
  next: (objections: Objections) => void
): void {
  const sets = request.bySet(users)
  const all: Objections = { refused: [], newPeers: [], unknown: [] }
  let open = sets.length
  if (open === 0) next(all)
  for (const uids of sets) {
    request.step(uids[0]!, 'MAY_ADD', { by, uids }, ({ refused, newPeers = [], unknown = [] }) => {
      all.refused.push(...refused)
      all.newPeers.push(...newPeers)
      all.unknown.push(...unknown)
      if (--open === 0) next(all)
    })
  }
}

function addRefused(uids: readonly string[]): RingsetError {
  return new RingsetError(
    'ADD_REFUSED',
    `the privacy settings of ${namesOf(uids)} do not allow this action`
  )
}

function userUnknown(uids: readonly string[]): RingsetError {
  return new RingsetError('USER_UNKNOWN', `${namesOf(uids)} was not found in the directory`)
}

function namesOf(uids: readonly string[]): string {
  const more = uids.length > namedRefusals ? ` and ${uids.length - namedRefusals} more` : ''
  return uids.toSorted().slice(0, namedRefusals).join(', ') + more
}
