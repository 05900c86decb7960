import { errorBlaming, RingsetError } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import type { ServiceContext } from '@ringset/services/foundation'
import type { Caller } from '@ringset/services/routes'
import { callTargetOf } from '../call-access.ts'
import type { CallRequest } from '../call-requests.ts'
import { memberOf } from '../call-rules.ts'
import type { CallStore } from '../call-store.ts'
import { rateLimits } from '../rate-limits.ts'
import type { StoredCall } from '../records.ts'
import type { MediaLink } from './media-server.ts'
import { trunkOf } from './media-servers.ts'

type Request = CallRequest<'media'>

/** The rate limit on new media connections, per user and entry point. */
export const linksPerMinute = 120

/** Authorizes device requests and forwards them to the call's media server. */
export class MediaRequests {
  readonly #config: ServiceContext['config']
  readonly #store: CallStore
  readonly #links: Limiter

  constructor(context: ServiceContext, store: CallStore) {
    const { config } = context
    this.#config = config
    this.#store = store
    this.#links = new Limiter(rateLimits.mediaLinks, limiterEnv(context), linksPerMinute)
  }

  /** Rejects with CALL_OVER, MEDIA_FAILED, and the refusals of `CallAccess`. */
  async handle({ uid, signInId }: Caller, request: Request): Promise<object> {
    const store = this.#store
    const { action, leg, source } = request
    const call = await this.#authorize(uid, request)
    if (action !== 'keep' && action !== 'progress' && action !== 'accept')
      this.#links.of(uid).take()
    // Viewers are not stored. Each sign-in has one link, regardless of the leg in the request.
    const isViewer = call.kind === 'stream' && source !== undefined
    const link = store.linkOf(call, isViewer ? `${signInId} ${uid}` : leg, source)
    if (source) return (await this.#receive(call, link, request)) ?? {}
    try {
      const result =
        call.kind === 'phone' ? this.#phone(call, link, request) : this.#send(call, link, request)
      return (await result) ?? {}
    } finally {
      // A subscriber is checked again by `accept`.
      if (action === 'publish' || action === 'ingest' || action === 'dial')
        await this.#authorize(uid, request).catch(error => this.#undo(call, link, error))
    }
  }

  /** Closes a link that a removal or hang-up missed because it was still being opened. */
  async #undo(call: StoredCall, link: MediaLink, error: unknown): Promise<never> {
    const server = this.#store.servers.get(call.server)
    await server.close(link)
    const now = await this.#store.get(callTargetOf(call.place))
    const isOver = now?.id !== call.id || now.end || now.generation !== call.generation
    if (isOver && call.kind !== 'phone') await server.closeRoom(link.room)
    throw error
  }

  async #authorize(
    uid: string,
    { id, leg, source, generation, ...request }: Request
  ): Promise<StoredCall> {
    const place = callTargetOf(request.place)
    await this.#store.access.checkReader(uid, place)
    const call = await this.#store.get(place)
    const isViewer = place.kind === 'stream' && source !== undefined
    const isPresent = call?.id === id && !call.end && (isViewer || memberOf(call, { uid, leg }))
    if (!isPresent) throw new RingsetError('CALL_OVER')
    if (call.generation === generation) return call
    throw errorBlaming('caller', 'MEDIA_FAILED', 'the call has moved to another media server')
  }

  async #send(call: StoredCall, link: MediaLink, { action, feed, sdp }: Request) {
    const server = this.#store.servers.get(call.server)
    if (action === 'keep') return await server.keep(link)
    if (action === 'publish' && !call.hasEncoder)
      return await server.publish(link, `${link.name}/${feed}`, sdp)
    if (action !== 'ingest' || !call.hasEncoder) throw unsuitable()
    const { publicHost } = this.#config.calls.mediaServers.find(({ id }) => id === call.server)!
    await server.closeRoom(link.room)
    return { host: publicHost, ...(await server.ingest(link)) }
  }

  async #receive(call: StoredCall, link: MediaLink, { action, leg, source, handle, sdp }: Request) {
    const server = this.#store.servers.get(call.server)
    const publisher = call.members.find(member => member.leg === source && member.leg !== leg)
    if (publisher === undefined) throw new RingsetError('CALL_OVER')
    if (action === 'keep') return await server.keep(link)
    if (action === 'accept') return await server.accept(link, handle, sdp)
    if (action !== 'subscribe') throw unsuitable()
    const feed = `${this.#store.linkOf(call, publisher.leg).name}/${publisher.feed}`
    return await server.subscribe(link, call.hasEncoder ? undefined : feed)
  }

  async #phone(call: StoredCall, link: MediaLink, { action, handle, sdp }: Request) {
    const store = this.#store
    const server = store.servers.get(call.server)
    if (action === 'redirect') return await server.redirect(link, handle, sdp)
    if (action === 'dial') {
      await store.patch(call, ({ isDialed }) => {
        if (isDialed) throw new RingsetError('CALL_OVER', 'this call has already been dialed')
        return { isDialed: true }
      })
      return await server.dial(link, trunkOf(this.#config), call.number!, sdp)
    }
    if (action !== 'progress') throw unsuitable()
    const progress = await server.progress(link, handle)
    const { isPickedUp, end, sipStatus, sdp: answer } = progress
    store.refusals.note(call.id, progress)
    const place = callTargetOf(call.place)
    const { id } = call
    if (isPickedUp) await store.apply(place, { type: 'picked-up', id })
    if (end) await store.apply(place, { type: 'end', id, reason: end, sipStatus })
    return { sdp: answer }
  }
}

const unsuitable = () => new RingsetError('BAD_REQUEST', 'this action is not valid for this call')
