import { RingsetError } from '@ringset/base'
import { checkUid, parseSession } from '@ringset/protocol'
import { messageKinds, type PayloadOf, packet, plainHeader } from '@ringset/protocol/packets'
import {
  type Hook,
  HookCalls,
  type HookedMessage,
  type HookVerdict,
  messageOfField,
  type Rewrite
} from '@ringset/protocol/server'
import type { RouteResult } from '@ringset/route-client'
import { type CompoundRequest, changeGroup } from './compound-requests.ts'
import type { LogicOptions } from './logic-options.ts'

type Message = PayloadOf<'APPEND'>
type Stored = NonNullable<PayloadOf<'APPEND_CHECK_OK'>['stored']>

/** Stores a message. */
type Append = (message: Message, onDone: (result: RouteResult<'APPEND'>) => void) => void

/** A message in its lane. `proceed` is set when the hook has decided. */
interface Turn {
  proceed: (() => void) | undefined
}

const hookedKinds = new Map<number, HookedMessage['kind']>([
  [messageKinds.content, 'message'],
  [messageKinds.edit, 'edit'],
  [messageKinds.reaction, 'reaction']
])

const groupFields = ['title', 'description'] as const

/**
 * Passes user messages through a hook. The home set first checks whether the message is allowed and
 * whether it is already stored, so the hook sees neither forbidden messages nor duplicates.
 */
export class HookedSends {
  readonly #hook: Hook
  readonly #options: LogicOptions
  readonly #nowMs: () => number
  /**
   * The pending messages per device and session. The hook examines them concurrently, but they are
   * forwarded in order, because the router rejects out-of-order messages.
   */
  readonly #lanes = new Map<string, Turn[]>()
  readonly #calls = new HookCalls()

  constructor(hook: Hook, options: LogicOptions, nowMs: () => number) {
    this.#nowMs = nowMs
    this.#hook = hook
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#calls.isIdle
  }

  append(request: CompoundRequest<'APPEND'>, message: Message, store: Append): void {
    const { session, uid, deviceId, clientMsgId, type, header = plainHeader, body } = message
    const inTurn = this.#enter(`${uid}\n${session}\n${deviceId}`)
    const kind = hookedKinds.get(header.kind)
    if (kind === undefined || !this.#hook.wants(kind, uid)) {
      // An earlier message in the lane may still be waiting for the hook.
      const waited = this.#timeWait(request)
      inTurn(waited(() => store(message, request.finish)))
      return
    }
    request.send(parseSession(session).routingKey, 'APPEND_CHECK', message, checked => {
      if (checked instanceof RingsetError) return inTurn(() => request.finish(checked))
      const { stored } = checked.payload
      const waited = this.#timeWait(request)
      if (stored !== undefined) return inTurn(waited(() => request.finish(duplicateOf(stored))))
      const { target } = header
      const asked = { kind, place: session, uid, deviceId, clientMsgId, target, type, body }
      this.#ask(asked, verdict =>
        inTurn(waited(() => this.#apply(request, message, verdict, store)))
      )
    })
  }

  publish(request: CompoundRequest<'ROOM_PUBLISH'>, message: PayloadOf<'ROOM_PUBLISH'>): void {
    const { room, uid, nonce, type, body } = message
    const publish = (content: Partial<Rewrite>): void =>
      request.send(room, 'ROOM_PUBLISH', { ...message, ...content }, request.finish)
    if (!this.#hook.wants('room', uid)) {
      publish({})
      return
    }
    request.step(room, 'ROOM_CHECK', message, ({ stored }) => {
      if (stored !== undefined) return request.finish(packet('ROOM_PUBLISH_OK', stored))
      const sender = { uid, deviceId: '', clientMsgId: nonce }
      const waited = this.#timeWait(request)
      this.#ask({ kind: 'room', place: room, ...sender, target: 0, type, body }, verdict => {
        if (verdict instanceof RingsetError) request.finish(verdict)
        else waited(() => publish(verdict === 'allow' ? {} : verdict))()
      })
    })
  }

  /** Like `changeGroup`, but first passes a new title or description through the hook. */
  changeGroup(request: CompoundRequest<'GROUP_CHANGE'>, payload: PayloadOf<'GROUP_CHANGE'>): void {
    const { uid, session, change } = payload
    const isUpdate = change.action === 'update'
    const given = groupFields.filter(name => change.settings[name])
    if (
      given.length === 0 ||
      !(isUpdate || change.action === 'create') ||
      !this.#hook.wants('field', uid)
    ) {
      changeGroup(request, payload)
      return
    }
    for (const uid of change.uids) checkUid(uid)
    request.send(
      parseSession(session).routingKey,
      'GROUP_INFO',
      { uid, session, invite: '' },
      found => {
        if (found instanceof RingsetError) {
          return isUpdate ? request.finish(found) : this.#examineGroup(request, payload, given)
        }
        const { state, role, settings } = found.payload
        if (isUpdate && role === 'member') {
          return request.finish(new RingsetError(state === 'member' ? 'NOT_ADMIN' : 'NOT_MEMBER'))
        }
        const changed = given.filter(name => change.settings[name] !== settings[name])
        this.#examineGroup(request, payload, changed)
      }
    )
  }

  #examineGroup(
    request: CompoundRequest<'GROUP_CHANGE'>,
    payload: PayloadOf<'GROUP_CHANGE'>,
    [name, ...rest]: readonly (typeof groupFields)[number][]
  ): void {
    if (name === undefined) {
      changeGroup(request, payload)
      return
    }
    const { uid, session: place, change } = payload
    const text = change.settings[name]!
    this.#ask(messageOfField({ field: `group.${name}`, uid, place, text }), verdict => {
      if (verdict instanceof RingsetError) return request.finish(verdict)
      const settings = {
        ...change.settings,
        [name]: verdict === 'allow' ? text : `${verdict.body}`
      }
      this.#examineGroup(request, { ...payload, change: { ...change, settings } }, rest)
    })
  }

  #apply(
    request: CompoundRequest<'APPEND'>,
    message: Message,
    verdict: HookVerdict,
    store: Append
  ): void {
    // Check whether another attempt has stored the message in the meantime. The hook may have given
    // that attempt a different verdict.
    const unlessStored = (result: RouteResult<'APPEND'>): void =>
      request.send(parseSession(message.session).routingKey, 'APPEND_CHECK', message, checked => {
        const stored = checked instanceof RingsetError ? undefined : checked.payload.stored
        // After an error, an unanswered attempt of this request may have stored the message.
        const retried =
          result instanceof RingsetError ? result.outcome === 'unknown' : result.payload.retried
        request.finish(stored === undefined ? result : duplicateOf(stored, retried))
      })
    if (verdict instanceof RingsetError) {
      unlessStored(verdict)
      return
    }
    const rewritten = verdict === 'allow' ? undefined : verdict
    if (rewritten && rewritten.body.length > this.#options.bodyLimitBytes) {
      unlessStored(new RingsetError('BODY_TOO_LARGE'))
      return
    }
    store(rewritten ? withRewrite(message, rewritten) : message, result => {
      if (result instanceof RingsetError) {
        if ((result.facts.reason ?? result.code) === 'MESSAGE_ID_REUSED') unlessStored(result)
        else request.finish(result)
      } else if (result.payload.duplicate) unlessStored(result)
      else request.finish({ ...result, payload: { ...result.payload, rewritten } })
    })
  }

  /** Counts the time from now until the wrapped function runs as hook latency. */
  #timeWait(request: { hookMs: number }): (proceed: () => void) => () => void {
    const startMs = this.#nowMs()
    return proceed => () => {
      request.hookMs = Math.round(this.#nowMs() - startMs)
      proceed()
    }
  }

  #ask(message: HookedMessage, done: (verdict: HookVerdict) => void): void {
    const refusal = this.#calls.enter(message.uid, this.#hook.concurrency)
    if (refusal !== undefined) {
      done(refusal)
      return
    }
    this.#hook.ask(message, verdict => {
      this.#calls.leave(message.uid)
      done(verdict)
    })
  }

  /** Joins a lane. The returned function runs its callback after all earlier ones in the lane. */
  #enter(key: string): (proceed: () => void) => void {
    const lane = this.#lanes.get(key) ?? []
    const turn: Turn = { proceed: undefined }
    lane.push(turn)
    this.#lanes.set(key, lane)
    return proceed => {
      turn.proceed = proceed
      while (lane[0]?.proceed !== undefined) lane.shift()!.proceed!()
      if (lane.length === 0) this.#lanes.delete(key)
    }
  }
}

function withRewrite(message: Message, { type, body, mentions, files: named }: Rewrite): Message {
  // A hook can remove attachments, but cannot add any.
  const files = message.header?.files?.filter(id => named?.includes(id))
  const header = { ...(message.header ?? plainHeader), mentions, files, rewritten: true }
  return { ...message, type, body, header }
}

function duplicateOf(stored: Stored, retried = false): RouteResult<'APPEND'> {
  return packet('APPEND_OK', { ...stored, duplicate: true, ...(retried && { retried }) })
}
