import { randomBytes } from 'node:crypto'
import { errorBlaming, RingsetError } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import type { CallStatus, CallUpdate, SignallingChunk } from '@ringset/protocol/features'
import type { ServiceContext } from '@ringset/services/foundation'
import type { Caller } from '@ringset/services/routes'
import { ActiveCalls } from './active-calls.ts'
import { callTargetOf, isNamedStreamer } from './call-access.ts'
import type { CallRequest } from './call-requests.ts'
import { type Device, infoOf, memberOf } from './call-rules.ts'
import type { CallStore } from './call-store.ts'
import { turnCredentials } from './media/turn-credentials.ts'
import { rateLimits } from './rate-limits.ts'
import type { StoredCall } from './records.ts'
import { SignallingChannel } from './signalling-channel.ts'

/** Limits per user and entry point. */
export const signallingLimits = {
  /**
   * @limit Calls: calls started per user per minute, at each entry point and API server →
   * `RATE_LIMITED`
   */
  startsPerMinute: 12,
  /**
   * Signalling chunks per user per minute, at each entry point. At the limit: the sender retries
   * them.
   */
  chunksPerMinute: 600
} as const

/** Handles call requests from devices. All of them are safe to retry. */
export class Signalling {
  readonly #store: CallStore
  readonly #activeCalls: ActiveCalls
  readonly #config: ServiceContext['config']
  readonly #channel: SignallingChannel
  readonly #starts: Limiter
  readonly #pieces: Limiter
  readonly #credentials: ReturnType<typeof turnCredentials>

  constructor(context: ServiceContext, store: CallStore) {
    const { records, config } = context
    this.#store = store
    this.#activeCalls = new ActiveCalls(records, store)
    this.#config = config
    this.#channel = new SignallingChannel(records)
    this.#starts = new Limiter(
      rateLimits.callStarts,
      limiterEnv(context),
      signallingLimits.startsPerMinute
    )
    this.#pieces = new Limiter(
      rateLimits.callChunks,
      limiterEnv(context),
      signallingLimits.chunksPerMinute
    )
    this.#credentials = turnCredentials(config.calls.turn)
  }

  async status(uid: string, request: CallRequest<'status'>): Promise<CallStatus> {
    const store = this.#store
    const place = callTargetOf(request.place)
    await store.access.checkReader(uid, place)
    const call = await store.get(place)
    const isShown = call && !call.end && (!call.isSilent || call.from === uid)
    return {
      call: isShown ? infoOf(call, store.nowMs()) : undefined,
      isOffered: store.access.isOffered(uid, place)
    }
  }

  async start({ uid, signInId }: Caller, request: CallRequest<'start'>): Promise<CallUpdate> {
    const store = this.#store
    const place = callTargetOf(request.place)
    const { kind } = place
    const { leg, hasVideo } = request
    this.#starts.of(uid).take()
    const mayRing = await store.access.checkStart(uid, place, [request.number ?? ''])
    const wanted = {
      id: randomBytes(8).toString('hex'),
      place: place.id,
      kind,
      hasVideo,
      isSilent: !mayRing,
      number: kind === 'phone' ? request.number : undefined,
      hasEncoder: kind === 'stream' && request.hasEncoder
    }
    if (wanted.hasEncoder && !store.servers.acceptEncoders)
      throw new RingsetError('CALL_NOT_ALLOWED', 'no media server has a `publicHost`')
    const server = kind === 'pair' ? undefined : await store.servers.choose(wanted)
    if (!server && (kind === 'stream' || kind === 'phone')) {
      throw errorBlaming(
        store.servers.exist ? 'media-server' : 'caller',
        'MEDIA_FAILED',
        `no media server${wanted.hasEncoder ? ' with a `publicHost`' : ''} is available`
      )
    }
    const isPeerBusy =
      kind === 'pair' &&
      mayRing &&
      (await this.#activeCalls.isBusy(place.names.find(name => name !== uid)!, place))
    const isUnlimited = wanted.hasEncoder && isNamedStreamer(this.#config.calls.streamers, uid)
    if (!isUnlimited) await this.#activeCalls.take({ uid, leg }, place)
    // Retry, because the first attempts may only end the previous call and announce that it ended.
    for (let attempt = 0; attempt < 3; attempt++) {
      const call = await store.apply(place, {
        type: 'start',
        uid,
        leg,
        signInId,
        call: { ...wanted, server },
        isPeerBusy
      })
      if (!call.end || call.formerLegs.includes(leg)) return this.#updateOf(call, { uid, leg })
    }
    throw new RingsetError('OVERLOADED', 'the previous call is still ending')
  }

  async answer({ uid, signInId }: Caller, request: CallRequest<'answer'>): Promise<CallUpdate> {
    const place = callTargetOf(request.place)
    await this.#store.access.checkMember(uid, place)
    await this.#activeCalls.take({ uid, leg: request.leg }, place)
    const event = { ...request, type: 'answer', uid, signInId } as const
    return this.#updateOf(await this.#store.apply(place, event), event)
  }

  async leave(
    uid: string,
    request: CallRequest<'leave'>,
    type: 'leave' | 'decline'
  ): Promise<void> {
    const place = callTargetOf(request.place)
    await this.#store.access.checkReader(uid, place)
    await this.#store.apply(place, { ...request, type, uid })
  }

  /** Handles a device's heartbeat, which also sends, receives and acknowledges chunks. */
  async sync({ uid, signInId }: Caller, request: CallRequest<'sync'>): Promise<CallUpdate> {
    const store = this.#store
    const place = callTargetOf(request.place)
    const { leg, received } = request
    const groupVersion = await store.access.checkReader(uid, place)
    let call = await store.apply(place, { ...request, type: 'report', uid, signInId })
    if (groupVersion !== undefined && groupVersion > (call.groupVersion ?? 0) && !call.end) {
      call = await store.patch(await store.removeExcluded(call), () => ({ groupVersion }))
    }
    const update = this.#updateOf(call, { uid, leg })
    if (call.server || !memberOf(call, { uid, leg })) return update
    // A callee becomes a member only on answering, so no addresses are exchanged before then.
    const isOfPeer = (chunk: SignallingChunk): boolean =>
      chunk.leg !== leg && call.members.some(member => member.leg === chunk.leg)
    const stored = await Promise.all(
      request.pieces.map(
        chunk =>
          isOfPeer(chunk) &&
          this.#pieces.of(uid).tryTake() === 0 &&
          this.#channel.put(call, leg, chunk)
      )
    )
    const isDone = (chunk: SignallingChunk): boolean =>
      chunk.number <= (received[chunk.leg] ?? 0) || call.formerLegs.includes(chunk.leg)
    return { ...update, stored, pieces: await this.#channel.take(call, leg, isDone) }
  }

  #updateOf(call: StoredCall, device: Device): CallUpdate {
    const nowMs = this.#store.nowMs()
    const takesPart = memberOf(call, device) || (call.kind === 'stream' && !call.end)
    const iceServers = takesPart ? this.#credentials(device.uid, nowMs) : []
    return { call: infoOf(call, nowMs), iceServers, pieces: [], stored: [] }
  }
}
