/*
 * Carries long-polling requests to the gateway that owns their connection (ADR 126). One link
 * between two gateways carries all their requests. A frame is the length of its data (32 bits), the
 * id of its request (32 bits), a code (16 bits), and the data.
 */
import { createHash } from 'node:crypto'
import type { Duplex } from 'node:stream'
import {
  pollingDataBytes,
  pollingHeadBytes,
  pollingStatuses,
  pollingWaitMs
} from '../transports/polling-protocol.ts'
import type { PollingReply } from '../transports/polling-reply.ts'
import { ignoreError } from '../transports/socket-transport.ts'

/** Link codes that are not HTTP statuses. `held`: a signed-in user is waiting for data. */
export const linkCodes = { request: 1, cancel: 2, held: 3 } as const
export const linkHeadBytes = 10
/** Maximum size of a forwarded request and of its response. */
export const forwardedBytesMax = pollingHeadBytes + pollingDataBytes
/** With this much unsent data, a link refuses further requests or responses. */
const linkBacklogBytes = 16 * 1024 * 1024
/**
 * A lower backlog limit for requests larger than `smallRequestBytes`. Their secrets are not checked
 * yet, so anonymous uploads could otherwise displace the requests of users.
 */
const uploadBacklogBytes = 4 * 1024 * 1024
const smallRequestBytes = 8 * 1024
/** The idle timeout. If no frame arrives for this long, the link is unused or its peer failed. */
const linkSilenceMs = pollingWaitMs + 10_000

/** Returns a gateway's tag. Each connection secret starts with the tag of its owning gateway. */
export function gatewayTag(gatewayId: string): number {
  return createHash('sha256').update(gatewayId).digest().readUInt32BE(0)
}

/** How a gateway finds and connects to other gateways. */
export interface PollingPeers {
  /** The `gatewayTag` of this gateway. */
  readonly ownTag: number
  /** The id of the gateway with this tag; undefined if the routing table has none. */
  find(tag: number): string | undefined
  /**
   * Opens a link, which the other gateway must pass to `accept`. Resolves with undefined on
   * failure.
   */
  dial(gatewayId: string): Promise<Duplex | undefined>
}

/** The reply to a request that another gateway has accepted. */
export interface ForwardedReply extends PollingReply {
  /** Tells the forwarding gateway not to evict the request's socket in favour of other clients. */
  hold(): void
}

export function linkFrame(id: number, code: number, data?: Buffer): Buffer {
  const frame = Buffer.allocUnsafe(linkHeadBytes + (data?.length ?? 0))
  frame.writeUInt32BE(data?.length ?? 0, 0)
  frame.writeUInt32BE(id, 4)
  frame.writeUInt16BE(code, 8)
  data?.copy(frame, linkHeadBytes)
  return frame
}

interface Pending {
  readonly reply: PollingReply
  readonly onHeld: () => void
}

interface OutgoingLink {
  readonly pending: Map<number, Pending>
  /** The stream of the link; undefined while the link is being opened. */
  stream: Duplex | undefined
  /** The requests waiting for the link to open, keyed by id. */
  readonly unsent: Map<number, Buffer>
  unsentBytes: number
}

/** A gateway's incoming and outgoing forwarding links. Links are opened on demand. */
export class PollingLinks {
  readonly #peers: Pick<PollingPeers, 'dial'>
  readonly #serve: (request: Buffer, reply: ForwardedReply) => void
  readonly #outgoing = new Map<string, OutgoingLink>()
  readonly #streams = new Set<Duplex>()
  #lastId = 0
  #isClosed = false

  /**
   * Starts with no links.
   * @param serve handles requests from other gateways. Each request has a complete head.
   */
  constructor(
    peers: Pick<PollingPeers, 'dial'>,
    serve: (request: Buffer, reply: ForwardedReply) => void
  ) {
    this.#peers = peers
    this.#serve = serve
  }

  /** Forwards a request, and replies with the other gateway's response or with `unreachable`. */
  forward(gatewayId: string, request: Buffer, reply: PollingReply, onHeld: () => void): void {
    const link = this.#outgoing.get(gatewayId) ?? this.#open(gatewayId)
    const limitBytes = request.length > smallRequestBytes ? uploadBacklogBytes : linkBacklogBytes
    if ((link.stream?.writableLength ?? link.unsentBytes) > limitBytes) {
      reply.send(pollingStatuses.unreachable)
      return
    }
    this.#lastId = (this.#lastId + 1) % 2 ** 32
    const id = this.#lastId
    link.pending.set(id, { reply, onHeld })
    if (link.stream === undefined) {
      link.unsent.set(id, request)
      link.unsentBytes += request.length
    } else write(link.stream, id, linkCodes.request, request)
    reply.onAborted = () => {
      if (link.unsent.delete(id)) link.unsentBytes -= request.length
      if (link.pending.delete(id) && link.stream) write(link.stream, id, linkCodes.cancel)
    }
  }

  /** Serves a link that another gateway has opened. */
  accept(stream: Duplex): void {
    const replies = new Map<number, ForwardedReply>()
    const cancel = (id: number): void => {
      const reply = replies.get(id)
      replies.delete(id)
      reply?.onAborted?.()
    }
    const replyTo = (id: number): ForwardedReply => {
      const reply: ForwardedReply = {
        onAborted: undefined,
        send: (status, body) => {
          if (replies.get(id) !== reply) return
          replies.delete(id)
          if (stream.writableLength > linkBacklogBytes) stream.destroy()
          else write(stream, id, status, body)
        },
        hold: () => replies.get(id) === reply && write(stream, id, linkCodes.held)
      }
      replies.set(id, reply)
      return reply
    }
    stream.once('close', () => {
      for (const id of replies.keys()) cancel(id)
    })
    this.#readFrames(stream, (id, code, data) => {
      cancel(id)
      if (code !== linkCodes.request) return
      if (data.length < pollingHeadBytes) replyTo(id).send(pollingStatuses.invalid)
      else this.#serve(data, replyTo(id))
    })
  }

  close(): void {
    this.#isClosed = true
    for (const stream of this.#streams) stream.destroy()
  }

  #open(gatewayId: string): OutgoingLink {
    const link: OutgoingLink = {
      pending: new Map(),
      stream: undefined,
      unsent: new Map(),
      unsentBytes: 0
    }
    const fail = (): void => {
      this.#outgoing.delete(gatewayId)
      for (const { reply } of link.pending.values()) reply.send(pollingStatuses.unreachable)
      link.pending.clear()
    }
    this.#outgoing.set(gatewayId, link)
    void this.#peers.dial(gatewayId).then(stream => {
      if (stream === undefined || stream.destroyed) return fail()
      link.stream = stream.once('close', fail)
      this.#readFrames(stream, (id, code, data) => {
        const pending = link.pending.get(id)
        if (code === linkCodes.held) return pending?.onHeld()
        link.pending.delete(id)
        pending?.reply.send(code >= 200 && code < 600 ? code : pollingStatuses.unreachable, data)
      })
      for (const [id, request] of link.unsent) write(stream, id, linkCodes.request, request)
      link.unsent.clear()
    })
    return link
  }

  /** Reads frames. Closes the stream on an oversized frame or an idle timeout. */
  #readFrames(stream: Duplex, onFrame: (id: number, code: number, data: Buffer) => void): void {
    const close = (): void => void stream.destroy()
    const timer = setTimeout(close, linkSilenceMs).unref()
    let bytes: Buffer = Buffer.alloc(0)
    this.#streams.add(stream)
    stream.on('error', ignoreError).once('end', close)
    stream.once('close', () => {
      clearTimeout(timer)
      this.#streams.delete(stream)
    })
    stream.on('data', (chunk: Buffer) => {
      bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk])
      while (bytes.length >= linkHeadBytes && !stream.destroyed) {
        const end = linkHeadBytes + bytes.readUInt32BE(0)
        if (end > linkHeadBytes + forwardedBytesMax) return close()
        if (bytes.length < end) return
        const frame = bytes
        bytes = frame.subarray(end)
        timer.refresh()
        onFrame(frame.readUInt32BE(4), frame.readUInt16BE(8), frame.subarray(linkHeadBytes, end))
      }
    })
    if (this.#isClosed) close()
    else stream.resume()
  }
}

/** Writes a frame. Frames from the same event loop turn are batched into one write. */
function write(stream: Duplex, id: number, code: number, data?: Buffer): void {
  if (!stream.writable) return
  if (stream.writableCorked === 0) {
    stream.cork()
    setImmediate(() => stream.uncork())
  }
  stream.write(linkFrame(id, code, data))
}
